package dev.belay.qemu.site;

import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.backup.BackupSource;
import dev.belay.qemu.backup.SnapshotReader;
import dev.belay.qemu.backup.SnapshotSource;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds the snapshots from which standbys are reading, at most one for each VM. A session gives way
 * to all other work on the disks, and ends by itself when its standby falls silent. This class is
 * thread-safe.
 */
public final class SourceSessions {
    private static final Logger log = LoggerFactory.getLogger(SourceSessions.class);

    /** Well below the shortest timeout of a health check, which a transfer does not suspend. */
    private static final int MAX_STALL_SECONDS = 5;

    private static final Duration IDLE_LIMIT = Duration.ofSeconds(60);
    private static final Duration YIELD_TIMEOUT = Duration.ofSeconds(2);
    private static final String ENDED =
            "The transfer gave way to other work on the disks, or the VM has moved";

    private final QemuSettings settings;
    private final Map<VmName, Session> sessions = new ConcurrentHashMap<>();

    /** Finds the disks, and throws if something else is using them. */
    public interface Locator {
        BackupSource locate(Runnable onRelease) throws IOException;
    }

    public SourceSessions(QemuSettings settings) {
        this.settings = settings;
    }

    public boolean isReading(VmName vm) {
        return sessions.containsKey(vm);
    }

    /** Ends the VM's session, and returns at once. */
    public void end(VmName vm) {
        Optional.ofNullable(sessions.get(vm)).ifPresent(session -> session.end(ENDED));
    }

    /** Ends the VM's session. Returns false if its snapshot is not gone within a moment. */
    public boolean endAndAwait(VmName vm) {
        end(vm);
        return Await.until(YIELD_TIMEOUT, () -> !isReading(vm));
    }

    /** Blocks, and returns the compressed answer. */
    public byte[] open(VmName vm, TransferRequest request, Locator locator) throws IOException {
        var session = new Session(vm, request.session());
        if (!endAndAwait(vm) || sessions.putIfAbsent(vm, session) != null) {
            throw new IOException("The last transfer's snapshot is still being removed");
        }
        return session.open(locator, request);
    }

    /** Blocks, and returns the compressed answer. */
    public byte[] answer(VmName vm, TransferRequest request) throws IOException {
        return Optional.ofNullable(sessions.get(vm))
                .filter(session -> session.id.equals(request.session()))
                .orElseThrow(() -> new IOException(ENDED))
                .answer(request);
    }

    private final class Session {
        private final VmName vm;
        private final String id;
        private final CompletableFuture<String> endReason = new CompletableFuture<>();
        private final CompletableFuture<BackupSource> source = new CompletableFuture<>();
        private final List<SnapshotReader> readers = new ArrayList<>();
        private Optional<SourceDisks> disks = Optional.empty();
        private volatile TimeMark usedAt = TimeMark.now();

        Session(VmName vm, String id) {
            this.vm = vm;
            this.id = id;
        }

        synchronized byte[] open(Locator locator, TransferRequest request) throws IOException {
            try {
                source.complete(locator.locate(() -> sessions.remove(vm, this)));
                if (source.join() instanceof SnapshotSource snapshot) {
                    snapshot.limitStalls(MAX_STALL_SECONDS);
                }
                for (var disk : source.join().open(this::end)) {
                    readers.add(
                            new SnapshotReader(
                                    settings,
                                    disk,
                                    new DiskCopyFiles(settings).paths().diskFile(vm, disk.spec())));
                }
                disks =
                        Optional.of(
                                new SourceDisks(
                                        readers.stream()
                                                .map(reader ->
                                                        new Disk(reader, this::requireNotEnded))
                                                .toList(),
                                        id));
                return answer(request);
            } catch (IOException | RuntimeException e) {
                end(String.valueOf(e.getMessage()));
                throw e;
            } finally {
                // Only now, because a release during the opening would leave the snapshot behind.
                Threads.daemon("site-session-" + vm).start(this::releaseWhenEnded);
            }
        }

        /** Each answer is checked by itself, because the standby keeps what it has received. */
        synchronized byte[] answer(TransferRequest request) throws IOException {
            requireNotEnded();
            usedAt = TimeMark.now();
            try {
                var answer = disks.orElseThrow(() -> new IOException(ENDED)).answer(request);
                source.join().requireUnchanged();
                requireNotEnded();
                if (request.action() == TransferRequest.Action.CLOSE) {
                    end(ENDED);
                }
                return answer;
            } catch (IOException | RuntimeException e) {
                end(
                        e instanceof NbdClient.DiskErrorException
                                ? "The snapshot could not be read. The source's disk may be failing, full or overloaded"
                                : e instanceof HypervisorException
                                        ? "The VM was started, stopped or moved during the transfer"
                                        : String.valueOf(e.getMessage()));
                throw new IOException(endReason.join(), e);
            } finally {
                usedAt = TimeMark.now();
            }
        }

        private void requireNotEnded() {
            if (endReason.isDone()) {
                throw new HypervisorException(endReason.join(), false);
            }
        }

        void end(String reason) {
            endReason.complete(reason);
        }

        private void releaseWhenEnded() {
            while (!Await.until(Duration.ofSeconds(1), 20, endReason::isDone)) {
                if (usedAt.isOlderThan(IDLE_LIMIT)) {
                    end("The standby has stopped reading");
                }
            }
            if (source.isDone()) {
                source.join().release();
            } else {
                sessions.remove(vm, this);
            }
            synchronized (this) {
                for (var reader : readers) {
                    try {
                        reader.close();
                    } catch (IOException e) {
                        log.debug("The snapshot of {} was already gone", vm, e);
                    }
                }
            }
        }
    }

    private record Disk(SnapshotReader reader, Runnable requireNotEnded)
            implements SourceDisks.Disk {
        @Override
        public TransferRequest.Disk describe() {
            return new TransferRequest.Disk(reader.name(), reader.bytes(), reader.baselines());
        }

        @Override
        public Optional<ChunkSet> changedSince(List<String> baselines) {
            return reader.changedSince(baselines);
        }

        @Override
        public ChunkSet data() throws IOException {
            return reader.data(requireNotEnded);
        }

        @Override
        public byte[] read(int piece) throws IOException {
            requireNotEnded.run();
            return reader.read(Pieces.offsetOf(piece), Pieces.PIECE_BYTES);
        }
    }
}
