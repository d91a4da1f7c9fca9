package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.version.PeerQemuBuilds;
import dev.belay.cluster.version.QemuBuilds;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Polls the other servers for their QEMU builds through the {@link LivenessPort}, and responds to
 * their polls. An unreachable server's last report stays valid, because the server is expected to
 * return with the same builds.
 */
public final class PeerQemuBuildsPoller extends PeerPoller<PeerQemuBuildsPoller.Inventory>
        implements PeerQemuBuilds {
    private static final String BUILDS_REQUEST = LivenessPort.PROTOCOL + " qemus";
    private static final String REPLICA_BUILD_PREFIX = LivenessPort.PROTOCOL + " qemu ";
    private static final String MACHINE_TYPE_PREFIX = LivenessPort.PROTOCOL + " machine ";
    private static final String NO_VALUE = "-";

    /** Keeps the one-line reply to a poll short. */
    private static final int MAX_BUILDS_PER_LIST = 4;

    record Inventory(List<String> usableBuilds, List<String> runningBuilds) {}

    public PeerQemuBuildsPoller(NodeDirectory directory, int livenessPort) {
        super(directory, livenessPort, BUILDS_REQUEST, EvictionPolicy.NEVER);
    }

    @Override
    public boolean isUsableOnAllPeers(String build) {
        return inventoriesOfCurrentServers()
                .allMatch(inventory -> inventory.usableBuilds().contains(build));
    }

    @Override
    public boolean isRunningOnAnyPeer(String build) {
        return inventoriesOfCurrentServers()
                .anyMatch(inventory -> inventory.runningBuilds().contains(build));
    }

    private Stream<Inventory> inventoriesOfCurrentServers() {
        return nodeDirectory.servers().stream().flatMap(node -> cachedValue(node.name()).stream());
    }

    @Override
    public Optional<String> buildOf(ReplicaId replica) {
        return nodeDirectory
                .node(replica.server())
                .flatMap(node -> queryReplica(node, REPLICA_BUILD_PREFIX, replica));
    }

    @Override
    public Optional<String> machineType(ReplicaId replica) {
        return nodeDirectory
                .node(replica.server())
                .flatMap(node -> queryReplica(node, MACHINE_TYPE_PREFIX, replica));
    }

    private Optional<String> queryReplica(
            NodeDirectory.Node node, String prefix, ReplicaId replica) {
        try {
            var request = prefix + replica.vm() + " " + replica.epoch().value();
            var tokens = LivenessPortClient.query(node, port, request).split(" ");
            return tokens.length == 3 && request.startsWith(tokens[0] + " " + tokens[1] + " ")
                    ? Optional.of(tokens[2]).filter(value -> !value.equals(NO_VALUE))
                    : Optional.empty();
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    @Override
    Optional<Inventory> onReply(ServerName peer, String reply, Duration roundTrip) {
        var tokens = reply.split(" ");
        return tokens.length == 4 && reply.startsWith(BUILDS_REQUEST + " ")
                ? Optional.of(new Inventory(parseBuilds(tokens[2]), parseBuilds(tokens[3])))
                : Optional.empty();
    }

    static void registerHandlers(LivenessPort livenessPort, QemuBuilds localBuilds) {
        livenessPort.registerCached(
                BUILDS_REQUEST,
                () ->
                        BUILDS_REQUEST
                                + " "
                                + formatBuilds(localBuilds.usableBuilds())
                                + " "
                                + formatBuilds(localBuilds.runningBuilds()));
        livenessPort.register(REPLICA_BUILD_PREFIX, line -> onReplicaQuery(line, localBuilds));
        livenessPort.register(MACHINE_TYPE_PREFIX, line -> onReplicaQuery(line, localBuilds));
    }

    private static String onReplicaQuery(String line, QemuBuilds localBuilds) {
        var tokens = line.split(" ");
        if (tokens.length != 4) {
            return LivenessPort.PROTOCOL + " refused expected '%s VM EPOCH'".formatted(tokens[1]);
        }
        try {
            var vm = new VmName(tokens[2]);
            var epoch = new Epoch(Long.parseLong(tokens[3]));
            return line.startsWith(MACHINE_TYPE_PREFIX)
                    ? MACHINE_TYPE_PREFIX + localBuilds.machineType(vm, epoch).orElse(NO_VALUE)
                    : REPLICA_BUILD_PREFIX + localBuilds.buildOf(vm, epoch).orElse(NO_VALUE);
        } catch (IllegalArgumentException _) {
            return LivenessPort.PROTOCOL + " refused not a VM and its epoch";
        }
    }

    private static String formatBuilds(Collection<String> builds) {
        return builds.isEmpty()
                ? NO_VALUE
                : String.join(",", builds.stream().limit(MAX_BUILDS_PER_LIST).toList());
    }

    private static List<String> parseBuilds(String token) {
        return token.equals(NO_VALUE) ? List.of() : List.of(token.split(","));
    }
}
