package dev.belay.explore;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;

/** A pending hypervisor operation or notification on a simulated server. */
sealed interface PendingWork {
    /** Returns whether a failure can leave a process or partial state behind. */
    default boolean canFailPartially() {
        return this instanceof Launch || this instanceof PrepareSecondary || this instanceof Sync;
    }

    record Reattach() implements PendingWork {}

    record Launch(RunRight runRight, DiskHistory history) implements PendingWork {}

    record Terminate(RunRight runRight, boolean afterFailedStart) implements PendingWork {}

    record CleanUp() implements PendingWork {}

    /** Starts a secondary that waits for its primary. */
    record PrepareSecondary(RunRight runRight, RunRight primary, PairPurpose purpose)
            implements PendingWork {}

    /**
     * Waits on the secondary's server for the sync to complete, and then reports the completion.
     */
    record AwaitSync(RunRight runRight, RunRight primary) implements PendingWork {}

    /**
     * Copies a VM to a second server in several stages. The purpose is lockstep, disk mirroring or
     * migration.
     */
    record Sync(RunRight runRight, RunRight secondary, PairPurpose purpose, boolean started)
            implements PendingWork {
        Sync asStarted() {
            return new Sync(runRight, secondary, purpose, true);
        }

        QemuRole expectedTargetRole() {
            return PendingWork.initialTargetRole(purpose, runRight);
        }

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

    /**
     * Makes a replica continue without its peer, the {@code loser}. A secondary needs a second
     * stage to merge its overlay files into its disks.
     */
    record GoSolo(RunRight runRight, RunRight loser) implements PendingWork {}

    /** Switches the guest from its local disks to the copy on its mirror server. */
    record BorrowDisks(RunRight runRight, RunRight mirror) implements PendingWork {}

    /** Undoes a sync that an earlier node process left unfinished. */
    record UndoSync(RunRight runRight) implements PendingWork {}

    /** Delivers an input to the replica's state machine. */
    record Notify(ReplicaInput input) implements PendingWork {}
}
