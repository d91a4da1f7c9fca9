package dev.belay.bench;

import dev.belay.chaos.NetworkNamespace;
import dev.belay.lab.Lab;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;

/** Exchanges full-sized TCP segments between two lab nodes, and records the longest round trip. */
final class TcpGapMeter implements AutoCloseable {
    private static final int MESSAGE_BYTES = 2000;
    private static final int PAUSE_MILLIS = 5;

    private final Socket client;
    private final Socket server;
    private final AtomicLong longestNanos = new AtomicLong();
    private volatile TimeMark requestSent = TimeMark.now();

    TcpGapMeter(Lab lab, String from, String to)
            throws IOException, InterruptedException, ExecutionException {
        try (var listener = openIn(lab, to, () -> new ServerSocket(0))) {
            client =
                    openIn(
                            lab,
                            from,
                            () -> new Socket(lab.clusterAddress(to), listener.getLocalPort()));
            server = listener.accept();
        }
        client.setTcpNoDelay(true);
        server.setTcpNoDelay(true);
        runUntilClosed(() -> server.getInputStream().transferTo(server.getOutputStream()));
        runUntilClosed(this::exchange);
    }

    private static <T> T openIn(Lab lab, String node, Callable<T> open)
            throws InterruptedException, ExecutionException {
        try (var thread = Executors.newSingleThreadExecutor()) {
            return thread.submit(
                            () -> {
                                if (!NetworkNamespace.enter(lab.namespace(node))) {
                                    throw new IOException("cannot enter the network of " + node);
                                }
                                return open.call();
                            })
                    .get();
        }
    }

    private static void runUntilClosed(Await.Step work) {
        Thread.ofPlatform()
                .daemon()
                .start(() -> {
                    try {
                        work.run();
                    } catch (IOException _) {
                        // A broken connection shows as a gap that keeps growing.
                    }
                });
    }

    private void exchange() throws IOException {
        var message = new byte[MESSAGE_BYTES];
        var replies = new DataInputStream(client.getInputStream());
        while (Await.sleepMillis(PAUSE_MILLIS)) {
            requestSent = TimeMark.now();
            client.getOutputStream().write(message);
            replies.readFully(message);
            longestNanos.accumulateAndGet(requestSent.elapsed().toNanos(), Math::max);
        }
    }

    /** Returns the longest gap since the previous call, including one that has not ended. */
    double takeLongestMillis() {
        return Math.max(longestNanos.getAndSet(0), requestSent.elapsed().toNanos()) / 1e6;
    }

    @Override
    public void close() throws IOException {
        try (client;
                server) {
            client.shutdownOutput();
        }
    }
}
