package dev.belay.doctor;

import static java.util.stream.Collectors.joining;

import dev.belay.config.Manual;
import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.health.BmcAccount;
import dev.belay.health.BmcSensor;
import dev.belay.health.BondSensor;
import dev.belay.health.DriveSensor;
import dev.belay.health.MemorySensor;
import dev.belay.health.PressureSensor;
import dev.belay.health.RaidSensor;
import dev.belay.health.TemperatureSensor;
import dev.belay.health.ZfsSensor;
import dev.belay.os.Tool;
import dev.belay.server.Sensor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** Checks the hardware and resource pressure, using the same sensors as the node. */
final class HardwareHealthCheck implements Check {
    private static final String SUBJECT = "health";
    private static final Path FILE_SYSTEM_ROOT = Path.of("/");
    private static final Duration SMART_TIMEOUT = Duration.ofSeconds(5);

    private final List<Sensor> sensors;
    private final BmcAccount bmc;

    HardwareHealthCheck(List<Path> directories, BmcAccount bmc) {
        this.bmc = bmc;
        this.sensors =
                List.of(
                        new DriveSensor(command -> Tool.run(SMART_TIMEOUT, command).output()),
                        new MemorySensor(FILE_SYSTEM_ROOT),
                        new TemperatureSensor(FILE_SYSTEM_ROOT),
                        new PressureSensor(FILE_SYSTEM_ROOT),
                        new RaidSensor(FILE_SYSTEM_ROOT, directories),
                        new ZfsSensor(FILE_SYSTEM_ROOT, directories),
                        new BondSensor(FILE_SYSTEM_ROOT),
                        BmcSensor.of(bmc));
    }

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        var components = sensors.stream().flatMap(sensor -> sensor.poll().stream()).toList();
        return Stream.concat(
                        toFindings(components).stream(), unreadableBmc(components, bmc).stream())
                .toList();
    }

    /** A controller that was configured on purpose is meant to answer. */
    static Optional<Finding> unreadableBmc(List<Component> components, BmcAccount bmc) {
        return components.stream()
                .filter(component ->
                        component.kind() == Kind.POWER_SUPPLY && component.name().isEmpty())
                .findFirst()
                .map(unread ->
                        new Finding(
                                "power supplies",
                                bmc.address().equals("local")
                                        ? Finding.Verdict.UNKNOWN
                                        : Finding.Verdict.POOR,
                                "They are not watched: %s.".formatted(unread.reason()),
                                "Install ipmitool, or check belay.bmc. See "
                                        + Manual.pagePath("failures.md")
                                        + "."));
    }

    static List<Finding> toFindings(List<Component> components) {
        var findings = new ArrayList<Finding>();
        components.stream()
                .filter(Component::isUnhealthy)
                .map(HardwareHealthCheck::unhealthyFinding)
                .forEach(findings::add);
        var healthyKinds =
                components.stream()
                        .filter(component -> component.health() == Health.HEALTHY)
                        .map(component -> label(component.kind()))
                        .distinct()
                        .collect(joining(", "));
        if (!healthyKinds.isEmpty()) {
            findings.add(
                    Finding.good(
                            SUBJECT,
                            "These sensors report no problems: %s.".formatted(healthyKinds)));
        }
        if (components.stream()
                .filter(component -> component.kind() == Kind.DRIVE)
                .allMatch(component -> component.health() == Health.UNKNOWN)) {
            findings.add(
                    Finding.unknown(
                            SUBJECT,
                            "No drive reports its SMART status.",
                            "If this machine has physical drives, install smartctl (package smartmontools)."));
        }
        return findings;
    }

    private static Finding unhealthyFinding(Component component) {
        return new Finding(
                (label(component.kind()) + " " + component.name()).strip(),
                component.health() == Health.FAILED ? Finding.Verdict.BAD : Finding.Verdict.POOR,
                "Unhealthy: %s.".formatted(component.reason()),
                "Repair or replace the component. See "
                        + Manual.pagePath("failures.md")
                        + " for what happens to VMs on a degraded server.");
    }

    private static String label(Kind kind) {
        return kind.name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
}
