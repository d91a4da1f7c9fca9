package dev.belay.feature.access;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Slows down whoever guesses passwords. It counts for a name and an address together, so that
 * nobody locks out somebody else; and for the address alone, so that nobody keeps the node busy
 * with ever new names.
 */
final class LoginThrottle {
    private static final Logger LOG = LoggerFactory.getLogger(LoginThrottle.class);

    /** People mistype. */
    private static final int FREE = 5;

    /** Several people may sit behind one address. */
    private static final int FREE_FOR_ALL_NAMES = 20;

    private static final Duration PAUSE = Duration.ofSeconds(10);
    private static final long FORGOTTEN = Duration.ofHours(1).toNanos();

    /** Somebody who guesses with ever new names fills the log no faster than with one. */
    private static final long TOLD = Duration.ofMinutes(1).toNanos();

    private static final int MOST = 10_000;

    /** The longest untouched one first. */
    private final Map<Guesser, Count> counts = new LinkedHashMap<>(16, 0.75f, true);

    private final LongSupplier nanos;
    private Optional<Long> toldAt = Optional.empty();

    /**
     * @param name empty: whichever they try
     */
    private record Guesser(Optional<String> name, String address) {
        static List<Guesser> both(String name, String address) {
            return List.of(
                    new Guesser(Optional.of(name), address),
                    new Guesser(Optional.empty(), address));
        }

        int free() {
            return name.isPresent() ? FREE : FREE_FOR_ALL_NAMES;
        }
    }

    /**
     * @param last when the last try began
     */
    private record Count(int wrong, long last) {}

    /**
     * @param nanos a clock that never jumps
     */
    LoginThrottle(LongSupplier nanos) {
        this.nanos = nanos;
    }

    /**
     * Counts a try as a wrong one until {@link #right} says otherwise, so that many at once count,
     * too.
     *
     * @return how long to wait before a try is taken up; empty: this one is
     */
    synchronized Optional<Duration> begin(String name, String address) {
        long now = nanos.getAsLong();
        var both = Guesser.both(name, address);
        for (var who : both) {
            var before = count(who, now);
            var since = Duration.ofNanos(now - before.last());
            if (before.wrong() >= who.free() && since.compareTo(PAUSE) < 0) {
                return Optional.of(PAUSE.minus(since));
            }
        }
        both.forEach(who -> counts.put(who, new Count(count(who, now).wrong() + 1, now)));
        while (counts.size() > MOST) {
            counts.remove(counts.keySet().iterator().next());
        }
        return Optional.empty();
    }

    private Count count(Guesser who, long now) {
        return Optional.ofNullable(counts.get(who))
                .filter(count -> now - count.last() < FORGOTTEN)
                .orElse(new Count(0, now));
    }

    /** The try was not taken up after all: its password was compared with none. */
    synchronized void withdraw(String name, String address) {
        for (var who : Guesser.both(name, address)) {
            counts.computeIfPresent(
                    who,
                    (_, count) ->
                            count.wrong() > 1 ? new Count(count.wrong() - 1, count.last()) : null);
        }
    }

    synchronized void right(String name, String address) {
        withdraw(name, address);
        counts.remove(new Guesser(Optional.of(name), address));
    }

    /**
     * Tells the log once that somebody guesses.
     *
     * @param isThere whether there is such a name. If not, it is not shown: people type their
     *     password in the wrong place, too
     */
    synchronized void wrong(String name, boolean isThere, String address) {
        long now = nanos.getAsLong();
        for (var who : Guesser.both(name, address)) {
            if (count(who, now).wrong() == who.free()
                    && toldAt.filter(at -> now - at < TOLD).isEmpty()) {
                toldAt = Optional.of(now);
                LOG.warn(
                        "{} failed logins for {} from {}: limiting to one attempt every {} s",
                        who.free(),
                        who.name()
                                .map(one -> isThere ? one : "an unknown user")
                                .orElse("multiple users"),
                        address,
                        PAUSE.toSeconds());
            }
        }
    }
}
