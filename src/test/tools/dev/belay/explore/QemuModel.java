package dev.belay.explore;

import dev.belay.model.ReplicaId;
import io.soabase.recordbuilder.core.RecordBuilder;

/**
 * Models one replica together with its watchdog. A replica is a VM's process on one server: QEMU,
 * or the storage daemon of a disk mirror. The watchdog is its parent process, and pauses or kills
 * it when the server's lease expires.
 *
 * @param starting whether the replica has not finished starting, in which case a node restart kills
 *     it
 * @param suspended whether an injected SIGSTOP has suspended the replica
 * @param paused whether the watchdog has paused the replica
 * @param watchdog the watchdog's state. A stopped watchdog neither fires nor receives lease grants.
 * @param deadline when the watchdog fires, by the server's clock
 * @param outputOpenUntil the tick until which the packet filter passes guest output
 * @param outputBlocked whether output is blocked regardless of the lease
 * @param lockstepCommitted whether the server has learned that the start of lockstep is in the
 *     cluster log
 */
@RecordBuilder
record QemuModel(
        ReplicaId replicaId,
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
        /**
         * The watchdog is dead but QEMU survived. This state is reachable only if {@link
         * Rule#WATCHDOG} is disabled.
         */
        KILLED
    }

    static QemuModel launched(ReplicaId replicaId, boolean starting, int leaseExpiry) {
        return new QemuModel(
                replicaId,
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

    static QemuModel awaitingSync(
            ReplicaId replicaId, boolean starting, int leaseExpiry, QemuRole role) {
        return new QemuModel(
                replicaId,
                starting,
                false,
                false,
                WatchdogState.RUNNING,
                leaseExpiry,
                leaseExpiry,
                role,
                true,
                false);
    }

    boolean isSuspendedOrPaused() {
        return suspended || paused;
    }

    QemuModel withSuspended(boolean value) {
        return new QemuModel(
                replicaId,
                starting,
                value,
                paused,
                watchdog,
                deadline,
                outputOpenUntil,
                role,
                outputBlocked,
                lockstepCommitted);
    }

    QemuModel withPaused(boolean value) {
        return new QemuModel(
                replicaId,
                starting,
                suspended,
                value,
                watchdog,
                deadline,
                outputOpenUntil,
                role,
                outputBlocked,
                lockstepCommitted);
    }

    /** Returns whether the watchdog pauses the replica at its deadline, instead of killing it. */
    boolean pausesAtDeadline() {
        return !starting
                && !(role instanceof QemuRole.SyncTarget
                        || role instanceof QemuRole.UnconfirmedSecondary);
    }

    QemuModel withWatchdog(WatchdogState value) {
        return new QemuModel(
                replicaId,
                starting,
                suspended,
                paused,
                value,
                deadline,
                outputOpenUntil,
                role,
                outputBlocked,
                lockstepCommitted);
    }

    QemuModel withRole(QemuRole value) {
        return QemuModelBuilder.builder(this)
                .role(value)
                .lockstepCommitted(lockstepCommitted && value.isLockstepConfirmed())
                .build();
    }

    QemuModel withOutputBlocked(boolean value) {
        return new QemuModel(
                replicaId,
                starting,
                suspended,
                paused,
                watchdog,
                deadline,
                outputOpenUntil,
                role,
                value,
                lockstepCommitted);
    }

    /**
     * Applies an injected SIGCONT.
     *
     * @param staysPaused false to simulate a bug in which the signal also resumes a replica that
     *     the watchdog has paused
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
        return new QemuModel(
                replicaId,
                starting,
                suspended,
                paused,
                watchdog,
                deadline,
                outputOpenUntil,
                role,
                outputBlocked,
                true);
    }

    /**
     * Extends the deadline because the peer has confirmed that lockstep is intact. This never
     * resumes a paused replica.
     */
    QemuModel extendedByPeer(int expiry) {
        return paused ? this : extendedByLeaseGrant(expiry);
    }

    /**
     * Extends the deadline after a lease grant, and resumes the replica if the watchdog paused it.
     */
    QemuModel extendedByLeaseGrant(int leaseExpiry) {
        return QemuModelBuilder.builder(this)
                .paused(paused && watchdog != WatchdogState.RUNNING)
                .deadline(
                        watchdog == WatchdogState.RUNNING
                                ? Math.max(deadline, leaseExpiry)
                                : deadline)
                .outputOpenUntil(Math.max(outputOpenUntil, leaseExpiry))
                .build();
    }

    /** Returns a copy with relative times, so that equivalent states compare equal. */
    QemuModel relativeTo(int clock) {
        return QemuModelBuilder.builder(this)
                .deadline(Math.max(0, deadline - clock))
                .outputOpenUntil(Math.max(0, outputOpenUntil - clock))
                .build();
    }
}
