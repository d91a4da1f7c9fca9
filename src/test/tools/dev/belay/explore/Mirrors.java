package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.RunRight;
import org.jspecify.annotations.Nullable;

/** How a guest's writes reach the copy of its disks on another server, or do not. */
final class Mirrors {
    private final World world;
    private final Machine machine;

    Mirrors(World world, Machine machine) {
        this.world = world;
        this.machine = machine;
    }

    private static RunRight second(Qemu qemu) {
        return qemu.part().partner().orElseThrow();
    }

    /** The server of its copy, if anything goes over the way there. */
    private @Nullable Machine across(Qemu qemu) {
        var there = world.machines[world.setup.server(second(qemu).server())];
        boolean open =
                !(qemu.part() instanceof QemuBond.Mirrored(_, var cut) && cut)
                        && !(qemu.part() instanceof QemuBond.Borrows(_, var gone) && gone);
        return open && world.linked(machine.index, there.index) ? there : null;
    }

    /** What is written reaches its copy. */
    boolean reaches(Qemu qemu) {
        var there = across(qemu);
        var copy = there == null ? null : there.processes.find(second(qemu));
        return copy != null
                && !copy.stopped()
                && (copy.part().equals(new QemuBond.Keeps(qemu.right()))
                        || copy.part().equals(new QemuBond.Expects(qemu.right()))
                        || copy.part().equals(new QemuBond.Arrived(qemu.right())));
    }

    /** It is on its way to the copy: {@link #acknowledge} tells whether it gets there. */
    void write(Qemu qemu) {
        var there = world.setup.holds(Rule.LOCKED_OUT) ? null : across(qemu);
        if (there == null) {
            return;
        }
        for (var other : there.processes.all) {
            if (other.right().vm().equals(qemu.right().vm())
                    && !other.part().isEmpty()
                    && !other.part().isPaused()) {
                throw new Broken(
                        "two writers of one disk: " + qemu.right() + " and " + other.right());
            }
        }
    }

    /** Whether its guest hears that what it wrote is written; until then nobody knows of it. */
    boolean acknowledge(Qemu qemu) {
        if (qemu.stopped()) {
            return false;
        }
        if (!reaches(qemu)) {
            return !world.setup.holds(Rule.HELD_FOR_THE_SECOND);
        }
        if (qemu.part() instanceof QemuBond.Borrows) {
            return true;
        }
        world.legs.follow(
                machine.index,
                world.setup.server(second(qemu).server()),
                world.setup.vm(qemu.right().vm()));
        return true;
    }

    /**
     * That a write hangs or failed. Its copy may be reached again later, unless it fell silent.
     *
     * @param wrongly it failed although the copy is there
     */
    boolean notice(Qemu qemu, boolean wrongly) {
        if (qemu.stopped() || machine.isInTrouble(qemu.right()) || (!wrongly && reaches(qemu))) {
            return false;
        }
        machine.tell(
                world,
                new ReplicaInput.InTrouble(
                        qemu.right(),
                        new VmInput.PartnerLost(
                                qemu.right(), second(qemu), "a write did not reach it")));
        return true;
    }
}
