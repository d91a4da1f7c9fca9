package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.QEMU;

import dev.belay.decision.Samples;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.decision.status.ObservedNode.Status;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Builds an {@link ObservedCluster} for tests. The cluster has three servers (alpha, beta and
 * gamma), all of which are Raft voters. A VM is given as a {@link Present}, which is the state of
 * an existing VM.
 */
public final class ObservedClusterBuilder {
    private static final int SERVER_MEMORY_MIB = 8192;

    private final List<Present> vms = new ArrayList<>();
    private final List<ServerName> fencedServers = new ArrayList<>();
    private Optional<DisarmPeriod> disarmPeriod = Optional.empty();

    public ObservedClusterBuilder withVms(Present... newVms) {
        vms.addAll(List.of(newVms));
        return this;
    }

    public ObservedClusterBuilder withFencedServer(ServerName server) {
        fencedServers.add(server);
        return this;
    }

    /** Adds a period during which automatic failover is turned off. */
    public ObservedClusterBuilder withDisarmPeriod(DisarmPeriod period) {
        disarmPeriod = Optional.of(period);
        return this;
    }

    /** Returns a running VM with a shared disk, which can restart on any server. */
    public static Present sharedDiskVm(
            String name, ServerName server, int memoryMiB, int priority) {
        var spec =
                Samples.spec(new VmName(name), DiskKind.SHARED)
                        .withMemoryMiB(memoryMiB)
                        .withPriority(priority);
        return new Running(
                Vm.create(spec, DesiredState.RUNNING, Epoch.NONE).withGrantedEpoch(EPOCH_7),
                replicaId(spec, EPOCH_7, server));
    }

    public static Present mirroredVm(String name, ServerName server, ServerName mirrorServer) {
        var spec = Samples.spec(new VmName(name), DiskKind.MIRRORED);
        var vm =
                Vm.create(spec, DesiredState.RUNNING, Epoch.NONE)
                        .withGrantedEpoch(EPOCH_8)
                        .withGuestRunRecorded()
                        .withPairingAttempts(1, List.of())
                        .withMirror(replicaId(spec, EPOCH_8, mirrorServer))
                        .withUpToDateDisksOn(server);
        return new Running(vm, replicaId(spec, EPOCH_7, server));
    }

    public static Present lockstepVm(String name, ServerName server, ServerName secondaryServer) {
        var spec =
                Samples.spec(new VmName(name), DiskKind.MIRRORED).withLevel(ProtectionLevel.SYSTEM);
        var vm =
                Vm.create(spec, DesiredState.RUNNING, Epoch.NONE)
                        .withGrantedEpoch(EPOCH_8)
                        .withGuestRunRecorded()
                        .withUpToDateDisksOn(server, secondaryServer);
        return new Lockstep(
                vm, replicaId(spec, EPOCH_7, server), replicaId(spec, EPOCH_8, secondaryServer));
    }

    private static ReplicaId replicaId(VmSpec spec, Epoch epoch, ServerName server) {
        return new ReplicaId(spec.name(), epoch, server, INCARNATION_1);
    }

    public ObservedCluster build() {
        var servers = List.of(ALPHA, BETA, GAMMA);
        return new ObservedCluster(
                StartOrder.withRelatedVms(
                        new ClusterView(
                                        servers.stream().map(this::serverView).toList(),
                                        disarmPeriod,
                                        List.of())
                                .withQuorum(new QuorumStatus(servers, fencedServers)),
                        vms,
                        _ -> false,
                        vms.stream()
                                .flatMap(vmState -> vmState.vm().spec().startAfter().stream())
                                .collect(Collectors.toSet())),
                vms,
                servers.stream().map(this::node).toList(),
                true,
                List.of(),
                List.of());
    }

    public ObservedNode node(ServerName name) {
        boolean isFenced = fencedServers.contains(name);
        return new ObservedNode(
                name,
                true,
                isFenced ? Status.FENCED : Status.UP,
                serverState(name),
                isFenced ? "It is fenced." : "It is up.",
                List.of(),
                Optional.empty(),
                false,
                Optional.empty(),
                Optional.empty());
    }

    private ServerState serverState(ServerName name) {
        var server = new Server(name, INCARNATION_1, "boot", SERVER_MEMORY_MIB, Optional.empty());
        var reservations = new HashMap<VmName, Reservation>();
        vmsOn(name)
                .forEach(vmState ->
                        reservations.put(
                                vmState.vm().spec().name(),
                                new Reservation(
                                        vmState.vm().epoch(), vmState.vm().spec().memoryMiB())));
        return fencedServers.contains(name)
                ? new Fenced(server, LEASE_EXPIRY_PROOF, FailureHistory.NONE)
                : new Live(server, reservations, FailureHistory.NONE, Optional.empty());
    }

    private Stream<Present> vmsOn(ServerName name) {
        return vms.stream()
                .filter(vmState ->
                        Stream.concat(
                                        ReplicaIds.current(vmState).stream(),
                                        ReplicaIds.secondary(vmState).stream())
                                .anyMatch(replicaId -> replicaId.server().equals(name)));
    }

    private ServerView serverView(ServerName name) {
        boolean isUp = !fencedServers.contains(name);
        int usedMiB = vmsOn(name).mapToInt(vmState -> vmState.vm().spec().memoryMiB()).sum();
        return new ServerView(
                name,
                INCARNATION_1,
                isUp,
                isUp,
                false,
                false,
                false,
                isUp ? SERVER_MEMORY_MIB - usedMiB : 0,
                SERVER_MEMORY_MIB,
                Optional.empty(),
                Optional.of(QEMU));
    }

    public Forecast forecastLossOf(ServerName server) {
        return FailureForecaster.forecast(node(server), build(), NOW);
    }
}
