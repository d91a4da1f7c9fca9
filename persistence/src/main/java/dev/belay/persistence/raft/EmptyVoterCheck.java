package dev.belay.persistence.raft;

import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.VoterTable.Participation;
import dev.belay.persistence.raft.VoterTable.Registration;
import dev.belay.persistence.raft.WireReader.MalformedException;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.GroupMismatchException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether a voter that starts with an empty folder may vote. If it took part before, it
 * forgot what it acknowledged: with its vote a voter that lacks such an entry could be elected, and
 * the entry would be lost. The others' copies know.
 *
 * <p>A copy knows only what is applied. After a start that can be less than what its voter stored:
 * the rest follows when there is a leader, and the others can elect one without this voter. Until
 * then such a copy can say that this voter took part, but not that it did not.
 *
 * <p>In a cluster that is being founded nobody's copy knows anything, and some voters may not be
 * there yet. Then it waits no longer than {@link #RESPONSE_TIMEOUT} for them.
 */
final class EmptyVoterCheck {
    private static final Logger LOG = LoggerFactory.getLogger(EmptyVoterCheck.class);
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    /** How much of what another voter stored is in its copy. */
    enum Completeness {
        /** The other voter never stored anything. */
        NOTHING_STORED,
        /** All that the other voter had stored when this one first asked, or later. */
        WHOLE,
        PARTIAL
    }

    /** What another voter says. */
    record PeerReport(Registration registration, Completeness completeness) {}

    private final JournalClient client;
    private final String voter;
    private final TimeMark startTime = TimeMark.now();
    private final Map<RaftPeerId, PeerReport> reports = new ConcurrentHashMap<>();

    /**
     * The least log end that each other voter has told. All that this voter acknowledged with it
     * lies before that end, as it happened before this start. The newest end is of no use: the log
     * of a busy cluster always ends a little after what is applied.
     */
    private final Map<RaftPeerId, Long> minLastLogIndexes = new ConcurrentHashMap<>();

    private boolean hasLoggedWait;
    private final CompletableFuture<Participation> result = new CompletableFuture<>();

    EmptyVoterCheck(JournalClient client, String voter) {
        this.client = client;
        this.voter = voter;
    }

    /** What part the voter had, as soon as enough of the others answered. */
    CompletableFuture<Participation> start() {
        client.otherVoters().forEach(this::query);
        poll();
        return result;
    }

    private void poll() {
        boolean timedOut = startTime.isOlderThan(RESPONSE_TIMEOUT);
        decide(client.voters().size(), reports.values(), timedOut).ifPresent(result::complete);
        if (!result.isDone()) {
            if (timedOut && !hasLoggedWait) {
                // This is usual while a cluster forms, and its machines are started one by one.
                LOG.info(
                        "Voter {} has an empty cluster log and is waiting for the other voters to confirm whether it has voted before. Responses so far: {}. Voters with unapplied entries need a leader before they can confirm",
                        voter,
                        reports.isEmpty() ? "none" : reports);
                hasLoggedWait = true;
            }
            client.schedule(POLL_INTERVAL, this::poll);
        }
    }

    /**
     * @param reports of the other voters, one each
     * @param timedOut whether those that did not answer had their time
     */
    static Optional<Participation> decide(
            int voterCount, Collection<PeerReport> reports, boolean timedOut) {
        int majority = voterCount / 2 + 1;
        // Each majority that this voter was in has one of so many others, whichever they are.
        int requiredReports = Math.min(voterCount - majority + 1, voterCount - 1);
        var participation =
                reports.stream()
                        .map(PeerReport::registration)
                        .max(Comparator.comparingLong(Registration::revision))
                        .orElse(Registration.UNREGISTERED)
                        .participation();
        if (count(reports, Completeness.NOTHING_STORED, Completeness.WHOLE) >= requiredReports) {
            return Optional.of(participation);
        }
        return timedOut && isSafeToGuess(participation, reports, majority)
                ? Optional.of(participation)
                : Optional.empty();
    }

    private static long count(Collection<PeerReport> reports, Completeness... levels) {
        var acceptedLevels = List.of(levels);
        return reports.stream().filter(report -> acceptedLevels.contains(report.completeness())).count();
    }

    private static boolean isSafeToGuess(
            Participation participation, Collection<PeerReport> reports, int majority) {
        return switch (participation) {
            case TAKEN -> true;
            // With fewer there is no majority to found a cluster with. And a cluster that has a
            // journal is not being founded: whoever is silent may know more of it.
            case NONE -> count(reports, Completeness.NOTHING_STORED) >= majority - 1;
            // The voter may have begun anew since, and been lost again.
            case READMITTED -> false;
        };
    }

    private void query(RaftPeerId peer) {
        client.queryWithLogState(peer, QueryCodec.encode(new Query.VoterRegistration(voter)))
                .thenApply(response -> toReport(peer, response))
                .whenComplete((response, failure) -> {
                    if (response != null) {
                        reports.put(peer, response);
                    } else if (isNoJournalError(failure)) {
                        // That voter runs, and has an empty folder, too: it asks the same.
                        reports.put(peer, new PeerReport(Registration.UNREGISTERED, Completeness.NOTHING_STORED));
                    }
                    if (!result.isDone()) {
                        client.schedule(POLL_INTERVAL, () -> query(peer));
                    }
                });
    }

    private PeerReport toReport(RaftPeerId peer, VoterResponse.LogState response) {
        if (!(ReplyCodec.decode(response.reply()) instanceof JournalReply.VoterRegistration(var registration))) {
            throw new MalformedException("Unexpected response to a participation query");
        }
        long lastLogIndex = minLastLogIndexes.merge(peer, response.lastLogIndex(), Math::min);
        return new PeerReport(registration, completeness(response.appliedIndex(), lastLogIndex));
    }

    /**
     * @param lastLogIndex of the Raft log; negative: there is no entry
     */
    static Completeness completeness(long appliedIndex, long lastLogIndex) {
        if (lastLogIndex < 0) {
            return Completeness.NOTHING_STORED;
        }
        return appliedIndex >= lastLogIndex ? Completeness.WHOLE : Completeness.PARTIAL;
    }

    static boolean isNoJournalError(@Nullable Throwable failure) {
        for (var cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof GroupMismatchException) {
                return true;
            }
        }
        return false;
    }
}
