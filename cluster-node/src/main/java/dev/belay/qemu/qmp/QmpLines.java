package dev.belay.qemu.qmp;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Lines of bounded length from a channel: a peer gone mad must not fill the heap. */
public final class QmpLines {
    static final int LONGEST = 16 * 1024 * 1024;

    private final ReadableByteChannel channel;
    private final int longest;
    private final ByteBuffer buffer = ByteBuffer.allocate(16 * 1024).limit(0);

    public QmpLines(ReadableByteChannel channel) {
        this(channel, LONGEST);
    }

    /**
     * @param longest how many bytes a line may have, give or take what is read at once
     */
    public QmpLines(ReadableByteChannel channel, int longest) {
        this.channel = channel;
        this.longest = longest;
    }

    /** The next line that is not empty, without its end; null at the end of the file. */
    public @Nullable String next() throws IOException {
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
            if (line.size() > longest) {
                throw new IOException("protocol error: line exceeds " + longest + " bytes");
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
