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
final class Probes implements AutoCloseable {
    private static final int PORT = 7;
    private static final int EVERY_MILLIS = 10;
    private static final int TIMEOUT_MILLIS = 5_000;

    private final String address;
    private final ExecutorService probes = Executors.newVirtualThreadPerTaskExecutor();

    /** When each answer came. */
    private final Queue<Long> answers = new ConcurrentLinkedQueue<>();

    private volatile boolean closed;

    Probes(String address) {
        this.address = address;
        var _ = probes.submit(this::run);
    }

    /** How many answers came. */
    int count() {
        return answers.size();
    }

    /**
     * When strangers were served again after a fault: at the end of the longest time without an
     * answer.
     *
     * @param from when the fault began
     * @param over when it had certainly happened. The result is empty until an answer came after
     *     that
     */
    OptionalLong again(long from, long over) {
        var came =
                answers.stream()
                        .mapToLong(Long::longValue)
                        .filter(at -> at > from)
                        .sorted()
                        .toArray();
        if (came.length == 0 || came[came.length - 1] < over) {
            return OptionalLong.empty();
        }
        long longest = 0;
        long end = from;
        long last = from;
        for (var at : came) {
            if (at - last > longest) {
                longest = at - last;
                end = at;
            }
            last = at;
        }
        return OptionalLong.of(end);
    }

    @Override
    public void close() {
        closed = true;
        probes.shutdownNow();
    }

    private void run() {
        while (!closed) {
            var _ = probes.submit(this::ask);
            try {
                Thread.sleep(EVERY_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void ask() {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, PORT), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.getOutputStream().write("hello\n".getBytes(StandardCharsets.US_ASCII));
            if (socket.getInputStream().read() >= 0) {
                answers.add(System.nanoTime());
            }
        } catch (IOException e) {
            // The guest does not serve now; the next one tells more.
        }
    }
}
