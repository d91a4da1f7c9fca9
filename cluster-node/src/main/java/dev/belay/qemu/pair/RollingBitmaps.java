package dev.belay.qemu.pair;

import dev.belay.os.Await;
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
    private static final List<String> BITMAP_NAMES = List.of("recent0", "recent1");

    private RollingBitmaps() {}

    /** For a quorum node that has not seen a write yet. */
    static Stream<PairQmp.Command> createCommands(String quorum) {
        return BITMAP_NAMES.stream()
                .map(name ->
                        new PairQmp.Command(
                                "block-dirty-bitmap-add", PairQmp.bitmapRef(quorum, name)));
    }

    /** Returns the bitmaps that cover what the peer may lack, or none if that is unknown. */
    static List<String> coveringBitmaps(PairQmp qmp, String quorum) {
        var bitmaps = qmp.bitmaps(quorum);
        return bitmaps.containsAll(BITMAP_NAMES) ? bitmaps : List.of();
    }

    /** Returns when the pair ends. One thread per primary. */
    static void keepRolling(PairMember member, Duration interval) {
        while (Await.sleepMillis(interval.toMillis())
                && member.replica().isRunningOrExitUnreported()
                && !member.peerLoss().isLeaving()
                && !member.isBorrowing()) {
            try {
                for (var diskIndex : member.replica().manifest().spec().mirroredDiskIndexes()) {
                    if (member.writesToBothCopies()) {
                        roll(member, diskIndex);
                    }
                }
            } catch (IOException | RuntimeException e) {
                // The bitmaps only grow meanwhile. A lost peer is detected elsewhere.
                log.debug("{} could not flush its peer's disks", member.replica().runRight(), e);
            }
        }
    }

    private static void roll(PairMember member, int diskIndex) throws IOException {
        var qmp = member.qmp();
        var quorum = PairCommand.quorumNodeName(diskIndex, member.state().peer().epoch());
        var dirtyBytes = qmp.dirtyBytes(quorum);
        if (!dirtyBytes.keySet().containsAll(BITMAP_NAMES)) {
            // 0.2.0 started this pair. The second bitmap says that the first has seen a flush.
            qmp.addBitmap(quorum, BITMAP_NAMES.getFirst());
            if (tryFlushPeer(member, diskIndex)) {
                qmp.addBitmap(quorum, BITMAP_NAMES.getLast());
            }
            return;
        }
        var olderBitmap =
                Collections.max(
                        BITMAP_NAMES, Comparator.comparingLong(name -> dirtyBytes.getOrDefault(name, 0L)));
        if (dirtyBytes.getOrDefault(olderBitmap, 0L) > 0 && tryFlushPeer(member, diskIndex)) {
            qmp.run("block-dirty-bitmap-clear", PairQmp.bitmapRef(quorum, olderBitmap));
        }
    }

    /** Whether every write that ended before this call is durable on the peer. */
    private static boolean tryFlushPeer(PairMember member, int diskIndex) throws IOException {
        try (var peer = member.openPeerDisk(diskIndex)) {
            peer.flush();
        } catch (NbdClient.DiskError e) {
            // Linux reports lost writes only once, so the guest's own flush may succeed.
            member.peerLoss().onPeerLost("a flush of its disk failed");
            throw e;
        }
        new FlushCounter(member.replica().files(), member.state().peer().epoch())
                .increment(member.state().address());
        // In lockstep QEMU acknowledges a write that the secondary missed.
        boolean peerMissedWrite =
                member.state().isLockstep()
                        && member.qmp().run("query-xen-replication-status").path("error").asBoolean();
        return !peerMissedWrite && !member.qmp().status().equals("io-error") && member.writesToBothCopies();
    }
}
