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
 * @param configuredUplinks of bridges, as configured
 * @param clusterLink the device with this server's address on the cluster network; empty: not found
 * @param failoverAllowed guests may be led around
 * @param gatewayReachability whether they answer, by bridge, as far as that can be told
 */
public record BridgeView(
        List<Link> links,
        TapNames names,
        Map<String, String> configuredUplinks,
        Optional<Link> clusterLink,
        boolean failoverAllowed,
        Map<String, Boolean> gatewayReachability) {
    /** What leads into a guest or a container, and not out. */
    private static final Set<String> GUEST_DEVICE_KINDS = Set.of("tun", "veth");

    /** What encrypts between the nodes goes over the cluster network, and has the same address. */
    private static final String ENCRYPTION_DEVICE = "belay0";

    /** Names with other signs are not put into commands. */
    private static final Pattern SAFE_NAME = Pattern.compile("[A-Za-z0-9_.:@+-]+");

    /**
     * The device that leads to the cluster network.
     *
     * @param addressOwnerIndexes the indexes of those with this server's address on it
     */
    static Optional<Link> findClusterLink(List<Link> links, List<Integer> addressOwnerIndexes) {
        return links.stream()
                .filter(link -> addressOwnerIndexes.contains(link.index()))
                .filter(link -> !link.name().equals(ENCRYPTION_DEVICE))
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
        return links.stream().filter(port -> port.masterIndex() == bridge.index()).toList();
    }

    public Uplink uplink(String name) {
        boolean inUse = !taps(name).isEmpty() || isFailedOver(name);
        var bridge = link(name).filter(Link::isBridge);
        if (bridge.isEmpty()) {
            return new Uplink(
                    name,
                    Health.UNKNOWN,
                    "there is no bridge " + name,
                    inUse,
                    false,
                    Optional.of("there is no bridge " + name));
        }
        return uplink(bridge.get(), inUse);
    }

    /** Which one leads to the clients, if that is certain. */
    Optional<Link> uplinkPort(Link bridge) {
        var candidates = uplinkCandidates(bridge);
        return candidates.size() == 1 ? Optional.of(candidates.getFirst()) : Optional.empty();
    }

    private Uplink uplink(Link bridge, boolean inUse) {
        var name = bridge.name();
        var port = uplinkPort(bridge);
        var gatewayUnreachable = Boolean.FALSE.equals(gatewayReachability.get(name));
        var health =
                port.isEmpty()
                        ? Health.UNKNOWN
                        : !port.get().hasCarrier() || (gatewayUnreachable && isFailedOver(name))
                                ? Health.FAILED
                                : gatewayUnreachable ? Health.DEGRADED : Health.HEALTHY;
        var reason =
                port.isEmpty()
                        ? unknownUplinkMessage(bridge)
                        : !port.get().hasCarrier()
                                ? port.get().name() + " has no carrier"
                                : gatewayUnreachable
                                        ? "the gateway is not responding on " + port.get().name()
                                        : "";
        return new Uplink(
                name, health, reason, inUse, Boolean.TRUE.equals(gatewayReachability.get(name)), failoverBlocker(bridge));
    }

    /** Another server took the guests, so it hears the gateway that is silent here. */
    private boolean isFailedOver(String bridge) {
        return !taps(names.failoverBridge(bridge)).isEmpty();
    }

    private String unknownUplinkMessage(Link bridge) {
        var candidates =
                uplinkCandidates(bridge).stream().map(Link::name).collect(Collectors.joining(" or "));
        return "cannot determine which port of %s is the uplink%s; set it in belay.uplinks"
                .formatted(bridge.name(), candidates.isEmpty() ? "" : ": " + candidates);
    }

    /** Its ports that may lead to the clients. */
    public List<Link> uplinkCandidates(Link bridge) {
        var configuredUplink = configuredUplinks.get(bridge.name());
        var ports = ports(bridge).stream().filter(port -> !port.name().startsWith(names.prefix()));
        return configuredUplink == null
                ? ports.filter(port -> !GUEST_DEVICE_KINDS.contains(port.kind())).toList()
                : ports.filter(port -> port.name().equals(configuredUplink)).toList();
    }

    /** Why no guest is led around here. Those of a bridge that does it all by itself may be. */
    private Optional<String> failoverBlocker(Link bridge) {
        var name = bridge.name();
        if (!failoverAllowed) {
            return Optional.of("belay.detour.allowed is off");
        }
        if (!SAFE_NAME.matcher(name).matches()) {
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
        if (clusterLink.isEmpty()) {
            return Optional.of("the cluster network interface is unknown");
        }
        return sendsThrough(clusterLink.get(), bridge)
                ? Optional.of("the cluster network also uses %s".formatted(name))
                : Optional.empty();
    }

    /** Whether what the device sends leaves by that bridge, or by one of its ports. */
    private boolean sendsThrough(Link device, Link bridge) {
        var current = Optional.of(device);
        // Devices do not stand on each other without end; a list that is being changed might.
        for (int steps = 0; current.isPresent() && steps < links.size(); steps++) {
            var link = current.get();
            if (link.index() == bridge.index() || link.masterIndex() == bridge.index()) {
                return true;
            }
            current = links.stream().filter(parent -> parent.index() == link.parentIndex()).findFirst();
        }
        return false;
    }
}
