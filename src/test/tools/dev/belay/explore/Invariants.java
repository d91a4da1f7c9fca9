package dev.belay.explore;

import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.spec.ProtectionLevel;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The safety and liveness invariants of a simulated cluster. A replica is a VM's process on one
 * server. It is active if its output can reach clients, and it needs the VM's current {@link
 * RunRight}.
 *
 * <p>Two further invariants are checked when events are stored: epochs never decrease, and
 * replaying the journal yields the live state.
 */
final class Invariants {
    static final String LIVENESS_VIOLATION = "desired state not reached";

    private Invariants() {}

    /**
     * Checks safety after each step. A VM must never have two active replicas. A replica must also
     * not be active after its run right has been reassigned; this catches a premature failover even
     * before the new replica runs.
     */
    static void check(World world) {
        for (int vm = 0; vm < world.config.vms().size(); vm++) {
            checkVm(world, vm);
        }
    }

    private static void checkVm(World world, int vm) {
        var name = world.config.vms().get(vm);
        RunRight activeReplica = null;
        RunRight writer = null;
        for (var server : world.servers) {
            if (!server.poweredOn) {
                continue;
            }
            for (var qemu : server.hypervisor.qemus) {
                if (!qemu.runRight().vm().equals(name)) {
                    continue;
                }
                if (server.hypervisor.isActive(world, qemu)) {
                    activeReplica =
                            requireUnique(activeReplica, qemu.runRight(), "two active copies");
                    checkOutputAllowed(world, server, qemu);
                }
                if (world.config.hasSharedDisks()
                        && !qemu.isStopped()
                        && !qemu.role().hasNoGuest()
                        && !qemu.role().isPausedForMigration()) {
                    writer = requireUnique(writer, qemu.runRight(), "two writers of one disk");
                }
            }
        }
        if (world.config.hasPairs()
                && world.journal.vm(vm) instanceof VmState.Present
                && !world.diskCopies.hasUpToDateCopy(vm)) {
            throw new InvariantViolationException(
                    "no disk copy has all acknowledged writes: " + name);
        }
        if (world.config.hasPairs() && world.journal.vm(vm) instanceof VmState.Present state) {
            for (var server : state.vm().upToDateServers()) {
                checkCopyIsComplete(world, world.config.serverIndex(server), vm);
            }
            checkMirrorIsUpToDate(world, state, vm);
        }
    }

    /** Checks that a mirror has every acknowledged write until the journal marks it outdated. */
    private static void checkMirrorIsUpToDate(World world, VmState.Present state, int vm) {
        var mirror =
                state instanceof VmState.Running r ? r.vm().mirror() : Optional.<RunRight>empty();
        if (mirror.isPresent()
                && world.diskCopies.isStale(world.config.serverIndex(mirror.get().server()), vm)) {
            throw new InvariantViolationException(
                    "%s and its copy on %s: that lacks an acknowledged write"
                            .formatted(world.config.vms().get(vm), mirror.get().server()));
        }
    }

    /**
     * Checks a disk copy that the journal lists as up to date. If its server marks it as
     * incomplete, the VM could never start from it.
     */
    private static void checkCopyIsComplete(World world, int server, int vm) {
        if (world.diskCopies.isIncomplete(server, vm)) {
            throw new InvariantViolationException(
                    "the disk of %s on %s counts as one of the newest and is marked as half a copy"
                            .formatted(world.config.vms().get(vm), world.servers[server].name()));
        }
    }

    private static RunRight requireUnique(
            @Nullable RunRight first, RunRight second, String violation) {
        if (first != null) {
            throw new InvariantViolationException(violation + ": " + first + " and " + second);
        }
        return second;
    }

    /**
     * Checks that this replica may send output. Either it or its connected lockstep peer must hold
     * the current run right.
     */
    static void checkOutputAllowed(World world, ServerModel server, QemuModel qemu) {
        var state = world.journal.vm(world.config.vmIndex(qemu.runRight().vm()));
        var currentRunRight = RunRights.current(state);
        if (!(world.config.hasPairs() || world.config.allowsMaintenance())
                || currentRunRight.isEmpty()) {
            checkNotSuperseded(qemu.runRight(), JournalModel.epoch(state));
            return;
        }
        boolean inLockstepWithCurrent =
                qemu.role().peer().equals(currentRunRight)
                        && new PairModel(world, server).isConnected(qemu);
        if (!currentRunRight.get().equals(qemu.runRight())
                && !inLockstepWithCurrent
                && !qemu.runRight().epoch().isAfter(JournalModel.epoch(state))) {
            throw new InvariantViolationException(
                    "%s is heard although %s has the right"
                            .formatted(qemu.runRight(), currentRunRight.get()));
        }
    }

    private static void checkNotSuperseded(RunRight runRight, Epoch latestEpoch) {
        if (latestEpoch.isAfter(runRight.epoch())) {
            throw new InvariantViolationException(
                    "%s is active, but %s was granted without a proof of its end"
                            .formatted(runRight, latestEpoch));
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
     * Describes each VM that is not in its desired state, and each unexpected or missing process or
     * memory reservation. Returns empty if there are none.
     */
    static Optional<String> livenessViolation(World world) {
        var deviations = findDeviations(world);
        return deviations.isEmpty()
                ? Optional.empty()
                : Optional.of(LIVENESS_VIOLATION + ": " + deviations);
    }

    private static List<String> findDeviations(World world) {
        var problems = new ArrayList<String>();
        for (int vm = 0; vm < world.config.vms().size(); vm++) {
            var name = world.config.vms().get(vm);
            var state = world.journal.vm(vm);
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
                problems.add(name + " is " + TraceFormat.state(state));
            }
            var runRights = new ArrayList<RunRight>();
            RunRights.current(state).ifPresent(runRights::add);
            RunRights.secondary(state).ifPresent(runRights::add);
            for (var server : world.servers) {
                boolean isExpected =
                        runRights.stream().anyMatch(r -> r.server().value().equals(server.name()));
                boolean isRunning =
                        server.hypervisor.qemus.stream()
                                .anyMatch(qemu -> qemu.runRight().vm().equals(name));
                if (server.hypervisor.qemus.stream().anyMatch(QemuModel::paused)) {
                    problems.add("an instance is still paused on " + server.name());
                }
                boolean isReserved =
                        ServerState.live(world.journal.server(server.index))
                                .filter(live -> live.reservations().containsKey(name))
                                .isPresent();
                if (isRunning != isExpected || isReserved != isExpected) {
                    problems.add(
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
        return problems;
    }
}
