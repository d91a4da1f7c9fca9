package dev.belay.qemu.mirror;

import dev.belay.decision.DiskRange;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.mirror.CopyPair.Side;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;

/**
 * Rewrites sectors of one copy from the other while the guest is paused, so that none of its writes
 * can come between the read and the write (safety rule 48). Lockstep would resume the guest at its
 * next checkpoint, so it must not be in lockstep. The caller must be on the VM's work queue. All
 * methods block.
 */
public final class SectorRewriter {
    /** The guest waits this long at most for each request. */
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private final Replica replica;
    private final PairQmp qmp;
    private final Runnable dropPeer;

    /**
     * Creates a rewriter.
     *
     * @param dropPeer keeps the guest's writes from being acknowledged until the peer's copy is
     *     outdated
     */
    public SectorRewriter(Replica replica, PairQmp qmp, Runnable dropPeer) {
        this.replica = replica;
        this.qmp = qmp;
        this.dropPeer = dropPeer;
    }

    /** Tells the operator that these ranges were unreadable, and have been rewritten. */
    public static String describeUnreadable(List<DiskRange> ranges, ServerName source) {
        return "%s were unreadable, and were rewritten from the copy on %s. The drive may be failing."
                .formatted(describe(ranges), source);
    }

    public static String describe(List<DiskRange> ranges) {
        return "%d bytes, first in disk '%s' at offset %d,"
                .formatted(
                        ranges.stream().mapToLong(DiskRange::length).sum(),
                        ranges.getFirst().disk(),
                        ranges.getFirst().offset());
    }

    /**
     * Overwrites the ranges on one side with what the other side holds at that moment.
     *
     * @param whilePaused runs before the first write, and may throw to prevent it
     */
    public void rewrite(
            CopyPair copies, Side target, List<DiskRange> ranges, Await.Step whilePaused)
            throws IOException {
        if (ranges.isEmpty()) {
            return;
        }
        if (!qmp.runState().equals("running")) {
            throw new IOException("the guest is waiting for a disk or has stopped");
        }
        try (var from = copies.connect(target.other(), TIMEOUT);
                var to = copies.connect(target, TIMEOUT)) {
            Files.writeString(replica.files().repairMarker(), "");
            boolean mayResume = true;
            try {
                qmp.run("stop");
                whilePaused.run();
                for (var range : ranges) {
                    var data = from.read(range.offset(), (int) range.length());
                    mayResume = false;
                    write(to, range, data, target, copies.diskIndex());
                    mayResume = true;
                }
            } catch (NbdClient.DiskErrorException e) {
                mayResume = true;
                throw e;
            } finally {
                if (mayResume || target == Side.PEER) {
                    resumeIfLeftPaused(replica);
                } else {
                    Files.delete(replica.files().repairMarker());
                }
            }
            to.flush();
        }
    }

    /** An unanswered write may still land later, over a newer one, so its copy is given up. */
    private void write(NbdClient to, DiskRange range, byte[] data, Side target, int diskIndex)
            throws IOException {
        try {
            to.write(range.offset(), data);
        } catch (NbdClient.DiskErrorException e) {
            throw e;
        } catch (IOException e) {
            if (target == Side.PEER) {
                dropPeer.run();
            } else {
                replica.reportDiskFailure(
                        diskIndex, "it did not answer while a sector was rewritten");
            }
            throw e;
        }
    }

    /** Also call this after a node restart, which may have interrupted a repair. */
    public static void resumeIfLeftPaused(Replica replica) throws IOException {
        var marker = replica.files().repairMarker();
        if (Files.exists(marker)) {
            new PairQmp(replica.replicaId(), replica::qmp)
                    .withTimeout(Duration.ofMinutes(2))
                    .run("cont");
            Files.delete(marker);
        }
    }
}
