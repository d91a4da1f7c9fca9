package dev.belay.explore;

import dev.belay.decision.CopyStage;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What a server's hypervisor does with halves of pairs, as the QEMU adapter does, and how COLO
 * holds back what a primary says.
 */
final class Halves {
    private static final PairAddress SOMEWHERE = new PairAddress("192.0.2.1", 1, 2, List.of());
    private static final PairAddress COPY = PairAddress.ofMirror("192.0.2.1", 2);
    private static final PairAddress TARGET = PairAddress.ofMigration("192.0.2.1", 1, 2);

    private final World world;
    private final Machine machine;
    private final List<Qemu> all;

    Halves(World world, Machine machine) {
        this.world = world;
        this.machine = machine;
        all = machine.processes.all;
    }

    // ---- how the two are to each other

    /** The process of that right, wherever it is. */
    private @Nullable Qemu find(RunRight right) {
        var there = there(right);
        return there.powered ? there.processes.find(right) : null;
    }

    private Machine there(RunRight right) {
        return world.machines[world.setup.server(right.server())];
    }

    private boolean reaches(RunRight right) {
        return world.linked(machine.index, there(right).index);
    }

    /** Their connections stand, whether or not anything goes over them. */
    boolean isConnected(Qemu qemu) {
        var right = qemu.part().partner();
        var other = right.isPresent() && reaches(right.get()) ? find(right.get()) : null;
        return other != null
                && other.part().partner().filter(qemu.right()::equals).isPresent()
                && (qemu.part().isFirst()
                        ? other.part().isSecond()
                        : qemu.part().isSecond() && other.part().isFirst());
    }

    /** What one of them does the other one does, too. */
    private boolean isInStep(Qemu qemu) {
        return isConnected(qemu)
                && !qemu.stopped()
                && !Objects.requireNonNull(find(qemu.part().partner().orElseThrow())).stopped();
    }

    /** What its guest says comes as far as its tap. */
    boolean speaks(Qemu qemu) {
        return switch (qemu.part()) {
            case QemuBond.Alone _, QemuBond.Raises _, QemuBond.Takes _ -> !qemu.stopped();
            case QemuBond.Joins _, QemuBond.Leads _ ->
                    !qemu.stopped()
                            && (isInStep(qemu) || !world.setup.holds(Rule.HELD_FOR_THE_SECOND));
            // What hangs is a write, not the guest.
            case QemuBond.Doubles _, QemuBond.Mirrored _, QemuBond.Borrows _ -> !qemu.stopped();
            case QemuBond.Waits _,
                    QemuBond.Filled _,
                    QemuBond.Follows _,
                    QemuBond.Keeps _,
                    QemuBond.Expects _,
                    QemuBond.SentAway _,
                    QemuBond.Sends _,
                    QemuBond.Sent _,
                    QemuBond.Arrived _ ->
                    false;
        };
    }

    // ---- what the guest does

    /** Its guest writes. False: nothing changed. */
    void write(Qemu qemu) {
        int vm = world.setup.vm(qemu.right().vm());
        var part = qemu.part();
        if (qemu.stopped() || part.isEmpty() || part.isSecond() || part.isPaused()) {
            return;
        }
        if (!(part instanceof QemuBond.Borrows) || new Mirrors(world, machine).reaches(qemu)) {
            world.legs.write(disk(qemu), vm);
        }
        if (part.isStrict()) {
            new Mirrors(world, machine).write(qemu);
        } else if (isConnected(qemu)) {
            world.legs.writeThrough(machine.index, second(qemu).index, vm);
        } else if (part.isFirst() && !world.setup.holds(Rule.LOCKED_OUT)) {
            intrude(qemu, part.partner().orElseThrow());
        }
    }

    private void intrude(Qemu qemu, RunRight second) {
        var other = reaches(second) ? find(second) : null;
        if (other != null
                && !other.part().isSecond()
                && !(other.part() instanceof QemuBond.Waits)) {
            throw new Broken("two writers of one disk: " + qemu.right() + " and " + second);
        }
    }

    private Machine second(Qemu qemu) {
        return there(qemu.part().partner().orElseThrow());
    }

    /** The outside world hears of what it has written, if it hears it. */
    void speak(Qemu qemu) {
        int vm = world.setup.vm(qemu.right().vm());
        if (qemu.part().isStrict() && !new Mirrors(world, machine).acknowledge(qemu)) {
            return;
        }
        boolean unheld = qemu.part().isFirst() && !world.setup.holds(Rule.ONLY_IPV4);
        boolean heard = machine.processes.isActive(world, qemu);
        if (!heard && !(unheld && machine.processes.isOpen(world, qemu) && !qemu.stopped())) {
            return;
        }
        if (!unheld && isConnected(qemu)) {
            world.legs.follow(machine.index, second(qemu).index, vm);
        }
        lacksNothing(qemu.right(), disk(qemu), "is heard");
        world.legs.tell(disk(qemu), vm);
    }

    /** The server whose disk its guest uses. */
    private int disk(Qemu qemu) {
        return qemu.part() instanceof QemuBond.Borrows ? second(qemu).index : machine.index;
    }

    void lacksNothing(RunRight right, String what) {
        lacksNothing(right, machine.index, what);
    }

    private void lacksNothing(RunRight right, int disk, String what) {
        if (world.legs.isStale(disk, world.setup.vm(right.vm()))) {
            throw new Broken("%s %s without an acknowledged write".formatted(right, what));
        }
    }

    /** COLO's own clean-up: what was held for the second one gets out. */
    void flush(Qemu qemu) {
        int vm = world.setup.vm(qemu.right().vm());
        if (qemu.part().isFirst()
                && !qemu.stopped()
                && qemu.gate() > machine.clock(world)
                && world.legs.isAhead(machine.index, vm)) {
            Laws.mayBeHeard(world, machine, qemu);
            world.legs.tell(machine.index, vm);
        }
    }

    // ---- what the hypervisor is told to do

    /**
     * @param outcome as of {@link Processes#end}
     */
    void prepare(Work.Prepare work, int outcome) {
        var right = work.right();
        machine.works.remove(work);
        int until = machine.leaseOf(world, right);
        var at =
                switch (work.purpose()) {
                    case LOCKSTEP -> SOMEWHERE;
                    case MIRROR -> COPY;
                    case MIGRATION -> TARGET;
                };
        var known = machine.processes.find(right);
        if (known != null) {
            prepareAnew(known, work);
            tell(new ReplicaInput.Prepared(right, work.primary(), at));
        } else if (outcome == 1 || until <= machine.clock(world)) {
            tell(new ReplicaInput.StartFailed(right, "it could not", true, true));
        } else if (machine.processes.newer(right)) {
            tell(new ReplicaInput.StartFailed(right, "it comes too late", true, false));
        } else {
            machine.processes.killUpTo(world, right.vm(), right.epoch());
            if (world.setup.pairs()
                    && !world.legs.makeAnew(
                            machine.index, world.setup.vm(right.vm()), right.epoch())) {
                tell(new ReplicaInput.StartFailed(right, "its disks were whole", true, true));
                return;
            }
            var part = Work.waiting(work.purpose(), work.primary());
            all.add(Qemu.waiting(right, outcome == 2, until, part));
            tell(
                    outcome == 2
                            ? new ReplicaInput.StartFailed(right, "no answer in time", true, true)
                            : new ReplicaInput.Prepared(right, work.primary(), at));
        }
    }

    /** Beside a copy of disks there comes to be room for its guest, or none any more. */
    private void prepareAnew(Qemu known, Work.Prepare work) {
        var first = work.primary();
        if (work.purpose() == PairPurpose.MIGRATION
                && known.part().equals(new QemuBond.Keeps(first))) {
            put(known.part(new QemuBond.Expects(first)));
        } else if (work.purpose() == PairPurpose.MIRROR
                && (known.part().equals(new QemuBond.Expects(first))
                        || known.part().equals(new QemuBond.Arrived(first)))) {
            put(known.part(new QemuBond.Keeps(first)));
        }
    }

    /** Outcome 2: the other one has all of it, and nobody here knows, so it goes on. */
    private void send(Work.Raise work, Qemu qemu, int outcome) {
        var other = reaches(work.second()) ? find(work.second()) : null;
        boolean ready =
                other != null
                        && !other.stopped()
                        && !qemu.stopped()
                        && other.part().equals(new QemuBond.Expects(work.right()));
        if (other != null && ready && outcome != 1 && qemu.part() instanceof QemuBond.Borrows) {
            there(work.second()).processes.put(other.part(new QemuBond.Arrived(work.right())));
            if (outcome == 0) {
                put(qemu.part(new QemuBond.SentAway(work.second())));
            }
        }
        machine.works.remove(work);
        var now = Objects.requireNonNull(machine.processes.find(work.right()));
        tell(
                now.part() instanceof QemuBond.SentAway
                        ? new ReplicaInput.Raised(work.right(), work.second(), List.of())
                        : new ReplicaInput.RaiseBroke(
                                work.right(), work.second(), "it broke off", true));
    }

    /** Outcome 2: it failed, and could not be undone. */
    void raise(Work.Raise work, int outcome) {
        var qemu = machine.processes.find(work.right());
        if (qemu == null) {
            broke(work, null, true);
        } else if (qemu.part() instanceof QemuBond.Borrows
                || qemu.part() instanceof QemuBond.SentAway) {
            send(work, qemu, outcome);
        } else if (qemu.part().isRaisedWith(work.second())) {
            machine.works.remove(work);
            tell(new ReplicaInput.Raised(work.right(), work.second(), List.of()));
        } else if (outcome == 2 || qemu.stopped()) {
            boolean touched = work.begun() || qemu.part().partner().isPresent();
            broke(work, touched ? null : qemu.part(new QemuBond.Raises(work.second())), false);
        } else if (outcome == 1) {
            broke(work, alone(qemu), true);
        } else if (!work.begun()) {
            begin(work, alone(qemu));
        } else if (qemu.part().equals(work.joined())) {
            lead(work, qemu);
        } else {
            join(work, qemu);
        }
    }

    private static Qemu alone(Qemu qemu) {
        return qemu.part(QemuBond.ALONE).muted(false);
    }

    private void begin(Work.Raise work, Qemu qemu) {
        boolean live = machine.leaseOf(world, work.right()) > machine.clock(world);
        if (!live || !isReady(work)) {
            broke(work, qemu, true);
            return;
        }
        put(qemu.part(new QemuBond.Raises(work.second())));
        machine.works.remove(new Work.Undo(work.right()));
        machine.works.set(machine.works.indexOf(work), work.next());
        tell(new ReplicaInput.RaiseStep(work.right(), work.second(), CopyStage.MEMORY, 0));
    }

    private boolean isReady(Work.Raise work) {
        var other = reaches(work.second()) ? find(work.second()) : null;
        return other != null
                && !other.stopped()
                && !other.starting()
                && other.part().equals(work.awaited());
    }

    /** The last step: from here on both have everything. */
    private void join(Work.Raise work, Qemu qemu) {
        if (!isReady(work)) {
            broke(work, alone(qemu), true);
            return;
        }
        var there = there(work.second());
        int vm = world.setup.vm(work.right().vm());
        if (world.setup.pairs() && world.setup.holds(Rule.LEG_IN_AFTER_SYNC)) {
            world.legs.fill(machine.index, there.index, vm);
        }
        put(qemu.part(work.joined()));
        if (work.purpose() == PairPurpose.MIRROR) {
            return;
        }
        there.processes.put(
                Objects.requireNonNull(find(work.second()))
                        .part(
                                work.purpose() == PairPurpose.MIGRATION
                                        ? new QemuBond.Arrived(work.right())
                                        : new QemuBond.Filled(work.right())));
    }

    /** A second one's server sees that it is in lockstep. */
    private boolean see(RunRight right) {
        var qemu = machine.processes.find(right);
        if (qemu == null
                || !(qemu.part() instanceof QemuBond.Filled(var first))
                || qemu.stopped()
                || !world.works(machine.node())) {
            return false;
        }
        put(qemu.part(new QemuBond.Follows(first)));
        world.legs.filled(machine.index, world.setup.vm(right.vm()), right.epoch());
        return true;
    }

    /** It is not in lockstep as far as its server knows, and may come to be. */
    boolean mayStillSee(Work.Await work) {
        var qemu = machine.processes.find(work.right());
        return qemu != null
                && (qemu.part().equals(new QemuBond.Waits(work.primary()))
                        || qemu.part().equals(new QemuBond.Filled(work.primary()))
                        || (qemu.part().equals(new QemuBond.Keeps(work.primary()))
                                && !hears(work.primary())));
    }

    private boolean hears(RunRight right) {
        return reaches(right) && world.works(there(right).node());
    }

    /** Nothing is said of one that is something else by now. */
    void answer(Work.Await work, int outcome) {
        var qemu = machine.processes.find(work.right());
        if (outcome != 0 || qemu == null) {
            return;
        }
        if (qemu.part().equals(new QemuBond.Keeps(work.primary()))
                || qemu.part().equals(new QemuBond.Arrived(work.primary()))) {
            world.legs.filled(
                    machine.index, world.setup.vm(work.right().vm()), work.right().epoch());
            tell(new ReplicaInput.InLockstep(work.right(), work.primary()));
        } else if (qemu.part().equals(new QemuBond.Follows(work.primary()))) {
            tell(new ReplicaInput.InLockstep(work.right(), work.primary()));
        }
    }

    private void lead(Work.Raise work, Qemu qemu) {
        // What does not reach a copy from here on hangs.
        if (work.purpose() == PairPurpose.LOCKSTEP && !isConnected(qemu)) {
            broke(work, alone(qemu), true);
            return;
        }
        put(qemu.part(work.raised()));
        machine.works.remove(work);
        tell(new ReplicaInput.Raised(work.right(), work.second(), List.of()));
    }

    /** Null: it stays as it is. */
    private void broke(Work.Raise work, @Nullable Qemu left, boolean undone) {
        machine.works.remove(work);
        if (left != null) {
            put(left);
        }
        tell(new ReplicaInput.RaiseBroke(work.right(), work.second(), "it broke off", undone));
    }

    /** Its guest leaves this server's disk. */
    void borrow(Work.Borrow work, int outcome) {
        var qemu = machine.processes.find(work.right());
        if (qemu != null
                && outcome == 0
                && !qemu.stopped()
                && qemu.part().equals(new QemuBond.Mirrored(work.holder(), false))
                && new Mirrors(world, machine).reaches(qemu)) {
            borrow(qemu);
            qemu = machine.processes.find(work.right());
        }
        boolean done =
                qemu != null
                        && qemu.part() instanceof QemuBond.Borrows(var lender, _)
                        && lender.equals(work.holder());
        tell(
                done
                        ? new ReplicaInput.Borrowed(work.right(), work.holder())
                        : new ReplicaInput.BorrowFailed(
                                work.right(), work.holder(), "it could not"));
    }

    private void borrow(Qemu qemu) {
        put(qemu.part(new QemuBond.Borrows(qemu.part().partner().orElseThrow(), false)));
    }

    /** Where the journal has no say, it does so at once. */
    void diskFails(Qemu qemu) {
        if (qemu.part() instanceof QemuBond.Mirrored
                && !world.setup.holds(Rule.OWN_DISK_OUTDATED_FIRST)) {
            borrow(qemu);
        }
    }

    /** What an earlier process of the node left in the middle. */
    void undo(Work.Undo work, int outcome) {
        machine.works.remove(work);
        var qemu = machine.processes.find(work.right());
        if (qemu != null
                && outcome == 0
                && !qemu.stopped()
                && (qemu.part() instanceof QemuBond.Raises
                        || qemu.part() instanceof QemuBond.Doubles
                        || qemu.part() instanceof QemuBond.Sends
                        || qemu.part().isFirst())) {
            put(alone(qemu));
        }
    }

    void leave(Work.Leave work, int outcome) {
        var right = work.right();
        // Whatever else is being done with it gives up for that.
        machine.works.removeIf(
                other -> other instanceof Work.Raise raise && raise.right().equals(right));
        var qemu = machine.processes.find(right);
        if (qemu != null && !qemu.part().partner().filter(work.loser()::equals).isPresent()) {
            parted(work);
            return;
        }
        int until = soloLease(right);
        if (qemu == null
                || outcome != 0
                || qemu.stopped()
                || until <= machine.clock(world)
                || qemu.part().isEmpty()
                || (qemu.part() instanceof QemuBond.Arrived && world.locked(machine, right.vm()))) {
            machine.works.remove(work);
            tell(new ReplicaInput.GoSoloFailed(right, work.loser(), "it could not"));
            return;
        }
        goOn(work, qemu.granted(until));
    }

    private int soloLease(RunRight right) {
        return world.setup.holds(Rule.LEASE_BEFORE_SOLO)
                ? machine.leaseOf(world, right)
                : machine.clock(world) + machine.leaseLength;
    }

    private void goOn(Work.Leave work, Qemu qemu) {
        int vm = world.setup.vm(work.right().vm());
        if (qemu.part() instanceof QemuBond.Takes) {
            world.legs.writeBack(machine.index, vm);
            put(alone(qemu));
            parted(work);
            return;
        }
        lacksNothing(work.right(), "goes on alone");
        if (qemu.part().isSecond()) {
            world.legs.takeOver(machine.index, vm);
            put(qemu.part(new QemuBond.Takes(work.loser())).muted(false));
        } else {
            put(alone(qemu));
            parted(work);
        }
    }

    private void parted(Work.Leave work) {
        machine.works.remove(work);
        tell(new ReplicaInput.WentSolo(work.right(), work.loser(), List.of()));
    }

    // ---- what is noticed

    /**
     * That the other one is gone, that QEMU hangs, or that they are in lockstep.
     *
     * @param wrongly its connections fail although the other one is there
     */
    boolean notice(Qemu qemu, boolean wrongly) {
        if (qemu.part() instanceof QemuBond.Filled) {
            return see(qemu.right());
        }
        if (qemu.part() instanceof QemuBond.Mirrored || qemu.part() instanceof QemuBond.Borrows) {
            return new Mirrors(world, machine).notice(qemu, wrongly);
        }
        if (!qemu.part().isKnownInLockstep() || machine.isInTrouble(qemu.right())) {
            return false;
        }
        if (qemu.stopped()) {
            tell(
                    new ReplicaInput.InTrouble(
                            qemu.right(), new VmInput.ReplicaHung(qemu.right(), "no answer")));
            return true;
        }
        if (!wrongly && isConnected(qemu)) {
            return false;
        }
        lost(qemu.right(), qemu.part().partner().orElseThrow());
        return true;
    }

    /** It stood while nobody here knew what the other one did: mute, it asks who goes on. */
    void wakes(Qemu qemu) {
        if (qemu.part().isKnownInLockstep() && world.setup.holds(Rule.WAKES_MUTE)) {
            lost(qemu.right(), qemu.part().partner().orElseThrow());
        }
    }

    /** It closes its output and asks whether it goes on alone. */
    void lost(RunRight right, RunRight partner) {
        var qemu = machine.processes.find(right);
        if (qemu != null
                && qemu.part().isKnownInLockstep()
                && world.setup.holds(Rule.HELD_FOR_THE_SECOND)) {
            put(qemu.muted(true));
        }
        if (qemu != null && qemu.part() instanceof QemuBond.Mirrored(var second, _)) {
            put(qemu.part(new QemuBond.Mirrored(second, true)));
        }
        if (qemu != null && qemu.part() instanceof QemuBond.Borrows(var lender, _)) {
            put(qemu.part(new QemuBond.Borrows(lender, true)));
        }
        tell(
                new ReplicaInput.InTrouble(
                        right, new VmInput.PartnerLost(right, partner, "it is gone")));
    }

    private void put(Qemu qemu) {
        machine.processes.put(qemu);
    }

    private void tell(ReplicaInput input) {
        machine.tell(world, input);
    }
}
