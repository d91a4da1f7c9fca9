package dev.belay.health;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how the output of smartctl is interpreted. */
class DriveSensorTest {
    private static final String SCAN_OUTPUT =
            """
            {"json_format_version": [1, 0],
             "smartctl": {"version": [7, 4], "exit_status": 0},
             "devices": [
               {"name": "/dev/sda", "info_name": "/dev/sda", "type": "scsi", "protocol": "SCSI"},
               {"name": "/dev/nvme0", "info_name": "/dev/nvme0", "type": "nvme", "protocol": "NVMe"}]}
            """;
    private static final String ATA_OUTPUT =
            """
            {"smartctl": {"version": [7, 4], "exit_status": %d},
             "device": {"name": "/dev/sda", "type": "sat", "protocol": "ATA"},
             "smart_status": {"passed": %s},
             "ata_smart_attributes": {"revision": 16, "table": [
               {"id": 5, "name": "Reallocated_Sector_Ct", "value": 100, "thresh": 10, "raw": {"value": 8, "string": "8"}},
               {"id": 197, "name": "Current_Pending_Sector", "value": 100, "thresh": 0, "raw": {"value": %d, "string": "-"}}]}}
            """;
    private static final String NVME_OUTPUT =
            """
            {"smartctl": {"version": [7, 4], "exit_status": 0},
             "smart_status": {"passed": %1$s, "nvme": {"value": %2$d}},
             "nvme_smart_health_information_log": {"critical_warning": %2$d, "percentage_used": 3}}
            """;

    /** The output of the fake smartctl, keyed by the command's last argument. */
    private final Map<String, String> outputs = new HashMap<>(Map.of("--scan", SCAN_OUTPUT));

    /**
     * Like real smartctl, the fake reports no health data for a SATA drive that is queried as SCSI.
     */
    private List<Component> poll() {
        return new DriveSensor(command ->
                command.contains("--device=scsi")
                        ? "{\"smartctl\": {}}"
                        : outputs.getOrDefault(command.getLast(), ""))
                .poll();
    }

    @Test
    void reportsHealthOfEachDrive() {
        outputs.put("/dev/sda", ATA_OUTPUT.formatted(8, "false", 0));
        outputs.put("/dev/nvme0", NVME_OUTPUT.formatted("true", 0));
        assertThat(poll()).extracting(Component::name).containsExactly("/dev/sda", "/dev/nvme0");
        assertThat(poll())
                .extracting(Component::health)
                .containsExactly(Health.FAILED, Health.HEALTHY);
    }

    @Test
    void reportsDriveWithUnreadableSectorsAsDegraded() {
        outputs.put("/dev/sda", ATA_OUTPUT.formatted(0, "true", 0));
        assertThat(poll().getFirst().health()).isEqualTo(Health.HEALTHY);
        outputs.put("/dev/sda", ATA_OUTPUT.formatted(0, "true", 16));
        assertThat(poll().getFirst().health()).isEqualTo(Health.DEGRADED);
        assertThat(poll().getFirst().reason()).contains("unreadable", "16");
    }

    /**
     * smartctl reports a failed health check if any warning bit is set, including the temperature
     * bit (2).
     */
    @ParameterizedTest
    @CsvSource({"2, HEALTHY", "1, FAILED", "6, FAILED"})
    void temperatureWarningAloneDoesNotFailNvmeDrive(int warningBits, Health expectedHealth) {
        outputs.put("/dev/nvme0", NVME_OUTPUT.formatted("false", warningBits));
        assertThat(poll().getLast().health()).isEqualTo(expectedHealth);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "cannot run smartctl: No such file",
                "[]",
                "null",
                "{",
                "{\"smart_status\": {\"passed\": \"yes\"}}",
                "{\"smartctl\": {\"exit_status\": 2, \"messages\": [{\"string\": \"Permission denied\"}]}}"
            })
    void reportsUnknownForUnusableOutput(String output) {
        outputs.put("/dev/sda", output);
        assertThat(poll().getFirst().health()).isEqualTo(Health.UNKNOWN);
        outputs.put("--scan", output);
        assertThat(poll()).extracting(Component::health).containsExactly(Health.UNKNOWN);
    }
}
