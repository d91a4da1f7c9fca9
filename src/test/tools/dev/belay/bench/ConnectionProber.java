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
 * Opens a fresh connection to a guest every 10 ms and asks something on it, until it is closed:
 * strangers who come before a fault as well as after it. All times are in ns as by {@link
 * System#nanoTime}.
 */
final class ConnectionProber implements AutoCloseable {
    private static final int PORT = 7;
    private static final int INTERVAL_MILLIS = 10;
    private static final int TIMEOUT_MILLIS = 5_000;

    private final String address;
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();

    /** When each answer came. */
    private final Queue<Long> replyTimes = new ConcurrentLinkedQueue<>();

    private volatile boolean closed;

    ConnectionProber(String address) {
        this.address = address;
        var _ = executor.submit(this::run);
    }

    /** How many answers came. */
    int replyCount() {
        return replyTimes.size();
    }

    /**
     * When strangers were served again after a fault: at the end of the longest time without an
     * answer.
     *
     * @param injectionStart when the fault began
     * @param injectionEnd when it had certainly happened. The result is empty until an answer came after
     *     that
     */
    OptionalLong recoveryTime(long injectionStart, long injectionEnd) {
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
            socket.connect(new InetSocketAddress(address, PORT), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.getOutputStream().write("hello\n".getBytes(StandardCharsets.US_ASCII));
            if (socket.getInputStream().read() >= 0) {
                replyTimes.add(System.nanoTime());
            }
        } catch (IOException e) {
            // The guest does not serve now; the next one tells more.
        }
    }
}
