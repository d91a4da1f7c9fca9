package dev.belay.health;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.input.Mappers;
import dev.belay.server.Sensor;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;

/**
 * What drives say of themselves (SMART), by {@code smartctl} where that is installed.
 *
 * @param run runs a command in bounded time, and returns what it printed
 */
public record DriveSensor(Function<List<String>, String> run) implements Sensor {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    /** The numbers of the attributes Current_Pending_Sector and Offline_Uncorrectable. */
    private static final List<Integer> UNREADABLE = List.of(197, 198);

    /** The bit of an NVMe drive's warnings that only says how warm it is: the limits tell that. */
    private static final int WARM = 2;

    @Override
    public String name() {
        return "drive";
    }

    @Override
    public Duration pause() {
        return Duration.ofMinutes(10);
    }

    @Override
    public List<Component> look() {
        var found = json("--scan");
        if (!found.path("smartctl").isObject()) {
            return List.of(unknown("", "smartctl is not installed or not working"));
        }
        var drives = found.path("devices").valueStream().map(this::look).toList();
        return drives.isEmpty() ? List.of(unknown("", "no drive reports SMART data")) : drives;
    }

    private Component look(JsonNode drive) {
        var name = drive.path("name").asText();
        var type = drive.path("type").asText();
        // A scan opens no drive, and calls those with SATA that, too: smartctl finds out which it
        // is.
        var device = type.equals("scsi") ? "auto" : type;
        return read(name, json("--health", "--attributes", "--device=" + device, "--", name));
    }

    static Component read(String name, JsonNode told) {
        var passed = told.path("smart_status").path("passed");
        if (!passed.isBoolean()) {
            return unknown(name, "SMART status is unavailable");
        }
        int warnings =
                told.path("nvme_smart_health_information_log").path("critical_warning").asInt();
        if (!passed.asBoolean() && warnings != WARM) {
            return new Component(
                    Kind.DRIVE, name, Health.FAILED, "SMART reports that the drive is failing");
        }
        long unreadable =
                told.path("ata_smart_attributes")
                        .path("table")
                        .valueStream()
                        .filter(row -> UNREADABLE.contains(row.path("id").asInt()))
                        .mapToLong(row -> row.path("raw").path("value").asLong())
                        .max()
                        .orElse(0);
        return unreadable > 0
                ? new Component(
                        Kind.DRIVE, name, Health.DEGRADED, "unreadable sectors: " + unreadable)
                : new Component(Kind.DRIVE, name, Health.HEALTHY, "");
    }

    private static Component unknown(String name, String why) {
        return new Component(Kind.DRIVE, name, Health.UNKNOWN, why);
    }

    /**
     * Runs smartctl. What it prints counts, whatever its exit status: that has a bit for each thing
     * found.
     */
    private JsonNode json(String... options) {
        var command = new java.util.ArrayList<>(List.of("smartctl", "--json"));
        command.addAll(List.of(options));
        try {
            return JSON.readTree(run.apply(command));
        } catch (JsonProcessingException e) {
            return MissingNode.getInstance();
        }
    }
}
