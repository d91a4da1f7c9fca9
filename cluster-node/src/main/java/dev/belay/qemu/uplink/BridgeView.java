package dev.belay.qemu.uplink;

import dev.belay.decision.Component.Health;
import dev.belay.decision.server.Uplink;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.TapNames;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * What the list of network devices says about one bridge.
 *
 * @param links all of this server
 * @param uplinks of bridges, as configured
 * @param cluster the device with this server's address on the cluster network; empty: not found
 * @param allowed guests may be led around
 * @param gateways whether they answer, by bridge, as far as that can be told
 */
public record BridgeView(
        List<Link> links,
        TapNames names,
        Map<String, String> uplinks,
        Optional<Link> cluster,
        boolean allowed,
        Map<String, Boolean> gateways) {
    /** What leads into a guest or a container, and not out. */
    private static final Set<String> INNER = Set.of("tun", "veth");

    /** What encrypts between the nodes goes over the cluster network, and has the same address. */
    private static final String TUNNEL = "belay0";

    /** Names with other signs are not put into commands. */
    private static final Pattern PLAIN = Pattern.compile("[A-Za-z0-9_.:@+-]+");

    /**
     * The device that leads to the cluster network.
     *
     * @param owners the indexes of those with this server's address on it
     */
    static Optional<Link> cluster(List<Link> links, List<Integer> owners) {
        return links.stream()
                .filter(link -> owners.contains(link.index()))
                .filter(link -> !link.name().equals(TUNNEL))
                .findFirst();
    }

    public Optional<Link> link(String name) {
        return links.stream().filter(link -> link.name().equals(name)).findFirst();
    }

    public Set<String> bridges() {
        return links.stream()
                .filter(Link::isBridge)
                .map(Link::name)
                .filter(name -> !name.startsWith(names.prefix()))
                .collect(Collectors.toSet());
    }

    List<Link> taps(String bridge) {
        return link(bridge).map(this::ports).orElse(List.of()).stream()
                .filter(port -> names.isTap(port.name()))
                .toList();
    }

    private List<Link> ports(Link bridge) {
        return links.stream().filter(port -> port.master() == bridge.index()).toList();
    }

    public Uplink uplink(String name) {
        boolean used = !taps(name).isEmpty() || isLedAround(name);
        var bridge = link(name).filter(Link::isBridge);
        if (bridge.isEmpty()) {
            return new Uplink(
                    name,
                    Health.UNKNOWN,
                    "there is no bridge " + name,
                    used,
                    false,
                    Optional.of("there is no bridge " + name));
        }
        return uplink(bridge.get(), used);
    }

    /** Which one leads to the clients, if that is certain. */
    Optional<Link> port(Link bridge) {
        var candidates = candidates(bridge);
        return candidates.size() == 1 ? Optional.of(candidates.getFirst()) : Optional.empty();
    }

    private Uplink uplink(Link bridge, boolean used) {
        var name = bridge.name();
        var port = port(bridge);
        var silent = Boolean.FALSE.equals(gateways.get(name));
        var health =
                port.isEmpty()
                        ? Health.UNKNOWN
                        : !port.get().carrier() || (silent && isLedAround(name))
                                ? Health.FAILED
                                : silent ? Health.DEGRADED : Health.HEALTHY;
        var why =
                port.isEmpty()
                        ? unclear(bridge)
                        : !port.get().carrier()
                                ? port.get().name() + " has no carrier"
                                : silent
                                        ? "the gateway is not responding on " + port.get().name()
                                        : "";
        return new Uplink(
                name, health, why, used, Boolean.TRUE.equals(gateways.get(name)), obstacle(bridge));
    }

    /** Another server took the guests, so it hears the gateway that is silent here. */
    private boolean isLedAround(String bridge) {
        return !taps(names.detour(bridge)).isEmpty();
    }

    private String unclear(Link bridge) {
        var candidates =
                candidates(bridge).stream().map(Link::name).collect(Collectors.joining(" or "));
        return "cannot determine which port of %s is the uplink%s; set it in belay.uplinks"
                .formatted(bridge.name(), candidates.isEmpty() ? "" : ": " + candidates);
    }

    /** Its ports that may lead to the clients. */
    public List<Link> candidates(Link bridge) {
        var configured = uplinks.get(bridge.name());
        var ports = ports(bridge).stream().filter(port -> !port.name().startsWith(names.prefix()));
        return configured == null
                ? ports.filter(port -> !INNER.contains(port.kind())).toList()
                : ports.filter(port -> port.name().equals(configured)).toList();
    }

    /** Why no guest is led around here. Those of a bridge that does it all by itself may be. */
    private Optional<String> obstacle(Link bridge) {
        var name = bridge.name();
        if (!allowed) {
            return Optional.of("belay.detour.allowed is off");
        }
        if (!PLAIN.matcher(name).matches()) {
            return Optional.of(
                    "the bridge name %s contains unsupported characters".formatted(name));
        }
        if (bridge.spanningTree()) {
            return Optional.of(
                    "%s has STP enabled, which delays forwarding on new ports".formatted(name));
        }
        if (bridge.vlanAware()) {
            return Optional.of("%s has VLAN filtering enabled".formatted(name));
        }
        if (cluster.isEmpty()) {
            return Optional.of("the cluster network interface is unknown");
        }
        return isOver(cluster.get(), bridge)
                ? Optional.of("the cluster network also uses %s".formatted(name))
                : Optional.empty();
    }

    /** Whether what the device sends leaves by that bridge, or by one of its ports. */
    private boolean isOver(Link device, Link bridge) {
        var at = Optional.of(device);
        // Devices do not stand on each other without end; a list that is being changed might.
        for (int steps = 0; at.isPresent() && steps < links.size(); steps++) {
            var link = at.get();
            if (link.index() == bridge.index() || link.master() == bridge.index()) {
                return true;
            }
            at = links.stream().filter(below -> below.index() == link.below()).findFirst();
        }
        return false;
    }
}
