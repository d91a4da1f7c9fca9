package dev.belay.qemu.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.replica.ConsoleLog;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Reads the latest serial console output of guests. Before a VM's runtime directory is deleted, the
 * tail of its console log is saved. Only the latest saved log of each VM is kept.
 */
public final class ConsoleLogs {
    /** The number of saved logs is limited because they are stored in RAM. */
    private static final int MAX_SAVED_LOGS = 64;

    /**
     * A saved log's file name consists of the VM's name and its epoch, a number that increases with
     * each start of the VM.
     */
    private static final Pattern SAVED_LOG_NAME =
            Pattern.compile("([a-z][a-z0-9-]{0,39})\\.e(\\d{1,18})");

    private ConsoleLogs() {}

    /** Returns the VM's most recent console log that is not empty. */
    public static Optional<ConsoleLog> readLatest(Path runDir, VmName vm) throws IOException {
        var replicaFiles =
                ReplicaFiles.listForVm(runDir, vm).stream()
                        .sorted(
                                Comparator.comparing((ReplicaFiles files) -> files.epoch().value())
                                        .reversed())
                        .toList();
        for (var files : replicaFiles) {
            var tail = readTail(files.serialLog());
            if (tail.length > 0) {
                return Optional.of(toConsoleLog(files.epoch(), tail));
            }
        }
        var savedLogs = listSavedLogs(savedLogsDir(runDir), vm);
        return savedLogs.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        toConsoleLog(
                                parseEpoch(savedLogs.getFirst()),
                                Files.readAllBytes(savedLogs.getFirst())));
    }

    /**
     * Saves the tail of a log before its directory is deleted. An empty log does not replace a
     * saved log.
     */
    static void save(ReplicaFiles files) throws IOException {
        var tail = readTail(files.serialLog());
        if (tail.length == 0) {
            return;
        }
        var directory = savedLogsDir(files.runDir());
        Files.createDirectories(directory);
        var olderLogs = listSavedLogs(directory, files.vm());
        // A console log may contain passwords, and createTempFile makes the file readable only by
        // its owner.
        var tempFile = Files.createTempFile(directory, "new", "");
        try {
            Files.write(tempFile, tail);
            Files.move(
                    tempFile,
                    directory.resolve(files.vm() + "." + files.epoch()),
                    StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(tempFile);
        }
        for (var file : olderLogs) {
            if (!parseEpoch(file).equals(files.epoch())) {
                Files.deleteIfExists(file);
            }
        }
        var savedLogs = listSavedLogs(directory, Optional.empty());
        for (var file :
                savedLogs.subList(Math.min(MAX_SAVED_LOGS, savedLogs.size()), savedLogs.size())) {
            Files.deleteIfExists(file);
        }
    }

    private static ConsoleLog toConsoleLog(Epoch epoch, byte[] tail) {
        return new ConsoleLog(epoch, new String(tail, UTF_8));
    }

    private static Path savedLogsDir(Path runDir) {
        return runDir.resolve("consoles");
    }

    private static Epoch parseEpoch(Path savedLog) {
        var name = savedLog.getFileName().toString();
        return new Epoch(Long.parseLong(name.substring(name.lastIndexOf('e') + 1)));
    }

    private static List<Path> listSavedLogs(Path directory, VmName vm) throws IOException {
        return listSavedLogs(directory, Optional.of(vm));
    }

    /** Lists the saved logs of the given VM, or of all VMs if none is given, newest first. */
    private static List<Path> listSavedLogs(Path directory, Optional<VmName> vm)
            throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (var files = Files.list(directory)) {
            return files.filter(file -> isSavedLogOf(file, vm))
                    .sorted(Comparator.comparing(ConsoleLogs::lastModified).reversed())
                    .toList();
        }
    }

    private static boolean isSavedLogOf(Path file, Optional<VmName> vm) {
        var matcher = SAVED_LOG_NAME.matcher(file.getFileName().toString());
        return matcher.matches()
                && vm.map(VmName::value).orElse(matcher.group(1)).equals(matcher.group(1));
    }

    private static FileTime lastModified(Path file) {
        try {
            return Files.getLastModifiedTime(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns the tail of the log. If the size limit leaves room, the tail of the previous
     * (rotated) log is prepended.
     */
    private static byte[] readTail(Path log) throws IOException {
        var tail = readTail(log, ConsoleLog.MAX_BYTES);
        if (tail.length == ConsoleLog.MAX_BYTES) {
            return tail;
        }
        var rotatedTail =
                readTail(ReplicaLogRotator.rotatedFile(log), ConsoleLog.MAX_BYTES - tail.length);
        return ByteBuffer.allocate(rotatedTail.length + tail.length)
                .put(rotatedTail)
                .put(tail)
                .array();
    }

    private static byte[] readTail(Path file, int maxBytes) throws IOException {
        if (!Files.exists(file)) {
            return new byte[0];
        }
        try (var channel = FileChannel.open(file)) {
            var size = channel.size();
            var bytes = ByteBuffer.allocate((int) Math.min(maxBytes, size));
            channel.position(size - bytes.capacity());
            while (bytes.hasRemaining() && channel.read(bytes) >= 0) {
                // Read until the buffer is full or the file has been truncated.
            }
            return Arrays.copyOf(bytes.array(), bytes.position());
        }
    }
}
