package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.quote;
import static dev.belay.importer.DescriptionValues.quoteList;
import static java.util.stream.Collectors.joining;

import dev.belay.model.spec.NicSpec;
import dev.belay.spec.SpecReader;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Decides which bridge and VLAN replace each network of an imported VM. */
final class NetworkMapper {
    /**
     * The parsed {@code --network [SOURCE=]BRIDGE[:VLAN]} flags. The empty key holds the default
     * target, from the flag without a SOURCE.
     */
    private final Map<Optional<String>, Target> targetsBySource = new LinkedHashMap<>();

    private final Set<String> bridges;

    record Target(String bridge, Optional<Integer> vlan) {}

    NetworkMapper(List<String> flagValues, Set<String> bridges) {
        this.bridges = new TreeSet<>(bridges);
        for (var flag : flagValues) {
            int separator = flag.lastIndexOf('=');
            var source =
                    Optional.of(separator)
                            .filter(index -> index >= 0)
                            .map(index -> flag.substring(0, index));
            if (targetsBySource.put(source, parseTarget(flag.substring(separator + 1), flag))
                    != null) {
                throw new ImportException(
                        "--network is given twice %s."
                                .formatted(
                                        source.map(name -> "for " + quote(name))
                                                .orElse("without a source network")),
                        "Specify --network SOURCE=BRIDGE once for each network of the source.");
            }
        }
    }

    private static Target parseTarget(String target, String flag) {
        var parts = target.split(":", 2);
        var vlan =
                DescriptionValues.parseNumber(parts.length > 1 ? parts[1] : "")
                        .filter(id -> id >= 1 && id <= NicSpec.MAX_VLAN)
                        .map(Long::intValue);
        if (!SpecReader.BRIDGE_NAME_PATTERN.matcher(parts[0]).matches()
                || (parts.length > 1 && vlan.isEmpty())) {
            throw new ImportException(
                    "--network %s is invalid.".formatted(quote(flag)),
                    "Specify [SOURCE=]BRIDGE[:VLAN], with the name of a bridge and a VLAN ID from 1 to %d."
                            .formatted(NicSpec.MAX_VLAN));
        }
        return new Target(parts[0], vlan);
    }

    /**
     * Throws if a flag's SOURCE is not one of the given networks, because that is probably a typo.
     */
    void rejectUnknownSourceNetworks(Collection<String> networks) {
        var unknownSources =
                targetsBySource.keySet().stream()
                        .flatMap(Optional::stream)
                        .filter(source -> !networks.contains(source))
                        .toList();
        if (!unknownSources.isEmpty()) {
            throw new ImportException(
                    "--network names %s, but no NIC of the source is connected to such a network."
                            .formatted(quoteList(unknownSources)),
                    networks.isEmpty()
                            ? "Omit --network, because the source has no NICs."
                            : "Use one of the source's networks: %s."
                                    .formatted(quoteList(networks)));
        }
    }

    /**
     * Returns the network's target. In order of precedence, it comes from the flag that names the
     * network, the flag without a SOURCE, or the bridge that has the network's name. The target has
     * a VLAN only if a flag specifies a VLAN.
     */
    Optional<Target> targetFor(String network) {
        return Optional.ofNullable(targetsBySource.get(Optional.of(network)))
                .or(() -> Optional.ofNullable(targetsBySource.get(Optional.<String>empty())))
                .or(() ->
                        Optional.of(new Target(network, Optional.empty()))
                                .filter(_ -> hasBridge(network))
                                .filter(_ ->
                                        SpecReader.BRIDGE_NAME_PATTERN.matcher(network).matches()));
    }

    boolean hasBridge(String bridge) {
        return bridges.contains(bridge);
    }

    String describeUnmapped(List<String> unmappedNetworks) {
        var names = unmappedNetworks.stream().filter(network -> !network.isEmpty()).toList();
        var description =
                names.isEmpty()
                        ? "a NIC with an unknown network"
                        : "the unknown network%s %s"
                                .formatted(names.size() > 1 ? "s" : "", quoteList(names));
        return "The source uses %s; this server has %s."
                .formatted(
                        description,
                        bridges.isEmpty()
                                ? "no bridges"
                                : (bridges.size() > 1 ? "the bridges " : "the bridge ")
                                        + quoteList(bridges));
    }

    /** Returns the flags that map these networks, quoted for a shell. */
    String suggestFlags(List<String> unmappedNetworks) {
        var bridge = bridges.size() == 1 ? bridges.iterator().next() : "BRIDGE";
        return unmappedNetworks.stream()
                .limit(8)
                .map(network ->
                        network.isEmpty()
                                ? bridge
                                : DescriptionValues.toDisplayText(network, 128) + "=" + bridge)
                .map(flag ->
                        flag.matches("[\\w.:=-]+") ? flag : "'" + flag.replace("'", "'\\''") + "'")
                .map(flag -> "--network " + flag)
                .collect(joining(" "));
    }
}
