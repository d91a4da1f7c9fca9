package dev.belay.explore;

import dev.belay.decision.Past;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;

/** What a server's hypervisor is about, or what its shell has to hear yet. */
sealed interface Work {
    /** Whether it may fail in two ways, one of which leaves something of it. */
    default boolean mayLeaveSomething() {
        return this instanceof Launch || this instanceof Prepare || this instanceof Raise;
    }

    record Adopt() implements Work {}

    record Launch(RunRight right, Past past) implements Work {}

    record End(RunRight right, boolean clearing) implements Work {}

    record Clean() implements Work {}

    /** Start one that waits for its primary. */
    record Prepare(RunRight right, RunRight primary, PairPurpose purpose) implements Work {}

    /**
     * Say that the second one's server sees it in lockstep, as soon as it does; a copy of disks is
     * whole from here on.
     */
    record Await(RunRight right, RunRight primary) implements Work {}

    /**
     * Into lockstep with its second, to a copy of its disks, or all of it to another server, in
     * several steps.
     *
     * @param begun the first is done
     */
    record Raise(RunRight right, RunRight second, PairPurpose purpose, boolean begun)
            implements Work {
        Raise next() {
            return new Raise(right, second, purpose, true);
        }

        /** What the second one is that waits for it. */
        QemuBond awaited() {
            return Work.waiting(purpose, right);
        }

        /** Both have everything. */
        QemuBond joined() {
            return switch (purpose) {
                case LOCKSTEP -> new QemuBond.Joins(second);
                case MIRROR -> new QemuBond.Doubles(second);
                case MIGRATION -> new QemuBond.Sends(second);
            };
        }

        QemuBond raised() {
            return switch (purpose) {
                case LOCKSTEP -> new QemuBond.Leads(second);
                case MIRROR -> new QemuBond.Mirrored(second, false);
                case MIGRATION -> new QemuBond.Sent(second);
            };
        }
    }

    static QemuBond waiting(PairPurpose purpose, RunRight first) {
        return purpose == PairPurpose.MIRROR
                ? new QemuBond.Keeps(first)
                : new QemuBond.Waits(first);
    }

    /** Go on alone; a second one that takes over needs two steps. */
    record Leave(RunRight right, RunRight loser) implements Work {}

    /** Bring its guest over to the disk that the other one keeps for it. */
    record Borrow(RunRight right, RunRight holder) implements Work {}

    /** Undo the raise that an earlier process of the node left. */
    record Undo(RunRight right) implements Work {}

    /** On its way to the replica's core. */
    record News(ReplicaInput input) implements Work {}
}
