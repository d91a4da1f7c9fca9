package dev.belay.os;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/**
 * Separates a program's messages from the progress that {@code qemu-img -p} prints. Thread-safe.
 */
final class ToolMessages {
    private static final int MAX_CHARS = 1 << 20;
    private static final Pattern PROGRESS = Pattern.compile(" {0,4}\\((\\d{1,3}\\.\\d+)/100%\\)\r");
    private static final int MAX_PROGRESS_CHARS = 24;

    private final StringBuilder text = new StringBuilder();
    private double fraction;

    void read(InputStream stream) throws IOException {
        var in = new BufferedReader(new InputStreamReader(stream, StandardCharsets.UTF_8));
        for (int next = in.read(); next >= 0; next = in.read()) {
            add((char) next);
        }
    }

    private synchronized void add(char next) {
        if (text.length() < MAX_CHARS) {
            text.append(next);
        }
        if (next == '\r') {
            var progress = PROGRESS.matcher(text);
            if (progress.find(Math.max(0, text.length() - MAX_PROGRESS_CHARS))) {
                fraction = Math.min(1, Double.parseDouble(progress.group(1)) / 100);
                text.setLength(progress.start());
            }
        }
    }

    synchronized double fraction() {
        return fraction;
    }

    synchronized String text() {
        return text.toString();
    }
}
