package dev.belay.explore;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;

/** What a server's hypervisor is about, or what its shell has to hear yet. */
sealed interface PendingWork {
    /** Whether it may fail in two ways, one of which leaves something of it. */
    default boolean canFailPartially() {
        return this instanceof Launch || this instanceof PrepareSecondary || this instanceof Sync;
    }

    record Reattach() implements PendingWork {}

    record Launch(RunRight runRight, DiskHistory history) implements PendingWork {}

    record Terminate(RunRight runRight, boolean afterFailedStart) implements PendingWork {}

    record CleanUp() implements PendingWork {}

    /** Start one that waits for its primary. */
    record PrepareSecondary(RunRight runRight, RunRight primary, PairPurpose purpose) implements PendingWork {}

    /**
     * Say that the second one's server sees it in lockstep, as soon as it does; a copy of disks is
     * whole from here on.
     */
    record AwaitSync(RunRight runRight, RunRight primary) implements PendingWork {}

    /**
     * Into lockstep with its second, to a copy of its disks, or all of it to another server, in
     * several steps.
     *
     * @param started the first is done
     */
    record Sync(RunRight runRight, RunRight secondary, PairPurpose purpose, boolean started)
            implements PendingWork {
        Sync asStarted() {
            return new Sync(runRight, secondary, purpose, true);
        }

        /** What the second one is that waits for it. */
        QemuRole expectedTargetRole() {
            return PendingWork.initialTargetRole(purpose, runRight);
        }

        /** Both have everything. */
        QemuRole roleAfterCopy() {
            return switch (purpose) {
                case LOCKSTEP -> new QemuRole.UnconfirmedPrimary(secondary);
                case MIRROR -> new QemuRole.UnconfirmedMirrored(secondary);
                case MIGRATION -> new QemuRole.UnconfirmedMigrationSent(secondary);
            };
        }

        QemuRole roleAfterSync() {
            return switch (purpose) {
                case LOCKSTEP -> new QemuRole.Primary(secondary);
                case MIRROR -> new QemuRole.Mirrored(secondary, false);
                case MIGRATION -> new QemuRole.MigrationSent(secondary);
            };
        }
    }

    static QemuRole initialTargetRole(PairPurpose purpose, RunRight primary) {
        return purpose == PairPurpose.MIRROR
                ? new QemuRole.Mirror(primary)
                : new QemuRole.SyncTarget(primary);
    }

    /** Go on alone; a second one that takes over needs two steps. */
    record GoSolo(RunRight runRight, RunRight loser) implements PendingWork {}

    /** Bring its guest over to the disk that the other one keeps for it. */
    record BorrowDisks(RunRight runRight, RunRight mirror) implements PendingWork {}

    /** Undo the raise that an earlier process of the node left. */
    record UndoSync(RunRight runRight) implements PendingWork {}

    /** On its way to the replica's core. */
    record Notify(ReplicaInput input) implements PendingWork {}
}
