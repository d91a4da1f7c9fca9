package dev.belay.fencing;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * One call of a program of the fence-agents kind: options come as {@code key=value} lines on
 * standard input, the action last, and the exit status answers.
 *
 * @param exitStatus empty if it took too long and was killed
 * @param output what it printed: a child that it left behind may hold up their end, so they are
 *     waited for, shortly, only by who wants them
 */
record FenceAgentCall(String action, OptionalInt exitStatus, CompletableFuture<String> output) {
    /** Many times the longest metadata of any agent. */
    private static final int MAX_OUTPUT_BYTES = 1 << 20;

    /** What reports keep of it. */
    private static final int MAX_REPORTED_CHARS = 4096;

    String awaitOutput() {
        return output.completeOnTimeout("", 1, TimeUnit.SECONDS).join();
    }

    boolean hasExitStatus(int expected) {
        return exitStatus.equals(OptionalInt.of(expected));
    }

    String describe() {
        if (exitStatus.isEmpty()) {
            return "'%s' timed out and was killed".formatted(action);
        }
        var text = awaitOutput();
        return "'%s' exited with status %d: %s"
                .formatted(
                        action,
                        exitStatus.getAsInt(),
                        text.substring(0, Math.min(text.length(), MAX_REPORTED_CHARS)));
    }

    /**
     * @throws IOException if it cannot be started
     */
    static FenceAgentCall run(
            ProcessBuilder processBuilder, Map<String, String> options, String action, Duration timeout)
            throws IOException, InterruptedException {
        var process = processBuilder.start();
        try {
            var output = new CompletableFuture<String>();
            Thread.ofVirtual().start(() -> readOutput(process, output));
            writeInput(process, options, action);
            boolean hasExited = process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
            return new FenceAgentCall(
                    action,
                    hasExited ? OptionalInt.of(process.exitValue()) : OptionalInt.empty(),
                    output);
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            // The process itself would also close its output, and lose what nobody has read yet.
            process.toHandle().destroyForcibly();
        }
    }

    private static void readOutput(Process process, CompletableFuture<String> output) {
        try (var stream = process.getInputStream()) {
            output.complete(
                    new String(stream.readNBytes(MAX_OUTPUT_BYTES), StandardCharsets.UTF_8).strip());
            stream.transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            output.complete("(no output: " + e.getMessage() + ")");
        }
    }

    private static void writeInput(Process process, Map<String, String> options, String action) {
        var lines = new StringBuilder();
        options.forEach((key, value) -> lines.append(key).append('=').append(value).append('\n'));
        lines.append("action=").append(action).append('\n');
        try (var stdin = process.getOutputStream()) {
            stdin.write(lines.toString().getBytes(StandardCharsets.UTF_8));
        } catch (IOException _) {
            // It has ended without reading all of it, and its exit status says what came of it.
        }
    }
}
