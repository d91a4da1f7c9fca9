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
 * What one node has seen of a server, and whether that makes the server lost. It weighs evidence,
 * and proves nothing: a firewall that rejects looks like a dead process. So its verdict lets Belay
 * fence, and what ran there counts as ended only with a {@link Proof}.
 *
 * @param everUp this node saw it as a member of the cluster
 * @param missing since when no heartbeats come from it, or it is no member; empty: they come
 * @param back when its process answered first after it had not for a while, and it was missing: it
 *     lives, and is on its way back. It may die again meanwhile, over and over
 * @param steady until when its process has answered for long, although it was missing. Such a
 *     process ends by itself to join anew, and the next one needs time to start
 * @param node the last tries to connect to the node's own process
 * @param replicas the last tries to connect to what the server runs
 * @param away the last time that it did not answer and then did again
 */
public record Presence(
        boolean everUp,
        Optional<Moment> missing,
        Optional<Duration> back,
        Optional<Duration> steady,
        Run node,
        Run replicas,
        Optional<Away> away) {
    /** Nodes that were cut off for long connect again after two minutes at most. */
    public static final Duration TOGETHER_AGAIN = Duration.ofSeconds(150);

    /** Who does not answer for a shorter time was slow, and not away. */
    private static final Duration SLOW = Duration.ofMillis(500);

    /** A process that has only just started is not yet as quick as it will be. */
    private static final Duration SETTLING = Duration.ofMillis(2500);

    /** A process that answers for so long is not one that dies at each start. */
    private static final Duration STEADY = Duration.ofSeconds(10);

    /** How an attempt to connect to a port ended. */
    public enum ConnectResult {
        /** A process is there and did its part. */
        ANSWERED,
        /** The machine's kernel says that nobody listens: no such process lives. */
        REFUSED,
        /** Nothing in time: a dead machine, a cut cable, a hung or an overloaded process. */
        SILENT
    }

    /**
     * @param since on the looker's own clock, which never jumps
     * @param at the same on the wall: told, never computed with
     */
    public record Moment(Duration since, Instant at) {}

    /** The same answer, several times in a row. */
    public record Run(ConnectResult result, Moment first, int times) {
        Run then(ConnectResult next, Moment now) {
            return next == result ? new Run(result, first, times + 1) : new Run(next, now, 1);
        }

        /** Seen, and seen again at a second look. */
        boolean isSure(ConnectResult wanted) {
            return result == wanted && times >= 2;
        }
    }

    /** Both on the looker's own clock. */
    public record Away(Duration since, Duration until) {
        /** While that one was lost, and so shortly ago that it, too, may be about to come back. */
        private boolean isWith(Duration lost, Duration now, Duration together) {
            var lasted = until.minus(since);
            return until.compareTo(lost) >= 0
                    && !isOver(now, until, lasted.compareTo(together) < 0 ? lasted : together);
        }
    }

    /**
     * @param silent how long a server that does not answer at all is waited for, beyond the failure
     *     detector
     * @param refused how long connections must be refused while something of it may live: a
     *     supervisor may bring its process back
     * @param absent how long a server may stay out of the cluster without an answer that it lives
     */
    public record Limits(Duration silent, Duration refused, Duration absent) {}

    public sealed interface Verdict {
        record Fine() implements Verdict {}

        record Wait(String why) implements Verdict {}

        /**
         * @param dead its process is: connections to it are refused
         */
        record Lost(String why, boolean dead) implements Verdict {}
    }

    /** Nothing seen yet. */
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

    /** An earlier decider saw it go: whoever takes over need not have seen it there. */
    public Presence seenByOthers() {
        return new Presence(true, missing, back, steady, node, replicas, away);
    }

    /**
     * @param come it is a member of the cluster, and its heartbeats arrive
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
     * Tells whether the process of a missing server has answered for long. That stops counting
     * after {@link #TOGETHER_AGAIN}, so that a server that never joins is lost in the end.
     */
    private boolean isSteady(Duration now) {
        return node.result() == ConnectResult.ANSWERED
                && isOver(now, node.first().since(), STEADY)
                && missing.filter(gone -> !isOver(now, gone.since(), TOGETHER_AGAIN)).isPresent();
    }

    /** The last time, the present one included if it is over by now. */
    private Optional<Away> wasAway(Duration now) {
        return missing.filter(_ -> back.isPresent() || node.result() != ConnectResult.ANSWERED)
                .map(since -> new Away(since.since(), back.orElse(now)))
                .or(() -> away);
    }

    /**
     * @param hasVms the journal knows of VMs there; without, there is nothing to hurry for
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
            // What runs there has its lease: who has none is lost sooner, for that.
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
     * Since when this server counts among those that do not answer (safety.md 16); empty: it does
     * not.
     */
    public Optional<Duration> missedSince() {
        if (missing.isPresent() && node.result() != ConnectResult.ANSWERED) {
            return missing.map(Moment::since);
        }
        return isEmptied() ? Optional.of(node.first().since()) : Optional.empty();
    }

    /**
     * Whether it went at about the same time as one that is still lost. Who has just come back did,
     * too: a network that is mended does not bring all of them back in one moment.
     *
     * @param lost since when that one does not answer
     * @param together how far apart they may have gone, and may come back
     */
    boolean vanishedWith(Duration lost, Duration now, Duration together) {
        var last = back.isPresent() ? wasAway(now) : away;
        return missedSince()
                .or(() -> last.filter(time -> time.isWith(lost, now, together)).map(Away::since))
                .filter(since -> since.minus(lost).abs().compareTo(together) <= 0)
                .isPresent();
    }

    /** Neither the node's process nor anything that it started is there. */
    private boolean isEmptied() {
        return node.isSure(ConnectResult.REFUSED) && replicas.isSure(ConnectResult.REFUSED);
    }

    private static boolean isOver(Duration now, Duration since, Duration limit) {
        return now.minus(since).compareTo(limit) > 0;
    }

    private static Duration later(Duration a, Duration b) {
        return a.compareTo(b) > 0 ? a : b;
    }

    /** How long nothing at all has been heard of it: its silence is noticed before it is missed. */
    public Duration silentFor(Duration now) {
        return missing.isPresent() && node.result() == ConnectResult.SILENT
                ? now.minus(node.first().since())
                : Duration.ZERO;
    }

    /** What was seen, in words, for the report. */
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
            case ANSWERED -> "node process on " + server + " responds but has not joined the cluster";
            case REFUSED ->
                    "connection to %s refused: the node process is not running"
                            .formatted(server);
            case SILENT -> "no response from the node process on " + server;
        };
    }

    private String replicasInWords(ServerName server) {
        return switch (replicas.result()) {
            case ANSWERED -> "VMs on " + server + " may still be running: their watchdogs accept connections";
            case REFUSED ->
                    "connection to the VM watchdogs on %s also refused: no Belay processes are left"
                            .formatted(server);
            case SILENT -> "no response from the VM watchdogs on " + server + ": VMs may still be running";
        };
    }
}
