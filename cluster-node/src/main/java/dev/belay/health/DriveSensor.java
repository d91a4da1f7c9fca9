package dev.belay.health;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.input.Mappers;
import dev.belay.server.Sensor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.MissingNode;

/**
 * Reports the SMART health of this server's drives, if {@code smartctl} is installed.
 *
 * @param commandRunner runs a command with a timeout and returns its output
 */
public record DriveSensor(Function<List<String>, String> commandRunner) implements Sensor {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    /** The IDs of the attributes Current_Pending_Sector and Offline_Uncorrectable. */
    private static final List<Integer> UNREADABLE_SECTOR_ATTRIBUTES = List.of(197, 198);

    /**
     * The temperature bit of an NVMe drive's critical warnings. This bit alone does not count as a
     * drive failure, because {@link TemperatureSensor} reports overheating.
     */
    private static final int NVME_TEMPERATURE_WARNING = 2;

    @Override
    public String name() {
        return "drive";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofMinutes(10);
    }

    @Override
    public List<Component> poll() {
        var scan = runSmartctl("--scan");
        if (!scan.path("smartctl").isObject()) {
            return List.of(unknownHealth("", "smartctl is not installed or not working"));
        }
        var drives = scan.path("devices").valueStream().map(this::checkDrive).toList();
        return drives.isEmpty()
                ? List.of(unknownHealth("", "no drive reports SMART data"))
                : drives;
    }

    private Component checkDrive(JsonNode drive) {
        var name = drive.path("name").asString("");
        var scannedType = drive.path("type").asString("");
        // A scan does not open the drives, and cannot tell SATA from SCSI. It lists both types as
        // "scsi". With "auto", smartctl detects the real type.
        var deviceType = scannedType.equals("scsi") ? "auto" : scannedType;
        return parseReport(
                name,
                runSmartctl("--health", "--attributes", "--device=" + deviceType, "--", name));
    }

    static Component parseReport(String name, JsonNode report) {
        var passed = report.path("smart_status").path("passed");
        if (!passed.isBoolean()) {
            return unknownHealth(name, "SMART status is unavailable");
        }
        int warnings =
                report.path("nvme_smart_health_information_log").path("critical_warning").asInt(0);
        if (!passed.asBoolean(false) && warnings != NVME_TEMPERATURE_WARNING) {
            return new Component(
                    Kind.DRIVE, name, Health.FAILED, "SMART reports that the drive is failing");
        }
        long unreadableSectors =
                report.path("ata_smart_attributes")
                        .path("table")
                        .valueStream()
                        .filter(row ->
                                UNREADABLE_SECTOR_ATTRIBUTES.contains(row.path("id").asInt(0)))
                        .mapToLong(row -> row.path("raw").path("value").asLong(0))
                        .max()
                        .orElse(0);
        return unreadableSectors > 0
                ? new Component(
                        Kind.DRIVE,
                        name,
                        Health.DEGRADED,
                        "unreadable sectors: " + unreadableSectors)
                : new Component(Kind.DRIVE, name, Health.HEALTHY, "");
    }

    private static Component unknownHealth(String name, String reason) {
        return new Component(Kind.DRIVE, name, Health.UNKNOWN, reason);
    }

    /**
     * Runs smartctl and parses its output. The exit status is ignored, because smartctl also exits
     * with a nonzero status when it finds a drive problem.
     */
    private JsonNode runSmartctl(String... options) {
        var command = new ArrayList<>(List.of("smartctl", "--json"));
        command.addAll(List.of(options));
        try {
            return JSON.readTree(commandRunner.apply(command));
        } catch (JacksonException e) {
            return MissingNode.getInstance();
        }
    }
}
