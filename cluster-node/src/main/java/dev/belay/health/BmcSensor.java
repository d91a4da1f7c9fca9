package dev.belay.health;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.os.Tool;
import dev.belay.server.Sensor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Reports the power supplies and fans that the server's management controller knows. */
public final class BmcSensor implements Sensor {
    static final int MAX_COMPONENTS = 64;
    private static final int MAX_TEXT_LENGTH = 200;
    private static final Duration IPMI_TIMEOUT = Duration.ofSeconds(30);

    private final BmcAccount account;
    private final Bmc bmc;

    private record Part(Kind kind, String name) {}

    /** An empty bay is a problem only if a part was in it. */
    private final Set<Part> seated = new HashSet<>();

    private final Set<Part> reported = new LinkedHashSet<>();

    /** Remembered, so that a part keeps its name when its twin is not listed. */
    private final Set<Part> sharedNames = new HashSet<>();

    BmcSensor(BmcAccount account, Bmc bmc) {
        this.account = account;
        this.bmc = bmc;
    }

    public static BmcSensor of(BmcAccount account) {
        return new BmcSensor(
                account,
                account.address().startsWith("https:")
                        ? new Redfish(account)
                        : new Ipmi(
                                account,
                                Path.of("/dev"),
                                command -> Tool.run(IPMI_TIMEOUT, command)));
    }

    @Override
    public String name() {
        return "bmc";
    }

    @Override
    public Duration pollInterval() {
        return account.interval();
    }

    @Override
    public List<Component> knownComponents() {
        return unknown("it has not been read yet");
    }

    private boolean isOff() {
        return account.address().equals("off");
    }

    private List<Component> unknown(String reason) {
        return Stream.of(Kind.POWER_SUPPLY, Kind.FAN)
                .filter(_ -> !isOff())
                .map(kind -> new Component(kind, "", Health.UNKNOWN, asText(reason)))
                .toList();
    }

    @Override
    public List<Component> poll() {
        if (isOff()) {
            return List.of();
        }
        List<Bmc.Reading> readings;
        try {
            readings = bmc.read();
        } catch (IOException e) {
            return unknown(String.valueOf(e.getMessage()));
        }
        var byPart = byPart(readings);
        var components = new ArrayList<Component>();
        byPart.forEach((part, reading) -> toComponent(part, reading).ifPresent(components::add));
        for (var part : reported) {
            if (!byPart.containsKey(part)) {
                components.add(
                        bmc.listsEveryPart() && seated.contains(part)
                                ? removed(part)
                                : unreadable(part));
            }
        }
        components.stream()
                .map(component -> new Part(component.kind(), component.name()))
                .takeWhile(_ -> reported.size() < Bmc.MAX_READINGS)
                .forEach(reported::add);
        components.removeIf(component -> account.ignored().contains(component.name()));
        // The worst come first, so that the limit hides no fault.
        components.sort(Comparator.comparing(Component::health).reversed());
        return Stream.concat(
                        components.stream().limit(MAX_COMPONENTS),
                        unknown("the management controller reports none").stream()
                                .filter(placeholder ->
                                        reported.stream()
                                                .noneMatch(
                                                        part -> part.kind() == placeholder.kind())))
                .toList();
    }

    private Map<Part, Bmc.Reading> byPart(List<Bmc.Reading> readings) {
        var names = new HashSet<Part>();
        readings.stream()
                .map(reading -> new Part(reading.kind(), asText(reading.name())))
                .filter(part -> !names.add(part))
                .forEach(sharedNames::add);
        reported.removeAll(sharedNames);
        seated.removeAll(sharedNames);
        var byPart = new LinkedHashMap<Part, Bmc.Reading>();
        for (var reading : readings) {
            var part = new Part(reading.kind(), asText(reading.name()));
            byPart.merge(
                    sharedNames.contains(part)
                            ? new Part(
                                    part.kind(),
                                    asText("%s (%s)".formatted(part.name(), reading.position())))
                            : part,
                    reading,
                    (first, second) -> second.state() == Bmc.State.FAULTY ? second : first);
        }
        return byPart;
    }

    private Optional<Component> toComponent(Part part, Bmc.Reading reading) {
        boolean wasRemoved = !reading.isSeated() && seated.contains(part);
        if (reading.isSeated()) {
            seated.add(part);
        }
        return Optional.of(
                        switch (reading.state()) {
                            case FAULTY ->
                                    new Component(
                                            part.kind(),
                                            part.name(),
                                            Health.DEGRADED,
                                            asText(reading.problem()));
                            case UNREADABLE -> unreadable(part);
                            case WORKING, SILENT ->
                                    wasRemoved
                                            ? removed(part)
                                            : new Component(
                                                    part.kind(), part.name(), Health.HEALTHY, "");
                        })
                .filter(_ -> reading.state() != Bmc.State.SILENT || reported.contains(part));
    }

    private static Component removed(Part part) {
        return new Component(part.kind(), part.name(), Health.DEGRADED, "it was removed");
    }

    private static Component unreadable(Part part) {
        return new Component(part.kind(), part.name(), Health.UNKNOWN, "it has no reading");
    }

    /** The controller's words reach the cluster log, terminals and alerts. */
    private static String asText(String text) {
        var printable = text.replaceAll("[^ -~]+", " ").strip();
        return printable.isEmpty()
                ? "unnamed"
                : printable.substring(0, Math.min(printable.length(), MAX_TEXT_LENGTH));
    }
}
