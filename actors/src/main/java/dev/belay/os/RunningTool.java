package dev.belay.os;

import dev.belay.os.Tool.OutputReader;
import dev.belay.os.ToolMessages.Overflow;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/** A program that {@link Tool} has started. Its output is read on background threads. */
public final class RunningTool {
    private static final long POLL_MILLIS = 100;
    private static final Duration EXIT_WAIT = Duration.ofSeconds(2);

    private final Process process;
    private final ToolMessages messages;
    private final CompletableFuture<Boolean> messagesRead;
    private final CompletableFuture<Boolean> outputRead;

    RunningTool(Process process, String input, Optional<OutputReader> reader, Overflow overflow) {
        this.process = process;
        messages = new ToolMessages(overflow);
        var stdout = process.getInputStream();
        messagesRead = read(reader.isEmpty() ? stdout : process.getErrorStream(), messages::read);
        outputRead = reader.map(one -> read(stdout, draining(one))).orElse(messagesRead);
        try (var stdin = process.getOutputStream()) {
            stdin.write(input.getBytes(StandardCharsets.UTF_8));
        } catch (IOException _) {
            // The program exited without reading everything. Its status and output say why.
        }
    }

    public Process process() {
        return process;
    }

    /** Waits without a time limit for the exit and for the end of the output. */
    public Tool.Result finish() throws IOException, InterruptedException {
        await(outputRead);
        await(messagesRead);
        return new Tool.Result(process.waitFor(), messages.text());
    }

    /** Returns the output so far if it does not end in time: a child may keep the pipe open. */
    public String output(Duration timeout) {
        outputEndsWithin(timeout);
        return messages.text();
    }

    private boolean outputEndsWithin(Duration timeout) {
        return messagesRead
                .completeOnTimeout(false, timeout.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    Tool.Result finishWithin(Duration limit, String name) {
        String failure;
        try {
            if (process.waitFor(limit.toMillis(), TimeUnit.MILLISECONDS)) {
                var output = outputEndsWithin(Duration.ofSeconds(1)) ? messages.text() : "";
                return new Tool.Result(process.exitValue(), output);
            }
            failure = " timed out after " + limit.toMillis() + " ms";
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            failure = " was interrupted";
        }
        process.destroyForcibly();
        return new Tool.Result(-1, name + failure);
    }

    Tool.Result follow(Duration stallLimit, Tool.Listener listener)
            throws IOException, InterruptedException {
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
            listener.running(new Tool.Status(fraction, activity.bytes() - bytesAtFraction));
            // A failing program cuts its output short, and its own message is then the cause.
            if (outputRead.isCompletedExceptionally()
                    && !process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                await(outputRead);
            }
        }
        var output = output(EXIT_WAIT);
        if (process.exitValue() == 0) {
            await(outputRead);
            listener.running(new Tool.Status(1, 0));
        }
        return new Tool.Result(process.exitValue(), output);
    }

    private static String stalled(Duration limit) {
        return "no progress for %s. Check that the storage is responding"
                .formatted(
                        limit.toMinutes() > 1
                                ? limit.toMinutes() + " minutes"
                                : limit.toMillis() + " ms");
    }

    /** If the reader closed the pipe, the program's SIGPIPE would hide the reader's error. */
    private static OutputReader draining(OutputReader reader) {
        return stream -> {
            reader.read(
                    new BufferedInputStream(stream) {
                        @Override
                        public void close() {}
                    });
            stream.transferTo(OutputStream.nullOutputStream());
        };
    }

    private static CompletableFuture<Boolean> read(InputStream stream, OutputReader reader) {
        var done = new CompletableFuture<Boolean>();
        Thread.ofPlatform()
                .daemon()
                .name("tool-output")
                .start(() -> {
                    try {
                        reader.read(stream);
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
    void kill() {
        if (process.destroyForcibly().isAlive()) {
            process.onExit()
                    .completeOnTimeout(process, EXIT_WAIT.toMillis(), TimeUnit.MILLISECONDS)
                    .join();
        }
    }
}
