package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;

/** The PID file of a chaos run. {@code belay chaos --stop} reads it to find the run's process. */
final class RunPidFile implements AutoCloseable {
    private static final String FILE_NAME = "process";

    private final Path file;
    private final CountDownLatch closed = new CountDownLatch(1);

    private RunPidFile(Path file) {
        this.file = file;
    }

    /**
     * Writes the PID file, and registers a shutdown hook that calls {@code onShutdown} and then
     * waits for {@link #close}.
     */
    static RunPidFile create(Path directory, Runnable onShutdown) throws IOException {
        Files.createDirectories(directory);
        if (findProcess(directory).isPresent()) {
            throw new LabException(
                    "a run is already active in %s; stop it with --stop or choose another --out directory"
                            .formatted(directory));
        }
        var pidFile = new RunPidFile(directory.resolve(FILE_NAME));
        Files.writeString(pidFile.file, identityOf(ProcessHandle.current()));
        Runtime.getRuntime()
                .addShutdownHook(
                        Thread.ofPlatform()
                                .unstarted(() -> {
                                    onShutdown.run();
                                    pidFile.awaitClose();
                                }));
        return pidFile;
    }

    private void awaitClose() {
        try {
            closed.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns the PID and the start time. A PID alone is ambiguous, because PIDs are reused. */
    private static String identityOf(ProcessHandle process) {
        return process.pid() + " " + process.info().startInstant().orElseThrow();
    }

    /**
     * Stops the run in this directory, and waits until it has undone its faults and exited.
     *
     * @return false if no run is active
     */
    static boolean stopRun(Path directory) throws IOException {
        var process = findProcess(directory);
        process.ifPresent(handle -> {
            handle.destroy();
            handle.onExit().join();
        });
        return process.isPresent();
    }

    private static Optional<ProcessHandle> findProcess(Path directory) throws IOException {
        var file = directory.resolve(FILE_NAME);
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        var storedIdentity = Files.readString(file);
        return Optional.of(storedIdentity.split(" ", 2)[0])
                .filter(pid -> pid.matches("[0-9]{1,9}"))
                .flatMap(pid -> ProcessHandle.of(Long.parseLong(pid)))
                .filter(handle -> identityOf(handle).equals(storedIdentity));
    }

    @Override
    public void close() throws IOException {
        closed.countDown();
        Files.deleteIfExists(file);
    }
}
