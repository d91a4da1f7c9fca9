package dev.belay.bench;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Simulates new clients by sending a request to a guest on a new connection every 10 ms. All times
 * are {@link System#nanoTime} values.
 */
final class ConnectionProber implements AutoCloseable {
    private static final int ECHO_PORT = 7;
    private static final int INTERVAL_MILLIS = 10;
    private static final int TIMEOUT_MILLIS = 5_000;

    private final String address;
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();

    private final Queue<Long> replyTimes = new ConcurrentLinkedQueue<>();

    private volatile boolean closed;

    ConnectionProber(String address) {
        this.address = address;
        var _ = executor.submit(this::run);
    }

    int replyCount() {
        return replyTimes.size();
    }

    /**
     * Returns the time at which service resumed: the end of the longest gap between replies.
     * Returns empty until a reply has arrived after the fault injection ended.
     */
    OptionalLong recoveredAt(long injectionStart, long injectionEnd) {
        var times =
                replyTimes.stream()
                        .mapToLong(Long::longValue)
                        .filter(time -> time > injectionStart)
                        .sorted()
                        .toArray();
        if (times.length == 0 || times[times.length - 1] < injectionEnd) {
            return OptionalLong.empty();
        }
        long longestGap = 0;
        long gapEnd = injectionStart;
        long previous = injectionStart;
        for (var time : times) {
            if (time - previous > longestGap) {
                longestGap = time - previous;
                gapEnd = time;
            }
            previous = time;
        }
        return OptionalLong.of(gapEnd);
    }

    @Override
    public void close() {
        closed = true;
        executor.shutdownNow();
    }

    private void run() {
        while (!closed) {
            var _ = executor.submit(this::probe);
            try {
                Thread.sleep(INTERVAL_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void probe() {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, ECHO_PORT), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.getOutputStream().write("hello\n".getBytes(StandardCharsets.US_ASCII));
            if (socket.getInputStream().read() >= 0) {
                replyTimes.add(System.nanoTime());
            }
        } catch (IOException e) {
            // Expected during an outage, which shows as a gap between replies.
        }
    }
}
