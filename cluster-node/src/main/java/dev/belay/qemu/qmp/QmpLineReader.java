package dev.belay.qemu.qmp;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Lines of bounded length from a channel: a peer gone mad must not fill the heap. */
public final class QmpLineReader {
    static final int MAX_LINE_BYTES = 16 * 1024 * 1024;

    private final ReadableByteChannel channel;
    private final int maxLineBytes;
    private final ByteBuffer buffer = ByteBuffer.allocate(16 * 1024).limit(0);

    public QmpLineReader(ReadableByteChannel channel) {
        this(channel, MAX_LINE_BYTES);
    }

    /**
     * @param maxLineBytes how many bytes a line may have, give or take what is read at once
     */
    public QmpLineReader(ReadableByteChannel channel, int maxLineBytes) {
        this.channel = channel;
        this.maxLineBytes = maxLineBytes;
    }

    /** The next line that is not empty, without its end; null at the end of the file. */
    public @Nullable String readLine() throws IOException {
        var line = new ByteArrayOutputStream();
        while (true) {
            while (buffer.hasRemaining()) {
                var c = buffer.get();
                if (c != '\n') {
                    line.write(c);
                } else if (!line.toString(StandardCharsets.UTF_8).isBlank()) {
                    return line.toString(StandardCharsets.UTF_8);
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
