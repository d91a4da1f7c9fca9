package dev.belay.os;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * Runs a program whose duration depends on the amount of data. Blocks.
 *
 * <p>There is no limit on the total time. The program is killed only if it stalls, which means that
 * it neither reads, writes nor uses the CPU. Its children are not observed, so a wrapper must
 * {@code exec} the program, as {@code nice} does.
 */
public final class LongTool {
    /** Allows for flushing a large page cache to slow storage, which looks like a stall. */
    public static final Duration STALL_LIMIT = Duration.ofMinutes(30);

    private static final long POLL_MILLIS = 100;
    private static final Duration EXIT_WAIT = Duration.ofSeconds(2);

    /** Follows a running program. */
    public interface Listener {
        /** Is called several times a second on the caller's thread. Throwing kills the program. */
        void running(Status status) throws IOException;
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
     * @param bytesSince the bytes that it has read or written since then
     */
    public record Status(double fraction, long bytesSince) {
        /** Estimates how much of a total is done. qemu-img itself reports only each percent. */
        public long bytesOf(long total) {
            return Math.min(total, (long) (fraction * total) + Math.min(bytesSince, total / 100));
        }
    }

    private final List<String> command;
    private final Duration stallLimit;
    private final Optional<OutputReader> reader;

    private LongTool(List<String> command, Duration stallLimit, Optional<OutputReader> reader) {
        this.command = List.copyOf(command);
        this.stallLimit = stallLimit;
        this.reader = reader;
    }

    public static LongTool of(List<String> command) {
        return new LongTool(command, STALL_LIMIT, Optional.empty());
    }

    public LongTool withStallLimit(Duration limit) {
        return new LongTool(command, limit, reader);
    }

    /** Streams standard output of any length. The result then holds only standard error. */
    public LongTool withOutput(OutputReader output) {
        return new LongTool(command, stallLimit, Optional.of(output));
    }

    /** Runs the program without a listener. */
    public Tool.Result run() {
        try {
            return run(_ -> {});
        } catch (IOException e) {
            return new Tool.Result(-1, String.valueOf(e.getMessage()));
        }
    }

    /**
     * Runs the program. The status is -1 if it cannot start, stalls, or this thread is interrupted.
     * Whatever the listener or the output reader throws is passed on.
     */
    public Tool.Result run(Listener listener) throws IOException {
        Process process;
        try {
            process = new ProcessBuilder(command).redirectErrorStream(reader.isEmpty()).start();
        } catch (IOException e) {
            return new Tool.Result(-1, "cannot run " + command.getFirst() + ": " + e.getMessage());
        }
        try {
            process.getOutputStream().close();
            return follow(process, listener);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return new Tool.Result(-1, "it was canceled");
        } finally {
            kill(process);
        }
    }

    private Tool.Result follow(Process process, Listener listener)
            throws IOException, InterruptedException {
        var messages = new ToolMessages();
        var messagesRead =
                read(
                        reader.isEmpty() ? process.getInputStream() : process.getErrorStream(),
                        messages::read);
        var outputRead =
                reader.map(one -> read(process.getInputStream(), one)).orElse(messagesRead);
        var activity = new ProcessActivity(process.toHandle());
        double fraction = 0;
        long bytesAtFraction = 0;
        while (!process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
            if (activity.idleTime().compareTo(stallLimit) > 0) {
                return new Tool.Result(-1, stalled(stallLimit));
            }
            if (messages.fraction() > fraction) {
                fraction = messages.fraction();
                bytesAtFraction = activity.bytes();
            }
            listener.running(new Status(fraction, activity.bytes() - bytesAtFraction));
            // A failing program cuts its output short, and its own message is then the cause.
            if (outputRead.isCompletedExceptionally()
                    && !process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                await(outputRead);
            }
        }
        // A background child may keep the pipe open.
        await(messagesRead.completeOnTimeout(true, EXIT_WAIT.toMillis(), TimeUnit.MILLISECONDS));
        if (process.exitValue() == 0) {
            await(outputRead);
            listener.running(new Status(1, 0));
        }
        return new Tool.Result(process.exitValue(), messages.text());
    }

    private static String stalled(Duration limit) {
        return "no progress for %s. Check that the storage is responding"
                .formatted(
                        limit.toMinutes() > 1
                                ? limit.toMinutes() + " minutes"
                                : limit.toMillis() + " ms");
    }

    private static CompletableFuture<Boolean> read(InputStream stream, OutputReader reader) {
        var done = new CompletableFuture<Boolean>();
        // If the reader closed the pipe, the program's SIGPIPE would hide the reader's error.
        var keptOpen =
                new BufferedInputStream(stream) {
                    @Override
                    public void close() {}
                };
        Thread.ofPlatform()
                .daemon()
                .name("tool-output")
                .start(() -> {
                    try {
                        reader.read(keptOpen);
                        stream.transferTo(OutputStream.nullOutputStream());
                        done.complete(true);
                    } catch (IOException | RuntimeException | Error e) {
                        done.completeExceptionally(e);
                    }
                });
        return done;
    }

    private static void await(CompletableFuture<Boolean> reading)
            throws IOException, InterruptedException {
        try {
            reading.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
        }
    }

    /** Waits briefly for the exit, so that the caller can remove or reopen the program's files. */
    private static void kill(Process process) {
        if (process.destroyForcibly().isAlive()) {
            process.onExit()
                    .completeOnTimeout(process, EXIT_WAIT.toMillis(), TimeUnit.MILLISECONDS)
                    .join();
        }
    }
}
