package dev.belay.qemu;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Keeps opening connections to and from the test guest, 20 and 4 per second, over IPv4 and IPv6 in
 * turn. Each lasts two seconds, and one in fifty stays open until the end.
 */
final class ShortConnections implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 90_000;
    private static final int REQUESTS = 3;

    final Queue<String> failures = new ConcurrentLinkedQueue<>();
    final AtomicInteger opened = new AtomicInteger();

    private final ScheduledExecutorService timer = Executors.newScheduledThreadPool(2);
    private final ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor();
    private final List<ServerSocket> listeners = new ArrayList<>();
    private final IdleEchoConnection control;
    private int inboundCount;
    private int outboundCount;

    ShortConnections(List<String> guestAddresses, List<String> hostAddresses) throws IOException {
        for (var address : hostAddresses) {
            listeners.add(new ServerSocket(0, 200, InetAddress.getByName(address)));
            listeners.getLast().setSoTimeout(TIMEOUT_MILLIS);
        }
        control = IdleEchoConnection.connect(guestAddresses.getFirst(), 9, TIMEOUT_MILLIS);
        control.readLine();
        var _ =
                timer.scheduleAtFixedRate(
                        () -> connectTo(guestAddresses), 0, 50, TimeUnit.MILLISECONDS);
        var _ = timer.scheduleAtFixedRate(this::connectFromGuest, 0, 250, TimeUnit.MILLISECONDS);
    }

    private void connectTo(List<String> addresses) {
        var address = addresses.get(inboundCount++ % addresses.size());
        clients.execute(() ->
                use("to " + address, () -> IdleEchoConnection.connect(address, 7, TIMEOUT_MILLIS)));
    }

    private void connectFromGuest() {
        var listener = listeners.get(outboundCount++ % listeners.size());
        var target = listener.getInetAddress().getHostAddress() + " " + listener.getLocalPort();
        clients.execute(() ->
                use(
                        "from the guest to " + target,
                        () -> new IdleEchoConnection(listener.accept(), TIMEOUT_MILLIS)));
        try {
            control.request("!dial " + target);
        } catch (IOException e) {
            failures.add("control connection: " + e);
        }
    }

    private void use(String description, Callable<IdleEchoConnection> opener) {
        try (var connection = opener.call()) {
            boolean staysOpen = opened.incrementAndGet() % 50 == 0;
            connection.verifyEcho();
            for (int sent = 1; sent < REQUESTS || (staysOpen && !timer.isShutdown()); sent++) {
                Thread.sleep(1000);
                connection.verifyEcho();
            }
        } catch (Exception e) {
            failures.add(description + ": " + e);
        }
    }

    void awaitMore(int count) {
        int target = opened.get() + count;
        await().atMost(Duration.ofMillis(TIMEOUT_MILLIS)).until(() -> opened.get() >= target);
    }

    /** Stops opening connections, and waits until the open ones have completed or failed. */
    void finish() {
        timer.close();
        clients.close();
    }

    @Override
    public void close() throws IOException {
        timer.shutdownNow();
        clients.shutdownNow();
        control.close();
        for (var listener : listeners) {
            listener.close();
        }
    }
}
