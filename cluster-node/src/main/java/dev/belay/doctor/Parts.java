package dev.belay.doctor;

import dev.belay.config.Manual;
import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.health.DriveSensor;
import dev.belay.health.MemorySensor;
import dev.belay.health.PressureSensor;
import dev.belay.health.TemperatureSensor;
import dev.belay.os.Tool;
import dev.belay.server.Sensor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** What the machine's parts say of themselves, by the sensors that a node has. */
final class Parts implements Check {
    private static final String ABOUT = "health";
    private static final Path ROOT = Path.of("/");
    private static final Duration SMART_LIMIT = Duration.ofSeconds(5);

    private final List<Sensor> sensors =
            List.of(
                    new DriveSensor(command -> Tool.run(SMART_LIMIT, command).output()),
                    new MemorySensor(ROOT),
                    new TemperatureSensor(ROOT),
                    new PressureSensor(ROOT));

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        return judge(sensors.stream().flatMap(sensor -> sensor.look().stream()).toList());
    }

    static List<Finding> judge(List<Component> parts) {
        var findings = new ArrayList<Finding>();
        parts.stream().filter(Component::isSick).map(Parts::sick).forEach(findings::add);
        var well =
                parts.stream()
                        .filter(part -> part.health() == Health.HEALTHY)
                        .map(part -> word(part.kind()))
                        .distinct()
                        .collect(Collectors.joining(", "));
        if (!well.isEmpty()) {
            findings.add(
                    Finding.good(ABOUT, "These sensors report no problems: %s.".formatted(well)));
        }
        if (parts.stream()
                .filter(part -> part.kind() == Kind.DRIVE)
                .allMatch(part -> part.health() == Health.UNKNOWN)) {
            findings.add(
                    Finding.unknown(
                            ABOUT,
                            "No drive reports its SMART status.",
                            "If this machine has physical drives, install smartctl (package smartmontools)."));
        }
        return findings;
    }

    private static Finding sick(Component part) {
        return new Finding(
                (word(part.kind()) + " " + part.name()).strip(),
                part.health() == Health.FAILED ? Finding.Verdict.BAD : Finding.Verdict.POOR,
                "Unhealthy: %s.".formatted(part.why()),
                "Repair or replace the component. See "
                        + Manual.page("failures.md")
                        + " for what happens to VMs on a degraded server.");
    }

    private static String word(Kind kind) {
        return kind.name().toLowerCase(Locale.ROOT);
    }
}
