package dev.belay.os;

import dev.belay.os.ToolMessages.OverflowPolicy;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Runs an external program. All {@code run} methods block.
 *
 * <p>The static {@code run} methods suit short-lived programs, and limit the total running time.
 * Use {@link #run(Listener)} if the running time depends on the amount of data.
 */
public final class Tool {
    /**
     * This timeout is long, because a program appears stalled while it flushes a large page cache
     * to slow storage.
     */
    public static final Duration STALL_TIMEOUT = Duration.ofMinutes(30);

    private final ProcessBuilder builder;
    private String input = "";
    private Duration stallTimeout = STALL_TIMEOUT;
    private Optional<Consumer<String>> messageListener = Optional.empty();
    private Optional<OutputReader> reader = Optional.empty();

    private Tool(List<String> command) {
        builder = new ProcessBuilder(List.copyOf(command)).redirectErrorStream(true);
    }

    public interface Listener {
        /**
         * Called several times per second on the caller's thread. Throwing an exception kills the
         * program.
         */
        void onProgress(Progress progress) throws IOException;
    }

    /** Consumes a program's standard output as it arrives. */
    public interface OutputReader {
        /** Called once, on another thread. Throwing an exception kills the program. */
        void read(InputStream output) throws IOException;
    }

    /**
     * The progress of a program.
     *
     * @param fraction from 0 to 1, as last printed by {@code qemu-img -p}
     * @param bytesSinceUpdate the bytes read or written since that fraction was printed
     */
    public record Progress(double fraction, long bytesSinceUpdate) {
        /**
         * Interpolates the number of bytes processed, because qemu-img reports progress only in
         * steps of one percent.
         */
        public long processedBytes(long totalBytes) {
            return Math.min(
                    totalBytes,
                    (long) (fraction * totalBytes) + Math.min(bytesSinceUpdate, totalBytes / 100));
        }
    }

    /**
     * The outcome of a program run.
     *
     * @param output standard output and standard error combined
     */
    public record Result(int status, String output) {
        public boolean isSuccess() {
            return status == 0;
        }

        /**
         * Returns the output as a single line for display, or the exit status if there was no
         * output.
         */
        public String errorMessage() {
            var lines = output.strip().lines().toList();
            return lines.isEmpty() ? "exit status " + status : String.join("; ", lines);
        }
    }

    public static Tool of(List<String> command) {
        return new Tool(command);
    }

    public Tool withInput(String text) {
        input = text;
        return this;
    }

    public Tool withEnvironment(Map<String, String> variables) {
        builder.environment().putAll(variables);
        return this;
    }

    public Tool withRedirects(Redirect in, Redirect out, Redirect err) {
        builder.redirectErrorStream(false).redirectInput(in).redirectOutput(out).redirectError(err);
        return this;
    }

    public Tool discardingOutput() {
        return withRedirects(Redirect.PIPE, Redirect.DISCARD, Redirect.DISCARD);
    }

    /** Streams standard output of any length. The result then holds only standard error. */
    public Tool withOutputReader(OutputReader outputReader) {
        builder.redirectErrorStream(false);
        reader = Optional.of(outputReader);
        return this;
    }

    /**
     * Has {@link #run(Listener)} pass on all messages so far, before each update and at the end.
     */
    public Tool withMessageListener(Consumer<String> listener) {
        messageListener = Optional.of(listener);
        return this;
    }

    public Tool withStallTimeout(Duration timeout) {
        stallTimeout = timeout;
        return this;
    }

    /** Starts the program and leaves its streams to the caller. */
    public Process spawn() throws IOException {
        return builder.start();
    }

    /** Starts the program, sends its input, and collects its output in the background. */
    public RunningTool start() throws IOException {
        return new RunningTool(spawn(), input, reader, OverflowPolicy.DISCARD);
    }

    public static Result run(Duration timeout, List<String> command) {
        return run(timeout, "", command);
    }

    /**
     * Runs a program with the given standard input. The status is -1 if the program cannot start or
     * times out.
     */
    public static Result run(Duration timeout, String input, List<String> command) {
        var tool = of(command);
        try {
            return new RunningTool(tool.spawn(), input, Optional.empty(), OverflowPolicy.CLOSE_PIPE)
                    .awaitExitOrKill(timeout, command.getFirst());
        } catch (IOException e) {
            return tool.startFailure(e);
        }
    }

    public Result run() {
        try {
            return run(_ -> {});
        } catch (IOException e) {
            return new Result(-1, String.valueOf(e.getMessage()));
        }
    }

    /**
     * Runs the program. The result's status is -1 if the program cannot start or stalls, or if this
     * thread is interrupted. Exceptions from the listener or the output reader propagate to the
     * caller.
     *
     * <p>There is no limit on the total time. The program times out only if it stalls, which means
     * that it does no I/O and uses no CPU time. Child processes are not monitored, so a wrapper
     * command must {@code exec} the program, as {@code nice} does.
     */
    public Result run(Listener listener) throws IOException {
        RunningTool runningTool;
        try {
            runningTool = start();
        } catch (IOException e) {
            return startFailure(e);
        }
        try {
            var result =
                    runningTool.awaitExitOrStall(
                            stallTimeout,
                            progress -> {
                                messageListener.ifPresent(
                                        each -> each.accept(runningTool.messagesSoFar()));
                                listener.onProgress(progress);
                            });
            messageListener.ifPresent(each -> each.accept(result.output()));
            return result;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return new Result(-1, "it was canceled");
        } finally {
            runningTool.kill();
        }
    }

    private Result startFailure(IOException e) {
        return new Result(-1, "cannot run " + builder.command().getFirst() + ": " + e.getMessage());
    }

    /** Quotes an argument, if necessary, so that it can be pasted into a shell. */
    public static String shellQuote(String text) {
        return text.matches("[A-Za-z0-9_./+:@%=-]+")
                ? text
                : "'" + text.replace("'", "'\\''") + "'";
    }
}
