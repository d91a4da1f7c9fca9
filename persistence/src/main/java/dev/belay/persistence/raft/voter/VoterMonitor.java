package dev.belay.persistence.raft.voter;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Periodically checks a voter's disk and Raft state, and gives up leadership if the voter cannot
 * make progress.
 */
final class VoterMonitor {
    /** Long enough for a new leader to commit its first entry, even on a slow disk. */
    private static final Duration LEADER_READY_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The disk counts as stalled if the same entry stays unflushed for this many consecutive polls
     * (at least 1.5 s). The limit is in polls rather than time, so that a pause of the whole
     * process is not mistaken for a disk stall.
     */
    private static final int MAX_STALLED_POLLS = 4;

    private static final Logger LOG = LoggerFactory.getLogger(VoterMonitor.class);

    private final JournalSettings settings;
    private final JournalDiskSpace diskSpace;
    private final RaftServer server;
    private final LeadershipTransfer leadershipTransfer;
    private final VoterReconnector reconnector;
    private final TermTimer firstCommitTimer = new TermTimer();

    // These three fields are used only by the polling thread.
    private long flushedIndex;
    private int stalledPolls;
    private long commitIndex;

    private volatile boolean diskStalled;

    /**
     * The commit index at the previous poll. A follower whose log has reached it counts as caught
     * up.
     */
    private volatile long previousCommitIndex;

    VoterMonitor(JournalSettings settings, JournalDiskSpace diskSpace, RaftServer server) {
        this.settings = settings;
        this.diskSpace = diskSpace;
        this.server = server;
        leadershipTransfer = new LeadershipTransfer(server);
        reconnector = new VoterReconnector(server);
    }

    /**
     * Runs all checks. Call this periodically while the voter is in the group, from one thread at a
     * time.
     */
    void poll() {
        try {
            var division = server.getDivision(RatisConfig.groupId(settings));
            previousCommitIndex = commitIndex;
            commitIndex = division.getRaftLog().getLastCommittedIndex();
            checkDisk(division);
            reconnector.poll();
            checkLeaderReady(division);
        } catch (IOException _) {
            // The Raft group is closed. VoterPeer.isAlive() reports this failure.
        }
        diskSpace.warnIfLow();
    }

    /**
     * Transfers leadership if the disk is stalled. Ratis 3.3.0 commits only entries that are on the
     * leader's own disk, so a stalled leader blocks all writes.
     *
     * <p>The transfer happens only if the healthy followers form a majority. Otherwise this voter
     * stays leader and keeps serving lease renewals, which need no disk writes.
     */
    private void checkDisk(RaftServer.Division division) throws IOException {
        long previousFlushedIndex = flushedIndex;
        flushedIndex = division.getRaftLog().getFlushIndex();
        boolean hasUnflushedEntries = division.getRaftLog().getNextIndex() > flushedIndex + 1;
        stalledPolls =
                hasUnflushedEntries && flushedIndex == previousFlushedIndex ? stalledPolls + 1 : 0;
        boolean wasStalled = diskStalled;
        diskStalled = stalledPolls >= MAX_STALLED_POLLS;
        if (diskStalled && !wasStalled) {
            LOG.warn("Voter cannot persist entries: {}", stalledDiskMessage());
        }
        if (diskStalled && division.getInfo().isLeader()) {
            transferIfMajorityHealthy(division, followersWithEntry(flushedIndex + 1));
        }
    }

    private void transferIfMajorityHealthy(
            RaftServer.Division division, Set<String> healthyVoters) {
        var config = division.getRaftConf();
        if (healthyVoters.size() > config.getCurrentPeers().size() / 2
                && config.getPreviousPeers().isEmpty()) {
            var successor = RaftPeerId.valueOf(healthyVoters.iterator().next());
            LOG.info(
                    "Transferring leadership to {}; voters with working disks: {}",
                    successor,
                    healthyVoters);
            var _ = leadershipTransfer.transferTo(successor, settings.electionTimeoutMax());
        }
    }

    /** Returns the voters that responded recently and are caught up. */
    Set<String> leaderCandidates() {
        // Just after the first election, the index is still -1, which an empty log would match.
        return followersWithEntry(Math.max(0, previousCommitIndex));
    }

    /**
     * Returns the voting followers that responded recently and have stored the log entry at {@code
     * index}. The result is empty unless this voter is the leader and has committed its first
     * entry.
     */
    private Set<String> followersWithEntry(long index) {
        try {
            var division = server.getDivision(RatisConfig.groupId(settings));
            // Check this first, because Ratis cannot describe the role of a starting voter.
            if (!division.getInfo().isLeaderReady()) {
                return Set.of();
            }
            var role = division.getInfo().getRoleInfoProto();
            var matchIndexes = division.getInfo().getFollowerMatchIndices();
            var followers = role.getLeaderInfo().getFollowerInfoList();
            if (matchIndexes == null || matchIndexes.length != followers.size()) {
                return Set.of();
            }
            // Allow three heartbeat intervals. Ratis sends two heartbeats per minimum election
            // timeout.
            long maxElapsedMillis = 3 * settings.electionTimeoutMin().toMillis() / 2;
            var voterIds = VoterPeer.voterIds(division);
            return IntStream.range(0, matchIndexes.length)
                    .filter(i -> matchIndexes[i] >= index)
                    .mapToObj(followers::get)
                    .filter(follower -> follower.getLastRpcElapsedTimeMs() < maxElapsedMillis)
                    .map(follower -> follower.getId().getId().toStringUtf8())
                    .filter(voterIds::contains)
                    .collect(Collectors.toUnmodifiableSet());
        } catch (IOException e) {
            return Set.of();
        }
    }

    boolean isDiskStalled() {
        return diskStalled;
    }

    private String stalledDiskMessage() {
        return "the disk that holds the cluster log (%s) is stalled and is not completing writes"
                .formatted(settings.directory());
    }

    /** Returns a message for the operator if the disk is stalled or almost full. */
    Optional<String> problem() {
        return diskStalled ? Optional.of(stalledDiskMessage()) : diskSpace.lowSpaceProblem();
    }

    /**
     * Forces an election if a new leader cannot commit its first entry, because all writes wait for
     * that entry. A leader gets stuck this way when a connection drops before the followers'
     * replies arrive. Ratis 3.3.0 then neither resends the entry nor steps down.
     */
    private void checkLeaderReady(RaftServer.Division division) {
        long term = division.getInfo().getCurrentTerm();
        if (!division.getInfo().isLeader() || hasCommittedInTerm(term, division)) {
            firstCommitTimer.restart(term);
        } else if (firstCommitTimer.hasElapsed(term, LEADER_READY_TIMEOUT)) {
            firstCommitTimer.restart(term);
            LOG.warn(
                    "Leader has not committed its first entry after {}; forcing a new election",
                    LEADER_READY_TIMEOUT);
            var _ = leadershipTransfer.stepDown(settings.electionTimeoutMax());
        }
    }

    private static boolean hasCommittedInTerm(long term, RaftServer.Division division) {
        var log = division.getRaftLog();
        var lastCommitted = log.getTermIndex(log.getLastCommittedIndex());
        return lastCommitted != null && lastCommitted.getTerm() == term;
    }

    /** Measures elapsed time within one Raft term. This class is not thread-safe. */
    private static final class TermTimer {
        private long term = -1;
        private TimeMark startedAt = TimeMark.now();

        void restart(long newTerm) {
            term = newTerm;
            startedAt = TimeMark.now();
        }

        boolean hasElapsed(long currentTerm, Duration timeout) {
            if (currentTerm != term) {
                restart(currentTerm);
            }
            return startedAt.isOlderThan(timeout);
        }
    }
}
