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
 * (safety.md 28).
 *
 * <p>Every completed write is recorded in two bitmaps on QEMU's quorum block node, which writes to
 * both servers. After each flush of the peer's disk, the older bitmap is cleared. The other bitmap
 * was last cleared before the flush began, so it still covers every write that may not be durable
 * on the peer. {@link FlushCounter} detects a peer that has lost flushed writes too. All methods
 * block.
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
        var bitmaps = qmp.bitmaps(quorumNode);
        return bitmaps.containsAll(BITMAP_NAMES) ? bitmaps : List.of();
    }

    /**
     * Periodically flushes the peer and clears a bitmap until the pair ends. Run this on a single
     * thread per primary.
     */
    static void rollPeriodically(PairMember member, Duration interval) {
        while (Await.sleepMillis(interval.toMillis())
                && member.replica().isRunningOrExitUnreported()
                && !member.peerLossHandler().isLeavingPair()
                && !member.isBorrowingMirrorDisks()) {
            try {
                for (var diskIndex : member.replica().spec().mirroredDiskIndexes()) {
                    if (member.writesToBothCopies()) {
                        roll(member, diskIndex);
                    }
                }
            } catch (IOException | RuntimeException e) {
                // This is safe, because the bitmaps just keep growing. A lost peer is detected
                // elsewhere.
                log.debug("{} could not flush its peer's disks", member.replica().replicaId(), e);
            }
        }
    }

    private static void roll(PairMember member, int diskIndex) throws IOException {
        var qmp = member.qmp();
        var quorumNode = PairQemuArguments.quorumNodeName(diskIndex, member.state().peer().epoch());
        var dirtyBytes = qmp.dirtyBytes(quorumNode);
        if (!dirtyBytes.keySet().containsAll(BITMAP_NAMES)) {
            // This pair was started by Belay 0.2.0, which created no bitmaps. Tracking is complete
            // only after a flush, so the second bitmap is added then to record that fact.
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

    /**
     * Flushes the peer's disk, and returns whether every write completed before this call is
     * durable there.
     */
    private static boolean tryFlushPeer(PairMember member, int diskIndex) throws IOException {
        try (var peer = member.openPeerDisk(diskIndex)) {
            peer.flush();
        } catch (NbdClient.DiskErrorException e) {
            // Report the loss here. Linux returns a writeback error only once, so the guest's next
            // flush may succeed despite the lost writes.
            member.peerLossHandler().onPeerLost("a flush of its disk failed");
            throw e;
        }
        new FlushCounter(member.replica().files(), member.state().peer().epoch())
                .increment(member.state().secondaryAddress());
        // In lockstep, QEMU acknowledges a write even if it failed on the secondary.
        boolean peerMissedWrite =
                member.state().isLockstep()
                        && member.qmp()
                                .run("query-xen-replication-status")
                                .path("error")
                                .asBoolean();
        return !peerMissedWrite
                && !member.qmp().runState().equals("io-error")
                && member.writesToBothCopies();
    }
}
