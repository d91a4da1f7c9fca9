package dev.belay.lab;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Somebody who holds one connection to a guest through everything that happens: asks, waits for the
 * reply, and asks again 20 ms after that. It never connects again, so that a lost connection shows.
 */
public final class SteadyClient implements AutoCloseable {
    /** Longer than any failover; a reply that takes longer is lost. */
    public static final Duration REPLY_TIMEOUT = Duration.ofSeconds(60);

    private static final Duration DEFAULT_INTERVAL = Duration.ofMillis(20);
    private static final int REPLIES_UNTIL_SETTLED = 20;

    private final GuestConnection connection;
    private final Duration interval;
    private final Thread thread;
    private volatile boolean closed;
    private volatile boolean finishing;

    private long replies;
    private long wrongReplies;
    private long longestWaitNanos;

    /** When the line was sent whose reply is awaited. */
    private OptionalLong sentAtNanos = OptionalLong.empty();

    private Optional<String> failure = Optional.empty();

    /**
     * Talks to the test guest.
     *
     * @throws LabException if nobody answers there
     */
    public SteadyClient(String address) {
        this(address, DEFAULT_INTERVAL);
    }

    /**
     * @param interval between a reply and the next line
     */
    SteadyClient(String address, Duration interval) {
        this(new InetSocketAddress(address, EchoConnection.PORT), interval);
    }

    SteadyClient(InetSocketAddress address, Duration interval) {
        this(connectEcho(address), interval);
    }

    /**
     * @param interval between a reply and the next question
     */
    public SteadyClient(GuestConnection connection, Duration interval) {
        this.connection = connection;
        this.interval = interval;
        thread = Thread.ofPlatform().daemon().name("steady client").start(this::run);
    }

    private static GuestConnection connectEcho(InetSocketAddress address) {
        try {
            return new EchoConnection(address);
        } catch (IOException e) {
            throw new LabException(
                    "cannot connect to the guest at " + address + ": " + e.getMessage(), e);
        }
    }

    /**
     * What was seen so far.
     *
     * @param wrongReplies replies that were not the next one expected
     * @param longestWait wait for a reply since the last {@link #resetLongestWait}, also one that goes on
     * @param failure why the connection ended, if it did
     */
    public record Stats(long replies, long wrongReplies, Duration longestWait, Optional<String> failure) {
        public boolean isErrorFree() {
            return wrongReplies == 0 && failure.isEmpty();
        }
    }

    public synchronized Stats stats() {
        var pendingNanos = sentAtNanos.isPresent() ? System.nanoTime() - sentAtNanos.getAsLong() : 0;
        return new Stats(replies, wrongReplies, Duration.ofNanos(Math.max(longestWaitNanos, pendingNanos)), failure);
    }

    /** What was seen after some more replies: whatever the client waits for now is over then. */
    public synchronized Stats awaitSettledStats() {
        var targetReplies = replies + REPLIES_UNTIL_SETTLED;
        while (replies < targetReplies && failure.isEmpty() && !closed) {
            try {
                wait();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new LabException("interrupted", e);
            }
        }
        return stats();
    }

    /** From now on the longest wait is counted anew. */
    public synchronized void resetLongestWait() {
        longestWaitNanos = 0;
    }

    /** Asks nothing more, and returns what was seen once the last reply is there. */
    public Stats finish() {
        finishing = true;
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
        return stats();
    }

    @Override
    public void close() {
        closed = true;
        try {
            connection.close();
        } catch (IOException e) {
            throw new LabException("cannot close the client connection", e);
        }
    }

    private void run() {
        try {
            for (long requestNumber = 1; !closed && !finishing; requestNumber++) {
                recordRequest();
                recordReply(connection.exchange(requestNumber));
                Thread.sleep(interval);
            }
        } catch (IOException e) {
            recordFailure(e.toString());
        } catch (InterruptedException e) {
            recordFailure("interrupted");
        }
    }

    private synchronized void recordRequest() {
        sentAtNanos = OptionalLong.of(System.nanoTime());
    }

    private synchronized void recordReply(boolean isCorrect) {
        replies++;
        wrongReplies += isCorrect ? 0 : 1;
        longestWaitNanos = Math.max(longestWaitNanos, System.nanoTime() - sentAtNanos.orElseThrow());
        sentAtNanos = OptionalLong.empty();
        notifyAll();
    }

    private synchronized void recordFailure(String reason) {
        sentAtNanos = OptionalLong.empty();
        if (!closed) {
            failure = Optional.of(reason);
        }
        notifyAll();
    }
}
