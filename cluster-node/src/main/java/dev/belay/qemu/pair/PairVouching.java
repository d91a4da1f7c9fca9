package dev.belay.qemu.pair;

import dev.belay.model.RunRight;
import dev.belay.os.BootClock;
import dev.belay.os.Waiting;
import dev.belay.qemu.network.Gate;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Two halves in lockstep live by each other's word, too: this one vouches for the other, and is
 * extended when that one vouches for it (safety.md 14).
 */
public final class PairVouching {
    private static final Logger log = LoggerFactory.getLogger(PairVouching.class);

    /** QEMU must answer within this time, or it is treated as hung. */
    private static final Duration KEEPING = Duration.ofMillis(500);

    private final PairHalf half;
    private final PairWatch watch;
    private final Gate gate;
    private final AtomicBoolean noting = new AtomicBoolean();

    /** Until when this half may live by its partner's word, on CLOCK_BOOTTIME. */
    private volatile long vouchedUntil = Long.MIN_VALUE;

    PairVouching(PairHalf half, PairWatch watch, Gate gate) {
        this.half = half;
        this.watch = watch;
        this.gate = gate;
    }

    /** Whether it has to be noted that the journal says so, and nobody is about to do that. */
    public boolean beginsToNote(RunRight partner) {
        return half.state().isLockstep()
                && half.state().partner().equals(partner)
                && !half.state().stored()
                && noting.compareAndSet(false, true);
    }

    /** Notes on the disk that the journal says that the two are in lockstep. Blocks. */
    public void noteStored() throws IOException {
        half.unlessLeaving(() -> {
            if (half.state().isLockstep() && !half.state().stored()) {
                half.become(half.state().toStored());
            }
        });
    }

    public void noted() {
        noting.set(false);
    }

    /**
     * Whether the two run in lockstep for all that is known here, by the journal's word, too, and
     * this half could take over or go on now.
     */
    public boolean vouchesFor(RunRight partner) {
        var now = half.state();
        return now.isLockstep()
                && now.stored()
                && now.partner().equals(partner)
                && watch.seenInLockstep()
                && half.loss().isTrusted()
                && !watch.hangs()
                && !half.replica().leashes().isPaused()
                && half.replica().isRunning();
    }

    public void extendByPartner(RunRight partner, long deadline) {
        half.loss()
                .hold(() -> {
                    if (vouchesFor(partner)) {
                        vouchedUntil = Math.max(vouchedUntil, deadline);
                        half.replica().leashes().extend(deadline);
                        gate.open(half.replica().taps(), deadline);
                    }
                });
    }

    /**
     * Lives without a word of this process, which is about to end, so much longer than by its
     * partner's last word. No proof by lease is given of one of two in lockstep (safety.md 14), so
     * its leash may be as long as it wants (22), if whoever waits until nobody lives by a word
     * waits longer. Its output closes when its lease is over, as ever (10). Blocks.
     */
    public void keep(Duration longer) throws IOException {
        var client = half.replica().qmp();
        if (client == null) {
            return;
        }
        // It may have stood still, with this process, while the other one was let go.
        watch.seen(false, Waiting.reply(client.execute("query-chardev", KEEPING)));
        half.unlessLeaving(() -> {
            long vouched = vouchedUntil;
            if (!vouchesFor(half.state().partner()) || vouched < BootClock.nanos()) {
                return;
            }
            var kept = half.state().keptUntil(vouched + longer.toNanos());
            half.become(kept);
            gate.stayOpenAtExit(half.replica().taps());
            var isHeld = half.replica().leashes().extendNow(kept.keptUntil());
            log.info(
                    "{} is {} during the node restart",
                    half.replica().right(),
                    isHeld ? "kept running" : "not kept running by its watchdog");
        });
    }
}
