package dev.belay.qemu.pair;

import dev.belay.decision.DiskRange;
import dev.belay.job.ProgressStream;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.SavedSectors;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.CopyPair;
import dev.belay.qemu.mirror.CopyPair.Side;
import dev.belay.qemu.mirror.SectorRewriter;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repairs a mirrored VM's copies in place, so that it stays protected (safety rule 48). The guest
 * is paused for one piece at a time. All methods block.
 */
public final class CopyRepair {
    private static final Logger log = LoggerFactory.getLogger(CopyRepair.class);

    /** Runs a step on the VM's work queue. */
    public interface WorkQueue {
        void runExclusively(VmName vm, Await.Step step) throws IOException;
    }

    /** A file system that cannot write in this time has failed as a whole. */
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

    /** More than one guest request could cover. */
    private static final long MAX_READ_ERROR_BYTES = 32L << 20;

    private final QemuSettings settings;
    private final PairMember member;
    private final DiskCopyFiles diskCopies;
    private final WorkQueue workQueue;
    private final AtomicBoolean isHandlingReadError = new AtomicBoolean();
    private final Set<DiskRange> reportedLosses = ConcurrentHashMap.newKeySet();

    CopyRepair(
            QemuSettings settings,
            PairMember member,
            DiskCopyFiles diskCopies,
            WorkQueue workQueue) {
        this.settings = settings;
        this.member = member;
        this.diskCopies = diskCopies;
        this.workQueue = workQueue;
    }

    /**
     * Rewrites what the guest has just had to read from the mirror. Returns immediately. An error
     * that comes meanwhile is left to the next read or comparison.
     */
    void onLocalReadError(int diskIndex, long offset, long length) {
        if (member.isMirrored() && isHandlingReadError.compareAndSet(false, true)) {
            Threads.daemon("rewrite-" + member.replica().replicaId().vm())
                    .start(() -> {
                        try {
                            rewriteAfterReadError(
                                    diskIndex, offset, Math.min(length, MAX_READ_ERROR_BYTES));
                        } catch (IOException | RuntimeException e) {
                            log.warn(
                                    "{} could not rewrite an unreadable sector: {}",
                                    member.replica().replicaId(),
                                    e.toString());
                        } finally {
                            isHandlingReadError.set(false);
                        }
                    });
        }
    }

    private void rewriteAfterReadError(int diskIndex, long offset, long length) throws IOException {
        if (!diskCopies.canWrite(PROBE_TIMEOUT)) {
            return;
        }
        var unreadable = new ArrayList<DiskRange>();
        var lost = new ArrayList<DiskRange>();
        try (var copies = member.copyPair(diskIndex)) {
            for (var range : copies.pieces(offset, offset + length).toList()) {
                var piece = copies.read(range);
                unreadable.addAll(piece.rangesOf(piece.unreadableOnlyOn(Side.LOCAL)));
                lost.addAll(piece.rangesOf(piece.unreadableOnBoth()));
            }
        }
        rewriteUnreadable(Side.LOCAL, unreadable);
        reportLost(lost);
    }

    /** Rewrites these sectors from the other copy, and tells the operator. */
    public void rewriteUnreadable(Side side, List<DiskRange> ranges) throws IOException {
        for (var range : ranges) {
            try (var copies = member.copyPair(diskIndexOf(range))) {
                rewrite(copies, side, List.of(range));
            }
        }
        if (!ranges.isEmpty()) {
            member.replica()
                    .copy()
                    .reportIncident(
                            serverOf(side),
                            SectorRewriter.describeUnreadable(ranges, serverOf(side.other())));
        }
    }

    /** Tells the operator about sectors that neither copy can provide. */
    public void reportLost(List<DiskRange> ranges) {
        // A guest may read them again and again.
        if (!ranges.isEmpty() && reportedLosses.add(ranges.getFirst())) {
            member.replica()
                    .copy()
                    .reportIncident(
                            serverOf(Side.LOCAL),
                            "%s are unreadable here and on %s. Restore the affected data from a backup."
                                    .formatted(
                                            SectorRewriter.describe(ranges), serverOf(Side.PEER)));
        }
    }

    /** Makes the local copy equal to the mirror's in these ranges, and saves what it had. */
    public void overwriteLocal(
            List<DiskRange> ranges, DiskVerification verification, ProgressStream listener)
            throws IOException {
        var replica = member.replica();
        var saved = SavedSectors.forRepair(settings, replica.replicaId(), serverOf(Side.LOCAL));
        long totalBytes = ranges.stream().mapToLong(DiskRange::length).sum();
        long doneBytes = 0;
        try {
            for (var range : ranges) {
                try (var copies = member.copyPair(diskIndexOf(range))) {
                    for (var part :
                            (Iterable<DiskRange>)
                                    copies.pieces(range.offset(), range.end().offset())::iterator) {
                        verification.checkNotAborted();
                        overwriteLocal(copies, copies.read(part), saved);
                    }
                }
                doneBytes += range.length();
                listener.reportBytes(95, doneBytes, totalBytes);
            }
        } finally {
            saved.describe()
                    .ifPresent(text ->
                            replica.copy()
                                    .reportIncident(
                                            serverOf(Side.LOCAL),
                                            text
                                                    + " Reboot the guest, because it may have cached the old data."));
            // A backup may hold the old data, so the next one must read these chunks again.
            replica.changes().markChanged(settings, ranges);
        }
    }

    /** A sector that the guest writes after it was saved is the same on both copies. */
    private void overwriteLocal(CopyPair copies, CopyPair.Piece piece, SavedSectors saved)
            throws IOException {
        var differences = piece.rangesOf(piece.local().differences(piece.peer()));
        for (var part : differences) {
            saved.add(part.disk(), part.offset(), piece.bytesOf(Side.LOCAL, part));
        }
        saved.flush();
        var sectors = piece.local().differences(piece.peer());
        sectors.or(piece.unreadableOnlyOn(Side.LOCAL));
        rewrite(copies, Side.LOCAL, piece.rangesOf(sectors));
    }

    private void rewrite(CopyPair copies, Side target, List<DiskRange> ranges) throws IOException {
        var rewriter =
                new SectorRewriter(
                        member.replica(),
                        member.qmp(),
                        () -> member.dropMirror("it did not answer while a sector was rewritten"));
        workQueue.runExclusively(
                member.replica().replicaId().vm(),
                () -> {
                    if (!member.isMirrored()
                            || !member.writesToBothCopies()
                            || member.isLeavingLocalDisks()) {
                        throw new IOException("the VM no longer writes to both copies");
                    }
                    rewriter.rewrite(copies, target, ranges, () -> {});
                });
    }

    private int diskIndexOf(DiskRange range) {
        return member.replica().spec().disks().stream()
                .map(DiskSpec::name)
                .toList()
                .indexOf(range.disk());
    }

    public ServerName serverOf(Side side) {
        return (side == Side.LOCAL ? member.replica().replicaId() : member.state().peer()).server();
    }
}
