package dev.belay.qemu.pair;

import dev.belay.decision.cluster.Transfer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.function.Consumer;

/** How long a copy will still take, by what it did in the last seconds. Any thread. */
public final class CopyPace {
    /** Long enough for a pace, short enough to notice that what comes now is slower. */
    private static final Duration WINDOW = Duration.ofSeconds(20);

    private static final Duration SHORTEST = Duration.ofSeconds(2);
    private static final Duration STEP = Duration.ofMillis(250);

    private record Seen(Duration at, long done) {}

    private final Deque<Seen> seen = new ArrayDeque<>();
    private volatile Optional<Duration> left = Optional.empty();
    private volatile Transfer transfer = Transfer.of(0, 0);

    private final Consumer<Transfer> listener;

    public CopyPace() {
        this(_ -> {});
    }

    CopyPace(Consumer<Transfer> listener) {
        this.listener = listener;
    }

    /**
     * @param done bytes, of this part of it
     * @param remaining bytes, of all of it
     * @param now on a clock that never jumps
     */
    synchronized void copied(long done, long remaining, Duration now) {
        report(Transfer.of(done, done + remaining));
        if (!seen.isEmpty() && done < seen.getLast().done()) {
            // The next part: as fast as the one before until that is known.
            seen.clear();
        }
        if (seen.isEmpty() || now.minus(seen.getLast().at()).compareTo(STEP) >= 0) {
            seen.add(new Seen(now, done));
        }
        while (now.minus(seen.getFirst().at()).compareTo(WINDOW) > 0) {
            seen.removeFirst();
        }
        var first = seen.getFirst();
        var took = now.minus(first.at());
        if (took.compareTo(SHORTEST) >= 0) {
            var copied = done - first.done();
            left =
                    copied <= 0
                            ? Optional.empty()
                            : Optional.of(
                                    Duration.ofMillis(
                                            (long)
                                                    ((double) remaining
                                                            / copied
                                                            * took.toMillis())));
        }
    }

    void waitsFor(String jobs) {
        report(Transfer.queued(jobs));
    }

    private void report(Transfer now) {
        transfer = now;
        listener.accept(now);
    }

    public Transfer transfer() {
        return transfer;
    }

    /** Empty: not known yet, or it stands still. */
    public Optional<Duration> left() {
        return left;
    }
}
