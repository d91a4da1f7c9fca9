package dev.belay.decision.server;

import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * One node's observations of a server, and the verdict on whether that server has failed. This is
 * evidence, not proof: a firewall that rejects connections looks like a dead process. The verdict
 * allows fencing, but the server's VMs count as stopped only once there is a {@link FencingProof}.
 *
 * @param everUp whether this node has seen the server as a cluster member
 * @param missingSince when its heartbeats stopped or it left the cluster; empty while heartbeats arrive
 * @param respondingAgainAt when the missing server's process first responded again after an outage. It is alive
 *     and rejoining, but may be in a crash loop
 * @param lastStableAt the last time the missing server's process had been responding for a long stretch.
 *     Such a process exits in order to rejoin, and its successor needs time to start
 * @param nodeProbes the latest probes of the node process
 * @param watchdogProbes the latest probes of the server's VM watchdogs
 * @param lastOutage the most recent outage that has ended
 */
public record ServerLiveness(
        boolean everUp,
        Optional<Moment> missingSince,
        Optional<Duration> respondingAgainAt,
        Optional<Duration> lastStableAt,
        ProbeStreak nodeProbes,
        ProbeStreak watchdogProbes,
        Optional<Outage> lastOutage) {
    /** After a long partition, nodes take up to two minutes to reconnect. */
    public static final Duration REJOIN_TIMEOUT = Duration.ofSeconds(150);

    /** A shorter gap counts as a slow response, not an outage. */
    private static final Duration MIN_OUTAGE = Duration.ofMillis(500);

    /** Allows for slow responses from a process that has just started. */
    private static final Duration STARTUP_GRACE = Duration.ofMillis(2500);

    /** A process that keeps responding for this long is not in a crash loop. */
    private static final Duration MIN_STABLE_UPTIME = Duration.ofSeconds(10);

    /** The outcome of a connection attempt. */
    public enum ConnectResult {
        /** A process accepted the connection and responded as expected. */
        ANSWERED,
        /** The remote kernel reports that no process is listening. */
        REFUSED,
        /** Timed out: a dead machine, a broken link, or a hung or overloaded process. */
        SILENT
    }

    /**
     * @param monotonic the observer's monotonic time
     * @param wallClock the same moment in wall-clock time, for display only
     */
    public record Moment(Duration monotonic, Instant wallClock) {}

    /** Consecutive probes with the same result. */
    public record ProbeStreak(ConnectResult result, Moment startedAt, int count) {
        ProbeStreak append(ConnectResult next, Moment now) {
            return next == result ? new ProbeStreak(result, startedAt, count + 1) : new ProbeStreak(next, now, 1);
        }

        /** Whether a second probe has confirmed the result. */
        boolean isConfirmed(ConnectResult expected) {
            return result == expected && count >= 2;
        }
    }

    /** An outage, in the observer's monotonic time. */
    public record Outage(Duration since, Duration until) {
        /**
         * Whether this outage overlapped another server's, and ended so recently that the other
         * server may also be about to return.
         */
        private boolean coincidesWith(Duration otherLostAt, Duration now, Duration window) {
            var duration = until.minus(since);
            return until.compareTo(otherLostAt) >= 0
                    && !hasElapsed(now, until, duration.compareTo(window) < 0 ? duration : window);
        }
    }

    /**
     * @param silent how long to wait for an unresponsive server after the failure detector fires
     * @param refused how long to tolerate refused connections while VMs may still be running, since
     *     a supervisor may restart the node process
     * @param absent how long a server may stay out of the cluster without a sign of life
     */
    public record Timeouts(Duration silent, Duration refused, Duration absent) {}

    public sealed interface Verdict {
        record Healthy() implements Verdict {}

        record Wait(String reason) implements Verdict {}

        /**
         * @param isProcessDead whether the node process is dead, meaning that connections are refused
         */
        record Lost(String reason, boolean isProcessDead) implements Verdict {}
    }

    /** The initial state, with no observations. */
    public static ServerLiveness initial(Moment now) {
        var noProbes = new ProbeStreak(ConnectResult.SILENT, now, 0);
        return new ServerLiveness(
                false,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                noProbes,
                noProbes,
                Optional.empty());
    }

    /** A previous coordinator saw the server fail, so its successor need not have seen it up. */
    public ServerLiveness withEverUp() {
        return new ServerLiveness(true, missingSince, respondingAgainAt, lastStableAt, nodeProbes, watchdogProbes, lastOutage);
    }

    /**
     * @param areArriving whether the server is a cluster member and its heartbeats are arriving
     */
    public ServerLiveness withHeartbeatStatus(boolean areArriving, Moment now) {
        return areArriving
                ? new ServerLiveness(
                        true,
                        Optional.empty(),
                        Optional.empty(),
                        Optional.empty(),
                        nodeProbes,
                        watchdogProbes,
                        latestOutage(now.monotonic()))
                : new ServerLiveness(
                        everUp,
                        missingSince.isPresent() ? missingSince : Optional.of(now),
                        respondingAgainAt,
                        lastStableAt,
                        nodeProbes,
                        watchdogProbes,
                        lastOutage);
    }

    public ServerLiveness withProbeResults(ConnectResult nodeResult, ConnectResult watchdogResult, Moment now) {
        boolean respondsAgain =
                respondingAgainAt.isEmpty()
                        && nodeResult == ConnectResult.ANSWERED
                        && missingSince.isPresent()
                        && nodeProbes.result() != ConnectResult.ANSWERED
                        && hasElapsed(now.monotonic(), nodeProbes.startedAt().monotonic(), MIN_OUTAGE);
        return new ServerLiveness(
                everUp,
                missingSince,
                respondsAgain ? Optional.of(now.monotonic()) : respondingAgainAt,
                nodeResult == ConnectResult.ANSWERED && isStable(now.monotonic())
                        ? Optional.of(now.monotonic())
                        : lastStableAt,
                nodeProbes.append(nodeResult, now),
                watchdogProbes.append(watchdogResult, now),
                lastOutage);
    }

    /**
     * Whether a missing server's process has been responding for a long stretch. This stops
     * counting after {@link #REJOIN_TIMEOUT}, so a server that never joins is eventually declared
     * failed.
     */
    private boolean isStable(Duration now) {
        return nodeProbes.result() == ConnectResult.ANSWERED
                && hasElapsed(now, nodeProbes.startedAt().monotonic(), MIN_STABLE_UPTIME)
                && missingSince.filter(start -> !hasElapsed(now, start.monotonic(), REJOIN_TIMEOUT)).isPresent();
    }

    /** The most recent outage, including the current one if it has just ended. */
    private Optional<Outage> latestOutage(Duration now) {
        return missingSince.filter(_ -> respondingAgainAt.isPresent() || nodeProbes.result() != ConnectResult.ANSWERED)
                .map(start -> new Outage(start.monotonic(), respondingAgainAt.orElse(now)))
                .or(() -> lastOutage);
    }

    /**
     * @param hasVms whether the cluster log lists VMs on the server; without any, there is no hurry
     */
    public Verdict evaluate(Duration now, boolean hasVms, Timeouts timeouts) {
        if (everUp && hasVms && haveAllProcessesExited()) {
            return new Verdict.Lost("no Belay processes are left", true);
        }
        if (missingSince.isEmpty()) {
            return new Verdict.Healthy();
        }
        var missingStart = missingSince.get().monotonic();
        var lastSignOfLife = max(respondingAgainAt.orElse(missingStart), lastStableAt.orElse(missingStart));
        var streakStart = max(missingStart, nodeProbes.startedAt().monotonic());
        return switch (nodeProbes.result()) {
            // Its VMs still have a lease. WithoutLease detects a server without one sooner.
            case ANSWERED ->
                    verdict(
                            hasElapsed(now, streakStart, REJOIN_TIMEOUT),
                            "node process responds but has not joined the cluster",
                            false);
            case REFUSED ->
                    verdict(
                            hasElapsed(now, lastSignOfLife, max(timeouts.absent(), timeouts.refused()))
                                    || (everUp
                                            && hasElapsed(now, nodeProbes.startedAt().monotonic(), timeouts.refused())),
                            "node process exited and has not restarted",
                            true);
            case SILENT ->
                    verdict(
                            hasElapsed(now, lastSignOfLife, timeouts.absent())
                                    || (everUp
                                            && hasElapsed(
                                                    now,
                                                    streakStart,
                                                    respondingAgainAt.isPresent() ? STARTUP_GRACE : timeouts.silent())),
                            "not responding",
                            false);
        };
    }

    private static Verdict verdict(boolean isLost, String reason, boolean isProcessDead) {
        return isLost ? new Verdict.Lost(reason, isProcessDead) : new Verdict.Wait(reason);
    }

    /**
     * When this server started counting as unresponsive (safety.md 16), or empty if it does not.
     */
    public Optional<Duration> unresponsiveSince() {
        if (missingSince.isPresent() && nodeProbes.result() != ConnectResult.ANSWERED) {
            return missingSince.map(Moment::monotonic);
        }
        return haveAllProcessesExited() ? Optional.of(nodeProbes.startedAt().monotonic()) : Optional.empty();
    }

    /**
     * Whether this server disappeared at about the same time as another that is still down. A
     * server that has just returned also counts, because servers do not all reconnect at the same
     * moment after a network failure.
     *
     * @param otherLostAt when the other server stopped responding
     * @param window the maximum gap between their disappearances, and between their returns
     */
    boolean vanishedWith(Duration otherLostAt, Duration now, Duration window) {
        var recentOutage = respondingAgainAt.isPresent() ? latestOutage(now) : lastOutage;
        return unresponsiveSince()
                .or(() -> recentOutage.filter(outage -> outage.coincidesWith(otherLostAt, now, window)).map(Outage::since))
                .filter(since -> since.minus(otherLostAt).abs().compareTo(window) <= 0)
                .isPresent();
    }

    /** Whether the node process and everything it started are gone. */
    private boolean haveAllProcessesExited() {
        return nodeProbes.isConfirmed(ConnectResult.REFUSED) && watchdogProbes.isConfirmed(ConnectResult.REFUSED);
    }

    private static boolean hasElapsed(Duration now, Duration since, Duration limit) {
        return now.minus(since).compareTo(limit) > 0;
    }

    private static Duration max(Duration a, Duration b) {
        return a.compareTo(b) > 0 ? a : b;
    }

    /** How long the server has been silent. Probes notice this before the failure detector. */
    public Duration silenceDuration(Duration now) {
        return missingSince.isPresent() && nodeProbes.result() == ConnectResult.SILENT
                ? now.minus(nodeProbes.startedAt().monotonic())
                : Duration.ZERO;
    }

    /** Describes the observations for the failover timeline. */
    public List<Evidence> evidence(ServerName server, String observer) {
        var observations = new ArrayList<Evidence>();
        missingSince.ifPresent(moment ->
                observations.add(
                        new Evidence(
                                moment.wallClock(),
                                observer,
                                everUp
                                        ? "no heartbeats from " + server
                                        : server + " is not in the cluster")));
        if (nodeProbes.count() == 0) {
            return observations;
        }
        observations.add(new Evidence(nodeProbes.startedAt().wallClock(), observer, describeNodeProbes(server)));
        if (nodeProbes.result() == ConnectResult.REFUSED) {
            observations.add(new Evidence(watchdogProbes.startedAt().wallClock(), observer, describeWatchdogProbes(server)));
        }
        observations.sort(java.util.Comparator.comparing(Evidence::at));
        return observations;
    }

    private String describeNodeProbes(ServerName server) {
        return switch (nodeProbes.result()) {
            case ANSWERED ->
                    "node process on " + server + " responds but has not joined the cluster";
            case REFUSED ->
                    "connection to %s refused: the node process is not running".formatted(server);
            case SILENT -> "no response from the node process on " + server;
        };
    }

    private String describeWatchdogProbes(ServerName server) {
        return switch (watchdogProbes.result()) {
            case ANSWERED ->
                    "VMs on "
                            + server
                            + " may still be running: their watchdogs accept connections";
            case REFUSED ->
                    "connection to the VM watchdogs on %s also refused: no Belay processes are left"
                            .formatted(server);
            case SILENT ->
                    "no response from the VM watchdogs on " + server + ": VMs may still be running";
        };
    }
}
