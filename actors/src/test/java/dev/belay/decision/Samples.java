package dev.belay.decision;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Shared fixtures for the state machine tests. A {@link ReplicaId} identifies a replica, which is
 * one VM's process on one server. Each new replica of a VM gets a higher epoch. A server gets a new
 * incarnation each time it is admitted to the cluster.
 */
public final class Samples {
    public static final Instant NOW = Instant.parse("2026-11-01T12:00:00Z");
    public static final ServerName ALPHA = new ServerName("alpha");
    public static final ServerName BETA = new ServerName("beta");
    public static final ServerName GAMMA = new ServerName("gamma");
    public static final VmName WEB = new VmName("web");
    public static final Incarnation INCARNATION_1 = new Incarnation(1);
    public static final Incarnation INCARNATION_2 = new Incarnation(2);
    public static final Incarnation INCARNATION_3 = new Incarnation(3);
    public static final Epoch EPOCH_6 = new Epoch(6);
    public static final Epoch EPOCH_7 = new Epoch(7);
    public static final Epoch EPOCH_8 = new Epoch(8);
    public static final int MEMORY_MIB = 1024;
    public static final HealthCheck SSH_CHECK =
            new HealthCheck(
                    HealthCheck.Type.TCP,
                    Optional.of(22),
                    Optional.of("10.0.0.5"),
                    60,
                    300,
                    true,
                    3);
    public static final VmSpec SPEC = spec(WEB);
    public static final ReplicaId ALPHA_REPLICA = replicaId(EPOCH_7, ALPHA, INCARNATION_2);
    public static final ReplicaId BETA_REPLICA = replicaId(EPOCH_8, BETA, INCARNATION_1);
    public static final PairAddress PAIR_ADDRESS =
            new PairAddress("10.0.0.2", 1, 2, new PairAddress.RelayPorts(List.of(), 3));

    /** A VM at level RESTART with one mirrored disk. */
    public static final VmSpec MIRROR_SPEC = spec(WEB, DiskKind.MIRRORED);

    public static final VmSpec LOCKSTEP_SPEC = MIRROR_SPEC.withLevel(ProtectionLevel.SYSTEM);

    /** Twice the guest's memory, QEMU itself, and its bitmaps. */
    public static final int SECONDARY_MIB = 2 * MEMORY_MIB + 128 + 4;

    public static final PairAddress MIRROR_ADDRESS = PairAddress.forMirror("10.0.0.2", 2);
    public static final PairAddress MIGRATION_ADDRESS = PairAddress.forMigration("10.0.0.2", 1, 2);
    public static final FencingProof POWER_OFF_PROOF =
            new FencingProof(FencingProof.Kind.AGENT, "powered off", NOW);
    public static final FencingProof LEASE_EXPIRY_PROOF =
            new FencingProof(FencingProof.Kind.LEASE, "waited", NOW);

    public static final QemuInfo QEMU =
            new QemuInfo(
                    "11.1.3",
                    "pc-i440fx-11.1",
                    "kvm",
                    CpuIdentity.ofModel("default"),
                    Optional.empty());
    public static final QemuInfo OLDER_QEMU =
            new QemuInfo(
                    "9.2.0",
                    "pc-i440fx-9.2",
                    "kvm",
                    CpuIdentity.ofModel("default"),
                    Optional.empty());

    public static final Component NO_CARRIER =
            new Component(
                    Component.Kind.UPLINK, "br0", Component.Health.FAILED, "eth0 has no carrier");

    /** Both servers are up. Alpha has more free memory, so placement prefers it. */
    public static final VmDecisionContext BOTH_SERVERS_UP =
            context(upServer(ALPHA, INCARNATION_2, 8192), upServer(BETA, INCARNATION_1, 4096));

    public static final VmDecisionContext ONLY_BETA_UP =
            context(downServer(ALPHA, INCARNATION_2), upServer(BETA, INCARNATION_1, 4096));
    public static final VmDecisionContext NO_SERVERS = context();
    public static final DisarmPeriod DISARM_PERIOD =
            new DisarmPeriod(NOW, Duration.ofMinutes(30), "ada", "new switch");

    public static final VmDecisionContext FAILOVER_DISARMED =
            withView(
                    BOTH_SERVERS_UP,
                    new ClusterView(
                            BOTH_SERVERS_UP.view().servers(),
                            Optional.of(DISARM_PERIOD),
                            List.of()));

    /** Only beta is up, and a higher-priority VM claims all of its free memory. */
    public static final VmDecisionContext BETA_MEMORY_CLAIMED =
            withView(
                    ONLY_BETA_UP,
                    new ClusterView(
                            ONLY_BETA_UP.view().servers(),
                            Optional.empty(),
                            List.of(memoryClaim("db", 10, 4096))));

    /** Alpha is in maintenance, and beta has capacity for its VMs. */
    public static final VmDecisionContext EVACUATING_ALPHA =
            context(
                    serverInMaintenance(ALPHA, INCARNATION_2, false),
                    upServer(BETA, INCARNATION_1, 4096));

    public static final VmDecisionContext EVACUATING_ALPHA_WITH_RESTART =
            context(
                    serverInMaintenance(ALPHA, INCARNATION_2, true),
                    upServer(BETA, INCARNATION_1, 4096));

    public static final VmDecisionContext EVACUATING_BETA =
            context(
                    upServer(ALPHA, INCARNATION_2, 8192),
                    serverInMaintenance(BETA, INCARNATION_1, false));

    public static final LeaseTerms LEASE_TERMS =
            new LeaseTerms(Duration.ofSeconds(3), Duration.ofMillis(500), Duration.ofMillis(250));

    public static final LeaseTerms LONGER_LEASE_TERMS =
            new LeaseTerms(
                    Duration.ofSeconds(9), LEASE_TERMS.renewalInterval(), LEASE_TERMS.margin());

    private Samples() {}

    public static VmSpec spec(VmName name) {
        return VmSpec.of(name, MEMORY_MIB).withPriority(0);
    }

    public static VmSpec spec(VmName name, DiskKind kind) {
        return VmSpec.of(name, MEMORY_MIB)
                .withDisks(
                        List.of(new DiskSpec("root", kind, Optional.of("/srv/web.raw"), "raw", 0)))
                .withPriority(0);
    }

    private static VmDecisionContext withView(VmDecisionContext context, ClusterView view) {
        return new VmDecisionContext(context.at(), context.node(), view);
    }

    public static ClusterView.MemoryClaim memoryClaim(
            String vm, int priority, int memoryMiB, ServerName... excludedServers) {
        return new ClusterView.MemoryClaim(
                new VmName(vm), priority, memoryMiB, Placement.ANYWHERE, List.of(excludedServers));
    }

    public static ReplicaId replicaId(Epoch epoch, ServerName server, Incarnation incarnation) {
        return new ReplicaId(WEB, epoch, server, incarnation);
    }

    /** Returns a VM at epoch 7 that has never failed. */
    public static Vm vm(DesiredState desired) {
        return Vm.create(SPEC, desired, Epoch.NONE).withGrantedEpoch(EPOCH_7);
    }

    public static Vm vmThatShouldRun() {
        return vm(DesiredState.RUNNING);
    }

    /** Returns a VM at level SYSTEM that has run on alpha. */
    public static Vm lockstepVm() {
        return Vm.create(LOCKSTEP_SPEC, DesiredState.RUNNING, Epoch.NONE)
                .withGrantedEpoch(EPOCH_7)
                .withGuestRunRecorded()
                .withUpToDateDisksOn(ALPHA);
    }

    /** Returns a VM at level RESTART that has a mirrored disk and has run on alpha. */
    public static Vm vmWithMirroredDisk() {
        return lockstepVm().withLevel(ProtectionLevel.RESTART);
    }

    /** Returns a VM that runs on alpha, with an up-to-date mirror on beta. */
    public static VmState.Running runningWithMirror() {
        return new VmState.Running(
                vmWithMirroredDisk()
                        .withGrantedEpoch(EPOCH_8)
                        .withMirror(BETA_REPLICA)
                        .withUpToDateDisksOn(ALPHA, BETA),
                ALPHA_REPLICA);
    }

    public static Vm vmInFailover() {
        return vmThatShouldRun()
                .withFailover(
                        new Failover(
                                1,
                                "server alpha is down",
                                ALPHA,
                                Optional.empty(),
                                NOW,
                                Optional.empty(),
                                List.of()));
    }

    public static VmDecisionContext context(ServerView... servers) {
        return new VmDecisionContext(NOW, "witness", new ClusterView(List.of(servers)));
    }

    public static ServerView upServer(ServerName name, Incarnation incarnation, int freeMiB) {
        return upServer(name, incarnation, freeMiB, QEMU);
    }

    public static ServerView upServer(
            ServerName name, Incarnation incarnation, int freeMiB, QemuInfo qemu) {
        return new ServerView(
                name,
                incarnation,
                true,
                true,
                false,
                false,
                false,
                freeMiB,
                8192,
                Optional.empty(),
                Optional.of(qemu));
    }

    public static ServerView serverInMaintenance(
            ServerName name, Incarnation incarnation, boolean restartVms) {
        return new ServerView(
                name,
                incarnation,
                true,
                true,
                false,
                false,
                false,
                8192,
                8192,
                Optional.of(new ServerState.Maintenance(NOW, restartVms)),
                Optional.of(QEMU));
    }

    /** Returns a server that has free memory but does not respond. */
    public static ServerView unreachableServer(
            ServerName name, Incarnation incarnation, boolean fencingSuspended) {
        return new ServerView(
                name,
                incarnation,
                true,
                false,
                false,
                false,
                fencingSuspended,
                8192,
                8192,
                Optional.empty(),
                Optional.of(QEMU));
    }

    public static ServerView downServer(ServerName name, Incarnation incarnation) {
        return new ServerView(
                name,
                incarnation,
                false,
                false,
                false,
                false,
                false,
                0,
                8192,
                Optional.empty(),
                Optional.empty());
    }

    public static Decision.Accepted<VmEvent, VmAction> accepted(
            List<VmEvent> events, List<VmAction> actions) {
        return new Decision.Accepted<>(events, actions);
    }

    public static VmState applyEvents(VmState state, List<VmEvent> events) {
        for (var event : events) {
            state = VmEventHandler.apply(state, event);
        }
        return state;
    }

    public static ServerState applyServerEvents(ServerState state, List<ServerEvent> events) {
        for (var event : events) {
            state = ServerEventApplier.apply(state, event);
        }
        return state;
    }

    public static String typeName(Object value) {
        return value.getClass().getSimpleName();
    }

    /** Returns the state after an input, while only beta is up. A refusal changes nothing. */
    public static VmState afterOnBeta(VmState state, VmInput input) {
        return VmStateMachine.decide(state, ONLY_BETA_UP, input)
                        instanceof Decision.Accepted<VmEvent, VmAction>(var events, _)
                ? applyEvents(state, events)
                : state;
    }

    public static VmInput alphaFenced(FencingProof.Kind kind) {
        return new VmInput.FenceProved(ALPHA, INCARNATION_2, new FencingProof(kind, "", NOW));
    }
}
