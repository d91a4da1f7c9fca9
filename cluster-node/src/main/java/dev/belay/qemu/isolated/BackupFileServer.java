package dev.belay.qemu.isolated;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.GuestPath;
import dev.belay.input.Mappers;
import dev.belay.job.FileTransfer;
import dev.belay.model.FileRequest;
import dev.belay.os.Threads;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Answers requests for the files in backups, from a few rescue guests. This class is thread-safe.
 */
public final class BackupFileServer {
    private static final Logger log = LoggerFactory.getLogger(BackupFileServer.class);

    private static final int MAX_GUESTS = 2;

    /** Each takes a thread and a few MiB of the node's small heap. */
    private static final int MAX_TRANSFERS = 4;

    private static final int PAGE_SIZE = 1000;
    private static final int MAX_PROBLEM_BYTES = 200;

    /** Well below the API's timeout. The client then asks again. */
    private static final Duration START_WAIT = Duration.ofSeconds(5);

    private final Map<String, RescueGuest> guests = new HashMap<>();
    private final Semaphore transfers = new Semaphore(MAX_TRANSFERS);

    /** Returns at once. */
    public FileTransfer serve(
            FileRequest request, QemuSettings settings, String machineType, RemovalGuard guard) {
        var guestDirectory =
                Path.of(
                        System.getenv()
                                .getOrDefault("BELAY_RESCUE_GUEST", "/usr/lib/belay/dist/rescue"));
        if (!Files.exists(guestDirectory.resolve("initrd"))) {
            throw new HypervisorException(
                    "the rescue guest is missing in %s. Reinstall Belay, or in a checkout, run deployment/guest/rescue.sh"
                            .formatted(guestDirectory),
                    false);
        }
        var guest =
                acquireGuest(
                        request.directory(),
                        new RescueGuest.Machine(settings, machineType, guestDirectory, guard));
        var transfer = new FileTransfer();
        Threads.daemon("backup-files")
                .start(() -> {
                    try {
                        answerOrFail(request, guest, transfer);
                    } catch (IOException e) {
                        log.debug("Nobody waits for {} any more", request.path(), e);
                    } finally {
                        guest.release();
                        transfers.release();
                    }
                });
        return transfer;
    }

    private synchronized RescueGuest acquireGuest(String directory, RescueGuest.Machine machine) {
        // One that failed to start stays until a client, who polls, has learned why.
        guests.entrySet()
                .removeIf(entry ->
                        entry.getValue().hasEnded()
                                && !(entry.getKey().equals(directory)
                                        && entry.getValue().hasFailedToStart()));
        // Only this method takes permits. A request that is refused must end no guest.
        if (transfers.availablePermits() == 0) {
            throw new HypervisorException(
                    "%d other downloads or listings are running".formatted(MAX_TRANSFERS), true);
        }
        if (!guests.containsKey(directory) && guests.size() >= MAX_GUESTS) {
            var longestIdle =
                    guests.values().stream()
                            .filter(RescueGuest::isIdle)
                            .max(Comparator.comparing(RescueGuest::idleTime))
                            .orElseThrow(() ->
                                    new HypervisorException(
                                            "%d other backups are being read".formatted(MAX_GUESTS),
                                            true));
            longestIdle.end();
            guests.values().remove(longestIdle);
        }
        transfers.acquireUninterruptibly();
        var guest =
                guests.computeIfAbsent(
                        directory,
                        _ -> new RescueGuest(machine, new BackupDirectory(Path.of(directory))));
        guest.acquire();
        return guest;
    }

    private synchronized void forgetIfFailed(RescueGuest guest) {
        guests.values().removeIf(other -> other.equals(guest) && guest.hasFailedToStart());
    }

    private void answerOrFail(FileRequest request, RescueGuest guest, FileTransfer transfer)
            throws IOException {
        try {
            var files = guest.awaitFiles(START_WAIT);
            if (files.isPresent()) {
                answer(request, files.get(), transfer);
            } else {
                transfer.send(FileTransfer.STARTING, "");
            }
        } catch (IOException | RuntimeException e) {
            forgetIfFailed(guest);
            transfer.send(
                    FileTransfer.FAILURE,
                    e.getMessage() == null
                            ? "The rescue guest was stopped. The server may be short of memory, or the file system may be damaged"
                            : e.getMessage());
        }
    }

    static void answer(FileRequest request, GuestFiles files, FileTransfer transfer)
            throws IOException {
        var path = GuestPath.parse(request.path());
        if (!path.names().isEmpty()) {
            var volume = GuestPath.ROOT.resolve(path.names().getFirst());
            var problem = problemOfVolume(files, volume, files.stat(volume));
            if (problem.isPresent()) {
                throw new IOException(
                        "Cannot read %s. %s. To get at its data, restore the backup as a new VM"
                                .formatted(volume, problem.get()));
            }
        }
        var entry = files.stat(path);
        if (request.action() == FileRequest.Action.LIST) {
            var page = Mappers.PLAIN.writeValueAsBytes(list(files, path, entry, request.cursor()));
            try (var out =
                    transfer.begin(new FileTransfer.Header("", Optional.of((long) page.length)))) {
                out.write(page);
            }
        } else {
            download(
                    files,
                    path,
                    entry,
                    request.action() == FileRequest.Action.DOWNLOAD_ZIP,
                    transfer);
        }
    }

    /** The rescue guest leaves a file with the reason where it cannot mount a volume. */
    private static Optional<String> problemOfVolume(
            GuestFiles files, GuestPath volume, GuestFiles.Entry entry) throws IOException {
        return entry.type() == GuestFiles.Type.FILE
                ? Optional.of(
                        GuestPath.escape(
                                files.read(volume, 0, Math.min(entry.bytes(), MAX_PROBLEM_BYTES))))
                : Optional.empty();
    }

    private static ObjectNode list(
            GuestFiles files, GuestPath path, GuestFiles.Entry target, long cursor)
            throws IOException {
        boolean isDirectory = target.type() == GuestFiles.Type.DIRECTORY;
        var entries = isDirectory ? files.list(path, cursor, PAGE_SIZE) : List.of(target);
        var page = Mappers.PLAIN.createObjectNode().put("path", path.toString());
        var rows = page.putArray("entries");
        for (var entry : entries) {
            var entryPath = isDirectory ? path.resolve(entry.name()) : path;
            var problem =
                    path.names().isEmpty()
                            ? problemOfVolume(files, entryPath, entry)
                            : Optional.<String>empty();
            rows.addObject()
                    .put("name", entry.name())
                    .put(
                            "type",
                            problem.isPresent()
                                    ? GuestFiles.Type.UNREADABLE.name()
                                    : entry.type().name())
                    .put(
                            "bytes",
                            entry.type() == GuestFiles.Type.FILE && problem.isEmpty()
                                    ? entry.bytes()
                                    : 0)
                    .put("modified", entry.modifiedAt().toString())
                    .put("problem", problem.orElse(null))
                    .put(
                            "detail",
                            !isDirectory && entry.type() == GuestFiles.Type.LINK
                                    ? targetOfLink(files, path)
                                    : entry.detail());
        }
        boolean hasMore =
                isDirectory
                        && !entries.isEmpty()
                        && !files.list(path, entries.getLast().cursor(), 1).isEmpty();
        // As text, because JavaScript would round the number.
        return page.put("next", hasMore ? Long.toString(entries.getLast().cursor()) : null);
    }

    private static void download(
            GuestFiles files,
            GuestPath path,
            GuestFiles.Entry entry,
            boolean isZip,
            FileTransfer transfer)
            throws IOException {
        var name = GuestPath.fileName(entry.name());
        if (path.names().isEmpty()) {
            throw new IOException("Choose a volume, or a file or directory in one");
        } else if (entry.type() == GuestFiles.Type.DIRECTORY) {
            DirectoryArchive.write(
                    files,
                    path,
                    entry,
                    isZip,
                    transfer.begin(
                            new FileTransfer.Header(
                                    name + (isZip ? ".zip" : ".tar"), Optional.empty())));
        } else if (entry.type() == GuestFiles.Type.FILE) {
            var firstBytes = files.read(path, 0, entry.bytes());
            var out = transfer.begin(new FileTransfer.Header(name, Optional.of(entry.bytes())));
            files.copy(path, firstBytes, entry.bytes(), out);
            out.close();
        } else if (entry.type() == GuestFiles.Type.LINK) {
            // NTFS-3G shows a file that Windows keeps elsewhere as a link to "unsupported reparse
            // tag".
            throw new IOException(
                    "%s is a link to '%s'. Belay opens only plain files"
                            .formatted(path, targetOfLink(files, path)));
        } else {
            throw new IOException(
                    path + " is a device, pipe or socket. Belay opens only plain files");
        }
    }

    private static String targetOfLink(GuestFiles files, GuestPath link) throws IOException {
        return GuestPath.escape(files.read(link, 0, MAX_PROBLEM_BYTES)).replace("%2F", "/");
    }
}
