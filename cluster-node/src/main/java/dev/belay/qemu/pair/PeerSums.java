package dev.belay.qemu.pair;

import dev.belay.model.PairAddress;
import dev.belay.os.Waiting;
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

    /** Starts the peer's hashing. Fails if it offers no checksums for disks of these sizes. */
    void ask() throws IOException {
        for (var k : disks) {
            var offer = SumsFile.Answer.in(read(k, SumsFile.HEAD));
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
    Map<Integer, List<LegSums.Range>> differences(
            RaiseProgress told, int share, Runnable checkAborted) throws IOException {
        var found = new TreeMap<Integer, List<LegSums.Range>>();
        for (var k : disks) {
            told.beginAnew();
            var own =
                    LegSums.of(
                            file(k),
                            question,
                            (done, total) -> {
                                checkAborted.run();
                                told.at(
                                        (int)
                                                (share
                                                        * (found.size() + (double) done / total)
                                                        / disks.size()));
                                told.expect(done, total - done);
                            });
            found.put(
                    k, own.differing(answer(k, own.size(), told, checkAborted), Integer.MAX_VALUE));
        }
        return found;
    }

    private LegSums answer(int k, long size, RaiseProgress told, Runnable checkAborted)
            throws IOException {
        told.beginAnew();
        while (true) {
            checkAborted.run();
            var answer = SumsFile.Answer.in(read(k, SumsFile.HEAD));
            if (answer.question() == question) {
                return SumsFile.Answer.sums(read(k, SumsFile.blocks(size)), question, size);
            }
            told.expect(answer.done(), answer.total() - answer.done());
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

    private byte[] read(int k, int blocks) throws IOException {
        try (var peer = open(k)) {
            return peer.read(0, blocks * SumsFile.BLOCK);
        }
    }

    private NbdClient open(int k) throws IOException {
        return NbdClient.open(at.host(), at.disks(), PairCommand.sums(k));
    }
}
