package dev.belay.qemu.uplink;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;

import dev.belay.decision.Component.Health;
import dev.belay.decision.server.Uplink;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.TapNames;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Derives the state of this server's bridges and their uplinks from a snapshot of its network
 * devices. An uplink connects a bridge to the client network. In an uplink failover, guests use
 * another server's uplink through a tunnel.
 *
 * @param links all network devices of this server
 * @param configuredUplinks the configured uplink name, by bridge
 * @param clusterLink the device that has this server's cluster address, if found
 * @param failoverAllowed whether uplink failover is enabled
 * @param gatewayReachability whether the gateway responds, for each bridge where that is known
 */
public record BridgeView(
        List<Link> links,
        TapNames tapNames,
        Map<String, String> configuredUplinks,
        Optional<Link> clusterLink,
        boolean failoverAllowed,
        Map<String, Boolean> gatewayReachability) {
    /** Devices of these kinds lead to a guest or container. Uplink detection ignores them. */
    private static final Set<String> GUEST_DEVICE_KINDS = Set.of("tun", "veth");

    /**
     * Belay's WireGuard device also has the cluster address, but is not the physical link to the
     * cluster network.
     */
    private static final String ENCRYPTION_DEVICE = "belay0";

    /** A device name must match this pattern before it is passed to an external command. */
    private static final Pattern SAFE_NAME = Pattern.compile("[A-Za-z0-9_.:@+-]+");

    /**
     * Returns the device that connects to the cluster network.
     *
     * @param addressOwnerIndexes the indexes of the devices that have this server's cluster address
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

    public Set<String> bridgeNames() {
        return links.stream()
                .filter(Link::isBridge)
                .map(Link::name)
                .filter(name -> !name.startsWith(tapNames.prefix()))
                .collect(toSet());
    }

    List<Link> taps(String bridge) {
        return link(bridge).map(this::ports).orElse(List.of()).stream()
                .filter(port -> tapNames.isTap(port.name()))
                .toList();
    }

    private List<Link> ports(Link bridge) {
        return links.stream().filter(port -> port.masterIndex() == bridge.index()).toList();
    }

    public Uplink uplink(String bridgeName) {
        boolean inUse = !taps(bridgeName).isEmpty() || isFailedOver(bridgeName);
        var bridge = link(bridgeName).filter(Link::isBridge);
        if (bridge.isEmpty()) {
            return new Uplink(
                    bridgeName,
                    Health.UNKNOWN,
                    "there is no bridge " + bridgeName,
                    inUse,
                    false,
                    Optional.of("there is no bridge " + bridgeName));
        }
        return uplink(bridge.get(), inUse);
    }

    /** Returns the bridge's uplink port, if it is unambiguous. */
    Optional<Link> uplinkPort(Link bridge) {
        var candidates = uplinkCandidates(bridge);
        return candidates.size() == 1 ? Optional.of(candidates.getFirst()) : Optional.empty();
    }

    private Uplink uplink(Link bridge, boolean inUse) {
        var bridgeName = bridge.name();
        var port = uplinkPort(bridge);
        var gatewayUnreachable = Boolean.FALSE.equals(gatewayReachability.get(bridgeName));
        var health =
                port.isEmpty()
                        ? Health.UNKNOWN
                        : !port.get().hasCarrier()
                                        || (gatewayUnreachable && isFailedOver(bridgeName))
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
                bridgeName,
                health,
                reason,
                inUse,
                Boolean.TRUE.equals(gatewayReachability.get(bridgeName)),
                failoverBlocker(bridge));
    }

    /**
     * Returns whether the bridge's guests use another server's uplink. That server can reach the
     * gateway, so if this server cannot, its own uplink is faulty.
     */
    private boolean isFailedOver(String bridge) {
        return !taps(tapNames.failoverBridge(bridge)).isEmpty();
    }

    private String unknownUplinkMessage(Link bridge) {
        var candidates = uplinkCandidates(bridge).stream().map(Link::name).collect(joining(" or "));
        return "cannot determine which port of %s is the uplink%s; set it in belay.uplinks"
                .formatted(bridge.name(), candidates.isEmpty() ? "" : ": " + candidates);
    }

    public List<Link> uplinkCandidates(Link bridge) {
        var configuredUplink = configuredUplinks.get(bridge.name());
        var ports =
                ports(bridge).stream().filter(port -> !port.name().startsWith(tapNames.prefix()));
        return configuredUplink == null
                ? ports.filter(port -> !GUEST_DEVICE_KINDS.contains(port.kind())).toList()
                : ports.filter(port -> port.name().equals(configuredUplink)).toList();
    }

    /** Returns the reason why uplink failover is impossible for the bridge, if any. */
    private Optional<String> failoverBlocker(Link bridge) {
        var bridgeName = bridge.name();
        if (!failoverAllowed) {
            return Optional.of("belay.detour.allowed is off");
        }
        if (!SAFE_NAME.matcher(bridgeName).matches()) {
            return Optional.of(
                    "the bridge name %s contains unsupported characters".formatted(bridgeName));
        }
        if (bridge.spanningTree()) {
            return Optional.of(
                    "%s has STP enabled, which delays forwarding on new ports"
                            .formatted(bridgeName));
        }
        if (bridge.vlanAware()) {
            return Optional.of("%s has VLAN filtering enabled".formatted(bridgeName));
        }
        if (clusterLink.isEmpty()) {
            return Optional.of("the cluster network interface is unknown");
        }
        return sendsThrough(clusterLink.get(), bridge)
                ? Optional.of("the cluster network also uses %s".formatted(bridgeName))
                : Optional.empty();
    }

    /** Returns whether the device's traffic leaves through the bridge or one of its ports. */
    private boolean sendsThrough(Link device, Link bridge) {
        var current = Optional.of(device);
        // Bound the walk, because a snapshot taken during a change might contain a cycle.
        for (int steps = 0; current.isPresent() && steps < links.size(); steps++) {
            var link = current.get();
            if (link.index() == bridge.index() || link.masterIndex() == bridge.index()) {
                return true;
            }
            current =
                    links.stream()
                            .filter(parent -> parent.index() == link.parentIndex())
                            .findFirst();
        }
        return false;
    }
}
