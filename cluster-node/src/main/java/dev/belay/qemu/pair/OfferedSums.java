package dev.belay.qemu.pair;

import dev.belay.model.PairPurpose;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.LegSums;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.StorageDaemon;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a primary what the old copies of its disks on this server hold, so that it copies only what
 * differs. Best effort: who is told nothing copies all.
 */
public final class OfferedSums {
    private static final Logger log = LoggerFactory.getLogger(OfferedSums.class);

    /** Between verifications. */
    private static final long IDLE_MILLIS = 1000;

    private static final long LOOK_MILLIS = 50;

    /** The first file of each offer that has a thread in this process. */
    private static final Set<Path> SERVED = ConcurrentHashMap.newKeySet();

    /** The large syncs that this server receives. Each holds its place until its offer ends. */
    private static final BulkQueue INCOMING = new BulkQueue();

    /** A disk's copy, and where its primary asks for it. */
    private record Offered(Path leg, Path path, SumsFile file, long size) {}

    private OfferedSums() {}

    /**
     * Before a primary knows of this secondary. New, empty copies are not worth comparing.
     *
     * @param server which shows it the disks
     */
    public static void offer(
            QemuSettings settings, Replica replica, PairQmp server, PairPurpose purpose) {
        try {
            var spec = replica.manifest().spec();
            boolean hasData = false;
            long bytes = 0;
            for (var k : spec.mirroredDisks()) {
                hasData |= !LegSums.isEmpty(leg(settings, replica, k));
                bytes += Files.size(leg(settings, replica, k));
            }
            if (BulkQueue.isLarge(bytes, BulkQueue.Urgency.RESYNC)) {
                var ticket = SyncTicket.of(INCOMING, spec, purpose);
                begin(settings, replica, server, hasData, Optional.of(ticket));
            } else if (hasData) {
                begin(settings, replica, server, true, Optional.empty());
            }
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "{} cannot provide disk checksums and will get a full sync",
                    replica.right(),
                    e);
        }
    }

    /** For a verification. An offer that is still being served stays as it is. */
    public static void offerAgain(QemuSettings settings, PairHalf half) throws IOException {
        var replica = half.replica();
        // That ends the offer for the initial sync, also after a restart of the node.
        if (half.state().at().isMirror()) {
            half.whole();
        }
        var disks = replica.manifest().spec().mirroredDisks();
        var first = replica.files().sums(disks.getFirst());
        if (!Waiting.until(
                settings.patience(), () -> Files.exists(first) || !SERVED.contains(first))) {
            throw new IOException("an earlier comparison is still running");
        }
        if (SERVED.contains(first)) {
            return;
        }
        end(replica);
        var server = half.state().at().isMirror() ? replica.storageQmp() : half.qmp().client();
        for (var k : disks) {
            new StorageDaemon(settings, server)
                    .remove(PairCommand.sums(k), List.of(PairCommand.sums(k)));
        }
        begin(
                settings,
                replica,
                new PairQmp(replica.right(), () -> server),
                true,
                Optional.empty());
    }

    private static Path leg(QemuSettings settings, Replica replica, int k) {
        var spec = replica.manifest().spec();
        return new DiskFiles(settings)
                .file(spec.name(), spec.disks().get(k), replica.right().epoch());
    }

    private static void begin(
            QemuSettings settings,
            Replica replica,
            PairQmp server,
            boolean isCompared,
            Optional<SyncTicket> ticket)
            throws IOException {
        var offered = new ArrayList<Offered>();
        try {
            for (var k : replica.manifest().spec().mirroredDisks()) {
                var leg = leg(settings, replica, k);
                var path = replica.files().sums(k);
                // A primary does not compare with a disk of another size.
                long size = isCompared ? Files.size(leg) : 0;
                offered.add(new Offered(leg, path, SumsFile.create(path, size), size));
                server.exportFile(PairCommand.sums(k), path);
            }
            if (ticket.isPresent()) {
                offered.getFirst().file.queued(offered.getFirst().size);
            }
        } catch (IOException | RuntimeException e) {
            close(offered);
            end(replica);
            throw e;
        }
        SERVED.add(offered.getFirst().path);
        Thread.ofPlatform()
                .daemon()
                .name("sums-" + replica.right().vm())
                .start(() -> serve(replica, offered, ticket));
    }

    private static void awaitAdmission(SyncTicket ticket, Offered first) throws IOException {
        try {
            ticket.await(_ -> {
                try {
                    // An older primary asks without waiting.
                    if (!Files.exists(first.path) || first.file.question() != 0) {
                        throw new CancellationException();
                    }
                    first.file.queued(first.size);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
        } catch (CancellationException | UncheckedIOException e) {
            log.debug("The sync of {} left the queue", first.leg, e);
        }
        first.file.reading(first.size, 0, 0);
    }

    private static void serve(Replica replica, List<Offered> offered, Optional<SyncTicket> ticket) {
        var answered = new long[offered.size()];
        boolean asked = false;
        try {
            if (ticket.isPresent()) {
                awaitAdmission(ticket.get(), offered.getFirst());
            }
            while (Waiting.millis(asked && answered[0] == 0 ? IDLE_MILLIS : LOOK_MILLIS)
                    && Files.exists(offered.getFirst().path)) {
                // In order, as the primary waits for them.
                for (int k = 0; k < answered.length; k++) {
                    long question = offered.get(k).file.question();
                    if (question != answered[k]
                            && question == offered.getFirst().file.question()
                            && (k == 0 || question == answered[k - 1])) {
                        answer(offered.get(k), offered.getFirst(), question);
                        answered[k] = question;
                        asked = true;
                    }
                }
            }
        } catch (IOException e) {
            log.warn("Stopped providing checksums for {}", replica.right(), e);
        } finally {
            ticket.ifPresent(SyncTicket::close);
            close(offered);
            end(replica);
            SERVED.remove(offered.getFirst().path);
        }
    }

    /** Gives up when the offer ends, or the first disk gets another question. */
    private static void answer(Offered one, Offered first, long question) throws IOException {
        long size = Files.size(one.leg);
        LegSums.Progress told =
                (done, total) -> {
                    if (question == 0
                            || !Files.exists(one.path)
                            || first.file.question() != question) {
                        throw new CancellationException();
                    }
                    one.file.reading(size, done, total);
                };
        try {
            told.at(0, 0);
            try (var sums = LegSums.of(one.leg, question, told, true)) {
                one.file.answer(question, sums);
            }
        } catch (CancellationException _) {
            log.debug("The checksums of {} are no longer needed", one.leg);
        }
    }

    private static void close(List<Offered> offered) {
        for (var one : offered) {
            try {
                one.file.close();
            } catch (IOException e) {
                log.debug("Could not close {}", one.path, e);
            }
        }
    }

    /** The disks are whole, or nobody will ask. */
    static void end(Replica replica) {
        for (var k : replica.manifest().spec().mirroredDisks()) {
            var path = replica.files().sums(k);
            if (Files.exists(path)) {
                // Whoever shows it keeps it open, and its bytes are memory.
                try (var file = FileChannel.open(path, StandardOpenOption.WRITE)) {
                    file.truncate(0);
                    Files.deleteIfExists(path);
                } catch (IOException e) {
                    log.debug("Could not remove {}", path, e);
                }
            }
        }
    }
}
