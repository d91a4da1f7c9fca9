package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.PairPurpose;
import dev.belay.os.Waiting;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.PairListener;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What QEMU says of this half, and whose fault an I/O error is: the pair's, or that of a disk on
 * this server.
 */
public final class PairEvents implements PairListener {
    private static final Logger log = LoggerFactory.getLogger(PairEvents.class);

    private final PairHalf half;
    private final PartnerLoss loss;
    private final KeptSegments kept;

    /**
     * QEMU tells of a node's errors once in that time at most, and then only of the last one: of a
     * failed write between two reads nobody hears.
     */
    private static final Duration QUIET = Duration.ofSeconds(1);

    private static final Duration BETWEEN_TRIES = Duration.ofSeconds(10);

    /** Until then an error of the partner's disk may not be told; by System.nanoTime. */
    private volatile long quietUntil = System.nanoTime();

    private volatile long triedUntil = System.nanoTime();
    private volatile boolean joining;
    private volatile boolean ownDiskBad;

    PairEvents(PairHalf half, PartnerLoss loss) {
        this.half = half;
        this.loss = loss;
        this.kept = new KeptSegments(half.replica().taps());
    }

    /** The primary's guest is about to write to both disks. */
    public void joining() {
        joining = true;
    }

    /** The pair is left: what its own disk refused before lockstep does not count any more. */
    void leaves() {
        ownDiskBad &= half.state().isLockstep();
    }

    @Override
    public void onEvent(String name, JsonNode data) {
        switch (name) {
            case "COLO_EXIT" -> {
                if (data.path("reason").asText().equals("error")) {
                    loss.lost("the checkpoint stream was interrupted");
                }
            }
            case "QUORUM_REPORT_BAD" -> childBad(data);
            case "STOP", "RESUME" -> {
                if (name.equals("RESUME")) {
                    kept.handOn();
                }
                if (half.state().stage() == PairState.Stage.LEADING) {
                    half.checkpoints().onEvent(name, System.nanoTime());
                }
            }
            default -> {
                // The replica hears the rest.
            }
        }
    }

    private void childBad(JsonNode data) {
        var state = half.state();
        var node = data.path("node-name").asText();
        var isRead = data.path("type").asText().equals("read");
        if (node.startsWith("own")) {
            if (isRead) {
                log.warn(
                        "{}: disk read error ({} sectors starting at {})",
                        half.replica().right(),
                        data.path("sectors-count"),
                        data.path("sector-num"));
            }
            // In lockstep it can be read nowhere else.
            ownDiskBad |= !isRead || state.at().purpose() == PairPurpose.LOCKSTEP;
        } else if (node.endsWith("." + state.partner().epoch())) {
            quietUntil = System.nanoTime() + QUIET.toNanos();
            if (isRead) {
                return;
            }
            var why = data.path("error").asText("no reason given");
            loss.lost("a write to its disk failed (" + why + ")");
        }
    }

    /**
     * The guest is tried again: whichever disk fails says so then, to this process, too; and the
     * end of a raise that an earlier one began does so anyway.
     */
    @Override
    public boolean takesFoundIoError() {
        var stage = half.state().stage();
        if (stage == PairState.Stage.MIRRORED || isBorrowing()) {
            Thread.ofVirtual()
                    .name("try-" + half.replica().right().vm())
                    .start(() -> half.qmp().tried("cont", QmpClient.arguments(), PairQmp.LIMIT));
            return true;
        }
        return stage == PairState.Stage.RAISING || takesIoError();
    }

    /** The primary's writes fail when either disk does; which one was told a moment before. */
    @Override
    public boolean takesIoError() {
        var state = half.state();
        if (state.isSecondary()) {
            return false;
        }
        if (isBorrowing()) {
            loss.lost("a write to its disks failed");
            return true;
        }
        boolean writesToBoth = joining || state.isJoined();
        if (!loss.isLeaving() && !(writesToBoth && state.at().purpose() == PairPurpose.LOCKSTEP)) {
            return loss.isLostOrBreaksOff() || isToldLater();
        }
        if (ownDiskBad || !writesToBoth) {
            return false;
        }
        loss.lost("a write did not reach both disk copies");
        return true;
    }

    /**
     * Whether the partner's disk may have refused the write, and QEMU does not say so yet, or never
     * will. Then the guest tries it again when QEMU tells everything once more; but not over and
     * over, as the fault may be this server's all the same.
     */
    private boolean isToldLater() {
        long now = System.nanoTime();
        long left = quietUntil - now;
        if (half.state().stage() != PairState.Stage.MIRRORED || left <= 0 || now - triedUntil < 0) {
            return false;
        }
        triedUntil = now + BETWEEN_TRIES.toNanos();
        Thread.ofVirtual()
                .name("try-" + half.replica().right().vm())
                .start(() -> {
                    if (Waiting.millis(Duration.ofNanos(left).toMillis() + 1)) {
                        half.qmp().tried("cont", QmpClient.arguments(), PairQmp.LIMIT);
                    }
                });
        return true;
    }

    @Override
    public boolean isInLockstep() {
        return half.state().isLockstep();
    }

    @Override
    public boolean isHeard() {
        return !half.state().isSecondary();
    }

    @Override
    public boolean isBorrowing() {
        return half.isBorrowing();
    }

    @Override
    public boolean letsGoOn() {
        return half.state().stage() == PairState.Stage.MIRRORED && loss.isTogether();
    }

    @Override
    public void awaitOver() {
        half.takeover().end();
    }
}
