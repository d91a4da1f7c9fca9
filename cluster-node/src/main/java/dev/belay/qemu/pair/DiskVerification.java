package dev.belay.qemu.pair;

import dev.belay.decision.CopyStage;
import dev.belay.job.StepNews;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.LegSums;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.replica.HypervisorException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/**
 * Compares both copies of a running VM's disks. Blocks.
 *
 * <p>Hashes also differ where the guest wrote meanwhile, so those chunks are read from both
 * servers. A sector really differs if it stays unequal and unchanged while the writes in flight
 * complete.
 */
public final class DiskVerification {
    private static final int SECTOR = 512;
    private static final int STEP = 1 << 20;

    /** More than one, because a guest may toggle a sector between two values. */
    private static final int REREADS = 8;

    /** After so many damaged steps, the remaining suspects are resynced without being counted. */
    private static final int MOST_COUNTED = 100;

    private static final int HASHED_PERCENT = 90;

    private final QemuSettings settings;
    private final PairHalf half;
    private final Manifest manifest;
    private final BooleanSupplier isCanceled;
    private Map<Integer, ChunkSet> suspects = Map.of();

    public DiskVerification(QemuSettings settings, PairHalf half, BooleanSupplier isCanceled) {
        this.settings = settings;
        this.half = half;
        this.manifest = half.replica().manifest();
        this.isCanceled = isCanceled;
    }

    /** Returns how many bytes differ at least, by the disk's name. */
    public Map<String, Long> compare(BulkQueue queue, StepNews news) throws IOException {
        var percent = new AtomicInteger();
        var pace =
                new CopyPace(now ->
                        now.waitingFor()
                                .ifPresentOrElse(
                                        news::waitingFor,
                                        () ->
                                                news.bytes(
                                                        percent.get(),
                                                        now.bytes(),
                                                        now.totalBytes())));
        try (var ticket = SyncTicket.forVerification(queue, manifest.spec())) {
            return compare(
                    new RaiseProgress(
                            CopyStage.MIRROR,
                            settings.pairs().stall(),
                            new RaiseNews((_, done) -> percent.set(done), pace, ticket),
                            0));
        }
    }

    private Map<String, Long> compare(RaiseProgress told) throws IOException {
        told.awaitAdmission(this::check);
        var sums = new PeerSums(settings, manifest, half.state().at());
        sums.ask();
        try (Closeable _ = sums::finish) {
            suspects = sums.differences(told, HASHED_PERCENT, this::check);
        }
        var differing = new LinkedHashMap<String, Long>();
        for (var disk : suspects.entrySet()) {
            differing.put(
                    manifest.spec().disks().get(disk.getKey()).name(),
                    confirm(disk.getKey(), disk.getValue(), told));
        }
        check();
        if (differing.values().stream().allMatch(bytes -> bytes == 0)) {
            Files.deleteIfExists(record(half));
        }
        return differing;
    }

    private long confirm(int k, ChunkSet chunks, RaiseProgress told) throws IOException {
        long total = chunks.ranges().mapToLong(LegSums.Range::length).sum();
        long done = 0;
        told.beginAnew();
        long bytes = 0;
        int damaged = 0;
        try (var local =
                        NbdClient.open(
                                settings.nbdAddress(),
                                manifest.nbdPort(),
                                QemuCommand.export(manifest.spec(), k, manifest.right().epoch()));
                var peer = half.openPeerDisk(k)) {
            for (var ranges = chunks.ranges().iterator(); ranges.hasNext(); ) {
                var range = ranges.next();
                for (long at = range.from();
                        at < range.end() && damaged < MOST_COUNTED;
                        at += STEP) {
                    check();
                    int length = (int) Math.min(STEP, range.end() - at);
                    long sectors = differingSectors(local, peer, at, length);
                    done += length;
                    told.expect(done, total - done);
                    bytes += sectors * SECTOR;
                    damaged += sectors > 0 ? 1 : 0;
                }
            }
        }
        return bytes;
    }

    private int differingSectors(NbdClient local, NbdClient peer, long at, int length)
            throws IOException {
        var here = local.read(at, length);
        byte[] there;
        try {
            there = peer.read(at, length);
        } catch (NbdClient.DiskError _) {
            // An unreadable sector, which a rewrite may fix.
            return 1;
        }
        var sectors = unequal(here, there);
        for (int round = 0; round < REREADS && !sectors.isEmpty(); round++) {
            // An empty transaction waits for all requests in flight.
            var nothing = QmpClient.arguments();
            nothing.putArray("actions");
            half.qmp().run("transaction", nothing);
            sectors.andNot(unequal(here, local.read(at, length)));
            sectors.andNot(unequal(there, peer.read(at, length)));
        }
        return sectors.cardinality();
    }

    private static BitSet unequal(byte[] one, byte[] other) {
        var sectors = new BitSet();
        for (int at = 0; at < one.length; at += SECTOR) {
            int end = Math.min(one.length, at + SECTOR);
            sectors.set(at / SECTOR, !Arrays.equals(one, at, end, other, at, end));
        }
        return sectors;
    }

    /**
     * Reports the peer as lost, because a copy that differs is not valid (safety.md 2). The resync
     * that follows includes the differences. Call it in the VM's turn.
     */
    public void outdatePeer() {
        markDifferences();
        half.loss().lost("verification found that its disk copy differs");
    }

    /**
     * Makes the next resync or live migration copy the differences, so that the guest's data does
     * not change while it runs. Call it in the VM's turn.
     */
    public void recordDifferences() throws IOException {
        markDifferences();
        Files.writeString(record(half), "");
    }

    private void markDifferences() {
        check();
        var peer = half.state().partner().epoch();
        var marks =
                new DiskComparison(
                        settings, manifest, half.qmp(), peer, manifest.spec().mirroredDisks());
        suspects.forEach((k, chunks) -> {
            var quorum = PairCommand.quorum(k, peer);
            half.qmp().addBitmap(quorum, PairCommand.differs(peer));
            marks.mark(k, quorum, chunks, () -> {});
        });
    }

    /** Whether the last verification of this primary found differences that are not repaired. */
    public static boolean hasDifferences(PairHalf half) {
        return half.writesToBoth() && Files.exists(record(half));
    }

    private static Path record(PairHalf half) {
        return half.replica().files().differences(half.state().partner().epoch());
    }

    private void check() {
        if (isCanceled.getAsBoolean() || !half.writesToBoth()) {
            throw new HypervisorException(
                    isCanceled.getAsBoolean()
                            ? "it was canceled"
                            : "replication was interrupted. Try again when the VM is protected",
                    false);
        }
    }
}
