package dev.belay.explore;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.ExpectedCopy;
import dev.belay.decision.VmAction;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;

/** A pending hypervisor operation or notification on a simulated server. */
sealed interface PendingWork {
    /** Returns whether a failure can leave a process or partial state behind. */
    default boolean canFailPartially() {
        return this instanceof Launch
                || this instanceof PrepareSecondary
                || this instanceof Sync
                || this instanceof Convert;
    }

    default boolean isCopying() {
        return (this instanceof Sync sync && sync.started())
                || (this instanceof Convert convert && convert.started());
    }

    /** A step of a mirror's conversion. The primary's copy takes two stages. */
    record Convert(VmAction.ConversionCommand step, boolean started) implements PendingWork {}

    record Reattach() implements PendingWork {}

    record Launch(ReplicaId replicaId, DiskHistory history) implements PendingWork {}

    record Terminate(ReplicaId replicaId, boolean afterFailedStart) implements PendingWork {}

    record CleanUp() implements PendingWork {}

    /** Starts a secondary that waits for its primary. */
    record PrepareSecondary(
            ReplicaId replicaId, ReplicaId primary, PairPurpose purpose, ExpectedCopy expectedCopy)
            implements PendingWork {}

    /** Runs on the secondary's server, and reports when the sync has completed. */
    record AwaitSync(ReplicaId replicaId, ReplicaId primary) implements PendingWork {}

    /** Copies a VM to a second server in several stages. */
    record Sync(ReplicaId replicaId, ReplicaId secondary, PairPurpose purpose, boolean started)
            implements PendingWork {
        Sync asStarted() {
            return new Sync(replicaId, secondary, purpose, true);
        }

        QemuRole expectedTargetRole() {
            return PendingWork.initialTargetRole(purpose, replicaId);
        }

        QemuRole sourceRoleBeforeConfirmation() {
            return switch (purpose) {
                case LOCKSTEP -> new QemuRole.UnconfirmedPrimary(secondary);
                case MIRROR -> new QemuRole.UnconfirmedMirrored(secondary);
                case MIGRATION -> new QemuRole.UnconfirmedMigrationSent(secondary);
            };
        }

        QemuRole sourceRoleAfterConfirmation() {
            return switch (purpose) {
                case LOCKSTEP -> new QemuRole.Primary(secondary);
                case MIRROR -> new QemuRole.Mirrored(secondary, false);
                case MIGRATION -> new QemuRole.MigrationSent(secondary);
            };
        }
    }

    static QemuRole initialTargetRole(PairPurpose purpose, ReplicaId primary) {
        return purpose == PairPurpose.MIRROR
                ? new QemuRole.Mirror(primary)
                : new QemuRole.SyncTarget(primary);
    }

    /**
     * Makes a replica continue without its peer ({@code loser}). If the replica is a secondary, it
     * then needs a further step to merge its overlay files into its disks.
     */
    record GoSolo(ReplicaId replicaId, ReplicaId loser) implements PendingWork {}

    /** Switches the guest from its local disks to the copy on its mirror server. */
    record BorrowDisks(ReplicaId replicaId, ReplicaId mirror) implements PendingWork {}

    /** Undoes a sync that an earlier node process left unfinished. */
    record UndoSync(ReplicaId replicaId) implements PendingWork {}

    record NotifyReplica(ReplicaInput input) implements PendingWork {}
}
