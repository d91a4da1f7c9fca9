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
 * One invocation of a fence agent, the external program that powers off a server. By the
 * ClusterLabs convention, the agent reads {@code key=value} lines from standard input and reports
 * the result in its exit status. The last input line specifies the action.
 *
 * @param exitStatus empty if the agent timed out and was killed
 * @param output the agent's output. Read it with {@link #awaitOutput}, which has a timeout, because
 *     a leftover child process can keep the stream open.
 */
record FenceAgentCall(String action, OptionalInt exitStatus, CompletableFuture<String> output) {
    /** The longest expected output is an agent's XML metadata, which is far below this limit. */
    private static final int MAX_OUTPUT_BYTES = 1 << 20;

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
     * Runs the agent and blocks until it exits or times out.
     *
     * @throws IOException if the agent cannot be started
     */
    static FenceAgentCall run(
            ProcessBuilder processBuilder,
            Map<String, String> options,
            String action,
            Duration timeout)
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
            // Kill through the handle, because Process.destroyForcibly would also close the stream
            // and lose unread output.
            process.toHandle().destroyForcibly();
        }
    }

    private static void readOutput(Process process, CompletableFuture<String> output) {
        try (var stream = process.getInputStream()) {
            output.complete(
                    new String(stream.readNBytes(MAX_OUTPUT_BYTES), StandardCharsets.UTF_8)
                            .strip());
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
            // The agent exited without reading all input. Its exit status reports the result.
        }
    }
}
