package dev.belay.qemu.pair;

import dev.belay.model.PairAddress;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.LegSums;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Manifest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;

/** Has both servers hash their copies of a VM's disks, and compares the results. Blocks. */
final class PeerSums {
    private static final long POLL_MILLIS = 50;
    private static final long QUEUE_POLL_MILLIS = 250;

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairAddress at;
    private final List<Integer> disks;
    private long question = UUID.randomUUID().getMostSignificantBits() & ~1L;

    PeerSums(QemuSettings settings, Manifest manifest, PairAddress at) {
        this.settings = settings;
        this.manifest = manifest;
        this.at = at;
        this.disks = manifest.spec().mirroredDisks();
    }

    /** Returns once the peer's queue admits the sync, or the peer stops saying otherwise. */
    void awaitAdmission(RaiseProgress told, Runnable checkAborted) {
        if (disks.isEmpty()) {
            return;
        }
        try (var peer = open(disks.getFirst())) {
            told.beginAnew();
            for (var head = head(peer);
                    head.isQueued() && told.isAdvancing(head.activity());
                    head = head(peer)) {
                checkAborted.run();
                told.waitsFor("earlier syncs to the other server");
                Waiting.millis(QUEUE_POLL_MILLIS);
            }
        } catch (IOException _) {
            // An older peer has no queue, and the copy will report a dead one.
        }
    }

    /** Starts the peer's hashing. Fails if it offers no checksums for disks of these sizes. */
    void ask() throws IOException {
        for (var k : disks) {
            var offer = head(k);
            if (offer.diskSize() != Files.size(file(k))) {
                throw new IOException("the copies of disk %d differ in size".formatted(k));
            }
            question |= offer.hasFastHash() ? 0 : 1;
        }
        for (var k : disks) {
            send(k, question);
        }
    }

    /** Stops the peer's hashing. 0.2.0 does not understand this. */
    void finish() throws IOException {
        send(disks.getFirst(), 0);
    }

    /**
     * Returns where each disk's hashes differ, by the disk's number.
     *
     * @param share the percentage at which this ends
     */
    Map<Integer, ChunkSet> differences(RaiseProgress told, int share, Runnable checkAborted)
            throws IOException {
        var found = new TreeMap<Integer, ChunkSet>();
        for (var k : disks) {
            told.beginAnew();
            LegSums.Progress progress =
                    (done, total) -> {
                        checkAborted.run();
                        double disksDone = found.size() + (double) done / Math.max(1, total);
                        told.at((int) (share * disksDone / disks.size()));
                        told.expect(LegSums.activity(), done, total - done);
                    };
            try (var own = LegSums.of(file(k), question, progress);
                    var peer = open(k)) {
                awaitAnswer(peer, told, checkAborted);
                found.put(
                        k,
                        own.differing((offset, length) -> {
                            checkAborted.run();
                            return peer.read((long) SumsFile.SUMS + offset, length);
                        }));
                // Checked last, because the peer may have withdrawn its answer meanwhile.
                head(peer).require(question, own.size());
            }
        }
        return found;
    }

    private void awaitAnswer(NbdClient peer, RaiseProgress told, Runnable checkAborted)
            throws IOException {
        told.beginAnew();
        for (var head = head(peer); head.question() != question; head = head(peer)) {
            checkAborted.run();
            told.expect(head.activity() + head.done(), head.done(), head.total() - head.done());
            Waiting.millis(POLL_MILLIS);
        }
    }

    private Path file(int k) {
        return new DiskFiles(settings)
                .file(
                        manifest.right().vm(),
                        manifest.spec().disks().get(k),
                        manifest.right().epoch());
    }

    private void send(int k, long number) throws IOException {
        try (var peer = open(k)) {
            peer.write(0, SumsFile.question(number));
        }
    }

    private SumsFile.Answer head(int k) throws IOException {
        try (var peer = open(k)) {
            return head(peer);
        }
    }

    private static SumsFile.Answer head(NbdClient peer) throws IOException {
        return SumsFile.Answer.in(peer.read(0, SumsFile.SUMS));
    }

    private NbdClient open(int k) throws IOException {
        return NbdClient.open(at.host(), at.disks(), PairCommand.sums(k));
    }
}
