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
 * @param status empty if it took too long and was killed
 * @param words what it printed: a child that it left behind may hold up their end, so they are
 *     waited for, shortly, only by who wants them
 */
record FenceAgentCall(String action, OptionalInt status, CompletableFuture<String> words) {
    /** Many times the longest metadata of any agent. */
    private static final int MOST_READ = 1 << 20;

    /** What reports keep of it. */
    private static final int MOST_TOLD = 4096;

    String allOutput() {
        return words.completeOnTimeout("", 1, TimeUnit.SECONDS).join();
    }

    boolean answered(int expected) {
        return status.equals(OptionalInt.of(expected));
    }

    String told() {
        if (status.isEmpty()) {
            return "'%s' timed out and was killed".formatted(action);
        }
        var all = allOutput();
        return "'%s' exited with status %d: %s"
                .formatted(
                        action,
                        status.getAsInt(),
                        all.substring(0, Math.min(all.length(), MOST_TOLD)));
    }

    /**
     * @throws IOException if it cannot be started
     */
    static FenceAgentCall make(
            ProcessBuilder program, Map<String, String> options, String action, Duration timeout)
            throws IOException, InterruptedException {
        var process = program.start();
        try {
            var words = new CompletableFuture<String>();
            Thread.ofVirtual().start(() -> read(process, words));
            tell(process, options, action);
            boolean ended = process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
            return new FenceAgentCall(
                    action,
                    ended ? OptionalInt.of(process.exitValue()) : OptionalInt.empty(),
                    words);
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            // The process itself would also close its output, and lose what nobody has read yet.
            process.toHandle().destroyForcibly();
        }
    }

    private static void read(Process process, CompletableFuture<String> words) {
        try (var stream = process.getInputStream()) {
            words.complete(
                    new String(stream.readNBytes(MOST_READ), StandardCharsets.UTF_8).strip());
            stream.transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            words.complete("(no output: " + e.getMessage() + ")");
        }
    }

    private static void tell(Process process, Map<String, String> options, String action) {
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
