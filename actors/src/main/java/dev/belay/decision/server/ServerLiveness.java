package dev.belay.decision.server;

import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * One node's observations of a server, and the verdict on whether that server has failed. The
 * observations are heartbeats and connection probes. They are evidence, not proof: a firewall that
 * rejects connections looks like a dead process. The verdict allows fencing, but the server's VMs
 * count as stopped only once there is a {@link FencingProof}.
 *
 * @param wasEverUp whether this node has seen the server as a cluster member
 * @param missingSince when the server's heartbeats stopped or it left the cluster; empty while
 *     heartbeats arrive
 * @param respondingAgainAt when the missing server's node process first answered a probe again. The
 *     process is rejoining, but may be in a crash loop
 * @param lastStableAt when the missing server's node process last answered a probe, provided that
 *     it had been responding for {@link #MIN_STABLE_UPTIME}. Timeouts count from this time. That
 *     gives a stable process time to restart, which may be necessary for rejoining
 * @param nodeProbes the latest probes of the node process
 * @param watchdogProbes the latest probes of the watchdog processes that supervise the server's VMs
 * @param lastOutage the most recent outage that has ended
 */
public record ServerLiveness(
        boolean wasEverUp,
        Optional<Moment> missingSince,
        Optional<Duration> respondingAgainAt,
        Optional<Duration> lastStableAt,
        ProbeStreak nodeProbes,
        ProbeStreak watchdogProbes,
        Optional<Outage> lastOutage) {
    /** After a long partition, nodes take up to two minutes to reconnect. */
    public static final Duration REJOIN_TIMEOUT = Duration.ofSeconds(150);

    /** If probes go unanswered for less time than this, the server counts as slow, not as down. */
    private static final Duration MIN_OUTAGE = Duration.ofMillis(500);

    /** Allows for slow responses from a process that has just started. */
    private static final Duration STARTUP_GRACE = Duration.ofMillis(2500);

    /** A process that keeps responding for this long is not in a crash loop. */
    private static final Duration MIN_STABLE_UPTIME = Duration.ofSeconds(10);

    public enum ConnectResult {
        /** A process accepted the connection and responded as expected. */
        RESPONDED,
        /** The remote kernel reports that no process is listening. */
        REFUSED,
        /** Timed out: a dead machine, a broken link, or a hung or overloaded process. */
        NO_RESPONSE
    }

    /** A point in time on the observer's clocks. The wall-clock time is for display only. */
    public record Moment(Duration monotonic, Instant wallClock) {}

    /** Consecutive probes with the same result. */
    public record ProbeStreak(ConnectResult result, Moment startedAt, int count) {
        ProbeStreak append(ConnectResult next, Moment now) {
            return next == result
                    ? new ProbeStreak(result, startedAt, count + 1)
                    : new ProbeStreak(next, now, 1);
        }

        /** Returns whether at least two consecutive probes had the expected result. */
        boolean isConfirmed(ConnectResult expected) {
            return result == expected && count >= 2;
        }
    }

    /** An outage, in the observer's monotonic time. */
    public record Outage(Duration since, Duration until) {
        /**
         * Returns whether this outage coincides with the ongoing outage of another server. The two
         * outages must overlap. This outage must also have ended so recently that the other server
         * may be about to return too.
         */
        private boolean coincidesWith(Duration otherLostAt, Duration now, Duration window) {
            var duration = until.minus(since);
            return until.compareTo(otherLostAt) >= 0
                    && !hasElapsed(now, until, duration.compareTo(window) < 0 ? duration : window);
        }
    }

    /**
     * The timeouts after which a server is declared lost.
     *
     * @param silenceTimeout how long probes may go unanswered after the heartbeats have stopped
     * @param refusalTimeout how long the node process may refuse connections while VMs might be
     *     running, or hang while their watchdogs respond. This gives the process time to recover
     * @param absenceTimeout how long a server may stay out of the cluster without a sign of life
     */
    public record Timeouts(
            Duration silenceTimeout, Duration refusalTimeout, Duration absenceTimeout) {}

    public sealed interface Verdict {
        record Healthy() implements Verdict {}

        record Wait(String reason) implements Verdict {}

        /** The node process counts as dead if connections to it are refused. */
        record Lost(String reason, boolean isProcessDead) implements Verdict {}
    }

    public static ServerLiveness initial(Moment now) {
        var noProbes = new ProbeStreak(ConnectResult.NO_RESPONSE, now, 0);
        return new ServerLiveness(
                false,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                noProbes,
                noProbes,
                Optional.empty());
    }

    /** Sets {@code wasEverUp}, for a server that failed before this node began monitoring it. */
    public ServerLiveness markedAsSeenUp() {
        return new ServerLiveness(
                true,
                missingSince,
                respondingAgainAt,
                lastStableAt,
                nodeProbes,
                watchdogProbes,
                lastOutage);
    }

    /** Records whether the server is a cluster member whose heartbeats are arriving. */
    public ServerLiveness withHeartbeatStatus(boolean heartbeatsArrive, Moment now) {
        return heartbeatsArrive
                ? new ServerLiveness(
                        true,
                        Optional.empty(),
                        Optional.empty(),
                        Optional.empty(),
                        nodeProbes,
                        watchdogProbes,
                        currentOrLastOutage(now.monotonic()))
                : new ServerLiveness(
                        wasEverUp,
                        missingSince.isPresent() ? missingSince : Optional.of(now),
                        respondingAgainAt,
                        lastStableAt,
                        nodeProbes,
                        watchdogProbes,
                        lastOutage);
    }

    public ServerLiveness withProbeResults(
            ConnectResult nodeResult, ConnectResult watchdogResult, Moment now) {
        boolean respondsAgain =
                respondingAgainAt.isEmpty()
                        && nodeResult == ConnectResult.RESPONDED
                        && missingSince.isPresent()
                        && nodeProbes.result() != ConnectResult.RESPONDED
                        && hasElapsed(
                                now.monotonic(), nodeProbes.startedAt().monotonic(), MIN_OUTAGE);
        return new ServerLiveness(
                wasEverUp,
                missingSince,
                respondsAgain ? Optional.of(now.monotonic()) : respondingAgainAt,
                nodeResult == ConnectResult.RESPONDED && isRespondingStably(now.monotonic())
                        ? Optional.of(now.monotonic())
                        : lastStableAt,
                nodeProbes.append(nodeResult, now),
                watchdogProbes.append(watchdogResult, now),
                lastOutage);
    }

    /**
     * Returns whether a missing server's process has been responding for {@link
     * #MIN_STABLE_UPTIME}. Always returns false once the server has been missing for {@link
     * #REJOIN_TIMEOUT}. Otherwise a server that responds but never joins could extend its timeouts
     * forever.
     */
    private boolean isRespondingStably(Duration now) {
        return nodeProbes.result() == ConnectResult.RESPONDED
                && hasElapsed(now, nodeProbes.startedAt().monotonic(), MIN_STABLE_UPTIME)
                && missingSince
                        .filter(start -> !hasElapsed(now, start.monotonic(), REJOIN_TIMEOUT))
                        .isPresent();
    }

    /**
     * Returns the outage that is ending now, or else the previous outage. Missing heartbeats are
     * not an outage if probes were answered throughout.
     */
    private Optional<Outage> currentOrLastOutage(Duration now) {
        return missingSince
                .filter(_ ->
                        respondingAgainAt.isPresent()
                                || nodeProbes.result() != ConnectResult.RESPONDED)
                .map(start -> new Outage(start.monotonic(), respondingAgainAt.orElse(now)))
                .or(() -> lastOutage);
    }

    /**
     * Decides whether the server has failed.
     *
     * @param hasVms whether the journal lists VMs on the server. Without VMs, the verdict is not
     *     urgent.
     */
    public Verdict evaluate(Duration now, boolean hasVms, Timeouts timeouts) {
        if (wasEverUp && hasVms && haveAllProcessesExited()) {
            return new Verdict.Lost("no Belay processes are left", true);
        }
        if (missingSince.isEmpty()) {
            return new Verdict.Healthy();
        }
        var missingStart = missingSince.get().monotonic();
        var lastSignOfLife =
                max(respondingAgainAt.orElse(missingStart), lastStableAt.orElse(missingStart));
        var streakStart = max(missingStart, nodeProbes.startedAt().monotonic());
        return switch (nodeProbes.result()) {
            // The long REJOIN_TIMEOUT does no harm while the server renews its lease, because the
            // lease keeps the server's VMs running. If the renewals stop, MissingLeaseDetector
            // reports the server before this timeout.
            case RESPONDED ->
                    lostIfTimedOut(
                            hasElapsed(now, streakStart, REJOIN_TIMEOUT),
                            "node process responds but has not joined the cluster",
                            false);
            case REFUSED ->
                    lostIfTimedOut(
                            isProcessOverdue(
                                    now,
                                    lastSignOfLife,
                                    nodeProbes.startedAt().monotonic(),
                                    timeouts),
                            "node process exited and has not restarted",
                            true);
            // A hung process gets as much time as a crashed one. The wait must end, because
            // watchdogs also respond on an otherwise unusable server (safety rule 13).
            case NO_RESPONSE -> {
                boolean mayRecover =
                        isOnlyNodeProcessHung()
                                && !isProcessOverdue(now, lastSignOfLife, streakStart, timeouts);
                yield lostIfTimedOut(
                        !mayRecover && isSilentTooLong(now, lastSignOfLife, streakStart, timeouts),
                        "not responding",
                        false);
            }
        };
    }

    private boolean isOnlyNodeProcessHung() {
        return nodeProbes.result() == ConnectResult.NO_RESPONSE
                && watchdogProbes.result() == ConnectResult.RESPONDED;
    }

    /** Returns whether a crashed or hung node process has used up its time to recover. */
    private boolean isProcessOverdue(
            Duration now, Duration lastSignOfLife, Duration failedAt, Timeouts timeouts) {
        var absenceLimit = max(timeouts.absenceTimeout(), timeouts.refusalTimeout());
        return hasElapsed(now, lastSignOfLife, absenceLimit)
                || (wasEverUp && hasElapsed(now, failedAt, timeouts.refusalTimeout()));
    }

    private boolean isSilentTooLong(
            Duration now, Duration lastSignOfLife, Duration silentSince, Timeouts timeouts) {
        var silenceLimit =
                respondingAgainAt.isPresent() ? STARTUP_GRACE : timeouts.silenceTimeout();
        return hasElapsed(now, lastSignOfLife, timeouts.absenceTimeout())
                || (wasEverUp && hasElapsed(now, silentSince, silenceLimit));
    }

    private static Verdict lostIfTimedOut(
            boolean hasTimedOut, String reason, boolean isProcessDead) {
        return hasTimedOut ? new Verdict.Lost(reason, isProcessDead) : new Verdict.Wait(reason);
    }

    /**
     * Returns when the server became unresponsive, or empty if it responds. The time is used to
     * detect that most servers vanished together (safety rule 16).
     */
    public Optional<Duration> unresponsiveSince() {
        if (missingSince.isPresent() && nodeProbes.result() != ConnectResult.RESPONDED) {
            return missingSince.map(Moment::monotonic);
        }
        return haveAllProcessesExited()
                ? Optional.of(nodeProbes.startedAt().monotonic())
                : Optional.empty();
    }

    /**
     * Returns whether this server vanished at about the same time as another server that is still
     * down. The result can be true even if this server has just returned, because servers reconnect
     * at different times after a network failure.
     *
     * @param window the maximum time between the starts of the two outages, and also between their
     *     ends
     */
    boolean vanishedAtAboutSameTime(Duration otherLostAt, Duration now, Duration window) {
        var recentOutage = respondingAgainAt.isPresent() ? currentOrLastOutage(now) : lastOutage;
        return unresponsiveSince()
                .or(() ->
                        recentOutage
                                .filter(outage -> outage.coincidesWith(otherLostAt, now, window))
                                .map(Outage::since))
                .filter(since -> since.minus(otherLostAt).abs().compareTo(window) <= 0)
                .isPresent();
    }

    private boolean haveAllProcessesExited() {
        return nodeProbes.isConfirmed(ConnectResult.REFUSED)
                && watchdogProbes.isConfirmed(ConnectResult.REFUSED);
    }

    private static boolean hasElapsed(Duration now, Duration since, Duration limit) {
        return now.minus(since).compareTo(limit) > 0;
    }

    private static Duration max(Duration a, Duration b) {
        return a.compareTo(b) > 0 ? a : b;
    }

    /**
     * Returns how long the server has been silent. This is measured from the first unanswered
     * probe, because probes detect silence sooner than heartbeats do. If the watchdogs went silent
     * later than the node process, it is measured from then.
     */
    public Duration silenceDuration(Duration now) {
        if (missingSince.isEmpty() || nodeProbes.result() != ConnectResult.NO_RESPONSE) {
            return Duration.ZERO;
        }
        var nodeSilentSince = nodeProbes.startedAt().monotonic();
        return now.minus(
                isOnlyNodeProcessHung()
                        ? nodeSilentSince
                        : max(nodeSilentSince, watchdogProbes.startedAt().monotonic()));
    }

    /** Describes the observations for the failover timeline. */
    public List<Evidence> evidence(ServerName server, String observer) {
        var observations = new ArrayList<Evidence>();
        missingSince.ifPresent(moment ->
                observations.add(
                        new Evidence(
                                moment.wallClock(),
                                observer,
                                wasEverUp
                                        ? "no heartbeats from " + server
                                        : server + " is not in the cluster")));
        if (nodeProbes.count() == 0) {
            return observations;
        }
        observations.add(
                new Evidence(
                        nodeProbes.startedAt().wallClock(), observer, describeNodeProbes(server)));
        if (nodeProbes.result() == ConnectResult.REFUSED || isOnlyNodeProcessHung()) {
            observations.add(
                    new Evidence(
                            watchdogProbes.startedAt().wallClock(),
                            observer,
                            describeWatchdogProbes(server)));
        }
        observations.sort(Comparator.comparing(Evidence::at));
        return observations;
    }

    private String describeNodeProbes(ServerName server) {
        return switch (nodeProbes.result()) {
            case RESPONDED ->
                    "node process on " + server + " responds but has not joined the cluster";
            case REFUSED ->
                    "connection to %s refused: the node process is not running".formatted(server);
            case NO_RESPONSE -> "no response from the node process on " + server;
        };
    }

    private String describeWatchdogProbes(ServerName server) {
        return switch (watchdogProbes.result()) {
            case RESPONDED ->
                    "VMs on "
                            + server
                            + " may still be running: their watchdogs accept connections";
            case REFUSED ->
                    "connection to the VM watchdogs on %s also refused: no Belay processes are left"
                            .formatted(server);
            case NO_RESPONSE ->
                    "no response from the VM watchdogs on " + server + ": VMs may still be running";
        };
    }
}
