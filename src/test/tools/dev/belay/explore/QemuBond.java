package dev.belay.explore;

import dev.belay.decision.replica.ReplicaState;
import dev.belay.model.RunRight;
import java.util.Optional;

/**
 * What a QEMU is to one on another server, and what the file beside its manifest says of that: how
 * far it really is only QEMU knows.
 */
sealed interface QemuBond {
    record Alone() implements QemuBond {}

    /** The second one is being filled; its guest runs as before. */
    record Raises(RunRight second) implements QemuBond {}

    /** In lockstep, but not called so yet: for its server the raise still goes on. */
    record Joins(RunRight second) implements QemuBond {}

    record Leads(RunRight second) implements QemuBond {}

    /** It has neither memory nor disks yet. */
    record Waits(RunRight first) implements QemuBond {}

    /** In lockstep, but its server has not seen that yet: its disk counts as half a copy. */
    record Filled(RunRight first) implements QemuBond {}

    record Follows(RunRight first) implements QemuBond {}

    /** It has taken over, and its newest bytes are above its disk still. */
    record Takes(RunRight first) implements QemuBond {}

    /** Each write waits for its copy, but it is not called mirrored yet. */
    record Doubles(RunRight second) implements QemuBond {}

    /**
     * What its guest writes is acknowledged when its copy has it, too.
     *
     * @param cut the way to the copy is closed for good: what is written hangs
     */
    record Mirrored(RunRight second, boolean cut) implements QemuBond {}

    /**
     * Its own disk is left for good, and its guest writes to its copy alone.
     *
     * @param cut as above
     */
    record Borrows(RunRight lender, boolean cut) implements QemuBond {}

    /** The one that lent it disks has all of its guest: here it stands still for ever. */
    record SentAway(RunRight lender) implements QemuBond {}

    /** A copy of disks, and room for the guest that uses them from elsewhere. */
    record Expects(RunRight first) implements QemuBond {}

    /** A copy of disks without a guest, whole or not. */
    record Keeps(RunRight first) implements QemuBond {}

    /**
     * The other server has all of its guest, which is paused on both. For its own server it is
     * still being migrated.
     */
    record Sends(RunRight second) implements QemuBond {}

    record Sent(RunRight second) implements QemuBond {}

    /** It has all of a guest that ran elsewhere, and waits to be told to go on with it. */
    record Arrived(RunRight first) implements QemuBond {}

    QemuBond ALONE = new Alone();

    /** The other one, when there is one. */
    default Optional<RunRight> partner() {
        return switch (this) {
            case Alone _ -> Optional.empty();
            case Raises(var second) -> Optional.of(second);
            case Joins(var second) -> Optional.of(second);
            case Leads(var second) -> Optional.of(second);
            case Waits(var first) -> Optional.of(first);
            case Filled(var first) -> Optional.of(first);
            case Follows(var first) -> Optional.of(first);
            case Takes(var first) -> Optional.of(first);
            case Doubles(var second) -> Optional.of(second);
            case Mirrored(var second, _) -> Optional.of(second);
            case Borrows(var lender, _) -> Optional.of(lender);
            case SentAway(var lender) -> Optional.of(lender);
            case Expects(var first) -> Optional.of(first);
            case Keeps(var first) -> Optional.of(first);
            case Sends(var second) -> Optional.of(second);
            case Sent(var second) -> Optional.of(second);
            case Arrived(var first) -> Optional.of(first);
        };
    }

    /** Nothing it says is let out before the other one has said it, too. */
    default boolean isFirst() {
        return this instanceof Joins || this instanceof Leads;
    }

    default boolean isSecond() {
        return this instanceof Filled || this instanceof Follows;
    }

    /** Nothing it writes is acknowledged before its copy has it. */
    default boolean isStrict() {
        return this instanceof Doubles || this instanceof Mirrored || this instanceof Borrows;
    }

    /** It never had a guest's memory, or not yet: there is nothing in it that writes or speaks. */
    default boolean isEmpty() {
        return this instanceof Waits || this instanceof Keeps || this instanceof Expects;
    }

    /** It has opened those that the servers share. */
    default boolean usesDisks() {
        return !isEmpty() && !(this instanceof Arrived);
    }

    /** Its guest stands still until one of the two is told to go on. */
    default boolean isPaused() {
        return this instanceof Sends
                || this instanceof Sent
                || this instanceof SentAway
                || this instanceof Arrived;
    }

    /** It is what a raise with that one leads to. */
    default boolean isRaisedWith(RunRight second) {
        return (this instanceof Leads || this instanceof Mirrored || this instanceof Sent)
                && partner().filter(second::equals).isPresent();
    }

    /** Its server calls it a half of a pair in lockstep. */
    default boolean isKnownInLockstep() {
        return this instanceof Leads || this instanceof Follows;
    }

    /** What the file says to a new process of the node. */
    default ReplicaState.Bond bond() {
        return switch (this) {
            case Alone _ -> new ReplicaState.Alone();
            case Raises(var second) -> new ReplicaState.Copying(second, false);
            case Joins(var second) -> new ReplicaState.Copying(second, false);
            case Leads(var second) -> new ReplicaState.Copying(second, false);
            case Waits(var first) -> new ReplicaState.Follows(first, Optional.empty());
            case Filled(var first) -> new ReplicaState.Follows(first, Optional.empty());
            case Follows(var first) -> new ReplicaState.Follows(first, Optional.empty());
            case Takes(var first) -> new ReplicaState.Follows(first, Optional.empty());
            case Doubles(var second) -> new ReplicaState.Copying(second, false);
            case Mirrored(var second, _) -> new ReplicaState.Copying(second, false);
            case Borrows(var lender, _) -> new ReplicaState.Borrows(lender, 0, false);
            case SentAway(var lender) -> new ReplicaState.Borrows(lender, 0, false);
            case Expects(var first) -> new ReplicaState.Follows(first, Optional.empty());
            case Keeps(var first) -> new ReplicaState.Follows(first, Optional.empty());
            case Sends(var second) -> new ReplicaState.Copying(second, false);
            case Sent(var second) -> new ReplicaState.Copying(second, false);
            case Arrived(var first) -> new ReplicaState.Follows(first, Optional.empty());
        };
    }
}
