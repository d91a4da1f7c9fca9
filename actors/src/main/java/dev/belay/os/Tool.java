package dev.belay.os;

import dev.belay.os.ToolMessages.OverflowPolicy;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Runs an external program. Blocks.
 *
 * <p>The static {@code run} methods limit the total time of a short program. {@link #run(Listener)}
 * is for one whose duration depends on the amount of data.
 */
public final class Tool {
    /** Allows for flushing a large page cache to slow storage, which looks like a stall. */
    public static final Duration STALL_TIMEOUT = Duration.ofMinutes(30);

    private final ProcessBuilder builder;
    private String input = "";
    private Duration stallTimeout = STALL_TIMEOUT;
    private Optional<OutputReader> reader = Optional.empty();

    private Tool(List<String> command) {
        builder = new ProcessBuilder(List.copyOf(command)).redirectErrorStream(true);
    }

    /** Follows a running program. */
    public interface Listener {
        /** Is called several times a second on the caller's thread. Throwing kills the program. */
        void onProgress(Status status) throws IOException;
    }

    /** Consumes a program's standard output as it arrives. */
    public interface OutputReader {
        /** Is called once, on another thread. Throwing kills the program. */
        void read(InputStream output) throws IOException;
    }

    /**
     * How far a program is.
     *
     * @param fraction from 0 to 1, as last printed by {@code qemu-img -p}
     * @param bytesSinceUpdate the bytes that it has read or written since then
     */
    public record Status(double fraction, long bytesSinceUpdate) {
        /** Estimates how much of a total is done. qemu-img itself reports only each percent. */
        public long processedBytes(long totalBytes) {
            return Math.min(totalBytes, (long) (fraction * totalBytes) + Math.min(bytesSinceUpdate, totalBytes / 100));
        }
    }

    /**
     * @param output standard output and error together
     */
    public record Result(int status, String output) {
        public boolean isSuccess() {
            return status == 0;
        }

        /** For people: what it said last, in one line. */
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

    public Tool withEnvironment(Map<String, String> additions) {
        builder.environment().putAll(additions);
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

    /** A program that cannot be started at all or takes too long answers with status -1. */
    public static Result run(Duration timeout, String input, List<String> command) {
        var tool = of(command);
        try {
            return new RunningTool(tool.spawn(), input, Optional.empty(), OverflowPolicy.CLOSE_PIPE)
                    .finishWithin(timeout, command.getFirst());
        } catch (IOException e) {
            return tool.startFailure(e);
        }
    }

    /** Runs the program without a listener. */
    public Result run() {
        try {
            return run(_ -> {});
        } catch (IOException e) {
            return new Result(-1, String.valueOf(e.getMessage()));
        }
    }

    /**
     * Runs the program. The status is -1 if it cannot start, stalls, or this thread is interrupted.
     * Whatever the listener or the output reader throws is passed on.
     *
     * <p>There is no limit on the total time. The program is killed only if it stalls, which means
     * that it neither reads, writes nor uses the CPU. Its children are not observed, so a wrapper
     * must {@code exec} the program, as {@code nice} does.
     */
    public Result run(Listener listener) throws IOException {
        RunningTool runningTool;
        try {
            runningTool = start();
        } catch (IOException e) {
            return startFailure(e);
        }
        try {
            return runningTool.monitor(stallTimeout, listener);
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

    /** A word of a command line that people can copy, whatever is in it. */
    public static String shellQuote(String text) {
        return text.matches("[A-Za-z0-9_./+:@%=-]+")
                ? text
                : "'" + text.replace("'", "'\\''") + "'";
    }
}
