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
 * Slows down password guessing.
 *
 * <p>Failures are counted for each combination of user name and client address, so that an attacker
 * at one address cannot lock out a user at another. A second counter covers all failures from an
 * address, so that an attacker cannot keep the node busy by trying many names.
 */
final class LoginThrottle {
    private static final Logger LOG = LoggerFactory.getLogger(LoginThrottle.class);

    private static final int MAX_FAILURES_PER_USER = 5;

    /** Higher than the per-user limit, because several users may share an address. */
    private static final int MAX_FAILURES_PER_ADDRESS = 20;

    private static final Duration THROTTLE_DELAY = Duration.ofSeconds(10);
    private static final long FAILURE_EXPIRY_NANOS = Duration.ofHours(1).toNanos();

    /**
     * The minimum time between any two warnings, so that an attacker cannot flood the log by trying
     * many names.
     */
    private static final long WARNING_INTERVAL_NANOS = Duration.ofMinutes(1).toNanos();

    private static final int MAX_COUNTERS = 10_000;

    /** Ordered from least to most recently used. */
    private final Map<Key, FailureCount> failureCounts = new LinkedHashMap<>(16, 0.75f, true);

    private final LongSupplier nanoClock;
    private Optional<Long> lastWarningNanos = Optional.empty();

    /**
     * Identifies a failure counter. An empty name stands for all user names tried from the address.
     */
    private record Key(Optional<String> name, String address) {
        static List<Key> forAttempt(String name, String address) {
            return List.of(new Key(Optional.of(name), address), new Key(Optional.empty(), address));
        }

        int maxFailures() {
            return name.isPresent() ? MAX_FAILURES_PER_USER : MAX_FAILURES_PER_ADDRESS;
        }
    }

    private record FailureCount(int failures, long lastAttemptNanos) {}

    LoginThrottle(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /**
     * Counts an attempt as failed until {@link #onSuccess} is called, so that concurrent attempts
     * are also limited.
     *
     * @return how long the client must wait, or empty if this attempt may proceed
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
        keys.forEach(key ->
                failureCounts.put(
                        key, new FailureCount(currentCount(key, now).failures() + 1, now)));
        while (failureCounts.size() > MAX_COUNTERS) {
            failureCounts.remove(failureCounts.keySet().iterator().next());
        }
        return Optional.empty();
    }

    private FailureCount currentCount(Key key, long now) {
        return Optional.ofNullable(failureCounts.get(key))
                .filter(count -> now - count.lastAttemptNanos() < FAILURE_EXPIRY_NANOS)
                .orElse(new FailureCount(0, now));
    }

    /**
     * Removes an attempt from the failure counts, for example because its password was never
     * checked.
     */
    synchronized void cancelAttempt(String name, String address) {
        for (var key : Key.forAttempt(name, address)) {
            failureCounts.computeIfPresent(
                    key,
                    (_, count) ->
                            count.failures() > 1
                                    ? new FailureCount(
                                            count.failures() - 1, count.lastAttemptNanos())
                                    : null);
        }
    }

    synchronized void onSuccess(String name, String address) {
        cancelAttempt(name, address);
        failureCounts.remove(new Key(Optional.of(name), address));
    }

    /**
     * Logs a warning if this failure starts the throttling, at most once a minute.
     *
     * @param userExists whether the user exists. Unknown names are not logged, because they may be
     *     passwords typed into the wrong field.
     */
    synchronized void onFailure(String name, boolean userExists, String address) {
        long now = nanoClock.getAsLong();
        for (var key : Key.forAttempt(name, address)) {
            if (currentCount(key, now).failures() == key.maxFailures()
                    && lastWarningNanos
                            .filter(warnedAt -> now - warnedAt < WARNING_INTERVAL_NANOS)
                            .isEmpty()) {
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
