package dev.belay.explore;

import dev.belay.decision.replica.ReplicaState;
import dev.belay.model.RunRight;
import java.util.Optional;

/**
 * What a QEMU is to one on another server, and what the file beside its manifest says of that: how
 * far it really is only QEMU knows.
 */
sealed interface QemuRole {
    record Alone() implements QemuRole {}

    /** The second one is being filled; its guest runs as before. */
    record SyncSource(RunRight secondary) implements QemuRole {}

    /** In lockstep, but not called so yet: for its server the raise still goes on. */
    record UnconfirmedPrimary(RunRight secondary) implements QemuRole {}

    record Primary(RunRight secondary) implements QemuRole {}

    /** It has neither memory nor disks yet. */
    record SyncTarget(RunRight primary) implements QemuRole {}

    /** In lockstep, but its server has not seen that yet: its disk counts as half a copy. */
    record UnconfirmedSecondary(RunRight primary) implements QemuRole {}

    record Secondary(RunRight primary) implements QemuRole {}

    /** It has taken over, and its newest bytes are above its disk still. */
    record TakingOver(RunRight primary) implements QemuRole {}

    /** Each write waits for its copy, but it is not called mirrored yet. */
    record UnconfirmedMirrored(RunRight secondary) implements QemuRole {}

    /**
     * What its guest writes is acknowledged when its copy has it, too.
     *
     * @param disconnected the way to the copy is closed for good: what is written hangs
     */
    record Mirrored(RunRight secondary, boolean disconnected) implements QemuRole {}

    /**
     * Its own disk is left for good, and its guest writes to its copy alone.
     *
     * @param disconnected as above
     */
    record Borrowing(RunRight lender, boolean disconnected) implements QemuRole {}

    /** The one that lent it disks has all of its guest: here it stands still for ever. */
    record MigratedToLender(RunRight lender) implements QemuRole {}

    /** A copy of disks, and room for the guest that uses them from elsewhere. */
    record MirrorAwaitingGuest(RunRight primary) implements QemuRole {}

    /** A copy of disks without a guest, whole or not. */
    record Mirror(RunRight primary) implements QemuRole {}

    /**
     * The other server has all of its guest, which is paused on both. For its own server it is
     * still being migrated.
     */
    record UnconfirmedMigrationSent(RunRight secondary) implements QemuRole {}

    record MigrationSent(RunRight secondary) implements QemuRole {}

    /** It has all of a guest that ran elsewhere, and waits to be told to go on with it. */
    record MigrationReceived(RunRight primary) implements QemuRole {}

    QemuRole ALONE = new Alone();

    /** The other one, when there is one. */
    default Optional<RunRight> peer() {
        return switch (this) {
            case Alone _ -> Optional.empty();
            case SyncSource(var secondary) -> Optional.of(secondary);
            case UnconfirmedPrimary(var secondary) -> Optional.of(secondary);
            case Primary(var secondary) -> Optional.of(secondary);
            case SyncTarget(var primary) -> Optional.of(primary);
            case UnconfirmedSecondary(var primary) -> Optional.of(primary);
            case Secondary(var primary) -> Optional.of(primary);
            case TakingOver(var primary) -> Optional.of(primary);
            case UnconfirmedMirrored(var secondary) -> Optional.of(secondary);
            case Mirrored(var secondary, _) -> Optional.of(secondary);
            case Borrowing(var lender, _) -> Optional.of(lender);
            case MigratedToLender(var lender) -> Optional.of(lender);
            case MirrorAwaitingGuest(var primary) -> Optional.of(primary);
            case Mirror(var primary) -> Optional.of(primary);
            case UnconfirmedMigrationSent(var secondary) -> Optional.of(secondary);
            case MigrationSent(var secondary) -> Optional.of(secondary);
            case MigrationReceived(var primary) -> Optional.of(primary);
        };
    }

    /** Nothing it says is let out before the other one has said it, too. */
    default boolean isPrimary() {
        return this instanceof UnconfirmedPrimary || this instanceof Primary;
    }

    default boolean isSecondary() {
        return this instanceof UnconfirmedSecondary || this instanceof Secondary;
    }

    /** Nothing it writes is acknowledged before its copy has it. */
    default boolean waitsForMirror() {
        return this instanceof UnconfirmedMirrored || this instanceof Mirrored || this instanceof Borrowing;
    }

    /** It never had a guest's memory, or not yet: there is nothing in it that writes or speaks. */
    default boolean hasNoGuest() {
        return this instanceof SyncTarget || this instanceof Mirror || this instanceof MirrorAwaitingGuest;
    }

    /** It has opened those that the servers share. */
    default boolean usesDisks() {
        return !hasNoGuest() && !(this instanceof MigrationReceived);
    }

    /** Its guest stands still until one of the two is told to go on. */
    default boolean isPausedForMigration() {
        return this instanceof UnconfirmedMigrationSent
                || this instanceof MigrationSent
                || this instanceof MigratedToLender
                || this instanceof MigrationReceived;
    }

    /** It is what a raise with that one leads to. */
    default boolean isSyncedWith(RunRight secondary) {
        return (this instanceof Primary || this instanceof Mirrored || this instanceof MigrationSent)
                && peer().filter(secondary::equals).isPresent();
    }

    /** Its server calls it a half of a pair in lockstep. */
    default boolean isLockstepConfirmed() {
        return this instanceof Primary || this instanceof Secondary;
    }

    /** What the file says to a new process of the node. */
    default ReplicaState.PairRole persistedRole() {
        return switch (this) {
            case Alone _ -> new ReplicaState.Alone();
            case SyncSource(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case UnconfirmedPrimary(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case Primary(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case SyncTarget(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case UnconfirmedSecondary(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case Secondary(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case TakingOver(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case UnconfirmedMirrored(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case Mirrored(var secondary, _) -> new ReplicaState.Syncing(secondary, false);
            case Borrowing(var lender, _) -> new ReplicaState.Borrowing(lender, 0, false);
            case MigratedToLender(var lender) -> new ReplicaState.Borrowing(lender, 0, false);
            case MirrorAwaitingGuest(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case Mirror(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case UnconfirmedMigrationSent(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case MigrationSent(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case MigrationReceived(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
        };
    }
}
