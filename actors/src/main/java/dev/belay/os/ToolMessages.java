package dev.belay.os;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.util.regex.Pattern;

/**
 * Collects an external program's output, and separates its messages from the progress lines that
 * {@code qemu-img -p} prints. This class is thread-safe.
 */
final class ToolMessages {
    private static final int MAX_CHARS = 1 << 20;
    private static final Pattern PROGRESS = Pattern.compile(" {0,4}\\((\\d{1,3}\\.\\d+)/100%\\)\r");
    private static final int MAX_PROGRESS_LINE_LENGTH = 24;

    /** Determines what happens to output beyond {@link #MAX_CHARS}. */
    enum OverflowPolicy {
        DISCARD,
        /**
         * Closes the pipe, which makes the program fail. Use this policy if truncated output could
         * be mistaken for complete output.
         */
        CLOSE_PIPE
    }

    private final OverflowPolicy overflowPolicy;
    private final StringBuilder text = new StringBuilder();
    private double progressFraction;

    ToolMessages(OverflowPolicy overflowPolicy) {
        this.overflowPolicy = overflowPolicy;
    }

    void read(InputStream stream) {
        var chunk = new char[1024];
        try (var in = new InputStreamReader(stream, UTF_8)) {
            int length = in.read(chunk);
            while (length >= 0 && appendChunk(new String(chunk, 0, length))) {
                length = in.read(chunk);
            }
        } catch (IOException e) {
            appendChunk("its output could not be read: " + e.getMessage());
        }
    }

    /** Appends the chunk and returns whether to keep reading. */
    private synchronized boolean appendChunk(String chunk) {
        chunk.chars().forEach(character -> appendChar((char) character));
        return overflowPolicy == OverflowPolicy.DISCARD || text.length() < MAX_CHARS;
    }

    private void appendChar(char character) {
        if (text.length() < MAX_CHARS) {
            text.append(character);
        }
        if (character == '\r') {
            var matcher = PROGRESS.matcher(text);
            if (matcher.find(Math.max(0, text.length() - MAX_PROGRESS_LINE_LENGTH))) {
                progressFraction = Math.min(1, Double.parseDouble(matcher.group(1)) / 100);
                text.setLength(matcher.start());
            }
        }
    }

    synchronized double progressFraction() {
        return progressFraction;
    }

    synchronized String text() {
        return text.toString();
    }
}
