package dev.belay.qemu.pair;

import dev.belay.os.Await;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.replication.FlushCounter;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the writes that the peer (a mirror or lockstep secondary) could lose in a power cut
 * (safety rule 28). All methods block.
 *
 * <p>QEMU's quorum block node sends each write to both servers. Two bitmaps on that node record
 * every completed write. After each flush of the peer's disk, the older bitmap is cleared. Only
 * writes that completed after the flush began can still be lost. The newer bitmap covers those
 * writes, because it was already recording when the flush began.
 *
 * <p>A peer can also lose writes that it has flushed. {@link FlushCounter} detects that case.
 */
final class RollingBitmaps {
    private static final Logger log = LoggerFactory.getLogger(RollingBitmaps.class);
    private static final List<String> BITMAP_NAMES = List.of("recent0", "recent1");

    private RollingBitmaps() {}

    /**
     * Returns the commands that add the bitmaps to a quorum node. Run them before the node receives
     * its first write.
     */
    static Stream<PairQmp.Command> addBitmapCommands(String quorumNode) {
        return BITMAP_NAMES.stream()
                .map(name ->
                        new PairQmp.Command(
                                "block-dirty-bitmap-add", PairQmp.bitmapRef(quorumNode, name)));
    }

    /**
     * Returns the bitmaps needed to resync the peer, or an empty list if tracking is incomplete.
     */
    static List<String> bitmapsForResync(PairQmp qmp, String quorumNode) {
        var bitmaps = qmp.bitmapNames(quorumNode);
        return bitmaps.containsAll(BITMAP_NAMES) ? bitmaps : List.of();
    }

    /**
     * Periodically flushes the peer's disks and clears a bitmap, until the pair ends or the primary
     * switches from its own disks to the mirror's. Run this on a single thread per primary.
     */
    static void rollPeriodically(PairMember member, Duration interval) {
        while (Await.sleepMillis(interval.toMillis())
                && member.replica().isConsideredRunning()
                && !member.peerLossHandler().isLeavingPair()
                && !member.isBorrowingMirrorDisks()) {
            try {
                for (var diskIndex : member.replica().spec().mirroredDiskIndexes()) {
                    if (member.writesToBothCopies()) {
                        flushPeerAndClearOlderBitmap(member, diskIndex);
                    }
                }
            } catch (IOException | RuntimeException e) {
                // Ignoring the failure is safe, because the bitmaps just keep growing. A lost peer
                // is detected elsewhere.
                log.debug("{} could not flush its peer's disks", member.replica().replicaId(), e);
            }
        }
    }

    /** The older bitmap is the one with more dirty bytes. */
    private static void flushPeerAndClearOlderBitmap(PairMember member, int diskIndex)
            throws IOException {
        var qmp = member.qmp();
        var quorumNode = PairQemuArguments.quorumNodeName(diskIndex, member.state().peer().epoch());
        var dirtyBytes = qmp.dirtyBytesByBitmap(quorumNode);
        if (!dirtyBytes.keySet().containsAll(BITMAP_NAMES)) {
            // This pair was started by Belay 0.2.0, which did not create these bitmaps. The first
            // bitmap, added here, misses all earlier writes. Tracking counts as complete once both
            // bitmaps exist, so add the second bitmap only after the peer has flushed the earlier
            // writes.
            qmp.addBitmap(quorumNode, BITMAP_NAMES.getFirst());
            if (tryFlushPeer(member, diskIndex)) {
                qmp.addBitmap(quorumNode, BITMAP_NAMES.getLast());
            }
            return;
        }
        var olderBitmap =
                Collections.max(
                        BITMAP_NAMES,
                        Comparator.comparingLong(name -> dirtyBytes.getOrDefault(name, 0L)));
        if (dirtyBytes.getOrDefault(olderBitmap, 0L) > 0 && tryFlushPeer(member, diskIndex)) {
            qmp.run("block-dirty-bitmap-clear", PairQmp.bitmapRef(quorumNode, olderBitmap));
        }
    }

    private static boolean tryFlushPeer(PairMember member, int diskIndex) throws IOException {
        boolean isDurable = tryFlushPeerDisk(member, diskIndex);
        new FlushCounter(member.replica().files(), member.state().peer().epoch())
                .increment(member.state().secondaryAddress());
        return isDurable && member.writesToBothCopies();
    }

    /** Returns whether all writes that completed before this call are now durable on the peer. */
    static boolean tryFlushPeerDisk(PairMember member, int diskIndex) throws IOException {
        try (var peerDisk = member.openPeerDisk(diskIndex)) {
            peerDisk.flush();
        } catch (NbdClient.DiskErrorException e) {
            // Treat the peer as lost right away. Linux returns a writeback error only once, so the
            // guest's next flush may succeed although writes are missing.
            var reason = "a flush of its disk failed";
            member.peerLossHandler().onPeerDiskFailed(reason);
            if (member.isMirrored()) {
                member.dropMirror(reason);
            }
            throw e;
        }

        // In lockstep, QEMU acknowledges a write even if it failed on the secondary.
        boolean peerMissedWrite =
                member.state().isLockstep()
                        && member.qmp()
                                .run("query-xen-replication-status")
                                .path("error")
                                .asBoolean(false);
        return !peerMissedWrite
                && !member.qmp().runState().equals("io-error")
                && member.writesToBothCopies();
    }
}
