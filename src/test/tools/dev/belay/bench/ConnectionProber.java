package dev.belay.bench;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;

/**
 * Simulates new clients by sending a request to a guest on a new connection every 10 ms. All times
 * are {@link System#nanoTime} values.
 */
final class ConnectionProber implements AutoCloseable {
    private static final int ECHO_PORT = 7;
    private static final int CLOSED_PORT = 1;
    private static final int INTERVAL_MILLIS = 10;
    private static final int TIMEOUT_MILLIS = 5_000;

    private final InetSocketAddress address;
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();

    private final Queue<Long> replyTimes = new ConcurrentLinkedQueue<>();

    private volatile boolean closed;

    ConnectionProber(String address) {
        this(new InetSocketAddress(address, ECHO_PORT));
    }

    private ConnectionProber(InetSocketAddress address) {
        this.address = address;
        var _ = executor.submit(this::run);
    }

    /** Counts refused connections as replies. They cost the guest almost nothing. */
    static ConnectionProber ofClosedPort(String address) {
        return new ConnectionProber(new InetSocketAddress(address, CLOSED_PORT));
    }

    /** Returns the longest time without any reply between the given time and the last reply. */
    double longestSilenceMillis(long since) {
        var times = replyTimesAfter(since);
        return IntStream.range(0, times.length)
                        .mapToLong(i -> times[i] - (i == 0 ? since : times[i - 1]))
                        .max()
                        .orElseThrow()
                / 1e6;
    }

    private long[] replyTimesAfter(long start) {
        return replyTimes.stream()
                .mapToLong(Long::longValue)
                .filter(time -> time > start)
                .sorted()
                .toArray();
    }

    int replyCount() {
        return replyTimes.size();
    }

    /**
     * Returns the time at which service resumed: the end of the longest gap between replies.
     * Returns empty until a reply has arrived after the fault injection ended.
     */
    OptionalLong recoveredAt(long injectionStart, long injectionEnd) {
        var times = replyTimesAfter(injectionStart);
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
            socket.connect(address, TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.getOutputStream().write("hello\n".getBytes(StandardCharsets.US_ASCII));
            if (socket.getInputStream().read() >= 0) {
                replyTimes.add(System.nanoTime());
            }
        } catch (ConnectException e) {
            if (address.getPort() == CLOSED_PORT) {
                replyTimes.add(System.nanoTime());
            }
        } catch (IOException e) {
            // Expected during an outage, which shows as a gap between replies.
        }
    }
}
