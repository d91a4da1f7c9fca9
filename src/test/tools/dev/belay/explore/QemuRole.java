package dev.belay.explore;

import dev.belay.decision.replica.ReplicaState;
import dev.belay.model.ReplicaId;
import java.util.Optional;

/**
 * The actual replication state of a simulated QEMU. It is more detailed than the role that the node
 * has persisted.
 *
 * <p>The prefix {@code Unconfirmed} means that QEMU has entered the role, but the node process has
 * not observed that yet.
 */
sealed interface QemuRole {
    record Alone() implements QemuRole {}

    /** A guest that keeps running while it is copied to the secondary. */
    record SyncSource(ReplicaId secondary) implements QemuRole {}

    record UnconfirmedPrimary(ReplicaId secondary) implements QemuRole {}

    record Primary(ReplicaId secondary) implements QemuRole {}

    /** A secondary that has received neither memory nor disks yet. */
    record SyncTarget(ReplicaId primary) implements QemuRole {}

    /**
     * A secondary whose disk copy counts as incomplete until the node process observes this role.
     */
    record UnconfirmedSecondary(ReplicaId primary) implements QemuRole {}

    record Secondary(ReplicaId primary) implements QemuRole {}

    /** A secondary that has taken over, but has not merged its overlay files into its disks yet. */
    record TakingOver(ReplicaId primary) implements QemuRole {}

    record UnconfirmedMirrored(ReplicaId secondary) implements QemuRole {}

    /**
     * A guest whose disk is mirrored. A write is acknowledged only after the mirror has received
     * it.
     *
     * @param disconnected whether the connection to the mirror is permanently closed, so that
     *     writes hang
     */
    record Mirrored(ReplicaId secondary, boolean disconnected) implements QemuRole {}

    /**
     * A guest that has abandoned its local disks and borrows the mirror's disks instead, over the
     * network.
     *
     * @param diskLender the mirror
     * @param disconnected whether the connection to the mirror is permanently closed
     */
    record BorrowingDisks(ReplicaId diskLender, boolean disconnected) implements QemuRole {}

    /**
     * A QEMU whose guest has migrated to the server that lent it disks. The guest never resumes in
     * this QEMU.
     */
    record MigratedToDiskLender(ReplicaId diskLender) implements QemuRole {}

    /**
     * A mirror whose disks are borrowed, and whose server is ready to receive the guest by
     * migration.
     */
    record MirrorAwaitingGuest(ReplicaId primary) implements QemuRole {}

    /** A process that stores a disk copy and runs no guest. The copy may be incomplete. */
    record Mirror(ReplicaId primary) implements QemuRole {}

    record UnconfirmedMigrationSent(ReplicaId secondary) implements QemuRole {}

    /** A migration source that has transferred its guest. The guest is paused on both servers. */
    record MigrationSent(ReplicaId secondary) implements QemuRole {}

    /** A migration target that has received the guest. It waits for the command to resume. */
    record MigrationReceived(ReplicaId primary) implements QemuRole {}

    /** A secondary that is becoming a mirror. It still replicates, but never takes over. */
    record RetiringSecondary(ReplicaId primary) implements QemuRole {}

    /** A guest that is paused until the cluster says which of two complete mirrors it keeps. */
    record BetweenMirrors(ReplicaId mirror, ReplicaId newMirror) implements QemuRole {}

    QemuRole ALONE = new Alone();

    default Optional<ReplicaId> peer() {
        return switch (this) {
            case Alone _ -> Optional.empty();
            case RetiringSecondary(var primary) -> Optional.of(primary);
            case BetweenMirrors(var mirror, _) -> Optional.of(mirror);
            case SyncSource(var secondary) -> Optional.of(secondary);
            case UnconfirmedPrimary(var secondary) -> Optional.of(secondary);
            case Primary(var secondary) -> Optional.of(secondary);
            case SyncTarget(var primary) -> Optional.of(primary);
            case UnconfirmedSecondary(var primary) -> Optional.of(primary);
            case Secondary(var primary) -> Optional.of(primary);
            case TakingOver(var primary) -> Optional.of(primary);
            case UnconfirmedMirrored(var secondary) -> Optional.of(secondary);
            case Mirrored(var secondary, _) -> Optional.of(secondary);
            case BorrowingDisks(var diskLender, _) -> Optional.of(diskLender);
            case MigratedToDiskLender(var diskLender) -> Optional.of(diskLender);
            case MirrorAwaitingGuest(var primary) -> Optional.of(primary);
            case Mirror(var primary) -> Optional.of(primary);
            case UnconfirmedMigrationSent(var secondary) -> Optional.of(secondary);
            case MigrationSent(var secondary) -> Optional.of(secondary);
            case MigrationReceived(var primary) -> Optional.of(primary);
        };
    }

    /**
     * Returns whether this is a lockstep primary, whose output is buffered until the secondary
     * produces identical output.
     */
    default boolean isLockstepPrimary() {
        return this instanceof UnconfirmedPrimary || this instanceof Primary;
    }

    default boolean isLockstepSecondary() {
        return this instanceof UnconfirmedSecondary
                || this instanceof Secondary
                || this instanceof RetiringSecondary;
    }

    default boolean needsMirrorToAcknowledgeWrites() {
        return this instanceof UnconfirmedMirrored
                || this instanceof Mirrored
                || this instanceof BorrowingDisks;
    }

    default boolean hasNoGuest() {
        return this instanceof SyncTarget
                || this instanceof Mirror
                || this instanceof MirrorAwaitingGuest
                || this instanceof RetiringSecondary;
    }

    default boolean hasOpenedSharedDisks() {
        return !hasNoGuest() && !(this instanceof MigrationReceived);
    }

    /**
     * Returns whether the guest is paused at the end of a migration. The pause lasts until the
     * cluster chooses the server on which the guest resumes.
     */
    default boolean isPausedForMigration() {
        return this instanceof BetweenMirrors
                || this instanceof UnconfirmedMigrationSent
                || this instanceof MigrationSent
                || this instanceof MigratedToDiskLender
                || this instanceof MigrationReceived;
    }

    default boolean isSyncedWith(ReplicaId secondary) {
        return (this instanceof Primary
                        || this instanceof Mirrored
                        || this instanceof MigrationSent
                        || this instanceof BetweenMirrors)
                && peer().filter(secondary::equals).isPresent();
    }

    default boolean involves(ReplicaId replica) {
        return peer().filter(replica::equals).isPresent()
                || (this instanceof BetweenMirrors(_, var newMirror) && newMirror.equals(replica));
    }

    default boolean isLockstepConfirmed() {
        return this instanceof Primary || this instanceof Secondary;
    }

    /** Returns the role that a restarted node process reads from disk. */
    default ReplicaState.PairRole persistedRole() {
        return switch (this) {
            case Alone _ -> new ReplicaState.Alone();
            case RetiringSecondary(var primary) ->
                    new ReplicaState.Secondary(primary, Optional.empty());
            case BetweenMirrors(var mirror, _) -> new ReplicaState.Syncing(mirror, false);
            case SyncSource(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case UnconfirmedPrimary(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case Primary(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case SyncTarget(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case UnconfirmedSecondary(var primary) ->
                    new ReplicaState.Secondary(primary, Optional.empty());
            case Secondary(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case TakingOver(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case UnconfirmedMirrored(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case Mirrored(var secondary, _) -> new ReplicaState.Syncing(secondary, false);
            case BorrowingDisks(var diskLender, _) ->
                    new ReplicaState.BorrowingDisks(diskLender, 0, false);
            case MigratedToDiskLender(var diskLender) ->
                    new ReplicaState.BorrowingDisks(diskLender, 0, false);
            case MirrorAwaitingGuest(var primary) ->
                    new ReplicaState.Secondary(primary, Optional.empty());
            case Mirror(var primary) -> new ReplicaState.Secondary(primary, Optional.empty());
            case UnconfirmedMigrationSent(var secondary) ->
                    new ReplicaState.Syncing(secondary, false);
            case MigrationSent(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case MigrationReceived(var primary) ->
                    new ReplicaState.Secondary(primary, Optional.empty());
        };
    }
}
