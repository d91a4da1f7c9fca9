package dev.belay.lab;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.os.Threads;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Instant;
import java.util.Optional;

/**
 * Measures a guest's downtime. The client sends a line to the guest's echo service every 50 ms,
 * reconnects after errors, and records when replies arrive.
 */
public final class EchoClient implements AutoCloseable {
    private static final int ECHO_PORT = 7;
    private static final int CONNECT_TIMEOUT_MILLIS = 250;
    private static final int REPLY_TIMEOUT_MILLIS = 500;
    private static final int INTERVAL_MILLIS = 50;

    private final String address;
    private final Thread thread;
    private volatile boolean closed;

    private long replyCount;
    private long wrongReplyCount;
    private long connectionCount;
    private Optional<Instant> lastReplyAt = Optional.empty();
    private Optional<Instant> faultAt = Optional.empty();
    private Optional<Instant> lastReplyBeforeFault = Optional.empty();
    private Optional<Instant> firstReplyAfterFault = Optional.empty();

    public EchoClient(String address) {
        this.address = address;
        this.thread = Threads.daemon("echo client").unstarted(this::run);
    }

    /**
     * The results so far.
     *
     * @param lastReplyBeforeFault the time of the last reply on a connection that was opened before
     *     the fault
     * @param firstReplyAfterFault the time of the first reply on a connection that was opened after
     *     the fault
     */
    public record Stats(
            long replyCount,
            long wrongReplyCount,
            long connectionCount,
            Optional<Instant> lastReplyBeforeFault,
            Optional<Instant> firstReplyAfterFault) {}

    public void start() {
        thread.start();
    }

    /** Records when the test injected the fault whose downtime is being measured. */
    public synchronized void markFault(Instant at) {
        faultAt = Optional.of(at);
    }

    public synchronized Stats stats() {
        return new Stats(
                replyCount,
                wrongReplyCount,
                connectionCount,
                lastReplyBeforeFault.or(() -> lastReplyAt),
                firstReplyAfterFault);
    }

    @Override
    public void close() {
        closed = true;
        thread.interrupt();
    }

    private void run() {
        try {
            while (!closed) {
                runConnection();
                Thread.sleep(INTERVAL_MILLIS);
            }
        } catch (InterruptedException e) {
            closed = true;
        }
    }

    private void runConnection() {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, ECHO_PORT), CONNECT_TIMEOUT_MILLIS);
            socket.setSoTimeout(REPLY_TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            var connectedAt = Instant.now();
            var in = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
            for (long sequence = 1; !closed; sequence++) {
                var line = "line " + sequence;
                socket.getOutputStream().write((line + "\n").getBytes(US_ASCII));
                var reply = in.readLine();
                if (reply == null) {
                    return;
                }
                recordReply(reply.equals(sequence + " " + line), sequence == 1, connectedAt);
                Thread.sleep(INTERVAL_MILLIS);
            }
        } catch (IOException e) {
            // Expected while the guest is down.
        } catch (InterruptedException e) {
            closed = true;
        }
    }

    private synchronized void recordReply(
            boolean isCorrect, boolean isFirstOnConnection, Instant connectedAt) {
        var now = Instant.now();
        replyCount++;
        wrongReplyCount += isCorrect ? 0 : 1;
        connectionCount += isFirstOnConnection ? 1 : 0;
        // The arrival time cannot show that the guest has recovered, because a reply sent before
        // the fault may arrive after the fault. Use the time at which the connection was opened.
        var connectedAfterFault = faultAt.isPresent() && connectedAt.isAfter(faultAt.get());
        if (connectedAfterFault && firstReplyAfterFault.isEmpty()) {
            firstReplyAfterFault = Optional.of(now);
            lastReplyBeforeFault = lastReplyAt;
        }
        lastReplyAt = Optional.of(now);
    }
}
