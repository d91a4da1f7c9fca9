package dev.belay.explore;

import dev.belay.model.RunRight;
import io.soabase.recordbuilder.core.RecordBuilder;

/**
 * A replica's processes on a server: QEMU, or the storage daemon that keeps a copy of disks, and
 * the leash that is its parent.
 *
 * @param starting its start was not finished: a process of the node that finds it ends it
 * @param held somebody has stopped QEMU (SIGSTOP)
 * @param paused its leash has, as the lease was over
 * @param leash whether the leash watches; stopped it neither acts nor hears of grants
 * @param deadline of the leash, on the server's clock
 * @param gate until when the kernel lets the guest's output pass
 * @param part what it is to one on another server
 * @param muted nothing it sends gets out, whatever is granted
 * @param stored its server knows that the journal says that it is in lockstep
 */
@RecordBuilder
record Qemu(
        RunRight right,
        boolean starting,
        boolean held,
        boolean paused,
        Leash leash,
        int deadline,
        int gate,
        QemuBond part,
        boolean muted,
        boolean stored) {
    enum Leash {
        WATCHES,
        STOPPED,
        /** Killed, and QEMU lives on; only without {@link Rule#LEASH}. */
        GONE
    }

    static Qemu started(RunRight right, boolean unfinished, int until) {
        return new Qemu(
                right,
                unfinished,
                false,
                false,
                Leash.WATCHES,
                until,
                until,
                QemuBond.ALONE,
                false,
                false);
    }

    static Qemu waiting(RunRight right, boolean unfinished, int until, QemuBond part) {
        return new Qemu(
                right, unfinished, false, false, Leash.WATCHES, until, until, part, true, false);
    }

    boolean stopped() {
        return held || paused;
    }

    Qemu held(boolean now) {
        return new Qemu(right, starting, now, paused, leash, deadline, gate, part, muted, stored);
    }

    Qemu paused(boolean now) {
        return new Qemu(right, starting, held, now, leash, deadline, gate, part, muted, stored);
    }

    /** Its leash stops it at its deadline and does not kill it. */
    boolean mayBePaused() {
        return !starting && !(part instanceof QemuBond.Waits || part instanceof QemuBond.Filled);
    }

    Qemu leash(Leash now) {
        return new Qemu(right, starting, held, paused, now, deadline, gate, part, muted, stored);
    }

    Qemu part(QemuBond now) {
        return QemuBuilder.builder(this)
                .part(now)
                .stored(stored && now.isKnownInLockstep())
                .build();
    }

    Qemu muted(boolean now) {
        return new Qemu(right, starting, held, paused, leash, deadline, gate, part, now, stored);
    }

    /**
     * By somebody else than its leash, which stops it again.
     *
     * @param holds whether that leash looks after it, and the gate after both
     */
    Qemu continued(boolean holds) {
        return paused && !holds
                ? QemuBuilder.builder(this)
                        .held(false)
                        .paused(false)
                        .leash(Leash.STOPPED)
                        .gate(Integer.MAX_VALUE)
                        .build()
                : held(false);
    }

    Qemu asStored() {
        return new Qemu(right, starting, held, paused, leash, deadline, gate, part, muted, true);
    }

    /** By its partner's word, which wakes nobody. */
    Qemu vouched(int until) {
        return paused ? this : granted(until);
    }

    /** By the quorum's word, which wakes it if its leash had paused it. */
    Qemu granted(int until) {
        return QemuBuilder.builder(this)
                .paused(paused && leash != Leash.WATCHES)
                .deadline(leash == Leash.WATCHES ? Math.max(deadline, until) : deadline)
                .gate(Math.max(gate, until))
                .build();
    }

    /** With times as they are left, for telling worlds apart. */
    Qemu relativeTo(int clock) {
        return QemuBuilder.builder(this)
                .deadline(Math.max(0, deadline - clock))
                .gate(Math.max(0, gate - clock))
                .build();
    }
}
