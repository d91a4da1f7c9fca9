package dev.belay.job;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import dev.belay.model.ByteCount;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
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
    private static final Duration BYTES_INTERVAL = Duration.ofSeconds(1);

    private final BlockingQueue<byte[]> lines = new LinkedBlockingQueue<>();

    private volatile byte[] repeated = line(Map.of("done", false, "percent", 0));
    private Map<String, Object> progress = Map.of();
    private int percent;
    private long reportedAt;

    public synchronized void percent(int now) {
        report(now, Map.of());
    }

    /** Reports the progress of a job that has one phase. May be called for every block. */
    public void bytes(long done, long total) {
        bytes(new ByteCount(done, total).percent(), done, total);
    }

    /** Reports the percentage of the whole job, and the bytes of its current phase. */
    public synchronized void bytes(int now, long done, long total) {
        if (now != percent
                || !progress.containsKey("bytes")
                || System.nanoTime() - reportedAt >= BYTES_INTERVAL.toNanos()) {
            report(now, Map.of("bytes", done, "totalBytes", total));
        }
    }

    /** Reports what the job waits for, such as "backups", until its next progress. */
    public synchronized void waitingFor(String what) {
        report(percent, Map.of("waitingFor", what));
    }

    private void report(int now, Map<String, Object> details) {
        var fields = new HashMap<>(details);
        fields.put("done", false);
        fields.put("percent", now);
        if (!fields.equals(progress)) {
            progress = fields;
            percent = now;
            reportedAt = System.nanoTime();
            repeated = line(fields);
            tell(fields);
        }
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
        repeated = OVER;
        lines.add(OVER);
    }

    /** Waits for the next line; an empty one is the end. */
    public byte[] next() throws IOException {
        try {
            var line = lines.poll(LONGEST_SILENCE.toSeconds(), TimeUnit.SECONDS);
            return line == null ? repeated : line;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }
}
