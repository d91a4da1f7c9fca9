package dev.belay.lab;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Optional;

/**
 * Uses a guest as a client does: sends a line every 50 ms, expects it back with its number on the
 * connection in front, and connects again when that fails. Notes when replies came.
 */
public final class EchoClient implements AutoCloseable {
    private static final int PORT = 7;
    private static final int CONNECT_TIMEOUT_MILLIS = 250;
    private static final int REPLY_TIMEOUT_MILLIS = 500;
    private static final int INTERVAL_MILLIS = 50;

    private final String address;
    private final Thread thread;
    private volatile boolean closed;

    private long replies;
    private long wrongReplies;
    private long connections;
    private Optional<Instant> lastReplyAt = Optional.empty();
    private Optional<Instant> faultAt = Optional.empty();
    private Optional<Instant> lastReplyBeforeFault = Optional.empty();
    private Optional<Instant> firstReplyAfterFault = Optional.empty();

    public EchoClient(String address) {
        this.address = address;
        this.thread = Thread.ofPlatform().daemon().name("echo client").unstarted(this::run);
    }

    /**
     * What was seen so far.
     *
     * @param wrongReplies replies that were not the line sent
     * @param firstReplyAfterFault the first reply on a connection made after {@link #faultAt}
     * @param lastReplyBeforeFault the last reply on an earlier one
     */
    public record Stats(
            long replies,
            long wrongReplies,
            long connections,
            Optional<Instant> lastReplyBeforeFault,
            Optional<Instant> firstReplyAfterFault) {}

    public void start() {
        thread.start();
    }

    /** From now on the first reply on a new connection is looked for. */
    public synchronized void markFault(Instant at) {
        faultAt = Optional.of(at);
    }

    public synchronized Stats stats() {
        return new Stats(
                replies, wrongReplies, connections, lastReplyBeforeFault.or(() -> lastReplyAt), firstReplyAfterFault);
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
            socket.connect(new InetSocketAddress(address, PORT), CONNECT_TIMEOUT_MILLIS);
            socket.setSoTimeout(REPLY_TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            var connectedAt = Instant.now();
            var in =
                    new BufferedReader(
                            new InputStreamReader(
                                    socket.getInputStream(), StandardCharsets.US_ASCII));
            for (long sequence = 1; !closed; sequence++) {
                var line = "line " + sequence;
                socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
                var reply = in.readLine();
                if (reply == null) {
                    return;
                }
                recordReply(reply.equals(sequence + " " + line), sequence == 1, connectedAt);
                Thread.sleep(INTERVAL_MILLIS);
            }
        } catch (IOException e) {
            // Nobody is there at the moment, and that is what is measured.
        } catch (InterruptedException e) {
            closed = true;
        }
    }

    private synchronized void recordReply(boolean isCorrect, boolean isNewConnection, Instant connectedAt) {
        var now = Instant.now();
        replies++;
        wrongReplies += isCorrect ? 0 : 1;
        connections += isNewConnection ? 1 : 0;
        // A reply that was still on its way when the power went is not the new guest's.
        var isAfterFault = faultAt.isPresent() && connectedAt.isAfter(faultAt.get());
        if (isAfterFault && firstReplyAfterFault.isEmpty()) {
            firstReplyAfterFault = Optional.of(now);
            lastReplyBeforeFault = lastReplyAt;
        }
        lastReplyAt = Optional.of(now);
    }
}
