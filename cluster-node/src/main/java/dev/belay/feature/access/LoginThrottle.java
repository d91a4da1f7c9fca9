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
    private static final int MAX_FAILURES_PER_USER = 5;

    /** Several people may sit behind one address. */
    private static final int MAX_FAILURES_PER_ADDRESS = 20;

    private static final Duration THROTTLE_DELAY = Duration.ofSeconds(10);
    private static final long FAILURE_EXPIRY_NANOS = Duration.ofHours(1).toNanos();

    /** Somebody who guesses with ever new names fills the log no faster than with one. */
    private static final long WARNING_INTERVAL_NANOS = Duration.ofMinutes(1).toNanos();

    private static final int MAX_ENTRIES = 10_000;

    /** The longest untouched one first. */
    private final Map<Key, FailureCount> counts = new LinkedHashMap<>(16, 0.75f, true);

    private final LongSupplier nanoClock;
    private Optional<Long> lastWarningNanos = Optional.empty();

    /**
     * @param name empty: whichever they try
     */
    private record Key(Optional<String> name, String address) {
        static List<Key> forAttempt(String name, String address) {
            return List.of(
                    new Key(Optional.of(name), address),
                    new Key(Optional.empty(), address));
        }

        int maxFailures() {
            return name.isPresent() ? MAX_FAILURES_PER_USER : MAX_FAILURES_PER_ADDRESS;
        }
    }

    /**
     * @param lastAttemptNanos when the last try began
     */
    private record FailureCount(int failures, long lastAttemptNanos) {}

    /**
     * @param nanoClock a clock that never jumps
     */
    LoginThrottle(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /**
     * Counts a try as a wrong one until {@link #onSuccess} says otherwise, so that many at once count,
     * too.
     *
     * @return how long to wait before a try is taken up; empty: this one is
     */
    synchronized Optional<Duration> beginAttempt(String name, String address) {
        long now = nanoClock.getAsLong();
        var keys = Key.forAttempt(name, address);
        for (var key : keys) {
            var previous = currentCount(key, now);
            var elapsed = Duration.ofNanos(now - previous.lastAttemptNanos());
            if (previous.failures() >= key.maxFailures() && elapsed.compareTo(THROTTLE_DELAY) < 0) {
                return Optional.of(THROTTLE_DELAY.minus(elapsed));
            }
        }
        keys.forEach(key -> counts.put(key, new FailureCount(currentCount(key, now).failures() + 1, now)));
        while (counts.size() > MAX_ENTRIES) {
            counts.remove(counts.keySet().iterator().next());
        }
        return Optional.empty();
    }

    private FailureCount currentCount(Key key, long now) {
        return Optional.ofNullable(counts.get(key))
                .filter(count -> now - count.lastAttemptNanos() < FAILURE_EXPIRY_NANOS)
                .orElse(new FailureCount(0, now));
    }

    /** The try was not taken up after all: its password was compared with none. */
    synchronized void cancelAttempt(String name, String address) {
        for (var key : Key.forAttempt(name, address)) {
            counts.computeIfPresent(
                    key,
                    (_, count) ->
                            count.failures() > 1 ? new FailureCount(count.failures() - 1, count.lastAttemptNanos()) : null);
        }
    }

    synchronized void onSuccess(String name, String address) {
        cancelAttempt(name, address);
        counts.remove(new Key(Optional.of(name), address));
    }

    /**
     * Tells the log once that somebody guesses.
     *
     * @param userExists whether there is such a name. If not, it is not shown: people type their
     *     password in the wrong place, too
     */
    synchronized void onFailure(String name, boolean userExists, String address) {
        long now = nanoClock.getAsLong();
        for (var key : Key.forAttempt(name, address)) {
            if (currentCount(key, now).failures() == key.maxFailures()
                    && lastWarningNanos.filter(warnedAt -> now - warnedAt < WARNING_INTERVAL_NANOS).isEmpty()) {
                lastWarningNanos = Optional.of(now);
                LOG.warn(
                        "{} failed logins for {} from {}: limiting to one attempt every {} s",
                        key.maxFailures(),
                        key.name()
                                .map(userName -> userExists ? userName : "an unknown user")
                                .orElse("multiple users"),
                        address,
                        THROTTLE_DELAY.toSeconds());
            }
        }
    }
}
