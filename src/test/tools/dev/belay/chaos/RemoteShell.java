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
 * Runs scripts as root on a cluster's machines.
 *
 * @param template the command, with {@code {}} as a placeholder for the machine's name
 */
record RemoteShell(List<String> template) {
    private static final String PLACEHOLDER = "{}";
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    RemoteShell {
        template = List.copyOf(template);
    }

    /** Parses a command such as {@code ssh root@{}}. */
    static RemoteShell parse(String command) {
        return new RemoteShell(Arrays.asList(command.strip().split("\\s+")));
    }

    boolean hasPlaceholder() {
        return template.stream().anyMatch(arg -> arg.contains(PLACEHOLDER));
    }

    /**
     * Runs a script and returns its output.
     *
     * @throws LabException if the script fails or times out
     */
    String run(String machine, String script) {
        var command = new ArrayList<String>();
        template.forEach(arg -> command.add(arg.replace(PLACEHOLDER, machine)));
        command.addAll(List.of("bash", "-s"));
        return runLocally(command, script, TIMEOUT);
    }

    static String runLocally(List<String> command, String input, Duration timeout) {
        try {
            var process = new ProcessBuilder(command).redirectErrorStream(true).start();
            var output =
                    CompletableFuture.supplyAsync(
                            () -> readText(process.getInputStream()), Thread::startVirtualThread);
            try (var stdin = process.getOutputStream()) {
                stdin.write(input.getBytes(UTF_8));
            } catch (IOException _) {
                // The command exited without reading all input. Its exit code is checked below.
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
