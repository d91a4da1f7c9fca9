package dev.belay.health;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.server.Sensor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Reports the network bonds that are up. */
public final class BondSensor implements Sensor {
    private static final int IFF_UP = 1;

    private final Path interfaces;

    /** A NIC that dies altogether leaves its bond. */
    private final Map<String, Set<String>> earlierMembers = new HashMap<>();

    /**
     * Creates the sensor.
     *
     * @param root the directory that has /sys
     */
    public BondSensor(Path root) {
        this.interfaces = root.resolve("sys/class/net");
    }

    @Override
    public String name() {
        return "bond";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofSeconds(5);
    }

    @Override
    public List<Component> knownComponents() {
        return List.of(new Component(Kind.BOND, "", Health.UNKNOWN, "it has not been read yet"));
    }

    @Override
    public List<Component> poll() {
        var list = interfaces.resolve("bonding_masters");
        var bonds = KernelFiles.readText(list);
        if (bonds.isEmpty() && Files.exists(list)) {
            return List.of(unreadable(""));
        }
        var names = words(bonds.orElse("")).stream().filter(name -> !isDown(name)).toList();
        earlierMembers.keySet().retainAll(names);
        return names.stream().flatMap(name -> check(name).stream()).toList();
    }

    private static Component unreadable(String bond) {
        return new Component(Kind.BOND, bond, Health.UNKNOWN, "its state cannot be read");
    }

    private String stateOf(String member) {
        return KernelFiles.readOrEmpty(
                interfaces.resolve(member).resolve("bonding_slave/mii_status"));
    }

    private static List<String> words(String text) {
        return text.isEmpty() ? List.of() : List.of(text.split("\\s+"));
    }

    private boolean isDown(String bond) {
        var flags = KernelFiles.readOrEmpty(interfaces.resolve(bond).resolve("flags"));
        return flags.matches("0x\\p{XDigit}{1,7}") && (Integer.decode(flags) & IFF_UP) == 0;
    }

    private Optional<Component> check(String bond) {
        var list = KernelFiles.readText(interfaces.resolve(bond).resolve("bonding/slaves"));
        var members = words(list.orElse(""));
        if (list.isEmpty() || members.stream().map(this::stateOf).anyMatch(String::isEmpty)) {
            return Optional.of(unreadable(bond));
        }
        var earlier = earlierMembers.computeIfAbsent(bond, _ -> new TreeSet<>());
        if (members.size() >= earlier.size()) {
            earlier.clear();
            earlier.addAll(members);
        }
        // Such a bond has no spare to lose, and must not look repaired after a restart.
        if (earlier.size() < 2) {
            return Optional.empty();
        }
        var down =
                members.stream()
                        .filter(member -> stateOf(member).matches("down|going back"))
                        .toList();
        var problems =
                Stream.concat(
                                down.stream().map("member %s is down"::formatted),
                                earlier.stream()
                                        .filter(member -> !members.contains(member))
                                        .map("member %s is gone"::formatted))
                        .toList();
        var health =
                problems.isEmpty()
                        ? Health.HEALTHY
                        : down.size() < members.size() ? Health.DEGRADED : Health.FAILED;
        return Optional.of(new Component(Kind.BOND, bond, health, String.join(", and ", problems)));
    }
}
