package dev.belay.lab;

import dev.belay.os.Threads;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Measures a guest's outages by sending one request at a time over a single connection. The client
 * never reconnects, because that would hide a lost connection.
 */
public final class SteadyClient implements AutoCloseable {
    /** Exceeds the duration of any failover. */
    public static final Duration REPLY_TIMEOUT = Duration.ofSeconds(60);

    private static final Duration DEFAULT_INTERVAL = Duration.ofMillis(20);
    private static final int EXTRA_REPLIES_TO_AWAIT = 20;

    private final GuestConnection connection;
    private final Duration interval;
    private final Thread thread;
    private volatile boolean closed;
    private volatile boolean finishing;

    private long replyCount;
    private long wrongReplyCount;
    private long longestWaitNanos;

    private OptionalLong sentAtNanos = OptionalLong.empty();

    private Optional<String> failure = Optional.empty();

    /**
     * Connects to the test guest's echo service.
     *
     * @throws LabException if the connection fails
     */
    public SteadyClient(String address) {
        this(address, DEFAULT_INTERVAL);
    }

    SteadyClient(String address, Duration interval) {
        this(new InetSocketAddress(address, EchoConnection.PORT), interval);
    }

    SteadyClient(InetSocketAddress address, Duration interval) {
        this(connectEcho(address), interval);
    }

    /**
     * Starts sending requests.
     *
     * @param interval the delay between a reply and the next request
     */
    public SteadyClient(GuestConnection connection, Duration interval) {
        this.connection = connection;
        this.interval = interval;
        thread = Threads.daemon("steady client").start(this::run);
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
     * The results so far.
     *
     * @param longestWait the longest wait for a reply since {@link #resetLongestWait}, including
     *     the current wait
     * @param failure why the connection ended, if it did
     */
    public record Stats(
            long replyCount, long wrongReplyCount, Duration longestWait, Optional<String> failure) {
        public boolean isErrorFree() {
            return wrongReplyCount == 0 && failure.isEmpty();
        }
    }

    public synchronized Stats stats() {
        var pendingNanos =
                sentAtNanos.isPresent() ? System.nanoTime() - sentAtNanos.getAsLong() : 0;
        return new Stats(
                replyCount,
                wrongReplyCount,
                Duration.ofNanos(Math.max(longestWaitNanos, pendingNanos)),
                failure);
    }

    /**
     * Waits for several more replies, so that the result covers the whole of any current outage.
     */
    public synchronized Stats awaitMoreReplies() {
        var targetCount = replyCount + EXTRA_REPLIES_TO_AWAIT;
        while (replyCount < targetCount && failure.isEmpty() && !closed) {
            try {
                wait();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new LabException("interrupted", e);
            }
        }
        return stats();
    }

    public synchronized void resetLongestWait() {
        longestWaitNanos = 0;
    }

    /** Stops sending, waits for the last reply and returns the results. */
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
                recordReply(connection.sendAndCheckReply(requestNumber));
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
        replyCount++;
        wrongReplyCount += isCorrect ? 0 : 1;
        longestWaitNanos =
                Math.max(longestWaitNanos, System.nanoTime() - sentAtNanos.orElseThrow());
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
