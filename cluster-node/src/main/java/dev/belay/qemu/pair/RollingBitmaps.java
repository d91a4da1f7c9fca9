package dev.belay.qemu.pair;

import dev.belay.os.Waiting;
import dev.belay.qemu.disk.NbdClient;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the writes that a mirror or secondary could lose in a power cut (safety.md 28).
 *
 * <p>Two bitmaps on the quorum node both record each write when it ends. After a flush of the peer,
 * one is cleared; the other still has everything since before that flush began. So together they
 * always cover what is not durable there. {@link FlushCounter} detects a copy that lost more.
 * Blocks.
 */
final class RollingBitmaps {
    private static final Logger log = LoggerFactory.getLogger(RollingBitmaps.class);
    private static final List<String> BOTH = List.of("recent0", "recent1");

    private RollingBitmaps() {}

    /** For a quorum node that has not seen a write yet. */
    static Stream<PairQmp.Command> create(String quorum) {
        return BOTH.stream()
                .map(name ->
                        new PairQmp.Command(
                                "block-dirty-bitmap-add", PairQmp.bitmap(quorum, name)));
    }

    /** Returns the bitmaps that cover what the peer may lack, or none if that is unknown. */
    static List<String> complete(PairQmp qmp, String quorum) {
        var all = qmp.bitmaps(quorum);
        return all.containsAll(BOTH) ? all : List.of();
    }

    /** Returns when the pair ends. One thread per primary. */
    static void keepRolling(PairHalf half, Duration interval) {
        while (Waiting.millis(interval.toMillis())
                && half.replica().isThere()
                && !half.loss().isLeaving()
                && !half.isBorrowing()) {
            try {
                for (var k : half.replica().manifest().spec().mirroredDisks()) {
                    if (half.writesToBoth()) {
                        roll(half, k);
                    }
                }
            } catch (IOException | RuntimeException e) {
                // The bitmaps only grow meanwhile. A lost peer is detected elsewhere.
                log.debug("{} could not flush its peer's disks", half.replica().right(), e);
            }
        }
    }

    private static void roll(PairHalf half, int k) throws IOException {
        var qmp = half.qmp();
        var quorum = PairCommand.quorum(k, half.state().partner().epoch());
        var dirty = qmp.dirtyBytes(quorum);
        if (!dirty.keySet().containsAll(BOTH)) {
            // 0.2.0 started this pair. The second bitmap says that the first has seen a flush.
            qmp.addBitmap(quorum, BOTH.getFirst());
            if (flushed(half, k)) {
                qmp.addBitmap(quorum, BOTH.getLast());
            }
            return;
        }
        var older =
                Collections.max(
                        BOTH, Comparator.comparingLong(name -> dirty.getOrDefault(name, 0L)));
        if (dirty.getOrDefault(older, 0L) > 0 && flushed(half, k)) {
            qmp.run("block-dirty-bitmap-clear", PairQmp.bitmap(quorum, older));
        }
    }

    /** Whether every write that ended before this call is durable on the peer. */
    private static boolean flushed(PairHalf half, int k) throws IOException {
        try (var peer = half.openPeerDisk(k)) {
            peer.flush();
        } catch (NbdClient.DiskError e) {
            // Linux reports lost writes only once, so the guest's own flush may succeed.
            half.loss().lost("a flush of its disk failed");
            throw e;
        }
        new FlushCounter(half.replica().files(), half.state().partner().epoch())
                .increment(half.state().at());
        // In lockstep QEMU acknowledges a write that the secondary missed.
        boolean missed =
                half.state().isLockstep()
                        && half.qmp().run("query-xen-replication-status").path("error").asBoolean();
        return !missed && !half.qmp().status().equals("io-error") && half.writesToBoth();
    }
}
