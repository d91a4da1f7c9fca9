package dev.belay.explore;

import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.OnlyCopy;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.ProtectionLevel;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The safety and liveness invariants of a simulated cluster. A replica (a VM's process on one
 * server) is active if its output can reach clients. An active replica must have the VM's current
 * {@link ReplicaId}.
 *
 * <p>Two further invariants are checked when events are stored: epochs never decrease, and
 * replaying the journal yields the live state.
 */
final class Invariants {
    static final String LIVENESS_VIOLATION = "desired state not reached";

    private Invariants() {}

    /**
     * Checks two safety invariants after each step. A VM must never have two active replicas. A
     * replica must not be active after its permission to run has been reassigned. The second
     * invariant catches a premature failover even before the new replica runs.
     */
    static void check(World world) {
        for (int vmIndex = 0; vmIndex < world.config.vms().size(); vmIndex++) {
            checkVm(world, vmIndex);
        }
    }

    private static void checkVm(World world, int vmIndex) {
        var name = world.config.vms().get(vmIndex);
        ReplicaId activeReplica = null;
        ReplicaId diskWriter = null;
        for (var server : world.servers) {
            if (!server.poweredOn) {
                continue;
            }
            for (var qemu : server.hypervisor.qemus) {
                if (!qemu.replicaId().vm().equals(name)) {
                    continue;
                }
                if (server.exemptions.isExempt(qemu)) {
                    checkExemption(world, qemu.replicaId(), vmIndex);
                }
                if (server.hypervisor.isVisibleToClients(world, qemu)) {
                    activeReplica =
                            requireUnique(activeReplica, qemu.replicaId(), "two active copies");
                    checkOutputAllowed(world, server, qemu);
                }
                if (world.config.hasSharedDisks()
                        && !qemu.isSuspendedOrPaused()
                        && !qemu.role().hasNoGuest()
                        && !qemu.role().isPausedForMigration()) {
                    diskWriter =
                            requireUnique(diskWriter, qemu.replicaId(), "two writers of one disk");
                }
            }
        }
        if (world.config.hasPairs()
                && world.journal.vmState(vmIndex) instanceof VmState.Present
                && !world.diskCopies.hasUpToDateCopy(vmIndex)) {
            throw new InvariantViolationException(
                    "no disk copy has all acknowledged writes: " + name);
        }
        if (world.config.hasPairs()
                && world.journal.vmState(vmIndex) instanceof VmState.Present state) {
            for (var server : state.vm().upToDateServers()) {
                checkCopyIsComplete(world, world.config.serverIndex(server), vmIndex);
            }
            checkMirrorIsUpToDate(world, state, vmIndex);
        }
    }

    /**
     * Checks that a mirror has every acknowledged write, unless the journal has marked the mirror
     * as outdated.
     */
    private static void checkMirrorIsUpToDate(World world, VmState.Present state, int vmIndex) {
        var mirror =
                state instanceof VmState.Running || state instanceof VmState.Syncing
                        ? state.vm().mirror()
                        : Optional.<ReplicaId>empty();
        if (mirror.isPresent()
                && world.diskCopies.isStale(
                        world.config.serverIndex(mirror.get().server()), vmIndex)) {
            throw new InvariantViolationException(
                    "%s is mirrored, but its copy on %s lacks an acknowledged write"
                            .formatted(world.config.vms().get(vmIndex), mirror.get().server()));
        }
    }

    /**
     * Checks that a disk copy that is listed as up to date is complete, because a VM cannot start
     * from an incomplete copy.
     */
    private static void checkCopyIsComplete(World world, int serverIndex, int vmIndex) {
        if (world.diskCopies.isIncomplete(serverIndex, vmIndex)) {
            throw new InvariantViolationException(
                    "the disk of %s on %s is listed as up to date but is incomplete"
                            .formatted(
                                    world.config.vms().get(vmIndex),
                                    world.servers[serverIndex].name()));
        }
    }

    /**
     * Checks that the cluster would not take lease expiry as proof that an exempt replica has
     * stopped. With a rule disabled this is skipped, so that the trace shows the resulting harm.
     */
    private static void checkExemption(World world, ReplicaId replicaId, int vmIndex) {
        if (world.config.disabledRules().isEmpty()
                && !OnlyCopy.replica(world.journal.vmState(vmIndex))
                        .equals(Optional.of(replicaId))) {
            throw new InvariantViolationException(
                    replicaId + " needs no lease although it can be replaced");
        }
    }

    private static ReplicaId requireUnique(
            @Nullable ReplicaId alreadyFound, ReplicaId candidate, String violation) {
        if (alreadyFound != null) {
            throw new InvariantViolationException(
                    violation + ": " + alreadyFound + " and " + candidate);
        }
        return candidate;
    }

    /**
     * Checks that this replica may send output ("be heard"). Either it or its connected lockstep
     * peer must have the VM's current replica ID, and thus the right to run.
     */
    static void checkOutputAllowed(World world, ServerModel server, QemuModel qemu) {
        var state = world.journal.vmState(world.config.vmIndex(qemu.replicaId().vm()));
        var currentReplicaId = ReplicaIds.current(state);
        if (!(world.config.hasPairs() || world.config.allowsMaintenance())
                || currentReplicaId.isEmpty()) {
            checkNotSuperseded(qemu.replicaId(), JournalModel.epoch(state));
            return;
        }
        boolean inLockstepWithCurrent =
                qemu.role().peer().equals(currentReplicaId)
                        && new PairModel(world, server).isConnected(qemu);
        if (!currentReplicaId.get().equals(qemu.replicaId())
                && !inLockstepWithCurrent
                && !qemu.replicaId().epoch().isAfter(JournalModel.epoch(state))) {
            throw new InvariantViolationException(
                    "%s sends traffic although %s has the right to run"
                            .formatted(qemu.replicaId(), currentReplicaId.get()));
        }
    }

    private static void checkNotSuperseded(ReplicaId replicaId, Epoch latestEpoch) {
        if (latestEpoch.isAfter(replicaId.epoch())) {
            throw new InvariantViolationException(
                    "%s is active, but %s was granted without a proof that this replica had terminated"
                            .formatted(replicaId, latestEpoch));
        }
    }

    /**
     * Returns whether the VM has a lockstep secondary or a mirror, as its protection level
     * requires.
     */
    static boolean isReplicated(VmState state) {
        return switch (state) {
            case VmState.Lockstep pair -> pair.vm().spec().level() == ProtectionLevel.SYSTEM;
            case VmState.Running running ->
                    running.vm().spec().level() == ProtectionLevel.RESTART
                            && running.vm().mirror().isPresent();
            default -> false;
        };
    }

    /**
     * Describes all deviations from the desired state, if any: VMs in the wrong state, and
     * processes or memory reservations that are unexpected or missing.
     */
    static Optional<String> livenessViolation(World world) {
        var deviations = findDeviations(world);
        return deviations.isEmpty()
                ? Optional.empty()
                : Optional.of(LIVENESS_VIOLATION + ": " + deviations);
    }

    private static List<String> findDeviations(World world) {
        var deviations = new ArrayList<String>();
        for (int vmIndex = 0; vmIndex < world.config.vms().size(); vmIndex++) {
            var name = world.config.vms().get(vmIndex);
            var state = world.journal.vmState(vmIndex);
            boolean shouldRun =
                    state instanceof VmState.Present present
                            && present.vm().desired() == DesiredState.RUNNING
                            && !present.vm().deleting();
            boolean isAsDesired =
                    shouldRun && world.config.hasPairs() && world.hasTwoRunningServers()
                            ? isReplicated(state)
                            : shouldRun
                                    ? state instanceof VmState.Running
                                    : state instanceof VmState.Stopped
                                            || state instanceof VmState.Absent;
            if (!isAsDesired) {
                deviations.add(name + " is " + TraceFormat.describeState(state));
            }
            if (world.config.allowsDamage() && isReplicated(state)) {
                CopyInvariants.deviation(world, vmIndex).ifPresent(deviations::add);
            }
            var replicaIds = new ArrayList<ReplicaId>();
            ReplicaIds.current(state).ifPresent(replicaIds::add);
            ReplicaIds.secondary(state).ifPresent(replicaIds::add);
            for (var server : world.servers) {
                boolean isExpected =
                        replicaIds.stream()
                                .anyMatch(replicaId ->
                                        replicaId.server().value().equals(server.name()));
                boolean isRunning =
                        server.hypervisor.qemus.stream()
                                .anyMatch(qemu -> qemu.replicaId().vm().equals(name));
                if (server.hypervisor.qemus.stream().anyMatch(QemuModel::paused)) {
                    deviations.add("an instance is still paused on " + server.name());
                }
                boolean isReserved =
                        ServerState.asLive(world.journal.serverState(server.index))
                                .filter(live -> live.reservations().containsKey(name))
                                .isPresent();
                if (isRunning != isExpected || isReserved != isExpected) {
                    deviations.add(
                            "%s on %s: expected %s, running %s, memory reserved %s"
                                    .formatted(
                                            name,
                                            server.name(),
                                            isExpected,
                                            isRunning,
                                            isReserved));
                }
            }
        }
        return deviations;
    }
}
