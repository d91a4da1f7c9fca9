package dev.belay.foreign;

import static dev.belay.foreign.Values.listed;
import static dev.belay.foreign.Values.quoted;

import dev.belay.model.NicSpec;
import dev.belay.spec.SpecReader;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Decides which bridge and VLAN replace each network of the source. */
final class Networks {
    /** The key is the SOURCE of a {@code --network} flag, if it has one. */
    private final Map<Optional<String>, Target> flags = new LinkedHashMap<>();

    private final Set<String> bridges;

    record Target(String bridge, Optional<Integer> vlan) {}

    Networks(List<String> given, Set<String> bridges) {
        this.bridges = new TreeSet<>(bridges);
        for (var flag : given) {
            int equals = flag.lastIndexOf('=');
            var source = Optional.of(equals).filter(at -> at >= 0).map(at -> flag.substring(0, at));
            if (flags.put(source, parse(flag.substring(equals + 1), flag)) != null) {
                throw new ImportException(
                        "--network is given twice %s."
                                .formatted(
                                        source.map(name -> "for " + quoted(name))
                                                .orElse("without a source network")),
                        "Specify --network SOURCE=BRIDGE once for each network of the source.");
            }
        }
    }

    private static Target parse(String target, String flag) {
        var parts = target.split(":", 2);
        var vlan =
                Values.number(parts.length > 1 ? parts[1] : "")
                        .filter(id -> id >= 1 && id <= NicSpec.MAX_VLAN)
                        .map(Long::intValue);
        if (!SpecReader.BRIDGE.matcher(parts[0]).matches()
                || (parts.length > 1 && vlan.isEmpty())) {
            throw new ImportException(
                    "--network %s is invalid.".formatted(quoted(flag)),
                    "Specify [SOURCE=]BRIDGE[:VLAN], with the name of a bridge and a VLAN ID from 1 to %d."
                            .formatted(NicSpec.MAX_VLAN));
        }
        return new Target(parts[0], vlan);
    }

    /** Refuses a flag for a network that no VM has, because that is probably a typo. */
    void checkSources(Collection<String> networks) {
        var unused =
                flags.keySet().stream()
                        .flatMap(Optional::stream)
                        .filter(source -> !networks.contains(source))
                        .toList();
        if (!unused.isEmpty()) {
            throw new ImportException(
                    "--network names %s, but no NIC of the source is connected to that."
                            .formatted(listed(unused)),
                    networks.isEmpty()
                            ? "Omit --network, because the source has no NICs."
                            : "Use one of the source's networks: %s.".formatted(listed(networks)));
        }
    }

    /** The result has a VLAN only if a flag gives one. */
    Optional<Target> target(String network) {
        return Optional.ofNullable(flags.get(Optional.of(network)))
                .or(() -> Optional.ofNullable(flags.get(Optional.<String>empty())))
                .or(() ->
                        Optional.of(new Target(network, Optional.empty()))
                                .filter(_ -> exists(network))
                                .filter(_ -> SpecReader.BRIDGE.matcher(network).matches()));
    }

    boolean exists(String bridge) {
        return bridges.contains(bridge);
    }

    String cause(List<String> unknown) {
        var named = unknown.stream().filter(network -> !network.isEmpty()).toList();
        var uses =
                named.isEmpty()
                        ? "a NIC with an unknown network"
                        : "the unknown network%s %s"
                                .formatted(named.size() > 1 ? "s" : "", listed(named));
        return "The source uses %s; this server has %s."
                .formatted(
                        uses,
                        bridges.isEmpty()
                                ? "no bridges"
                                : (bridges.size() > 1 ? "the bridges " : "the bridge ")
                                        + listed(bridges));
    }

    /** Returns the flags that map these networks, quoted for a shell. */
    String flags(List<String> unknown) {
        var bridge = bridges.size() == 1 ? bridges.iterator().next() : "BRIDGE";
        return unknown.stream()
                .limit(8)
                .map(network ->
                        network.isEmpty() ? bridge : Values.shown(network, 128) + "=" + bridge)
                .map(flag ->
                        flag.matches("[\\w.:=-]+") ? flag : "'" + flag.replace("'", "'\\''") + "'")
                .map(flag -> "--network " + flag)
                .collect(Collectors.joining(" "));
    }
}
