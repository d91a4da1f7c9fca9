package dev.belay.qemu.qmp;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import org.jspecify.annotations.Nullable;

/**
 * Reads lines from a channel, limiting their length so that a misbehaving peer cannot exhaust the
 * heap.
 */
public final class QmpLineReader {
    static final int MAX_LINE_BYTES = 16 * 1024 * 1024;

    private final ReadableByteChannel channel;
    private final int maxLineBytes;
    private final ByteBuffer buffer = ByteBuffer.allocate(16 * 1024).limit(0);

    public QmpLineReader(ReadableByteChannel channel) {
        this(channel, MAX_LINE_BYTES);
    }

    /**
     * Creates a reader whose limit is approximate: a line may exceed it by up to one read buffer.
     */
    public QmpLineReader(ReadableByteChannel channel, int maxLineBytes) {
        this.channel = channel;
        this.maxLineBytes = maxLineBytes;
    }

    /** Returns the next non-blank line without its newline, or null at the end of the stream. */
    public @Nullable String readLine() throws IOException {
        var line = new ByteArrayOutputStream();
        while (true) {
            while (buffer.hasRemaining()) {
                var c = buffer.get();
                if (c != '\n') {
                    line.write(c);
                } else if (!line.toString(UTF_8).isBlank()) {
                    return line.toString(UTF_8);
                } else {
                    line.reset();
                }
            }
            if (line.size() > maxLineBytes) {
                throw new IOException("protocol error: line exceeds " + maxLineBytes + " bytes");
            }
            buffer.clear();
            var count = channel.read(buffer);
            buffer.flip();
            if (count < 0) {
                return null;
            }
        }
    }
}
