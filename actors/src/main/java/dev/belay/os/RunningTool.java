package dev.belay.os;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.os.Tool.OutputReader;
import dev.belay.os.ToolMessages.OverflowPolicy;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * A program that {@link Tool} has started. Background threads read its output.
 *
 * <p>By default, stdout and stderr are collected together as the program's <em>messages</em>. If
 * the caller supplied an {@link OutputReader}, stdout goes to that reader, and the messages contain
 * only stderr.
 */
public final class RunningTool {
    private static final long POLL_MILLIS = 100;
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(2);

    private final Process process;
    private final ToolMessages messages;
    private final CompletableFuture<Boolean> messageReadResult;
    private final CompletableFuture<Boolean> outputReadResult;

    RunningTool(
            Process process, String input, Optional<OutputReader> reader, OverflowPolicy overflow) {
        this.process = process;
        messages = new ToolMessages(overflow);
        var stdout = process.getInputStream();
        messageReadResult =
                readAsync(reader.isEmpty() ? stdout : process.getErrorStream(), messages::read);
        outputReadResult =
                reader.map(outputReader -> readAsync(stdout, withDrain(outputReader)))
                        .orElse(messageReadResult);
        if (input.isEmpty()) {
            writeAndCloseStdin(input);
        } else {
            // Write in the background, or a program that ignores its input would block the caller.
            Threads.daemon("tool-input").start(() -> writeAndCloseStdin(input));
        }
    }

    private void writeAndCloseStdin(String input) {
        try (var stdin = process.getOutputStream()) {
            stdin.write(input.getBytes(UTF_8));
        } catch (IOException _) {
            // The program exited without reading all of its input. Its exit status and output will
            // show the reason.
        }
    }

    public Process process() {
        return process;
    }

    /**
     * Waits, without a time limit, until the program has exited and all of its output has been
     * read.
     */
    public Tool.Result awaitResult() throws IOException, InterruptedException {
        await(outputReadResult);
        await(messageReadResult);
        return new Tool.Result(process.waitFor(), messages.text());
    }

    /**
     * Waits until the program's message pipe is closed or the timeout expires, and returns the
     * messages received so far. The timeout is needed because a child of the program may keep the
     * pipe open.
     */
    public String awaitMessages(Duration timeout) {
        awaitMessagePipeClosed(timeout);
        return messages.text();
    }

    String messagesSoFar() {
        return messages.text();
    }

    private boolean awaitMessagePipeClosed(Duration timeout) {
        return messageReadResult
                .completeOnTimeout(false, timeout.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    Tool.Result awaitExitOrKill(Duration timeout, String programName) {
        String failure;
        try {
            if (process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                var messageText =
                        awaitMessagePipeClosed(Duration.ofSeconds(1)) ? messages.text() : "";
                return new Tool.Result(process.exitValue(), messageText);
            }
            failure = " timed out after " + timeout.toMillis() + " ms";
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            failure = " was interrupted";
        }
        process.destroyForcibly();
        return new Tool.Result(-1, programName + failure);
    }

    Tool.Result awaitExitOrStall(Duration stallTimeout, Tool.Listener listener)
            throws IOException, InterruptedException {
        var activity = new ProcessActivity(process.toHandle());
        double fraction = 0;
        long bytesAtLastUpdate = 0;
        while (!process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
            if (activity.pollIdleTime().compareTo(stallTimeout) > 0) {
                return new Tool.Result(-1, stallMessage(stallTimeout));
            }
            if (messages.progressFraction() > fraction) {
                fraction = messages.progressFraction();
                bytesAtLastUpdate = activity.bytesTransferred();
            }
            listener.onProgress(
                    new Tool.Progress(fraction, activity.bytesTransferred() - bytesAtLastUpdate));
            // Report the reader's error only if the program is still running. If the program has
            // exited, its own failure may have truncated the output and caused that error.
            if (outputReadResult.isCompletedExceptionally()
                    && !process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                await(outputReadResult);
            }
        }
        var messageText = awaitMessages(EXIT_TIMEOUT);
        if (process.exitValue() == 0) {
            await(outputReadResult);
            listener.onProgress(new Tool.Progress(1, 0));
        }
        return new Tool.Result(process.exitValue(), messageText);
    }

    private static String stallMessage(Duration timeout) {
        return "no progress for %s. Check that the storage is responding"
                .formatted(
                        timeout.toMinutes() > 1
                                ? timeout.toMinutes() + " minutes"
                                : timeout.toMillis() + " ms");
    }

    /**
     * Wraps the reader so that it cannot close the pipe, and discards any output that it leaves
     * unread. Closing the pipe would kill the program with SIGPIPE, and that failure would hide the
     * reader's error.
     */
    private static OutputReader withDrain(OutputReader reader) {
        return stream -> {
            reader.read(
                    new BufferedInputStream(stream) {
                        @Override
                        public void close() {}
                    });
            stream.transferTo(OutputStream.nullOutputStream());
        };
    }

    private static CompletableFuture<Boolean> readAsync(InputStream stream, OutputReader reader) {
        var done = new CompletableFuture<Boolean>();
        Threads.daemon("tool-output")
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

    private static void await(CompletableFuture<Boolean> readResult)
            throws IOException, InterruptedException {
        try {
            readResult.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RuntimeException cause) {
                throw cause;
            }
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
        }
    }

    /**
     * Kills the program and waits briefly for it to exit, so that the caller can remove or reopen
     * its files.
     */
    void kill() {
        if (process.destroyForcibly().isAlive()) {
            process.onExit()
                    .completeOnTimeout(process, EXIT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                    .join();
        }
    }
}
