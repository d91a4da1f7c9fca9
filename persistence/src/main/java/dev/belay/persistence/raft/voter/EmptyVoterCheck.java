package dev.belay.persistence.raft.voter;

import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.QueryCodec;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.ReplyCodec;
import dev.belay.persistence.raft.store.VoterTable.Participation;
import dev.belay.persistence.raft.store.VoterTable.Registration;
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
 * Decides whether a Raft voter may vote after starting with an empty directory. The check asks the
 * other voters (its peers) whether this voter has participated before. If it has ({@link
 * Participation#PARTICIPATED}), the empty directory means that the voter has lost entries that it
 * acknowledged. Its vote could help elect a leader that also lacks those entries.
 *
 * <p>Each peer's response reflects only the entries that the peer has applied. A restarted peer
 * might not apply all of its entries until a leader is elected. Until then, the peer can prove
 * participation, but cannot rule it out.
 *
 * <p>In a new cluster, all logs are empty and some voters might not be running yet. After {@link
 * #RESPONSE_TIMEOUT}, the check proceeds without those voters, provided that a majority is known to
 * have empty logs.
 */
public final class EmptyVoterCheck {
    private static final Logger LOG = LoggerFactory.getLogger(EmptyVoterCheck.class);
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    /** Describes how much of its log a peer has applied. */
    enum Completeness {
        NOTHING_STORED,
        /** The peer has applied at least the entries that it had when it was first queried. */
        COMPLETE,
        PARTIAL
    }

    /**
     * A peer's response. The registration is the peer's record of whether this voter has
     * participated.
     */
    record PeerReport(Registration registration, Completeness completeness) {}

    private final JournalClient client;
    private final String voter;
    private final TimeMark startTime = TimeMark.now();
    private final Map<RaftPeerId, PeerReport> reports = new ConcurrentHashMap<>();

    /**
     * For each peer, the log index that it must have applied for its report to be complete. This is
     * the lowest end-of-log index that the peer has reported. Later entries do not matter, because
     * this voter has acknowledged nothing since it started. Waiting for the peer's current end of
     * log would not work, because in a busy cluster the applied index never catches up with it.
     */
    private final Map<RaftPeerId, Long> requiredAppliedIndexes = new ConcurrentHashMap<>();

    private boolean hasLoggedWait;
    private final CompletableFuture<Participation> result = new CompletableFuture<>();

    EmptyVoterCheck(JournalClient client, String voter) {
        this.client = client;
        this.voter = voter;
    }

    /** Returns the voter's previous participation, once enough peers have responded. */
    CompletableFuture<Participation> start() {
        client.otherVoters().forEach(this::query);
        poll();
        return result;
    }

    private void poll() {
        boolean timedOut = startTime.isOlderThan(RESPONSE_TIMEOUT);
        decide(client.votersToContact().size(), reports.values(), timedOut)
                .ifPresent(result::complete);
        if (!result.isDone()) {
            if (timedOut && !hasLoggedWait) {
                // This is normal while the machines of a new cluster are started one by one.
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
     * Returns the voter's previous participation, or empty if the reports are inconclusive.
     *
     * @param reports at most one report per peer
     */
    static Optional<Participation> decide(
            int voterCount, Collection<PeerReport> reports, boolean timedOut) {
        int majority = voterCount / 2 + 1;
        // Any set of this many peers overlaps every majority that included this voter.
        int requiredReports = Math.min(voterCount - majority + 1, voterCount - 1);
        var participation =
                reports.stream()
                        .map(PeerReport::registration)
                        .max(Comparator.comparingLong(Registration::revision))
                        .orElse(Registration.UNREGISTERED)
                        .participation();
        if (count(reports, Completeness.NOTHING_STORED, Completeness.COMPLETE) >= requiredReports) {
            return Optional.of(participation);
        }
        return timedOut && isConclusiveWithoutMoreReports(participation, reports, majority)
                ? Optional.of(participation)
                : Optional.empty();
    }

    private static long count(Collection<PeerReport> reports, Completeness... levels) {
        var acceptedLevels = List.of(levels);
        return reports.stream()
                .filter(report -> acceptedLevels.contains(report.completeness()))
                .count();
    }

    private static boolean isConclusiveWithoutMoreReports(
            Participation participation, Collection<PeerReport> reports, int majority) {
        return switch (participation) {
            case PARTICIPATED -> true;
            // Proceed only if a majority of the voters, counting this one, have empty logs, which
            // indicates a new cluster. In an existing cluster, an unreachable voter may have newer
            // entries.
            case NONE -> count(reports, Completeness.NOTHING_STORED) >= majority - 1;
            // This voter was allowed to rejoin after a data loss, but that record may be outdated.
            // A peer without a complete report may have recorded that the voter has rejoined since
            // then.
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
                        // The peer also has an empty directory and is running the same check.
                        reports.put(
                                peer,
                                new PeerReport(
                                        Registration.UNREGISTERED, Completeness.NOTHING_STORED));
                    }
                    if (!result.isDone()) {
                        client.schedule(POLL_INTERVAL.plus(client.retryDelay()), () -> query(peer));
                    }
                });
    }

    private PeerReport toReport(RaftPeerId peer, VoterResponse.LogState response) {
        if (!(ReplyCodec.decode(response.registration())
                instanceof JournalReply.VoterRegistration(var registration))) {
            throw new MalformedException("Unexpected response to a participation query");
        }
        long requiredIndex = requiredAppliedIndexes.merge(peer, response.lastLogIndex(), Math::min);
        return new PeerReport(registration, completeness(response.appliedIndex(), requiredIndex));
    }

    static Completeness completeness(long appliedIndex, long requiredIndex) {
        if (requiredIndex < 0) {
            return Completeness.NOTHING_STORED;
        }
        return appliedIndex >= requiredIndex ? Completeness.COMPLETE : Completeness.PARTIAL;
    }

    public static boolean isNoJournalError(@Nullable Throwable failure) {
        for (var cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof GroupMismatchException) {
                return true;
            }
        }
        return false;
    }
}
