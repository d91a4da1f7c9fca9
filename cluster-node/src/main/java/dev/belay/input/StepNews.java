package dev.belay.input;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Lines of JSON that tell how far some work is, on their way to whoever asked for it. */
public final class StepNews {
    /** A connection on which nothing comes is closed after a while, so old news are repeated. */
    private static final Duration LONGEST_SILENCE = Duration.ofSeconds(20);

    private static final ObjectMapper JSON = new ObjectMapper().registerModule(new Jdk8Module());
    private static final byte[] OVER = {};

    private final BlockingQueue<byte[]> lines = new LinkedBlockingQueue<>();
    private byte[] last = "{\"done\":false,\"percent\":0}\n".getBytes(StandardCharsets.UTF_8);

    public void percent(int percent) {
        tell(Map.of("done", false, "percent", percent));
    }

    public void failed(String why) {
        tell(Map.of("done", false, "error", why));
    }

    public void tell(Map<String, Object> line) {
        lines.add(line(line));
    }

    /** Writes such a line. */
    public static byte[] line(Map<String, Object> fields) {
        try {
            return (JSON.writeValueAsString(fields) + "\n").getBytes(StandardCharsets.UTF_8);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("Could not serialize the progress report", e);
        }
    }

    /** There will be no more. */
    public void end() {
        lines.add(OVER);
    }

    /** Waits for the next line; an empty one is the end. */
    public byte[] next() throws IOException {
        try {
            var line = lines.poll(LONGEST_SILENCE.toSeconds(), TimeUnit.SECONDS);
            last = line == null ? last : line;
            return last;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }
}
