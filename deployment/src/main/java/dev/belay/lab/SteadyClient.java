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
    public static final Duration LONGEST_WAIT = Duration.ofSeconds(60);

    private static final Duration PAUSE = Duration.ofMillis(20);
    private static final int MORE_REPLIES = 20;

    private final Conversation conversation;
    private final Duration pause;
    private final Thread thread;
    private volatile boolean closed;
    private volatile boolean isLast;

    private long replies;
    private long wrong;
    private long longestNanos;

    /** When the line was sent whose reply is awaited. */
    private OptionalLong asked = OptionalLong.empty();

    private Optional<String> broken = Optional.empty();

    /**
     * Talks to the test guest.
     *
     * @throws LabException if nobody answers there
     */
    public SteadyClient(String address) {
        this(address, PAUSE);
    }

    /**
     * @param pause between a reply and the next line
     */
    SteadyClient(String address, Duration pause) {
        this(new InetSocketAddress(address, Echo.PORT), pause);
    }

    SteadyClient(InetSocketAddress address, Duration pause) {
        this(echo(address), pause);
    }

    /**
     * @param pause between a reply and the next question
     */
    public SteadyClient(Conversation conversation, Duration pause) {
        this.conversation = conversation;
        this.pause = pause;
        thread = Thread.ofPlatform().daemon().name("steady client").start(this::run);
    }

    private static Conversation echo(InetSocketAddress address) {
        try {
            return new Echo(address);
        } catch (IOException e) {
            throw new LabException(
                    "cannot connect to the guest at " + address + ": " + e.getMessage(), e);
        }
    }

    /**
     * What was seen so far.
     *
     * @param wrong replies that were not the next one expected
     * @param longest wait for a reply since the last {@link #forget}, also one that goes on
     * @param broken why the connection ended, if it did
     */
    public record Seen(long replies, long wrong, Duration longest, Optional<String> broken) {
        public boolean isFlawless() {
            return wrong == 0 && broken.isEmpty();
        }
    }

    public synchronized Seen seen() {
        var waiting = asked.isPresent() ? System.nanoTime() - asked.getAsLong() : 0;
        return new Seen(replies, wrong, Duration.ofNanos(Math.max(longestNanos, waiting)), broken);
    }

    /** What was seen after some more replies: whatever the client waits for now is over then. */
    public synchronized Seen seenSoon() {
        var enough = replies + MORE_REPLIES;
        while (replies < enough && broken.isEmpty() && !closed) {
            try {
                wait();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new LabException("interrupted", e);
            }
        }
        return seen();
    }

    /** From now on the longest wait is counted anew. */
    public synchronized void forget() {
        longestNanos = 0;
    }

    /** Asks nothing more, and returns what was seen once the last reply is there. */
    public Seen finish() {
        isLast = true;
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
        return seen();
    }

    @Override
    public void close() {
        closed = true;
        try {
            conversation.close();
        } catch (IOException e) {
            throw new LabException("cannot close the client connection", e);
        }
    }

    private void run() {
        try {
            for (long number = 1; !closed && !isLast; number++) {
                ask();
                note(conversation.ask(number));
                Thread.sleep(pause);
            }
        } catch (IOException e) {
            end(e.toString());
        } catch (InterruptedException e) {
            end("interrupted");
        }
    }

    private synchronized void ask() {
        asked = OptionalLong.of(System.nanoTime());
    }

    private synchronized void note(boolean right) {
        replies++;
        wrong += right ? 0 : 1;
        longestNanos = Math.max(longestNanos, System.nanoTime() - asked.orElseThrow());
        asked = OptionalLong.empty();
        notifyAll();
    }

    private synchronized void end(String why) {
        asked = OptionalLong.empty();
        if (!closed) {
            broken = Optional.of(why);
        }
        notifyAll();
    }
}
