package dev.belay.lab;

import dev.belay.input.Mappers;
import dev.belay.os.Directories;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.SerializationFeature;

/**
 * Stores the files of each {@link Lab} (a test cluster on this machine): {@code
 * <home>/<lab>/lab.json} and a directory per node.
 */
final class LabStore {
    static final ObjectMapper JSON =
            Mappers.builder().enable(SerializationFeature.INDENT_OUTPUT).build();

    /**
     * Leaves room for the Unix sockets under {@code home}, whose paths are limited to 108
     * characters.
     */
    private static final int MAX_HOME_LENGTH = 50;

    /** The lock is machine-wide, like the lab numbers, bridges and namespaces that it protects. */
    private static final Path LOCK_FILE = Path.of("/run/belay-lab.lock");

    private static final ReentrantLock IN_PROCESS_LOCK = new ReentrantLock();

    private final Path home;

    LabStore(Path home) {
        this.home = home.toAbsolutePath().normalize();
        if (this.home.toString().length() > MAX_HOME_LENGTH) {
            throw new LabException(
                    "BELAY_LAB_HOME is too long ("
                            + this.home
                            + "): it holds Unix sockets, so the path is limited to "
                            + MAX_HOME_LENGTH
                            + " characters");
        }
    }

    static Path defaultHome() {
        var configured = System.getenv("BELAY_LAB_HOME");
        return Path.of(
                configured == null || configured.isBlank() ? "/var/lib/belay/lab" : configured);
    }

    Path home() {
        return home;
    }

    Path labDirectory(String lab) {
        return home.resolve(lab);
    }

    Path nodeDirectory(String lab, String node) {
        return labDirectory(lab).resolve(node);
    }

    /**
     * Serializes changes to this machine's labs. Hold this lock only briefly, because all labs
     * share it.
     */
    interface Lock extends AutoCloseable {
        @Override
        void close();
    }

    static Lock lock() {
        IN_PROCESS_LOCK.lock();
        if (IN_PROCESS_LOCK.getHoldCount() > 1) {
            return IN_PROCESS_LOCK::unlock;
        }
        try {
            var channel =
                    FileChannel.open(
                            LOCK_FILE, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            channel.lock();
            return () -> {
                try {
                    channel.close();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                } finally {
                    IN_PROCESS_LOCK.unlock();
                }
            };
        } catch (IOException e) {
            IN_PROCESS_LOCK.unlock();
            throw new LabException("cannot lock " + LOCK_FILE + ": " + e.getMessage(), e);
        }
    }

    /** Returns the names of all lab directories, including incomplete ones. */
    List<String> labNames() {
        if (!Files.isDirectory(home)) {
            return List.of();
        }
        try (var entries = Files.list(home)) {
            return entries.filter(Files::isDirectory)
                    .map(path -> String.valueOf(path.getFileName()))
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns empty if the lab's state file is missing or corrupt. */
    Optional<LabState> read(String lab) {
        return read(labDirectory(lab));
    }

    static Optional<LabState> read(Path directory) {
        var file = directory.resolve("lab.json");
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        try {
            return Optional.of(JSON.readValue(Files.readString(file), LabState.class));
        } catch (JacksonException e) {
            return Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void write(LabState state) {
        try {
            var directory = Files.createDirectories(labDirectory(state.name()));
            var tempFile = directory.resolve("lab.json.new");
            Files.writeString(tempFile, JSON.writeValueAsString(state));
            Files.move(
                    tempFile,
                    directory.resolve("lab.json"),
                    StandardCopyOption.ATOMIC_MOVE,
                    StandardCopyOption.REPLACE_EXISTING);
        } catch (IOException e) {
            throw new LabException("cannot write the lab's state: " + e.getMessage(), e);
        }
    }

    LabState update(String lab, UnaryOperator<LabState> change) {
        try (var _ = lock()) {
            var newState = change.apply(read(lab).orElseThrow(() -> notFoundError(lab)));
            write(newState);
            return newState;
        }
    }

    LabException notFoundError(String lab) {
        var existingLabs = labNames();
        return new LabException(
                "no lab named '"
                        + lab
                        + "'"
                        + (existingLabs.isEmpty()
                                ? "; start one with `belay lab up`"
                                : "; existing labs: " + String.join(", ", existingLabs)));
    }

    static void deleteTree(Path root) {
        try {
            Directories.delete(root);
        } catch (IOException e) {
            throw new LabException("cannot remove " + root + ": " + e.getMessage(), e);
        }
    }
}
