package dev.belay.explore;

import dev.belay.model.RunRight;
import io.soabase.recordbuilder.core.RecordBuilder;

/**
 * A replica's processes on a server: QEMU, or the storage daemon that keeps a copy of disks, and
 * the leash that is its parent.
 *
 * @param starting its start was not finished: a process of the node that finds it ends it
 * @param suspended somebody has stopped QEMU (SIGSTOP)
 * @param paused its leash has, as the lease was over
 * @param watchdog whether the leash watches; stopped it neither acts nor hears of grants
 * @param deadline of the leash, on the server's clock
 * @param outputOpenUntil until when the kernel lets the guest's output pass
 * @param role what it is to one on another server
 * @param outputBlocked nothing it sends gets out, whatever is granted
 * @param lockstepCommitted its server knows that the journal says that it is in lockstep
 */
@RecordBuilder
record QemuModel(
        RunRight runRight,
        boolean starting,
        boolean suspended,
        boolean paused,
        WatchdogState watchdog,
        int deadline,
        int outputOpenUntil,
        QemuRole role,
        boolean outputBlocked,
        boolean lockstepCommitted) {
    enum WatchdogState {
        RUNNING,
        STOPPED,
        /** Killed, and QEMU lives on; only without {@link Rule#LEASH}. */
        KILLED
    }

    static QemuModel started(RunRight runRight, boolean starting, int leaseExpiry) {
        return new QemuModel(
                runRight,
                starting,
                false,
                false,
                WatchdogState.RUNNING,
                leaseExpiry,
                leaseExpiry,
                QemuRole.ALONE,
                false,
                false);
    }

    static QemuModel awaitingSync(RunRight runRight, boolean starting, int leaseExpiry, QemuRole role) {
        return new QemuModel(
                runRight, starting, false, false, WatchdogState.RUNNING, leaseExpiry, leaseExpiry, role, true, false);
    }

    boolean isStopped() {
        return suspended || paused;
    }

    QemuModel withSuspended(boolean value) {
        return new QemuModel(runRight, starting, value, paused, watchdog, deadline, outputOpenUntil, role, outputBlocked, lockstepCommitted);
    }

    QemuModel withPaused(boolean value) {
        return new QemuModel(runRight, starting, suspended, value, watchdog, deadline, outputOpenUntil, role, outputBlocked, lockstepCommitted);
    }

    /** Its leash stops it at its deadline and does not kill it. */
    boolean mayBePaused() {
        return !starting && !(role instanceof QemuRole.SyncTarget || role instanceof QemuRole.UnconfirmedSecondary);
    }

    QemuModel withWatchdog(WatchdogState value) {
        return new QemuModel(runRight, starting, suspended, paused, value, deadline, outputOpenUntil, role, outputBlocked, lockstepCommitted);
    }

    QemuModel withRole(QemuRole value) {
        return QemuModelBuilder.builder(this)
                .role(value)
                .lockstepCommitted(lockstepCommitted && value.isLockstepConfirmed())
                .build();
    }

    QemuModel withOutputBlocked(boolean value) {
        return new QemuModel(runRight, starting, suspended, paused, watchdog, deadline, outputOpenUntil, role, value, lockstepCommitted);
    }

    /**
     * By somebody else than its leash, which stops it again.
     *
     * @param staysPaused whether that leash looks after it, and the gate after both
     */
    QemuModel afterSigcont(boolean staysPaused) {
        return paused && !staysPaused
                ? QemuModelBuilder.builder(this)
                        .suspended(false)
                        .paused(false)
                        .watchdog(WatchdogState.STOPPED)
                        .outputOpenUntil(Integer.MAX_VALUE)
                        .build()
                : withSuspended(false);
    }

    QemuModel withLockstepCommitted() {
        return new QemuModel(runRight, starting, suspended, paused, watchdog, deadline, outputOpenUntil, role, outputBlocked, true);
    }

    /** By its partner's word, which wakes nobody. */
    QemuModel extendedByVouch(int expiry) {
        return paused ? this : extendedByGrant(expiry);
    }

    /** By the quorum's word, which wakes it if its leash had paused it. */
    QemuModel extendedByGrant(int leaseExpiry) {
        return QemuModelBuilder.builder(this)
                .paused(paused && watchdog != WatchdogState.RUNNING)
                .deadline(watchdog == WatchdogState.RUNNING ? Math.max(deadline, leaseExpiry) : deadline)
                .outputOpenUntil(Math.max(outputOpenUntil, leaseExpiry))
                .build();
    }

    /** With times as they are left, for telling worlds apart. */
    QemuModel relativeTo(int clock) {
        return QemuModelBuilder.builder(this)
                .deadline(Math.max(0, deadline - clock))
                .outputOpenUntil(Math.max(0, outputOpenUntil - clock))
                .build();
    }
}
