package dev.belay.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.lab.LabException;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A command that runs a script as root on one of the machines.
 *
 * @param words the machine's name stands in them as {@code {}}
 */
record Reach(List<String> words) {
    private static final String MACHINE = "{}";
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    Reach {
        words = List.copyOf(words);
    }

    /** Reads a command as a user types it, like {@code ssh root@{}}. */
    static Reach parse(String command) {
        return new Reach(Arrays.asList(command.strip().split("\\s+")));
    }

    boolean namesTheMachine() {
        return words.stream().anyMatch(word -> word.contains(MACHINE));
    }

    /**
     * @return what it printed
     * @throws LabException if it fails, or does not end
     */
    String run(String machine, String script) {
        var command = new ArrayList<String>();
        words.forEach(word -> command.add(word.replace(MACHINE, machine)));
        command.addAll(List.of("bash", "-s"));
        return run(command, script, PATIENCE);
    }

    static String run(List<String> command, String input, Duration patience) {
        try {
            var process = new ProcessBuilder(command).redirectErrorStream(true).start();
            var said =
                    CompletableFuture.supplyAsync(
                            () -> text(process.getInputStream()), Thread::startVirtualThread);
            try (var in = process.getOutputStream()) {
                in.write(input.getBytes(UTF_8));
            } catch (IOException _) {
                // The command ended without reading all of it; its exit code tells the rest.
            }
            if (!process.waitFor(patience)) {
                process.destroyForcibly();
                throw new LabException("'%s' timed out".formatted(String.join(" ", command)));
            }
            if (process.exitValue() != 0) {
                throw new LabException(
                        "'%s' failed: %s"
                                .formatted(String.join(" ", command), said.join().strip()));
            }
            return said.join();
        } catch (IOException e) {
            throw new LabException("cannot run '%s'".formatted(String.join(" ", command)), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    private static String text(InputStream in) {
        try {
            return new String(in.readAllBytes(), UTF_8);
        } catch (IOException e) {
            return "";
        }
    }
}
