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
 * @param template the machine's name stands in them as {@code {}}
 */
record RemoteShell(List<String> template) {
    private static final String PLACEHOLDER = "{}";
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    RemoteShell {
        template = List.copyOf(template);
    }

    /** Reads a command as a user types it, like {@code ssh root@{}}. */
    static RemoteShell parse(String command) {
        return new RemoteShell(Arrays.asList(command.strip().split("\\s+")));
    }

    boolean hasPlaceholder() {
        return template.stream().anyMatch(arg -> arg.contains(PLACEHOLDER));
    }

    /**
     * @return what it printed
     * @throws LabException if it fails, or does not end
     */
    String run(String machine, String script) {
        var command = new ArrayList<String>();
        template.forEach(arg -> command.add(arg.replace(PLACEHOLDER, machine)));
        command.addAll(List.of("bash", "-s"));
        return run(command, script, TIMEOUT);
    }

    static String run(List<String> command, String input, Duration timeout) {
        try {
            var process = new ProcessBuilder(command).redirectErrorStream(true).start();
            var output =
                    CompletableFuture.supplyAsync(
                            () -> readText(process.getInputStream()), Thread::startVirtualThread);
            try (var in = process.getOutputStream()) {
                in.write(input.getBytes(UTF_8));
            } catch (IOException _) {
                // The command ended without reading all of it; its exit code tells the rest.
            }
            if (!process.waitFor(timeout)) {
                process.destroyForcibly();
                throw new LabException("'%s' timed out".formatted(String.join(" ", command)));
            }
            if (process.exitValue() != 0) {
                throw new LabException(
                        "'%s' failed: %s"
                                .formatted(String.join(" ", command), output.join().strip()));
            }
            return output.join();
        } catch (IOException e) {
            throw new LabException("cannot run '%s'".formatted(String.join(" ", command)), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    private static String readText(InputStream in) {
        try {
            return new String(in.readAllBytes(), UTF_8);
        } catch (IOException e) {
            return "";
        }
    }
}
