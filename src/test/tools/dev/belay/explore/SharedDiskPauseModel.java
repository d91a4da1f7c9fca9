package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.model.ReplicaId;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Models how one server's watchdogs end the pause of a replica that keeps a shared disk locked:
 * after a time limit, or when the epoch file shows a newer epoch (safety rules 9 and 21).
 */
final class SharedDiskPauseModel {
    /** Shorter than in production, so that random walks reach it. */
    private static final int LIMIT_TICKS = 40;

    private final ServerModel server;

    /** The local replicas for which the epoch file shows a newer epoch. */
    private final Set<ReplicaId> superseded = new HashSet<>();

    SharedDiskPauseModel(ServerModel server) {
        this.server = server;
    }

    SharedDiskPauseModel(ServerModel server, SharedDiskPauseModel other) {
        this(server);
        superseded.addAll(other.superseded);
    }

    /** Writes the epoch file. Watchdogs react at once, because a real start waits for the lock. */
    static void writeEpochFile(World world, ReplicaId writer) {
        for (var server : world.servers) {
            server.hypervisor.sharedDiskPause.onEpochWritten(world, writer);
        }
    }

    private void onEpochWritten(World world, ReplicaId writer) {
        for (var qemu : guestsWithSharedDisks()) {
            var replicaId = qemu.replicaId();
            if (!replicaId.vm().equals(writer.vm()) || !writer.epoch().isAfter(replicaId.epoch())) {
                continue;
            }
            if (server.config.isEnabled(Rule.EPOCH_FILE)) {
                superseded.add(replicaId);
            }
            if (!endPauseIfDue(world, qemu) && isHeldByWatchdog(qemu) && isOverdue(world, qemu)) {
                throw new InvariantViolationException(
                        "a paused copy blocks a start beyond the pause limit: " + replicaId);
            }
        }
    }

    void endDuePauses(World world) {
        guestsWithSharedDisks().forEach(qemu -> endPauseIfDue(world, qemu));
    }

    private boolean endPauseIfDue(World world, QemuModel qemu) {
        if (!isHeldByWatchdog(qemu)) {
            return false;
        }
        boolean enforcesLimit =
                server.config.isEnabled(Rule.WATCHDOG_LIMITS_PAUSE)
                        || world.isRunning(server.nodeIndex());
        if (superseded.remove(qemu.replicaId())) {
            requireReplaced(world, qemu.replicaId());
        } else if (!enforcesLimit || !isOverdue(world, qemu)) {
            return false;
        }
        server.hypervisor.kill(world, qemu, VmInput.Cause.LEASE);
        return true;
    }

    private static void requireReplaced(World world, ReplicaId replicaId) {
        var state = world.journal.vmState(world.config.vmIndex(replicaId.vm()));
        if (ReplicaIds.current(state).filter(replicaId::equals).isPresent()) {
            throw new InvariantViolationException(
                    "the epoch file kills a copy that may still resume: " + replicaId);
        }
    }

    private static boolean isHeldByWatchdog(QemuModel qemu) {
        return qemu.paused() && qemu.watchdog() == QemuModel.WatchdogState.RUNNING;
    }

    private boolean isOverdue(World world, QemuModel qemu) {
        return server.clock(world) - qemu.deadline() >= LIMIT_TICKS;
    }

    private List<QemuModel> guestsWithSharedDisks() {
        return server.config.hasSharedDisks()
                ? server.hypervisor.qemus.stream()
                        .filter(qemu -> !qemu.role().hasNoGuest())
                        .toList()
                : List.of();
    }

    Set<Object> stateKey(int clock) {
        var key = new HashSet<Object>();
        for (var qemu : guestsWithSharedDisks()) {
            key.add(
                    List.of(
                            qemu.replicaId(),
                            superseded.contains(qemu.replicaId()),
                            Math.clamp((long) clock - qemu.deadline(), 0, LIMIT_TICKS)));
        }
        return key;
    }
}
