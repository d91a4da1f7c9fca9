package dev.belay.decision.server;

import dev.belay.decision.Evidence;
import dev.belay.decision.Proof;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * One node's observations of a server, and the verdict on whether that server has failed. This is
 * evidence, not proof: a firewall that rejects connections looks like a dead process. The verdict
 * allows fencing, but the server's VMs count as stopped only once there is a {@link Proof}.
 *
 * @param everUp whether this node has seen the server as a cluster member
 * @param missing when its heartbeats stopped or it left the cluster; empty while heartbeats arrive
 * @param back when the missing server's process first responded again after an outage. It is alive
 *     and rejoining, but may be in a crash loop
 * @param steady the last time the missing server's process had been responding for a long stretch.
 *     Such a process exits in order to rejoin, and its successor needs time to start
 * @param node the latest probes of the node process
 * @param replicas the latest probes of the server's VM watchdogs
 * @param away the most recent outage that has ended
 */
public record Presence(
        boolean everUp,
        Optional<Moment> missing,
        Optional<Duration> back,
        Optional<Duration> steady,
        Run node,
        Run replicas,
        Optional<Away> away) {
    /** After a long partition, nodes take up to two minutes to reconnect. */
    public static final Duration TOGETHER_AGAIN = Duration.ofSeconds(150);

    /** A shorter gap counts as a slow response, not an outage. */
    private static final Duration SLOW = Duration.ofMillis(500);

    /** Allows for slow responses from a process that has just started. */
    private static final Duration SETTLING = Duration.ofMillis(2500);

    /** A process that keeps responding for this long is not in a crash loop. */
    private static final Duration STEADY = Duration.ofSeconds(10);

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
     * @param since the observer's monotonic time
     * @param at the same moment in wall-clock time, for display only
     */
    public record Moment(Duration since, Instant at) {}

    /** Consecutive probes with the same result. */
    public record Run(ConnectResult result, Moment first, int times) {
        Run then(ConnectResult next, Moment now) {
            return next == result ? new Run(result, first, times + 1) : new Run(next, now, 1);
        }

        /** Whether a second probe has confirmed the result. */
        boolean isSure(ConnectResult wanted) {
            return result == wanted && times >= 2;
        }
    }

    /** An outage, in the observer's monotonic time. */
    public record Away(Duration since, Duration until) {
        /**
         * Whether this outage overlapped another server's, and ended so recently that the other
         * server may also be about to return.
         */
        private boolean isWith(Duration lost, Duration now, Duration together) {
            var lasted = until.minus(since);
            return until.compareTo(lost) >= 0
                    && !isOver(now, until, lasted.compareTo(together) < 0 ? lasted : together);
        }
    }

    /**
     * @param silent how long to wait for an unresponsive server after the failure detector fires
     * @param refused how long to tolerate refused connections while VMs may still be running, since
     *     a supervisor may restart the node process
     * @param absent how long a server may stay out of the cluster without a sign of life
     */
    public record Limits(Duration silent, Duration refused, Duration absent) {}

    public sealed interface Verdict {
        record Fine() implements Verdict {}

        record Wait(String why) implements Verdict {}

        /**
         * @param dead whether the node process is dead, meaning that connections are refused
         */
        record Lost(String why, boolean dead) implements Verdict {}
    }

    /** The initial state, with no observations. */
    public static Presence unseen(Moment now) {
        var nothing = new Run(ConnectResult.SILENT, now, 0);
        return new Presence(
                false,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                nothing,
                nothing,
                Optional.empty());
    }

    /** A previous coordinator saw the server fail, so its successor need not have seen it up. */
    public Presence seenByOthers() {
        return new Presence(true, missing, back, steady, node, replicas, away);
    }

    /**
     * @param come whether the server is a cluster member and its heartbeats are arriving
     */
    public Presence heartbeats(boolean come, Moment now) {
        return come
                ? new Presence(
                        true,
                        Optional.empty(),
                        Optional.empty(),
                        Optional.empty(),
                        node,
                        replicas,
                        wasAway(now.since()))
                : new Presence(
                        everUp,
                        missing.isPresent() ? missing : Optional.of(now),
                        back,
                        steady,
                        node,
                        replicas,
                        away);
    }

    public Presence connectTried(ConnectResult atNode, ConnectResult atReplicas, Moment now) {
        boolean isBack =
                back.isEmpty()
                        && atNode == ConnectResult.ANSWERED
                        && missing.isPresent()
                        && node.result() != ConnectResult.ANSWERED
                        && isOver(now.since(), node.first().since(), SLOW);
        return new Presence(
                everUp,
                missing,
                isBack ? Optional.of(now.since()) : back,
                atNode == ConnectResult.ANSWERED && isSteady(now.since())
                        ? Optional.of(now.since())
                        : steady,
                node.then(atNode, now),
                replicas.then(atReplicas, now),
                away);
    }

    /**
     * Whether a missing server's process has been responding for a long stretch. This stops
     * counting after {@link #TOGETHER_AGAIN}, so a server that never joins is eventually declared
     * failed.
     */
    private boolean isSteady(Duration now) {
        return node.result() == ConnectResult.ANSWERED
                && isOver(now, node.first().since(), STEADY)
                && missing.filter(gone -> !isOver(now, gone.since(), TOGETHER_AGAIN)).isPresent();
    }

    /** The most recent outage, including the current one if it has just ended. */
    private Optional<Away> wasAway(Duration now) {
        return missing.filter(_ -> back.isPresent() || node.result() != ConnectResult.ANSWERED)
                .map(since -> new Away(since.since(), back.orElse(now)))
                .or(() -> away);
    }

    /**
     * @param hasVms whether the cluster log lists VMs on the server; without any, there is no hurry
     */
    public Verdict judge(Duration now, boolean hasVms, Limits limits) {
        if (everUp && hasVms && isEmptied()) {
            return new Verdict.Lost("no Belay processes are left", true);
        }
        if (missing.isEmpty()) {
            return new Verdict.Fine();
        }
        var gone = missing.get().since();
        var absent = later(back.orElse(gone), steady.orElse(gone));
        var same = later(gone, node.first().since());
        return switch (node.result()) {
            // Its VMs still have a lease. WithoutLease detects a server without one sooner.
            case ANSWERED ->
                    verdict(
                            isOver(now, same, TOGETHER_AGAIN),
                            "node process responds but has not joined the cluster",
                            false);
            case REFUSED ->
                    verdict(
                            isOver(now, absent, later(limits.absent(), limits.refused()))
                                    || (everUp
                                            && isOver(now, node.first().since(), limits.refused())),
                            "node process exited and has not restarted",
                            true);
            case SILENT ->
                    verdict(
                            isOver(now, absent, limits.absent())
                                    || (everUp
                                            && isOver(
                                                    now,
                                                    same,
                                                    back.isPresent() ? SETTLING : limits.silent())),
                            "not responding",
                            false);
        };
    }

    private static Verdict verdict(boolean isLost, String why, boolean dead) {
        return isLost ? new Verdict.Lost(why, dead) : new Verdict.Wait(why);
    }

    /**
     * When this server started counting as unresponsive (safety.md 16), or empty if it does not.
     */
    public Optional<Duration> missedSince() {
        if (missing.isPresent() && node.result() != ConnectResult.ANSWERED) {
            return missing.map(Moment::since);
        }
        return isEmptied() ? Optional.of(node.first().since()) : Optional.empty();
    }

    /**
     * Whether this server disappeared at about the same time as another that is still down. A
     * server that has just returned also counts, because servers do not all reconnect at the same
     * moment after a network failure.
     *
     * @param lost when the other server stopped responding
     * @param together the maximum gap between their disappearances, and between their returns
     */
    boolean vanishedWith(Duration lost, Duration now, Duration together) {
        var last = back.isPresent() ? wasAway(now) : away;
        return missedSince()
                .or(() -> last.filter(time -> time.isWith(lost, now, together)).map(Away::since))
                .filter(since -> since.minus(lost).abs().compareTo(together) <= 0)
                .isPresent();
    }

    /** Whether the node process and everything it started are gone. */
    private boolean isEmptied() {
        return node.isSure(ConnectResult.REFUSED) && replicas.isSure(ConnectResult.REFUSED);
    }

    private static boolean isOver(Duration now, Duration since, Duration limit) {
        return now.minus(since).compareTo(limit) > 0;
    }

    private static Duration later(Duration a, Duration b) {
        return a.compareTo(b) > 0 ? a : b;
    }

    /** How long the server has been silent. Probes notice this before the failure detector. */
    public Duration silentFor(Duration now) {
        return missing.isPresent() && node.result() == ConnectResult.SILENT
                ? now.minus(node.first().since())
                : Duration.ZERO;
    }

    /** Describes the observations for the failover timeline. */
    public List<Evidence> evidence(ServerName server, String where) {
        var seen = new ArrayList<Evidence>();
        missing.ifPresent(moment ->
                seen.add(
                        new Evidence(
                                moment.at(),
                                where,
                                everUp
                                        ? "no heartbeats from " + server
                                        : server + " is not in the cluster")));
        if (node.times() == 0) {
            return seen;
        }
        seen.add(new Evidence(node.first().at(), where, nodeInWords(server)));
        if (node.result() == ConnectResult.REFUSED) {
            seen.add(new Evidence(replicas.first().at(), where, replicasInWords(server)));
        }
        seen.sort(java.util.Comparator.comparing(Evidence::at));
        return seen;
    }

    private String nodeInWords(ServerName server) {
        return switch (node.result()) {
            case ANSWERED ->
                    "node process on " + server + " responds but has not joined the cluster";
            case REFUSED ->
                    "connection to %s refused: the node process is not running".formatted(server);
            case SILENT -> "no response from the node process on " + server;
        };
    }

    private String replicasInWords(ServerName server) {
        return switch (replicas.result()) {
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
