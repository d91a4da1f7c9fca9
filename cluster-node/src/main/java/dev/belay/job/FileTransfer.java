package dev.belay.job;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.input.CheckedJson;
import dev.belay.input.Mappers;
import dev.belay.replica.DataChannel;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

/**
 * Carries one file or listing from a server to the node that serves it: a header, data, and an end.
 * Each message begins with its kind. The explicit end tells a whole file from a lost connection.
 */
public final class FileTransfer implements DataChannel {
    public static final byte HEADER = 'H';
    public static final byte DATA = 'D';
    public static final byte END = 'E';

    /** Replaces any other message, and has the reason as text. */
    public static final byte FAILURE = 'F';

    /** Replaces the header while the backup is still being opened. */
    public static final byte STARTING = 'S';

    /** Fits into one message between nodes. */
    private static final int CHUNK_BYTES = 96 * 1024;

    private static final int QUEUED_MESSAGES = 8;
    private static final long POLL_MILLIS = 200;

    private final BlockingQueue<byte[]> messages = new ArrayBlockingQueue<>(QUEUED_MESSAGES);
    private volatile boolean isClosed;

    /** What the data is. */
    public record Header(String fileName, Optional<Long> bytes) {}

    /**
     * Sends the header, and returns the stream for the data. Closing that stream ends the transfer.
     */
    public OutputStream begin(Header header) throws IOException {
        send(
                HEADER,
                Mappers.PLAIN
                        .createObjectNode()
                        .put("fileName", header.fileName())
                        .put("bytes", header.bytes().orElse(-1L))
                        .toString());
        return new BufferedOutputStream(
                new OutputStream() {
                    @Override
                    public void write(int value) throws IOException {
                        write(new byte[] {(byte) value});
                    }

                    @Override
                    public void write(byte[] bytes, int offset, int length) throws IOException {
                        for (int done = 0; done < length; done += CHUNK_BYTES) {
                            send(
                                    DATA,
                                    ByteBuffer.wrap(
                                            bytes,
                                            offset + done,
                                            Math.min(CHUNK_BYTES, length - done)));
                        }
                    }

                    @Override
                    public void close() throws IOException {
                        send(END, "");
                    }
                },
                CHUNK_BYTES);
    }

    /**
     * Sends what the work returns, or why it has failed. Blocks until the receiver has it, or has
     * gone.
     */
    public void sendWhole(Callable<byte[]> work) {
        try {
            byte[] content;
            try {
                content = work.call();
            } catch (Exception e) {
                send(FAILURE, String.valueOf(e.getMessage()));
                return;
            }
            try (var out = begin(new Header("", Optional.of((long) content.length)))) {
                out.write(content);
            }
        } catch (IOException _) {
            // Nobody waits for it any more.
        }
    }

    public static Header parseHeader(String json) throws IOException {
        var fields = CheckedJson.read(() -> Mappers.PLAIN.readTree(json));
        return new Header(
                fields.path("fileName").asString(""),
                Optional.of(fields.path("bytes").asLong(0)).filter(bytes -> bytes >= 0));
    }

    /** Blocks while the receiver is behind, and throws once it has gone. */
    public void send(byte kind, String text) throws IOException {
        send(kind, UTF_8.encode(text));
    }

    private void send(byte kind, ByteBuffer content) throws IOException {
        var message = ByteBuffer.allocate(1 + content.remaining()).put(kind).put(content).array();
        try {
            while (!isClosed) {
                if (messages.offer(message, POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                    return;
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        throw new IOException("The download was canceled");
    }

    @Override
    public byte[] read() {
        try {
            while (!isClosed) {
                var message = messages.poll(POLL_MILLIS, TimeUnit.MILLISECONDS);
                if (message != null) {
                    return message;
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return new byte[0];
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("A file transfer accepts no input.");
    }

    @Override
    public void close() {
        isClosed = true;
    }
}
