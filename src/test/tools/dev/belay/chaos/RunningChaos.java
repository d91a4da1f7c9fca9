package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;

/** A run that other processes can end: they find its process in its folder. */
final class RunningChaos implements AutoCloseable {
    private static final String FILE = "process";

    private final Path file;
    private final CountDownLatch ended = new CountDownLatch(1);

    private RunningChaos(Path file) {
        this.file = file;
    }

    /**
     * @param end is called when somebody wants this process to end, which then waits for {@link
     *     #close}
     */
    static RunningChaos in(Path folder, Runnable end) throws IOException {
        Files.createDirectories(folder);
        if (process(folder).isPresent()) {
            throw new LabException(
                    "a run is already active in %s; stop it with --stop or choose another --out directory"
                            .formatted(folder));
        }
        var running = new RunningChaos(folder.resolve(FILE));
        Files.writeString(running.file, written(ProcessHandle.current()));
        Runtime.getRuntime()
                .addShutdownHook(
                        Thread.ofPlatform()
                                .unstarted(() -> {
                                    end.run();
                                    running.awaitEnd();
                                }));
        return running;
    }

    private void awaitEnd() {
        try {
            ended.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** What stands in the file. The process's number alone may be another's by now. */
    private static String written(ProcessHandle process) {
        return process.pid() + " " + process.info().startInstant().orElseThrow();
    }

    /**
     * Ends the run in this folder. Returns once it has ended, and mended all.
     *
     * @return false if there is none
     */
    static boolean end(Path folder) throws IOException {
        var process = process(folder);
        process.ifPresent(found -> {
            found.destroy();
            found.onExit().join();
        });
        return process.isPresent();
    }

    private static Optional<ProcessHandle> process(Path folder) throws IOException {
        var file = folder.resolve(FILE);
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        var text = Files.readString(file);
        return Optional.of(text.split(" ", 2)[0])
                .filter(word -> word.matches("[0-9]{1,9}"))
                .flatMap(word -> ProcessHandle.of(Long.parseLong(word)))
                .filter(found -> written(found).equals(text));
    }

    @Override
    public void close() throws IOException {
        ended.countDown();
        Files.deleteIfExists(file);
    }
}
