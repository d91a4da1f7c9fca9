package dev.belay.qemu.pair;

import dev.belay.decision.DiskRange;
import dev.belay.decision.SyncStage;
import dev.belay.job.ProgressStream;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.CopyPair;
import dev.belay.qemu.mirror.CopyPair.Side;
import dev.belay.qemu.mirror.PeerChecksumClient;
import dev.belay.qemu.replication.CopyTimeEstimator;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.replication.SyncThrottle;
import dev.belay.qemu.replication.SyncTicket;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/**
 * Compares a running VM's local disks with their copies on the peer server. All methods block.
 *
 * <p>The comparison starts with checksums. A checksum mismatch may be caused by a concurrent guest
 * write, so each mismatched chunk is then read from both servers. A sector counts as different only
 * if its two copies are unequal and neither copy changes when the writes in flight complete.
 */
public final class DiskVerification implements Closeable {
    /**
     * A single reread is not enough. A guest may change a sector and then change it back, which
     * makes the sector appear unchanged.
     */
    private static final int MAX_REREADS = 8;

    /**
     * Once this many pieces of a disk have differed, its other mismatched chunks are taken as
     * different without being read.
     */
    private static final int MAX_DIFFERING_PIECES = 100;

    private static final int CHECKSUM_PHASE_PERCENT = 90;

    /** What the comparisons so far have found. */
    public static final class Findings {
        private final Map<String, Long> differingBytes = new LinkedHashMap<>();
        private final List<DiskRange> differences = new ArrayList<>();
        private final List<DiskRange> unreadableLocally = new ArrayList<>();
        private final List<DiskRange> unreadableOnPeer = new ArrayList<>();
        private final List<DiskRange> unreadableOnBoth = new ArrayList<>();

        /** Returns a lower bound for each compared disk, by name. */
        public Map<String, Long> differingBytes() {
            return new LinkedHashMap<>(differingBytes);
        }

        /** Covers the sectors that both servers can read, but that differ. */
        public List<DiskRange> differences() {
            return List.copyOf(differences);
        }

        public List<DiskRange> unreadableOnlyOn(Side side) {
            return List.copyOf(side == Side.LOCAL ? unreadableLocally : unreadableOnPeer);
        }

        public List<DiskRange> unreadableOnBoth() {
            return List.copyOf(unreadableOnBoth);
        }

        public boolean isEmpty() {
            return Stream.of(differences, unreadableLocally, unreadableOnPeer, unreadableOnBoth)
                    .allMatch(List::isEmpty);
        }
    }

    private final QemuSettings settings;
    private final PairMember member;
    private final Manifest manifest;
    private final BooleanSupplier isCanceled;
    private final Findings findings = new Findings();
    private Optional<PeerChecksumClient> lastClient = Optional.empty();

    public DiskVerification(QemuSettings settings, PairMember member, BooleanSupplier isCanceled) {
        this.settings = settings;
        this.member = member;
        this.manifest = member.replica().manifest();
        this.isCanceled = isCanceled;
    }

    public Findings findings() {
        return findings;
    }

    /** Waits for a free slot in the server's queue for large disk jobs, and compares all disks. */
    public void compareAll(BulkQueue queue, ProgressStream listener) throws IOException {
        var percent = new AtomicInteger();
        var estimator =
                new CopyTimeEstimator(transfer ->
                        transfer.waitingFor()
                                .ifPresentOrElse(
                                        listener::reportWaiting,
                                        () ->
                                                listener.reportBytes(
                                                        percent.get(),
                                                        transfer.bytes(),
                                                        transfer.totalBytes())));
        try (var queueTicket = SyncTicket.forVerification(queue, manifest.spec())) {
            var progress =
                    newTracker(
                            new SyncContext(
                                    (_, percentDone) -> percent.set(percentDone),
                                    estimator,
                                    queueTicket,
                                    SyncThrottle.none()));
            progress.awaitLocalTransferSlot(this::checkNotAborted);
            compare(Map.of(), progress);
        }
    }

    /** Compares one short range. It does not wait for a slot, because the caller throttles it. */
    void compare(DiskRange range, BulkQueue queue) throws IOException {
        var selection = new HashMap<Integer, ChunkSet>();
        for (int index : manifest.spec().mirroredDiskIndexes()) {
            var disk = manifest.spec().disks().get(index).name();
            selection.put(
                    index,
                    ChunkSet.covering(
                            sizeOf(disk), disk.equals(range.disk()) ? List.of(range) : List.of()));
        }
        try (var queueTicket = SyncTicket.forVerification(queue, manifest.spec())) {
            compare(
                    selection,
                    newTracker(
                            new SyncContext(
                                    (_, _) -> {},
                                    new CopyTimeEstimator(),
                                    queueTicket,
                                    SyncThrottle.none())));
        }
    }

    long sizeOf(String diskName) throws IOException {
        var disk =
                manifest.spec().disks().stream()
                        .filter(candidate -> candidate.name().equals(diskName))
                        .findFirst()
                        .orElseThrow();
        return Files.size(
                new DiskFiles(settings)
                        .file(manifest.spec().name(), disk, manifest.replicaId().epoch()));
    }

    private SyncProgressTracker newTracker(SyncContext context) {
        return new SyncProgressTracker(
                SyncStage.MIRROR, settings.pairs().stallTimeout(), context, 0);
    }

    private void compare(Map<Integer, ChunkSet> selection, SyncProgressTracker progress)
            throws IOException {
        member.replica().copy().requireFilesInPlace();
        var checksumClient =
                new PeerChecksumClient(settings, manifest, member.state().secondaryAddress());
        checksumClient.requestChecksums(selection);
        lastClient = Optional.of(checksumClient);
        var mismatches =
                checksumClient.findDifferences(
                        progress, CHECKSUM_PHASE_PERCENT, this::checkNotAborted);
        for (var entry : mismatches.chunks().entrySet()) {
            try (var copies = member.copyPair(entry.getKey())) {
                examine(
                        copies,
                        entry.getValue(),
                        Optional.ofNullable(mismatches.unreadable().get(entry.getKey())),
                        progress);
            }
        }
        checkNotAborted();
        member.replica().copy().requireFilesInPlace();
    }

    private void examine(
            CopyPair copies,
            ChunkSet chunks,
            Optional<ChunkSet> unreadable,
            SyncProgressTracker progress)
            throws IOException {
        long totalBytes = chunks.bytes();
        long checkedBytes = 0;
        int differingPieces = 0;
        var unread = new ArrayList<DiskRange>();
        progress.resetStallTimer();
        findings.differingBytes.putIfAbsent(copies.diskName(), 0L);
        for (var range : copies.pieces(chunks)) {
            checkNotAborted();
            // An unreadable sector must never pass for a difference that its copy could win.
            if (differingPieces < MAX_DIFFERING_PIECES
                    || unreadable.filter(set -> set.contains(range.offset())).isPresent()) {
                differingPieces += examine(copies, copies.read(range)) ? 1 : 0;
            } else if (!unread.isEmpty() && unread.getLast().end().equals(range.start())) {
                var last = unread.removeLast();
                unread.add(
                        new DiskRange(last.disk(), last.offset(), last.length() + range.length()));
            } else {
                unread.add(range);
            }
            checkedBytes += range.length();
            progress.recordProgress(checkedBytes, totalBytes - checkedBytes);
        }
        findings.differences.addAll(unread);
    }

    /** Returns whether readable sectors of the piece differ. */
    private boolean examine(CopyPair copies, CopyPair.Piece piece) throws IOException {
        var differing = piece.local().differences(piece.peer());
        for (int round = 0; round < MAX_REREADS && !differing.isEmpty(); round++) {
            member.qmp().drain();
            var again = copies.read(piece.range());
            differing.andNot(piece.local().differences(again.local()));
            differing.andNot(piece.peer().differences(again.peer()));
        }
        var ranges = piece.rangesOf(differing);
        findings.differences.addAll(DiskRange.cover(ranges));
        findings.differingBytes.merge(
                copies.diskName(), ranges.stream().mapToLong(DiskRange::length).sum(), Long::sum);
        findings.unreadableLocally.addAll(piece.rangesOf(piece.unreadableOnlyOn(Side.LOCAL)));
        findings.unreadableOnPeer.addAll(piece.rangesOf(piece.unreadableOnlyOn(Side.PEER)));
        findings.unreadableOnBoth.addAll(piece.rangesOf(piece.unreadableOnBoth()));
        return !differing.isEmpty();
    }

    void checkNotAborted() {
        if (isCanceled.getAsBoolean() || !member.writesToBothCopies()) {
            throw new HypervisorException(
                    isCanceled.getAsBoolean()
                            ? "it was canceled"
                            : "replication was interrupted. Try again when the VM is protected",
                    false);
        }
    }

    /** Lets the peer stop hashing, and poll less often. */
    @Override
    public void close() throws IOException {
        if (lastClient.isPresent()) {
            lastClient.get().cancelRequest();
        }
    }
}
