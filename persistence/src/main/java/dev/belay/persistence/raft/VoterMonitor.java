package dev.belay.persistence.raft;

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
 * Looks again and again whether a voter's disk and Ratis do what they should, and has another one
 * lead where they do not.
 */
final class VoterMonitor {
    /** Longer than a slow disk takes for a leader's first entry. */
    private static final Duration LEADER_READY_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The disk stands still when so many looks in a row find the same entry waiting for it, which
     * takes one and a half seconds at least. Looks are counted, and not time: when this whole
     * process stood still, the disk had no chance.
     */
    private static final int MAX_STALLED_POLLS = 4;

    private static final Logger LOG = LoggerFactory.getLogger(VoterMonitor.class);

    private final JournalSettings settings;
    private final JournalDiskSpace diskSpace;
    private final RaftServer server;
    private final LeadershipTransfer leadershipTransfer;
    private final VoterReconnector reconnector;
    private final TermTimer unreadyTimer = new TermTimer();

    // Only the thread that watches uses these: the newest entry on the disk, how often it was found
    // to be that though others waited, and the newest committed one.
    private long flushedIndex;
    private int stalledPolls;
    private long commitIndex;

    private volatile boolean diskStalled;

    /** The newest committed entry at the look before the last one. */
    private volatile long previousCommitIndex;

    VoterMonitor(JournalSettings settings, JournalDiskSpace diskSpace, RaftServer server) {
        this.settings = settings;
        this.diskSpace = diskSpace;
        this.server = server;
        leadershipTransfer = new LeadershipTransfer(server);
        reconnector = new VoterReconnector(server);
    }

    /**
     * Looks after the voter. To be called again and again while it takes part, by one thread at a
     * time.
     */
    void poll() {
        try {
            var division = server.getDivision(RatisConfig.GROUP);
            previousCommitIndex = commitIndex;
            commitIndex = division.getRaftLog().getLastCommittedIndex();
            checkDisk(division);
            reconnector.poll();
            checkLeaderReady(division);
        } catch (IOException _) {
            // The group is closed: VoterPeer.isAlive() says so.
        }
        diskSpace.warnIfLow();
    }

    /**
     * Ratis (3.3.0) takes nothing for committed that the leader itself has not on its disk. So
     * while the leader's disk stands still nobody can write, though the others are a majority.
     * Where they are not, this one leads on: leases are renewed without the disk, but not without a
     * leader.
     */
    private void checkDisk(RaftServer.Division division) throws IOException {
        long previousFlushedIndex = flushedIndex;
        flushedIndex = division.getRaftLog().getFlushIndex();
        boolean hasUnflushedEntries = division.getRaftLog().getNextIndex() > flushedIndex + 1;
        stalledPolls = hasUnflushedEntries && flushedIndex == previousFlushedIndex ? stalledPolls + 1 : 0;
        boolean wasStalled = diskStalled;
        diskStalled = stalledPolls >= MAX_STALLED_POLLS;
        if (diskStalled && !wasStalled) {
            LOG.warn("Voter cannot persist entries: {}", stalledDiskMessage());
        }
        if (diskStalled && division.getInfo().isLeader()) {
            transferIfMajorityHealthy(division, followersWithEntry(flushedIndex + 1));
        }
    }

    private void transferIfMajorityHealthy(RaftServer.Division division, Set<String> healthyVoters) {
        var config = division.getRaftConf();
        if (healthyVoters.size() > config.getCurrentPeers().size() / 2
                && config.getPreviousPeers().isEmpty()) {
            var successor = RaftPeerId.valueOf(healthyVoters.iterator().next());
            LOG.info("Transferring leadership to {}; voters with working disks: {}", successor, healthyVoters);
            var _ = leadershipTransfer.transferTo(successor, settings.electionTimeoutMax());
        }
    }

    /** The voters that answered a moment ago, and have stored what was committed before that. */
    Set<String> leaderCandidates() {
        return followersWithEntry(previousCommitIndex);
    }

    /**
     * Other voters that are counted, answered the leader, which this one is, a moment ago, and have
     * this entry on their disks. None when it cannot lead yet.
     */
    private Set<String> followersWithEntry(long index) {
        try {
            var division = server.getDivision(RatisConfig.GROUP);
            var role = division.getInfo().getRoleInfoProto();
            var matchIndexes = division.getInfo().getFollowerMatchIndices();
            var followers = role.getLeaderInfo().getFollowerInfoList();
            if (!division.getInfo().isLeaderReady()
                    || matchIndexes == null
                    || matchIndexes.length != followers.size()) {
                return Set.of();
            }
            // Three heartbeats, of which Ratis sends two in the shortest election time-out.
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

    /** Whether the voter's disk stores nothing, so that its copy may be old. */
    boolean isDiskStalled() {
        return diskStalled;
    }

    private String stalledDiskMessage() {
        return "the disk that holds the cluster log (%s) is stalled and is not completing writes"
                .formatted(settings.directory());
    }

    /** What hinders the voter, and an operator can mend; empty: nothing is known. */
    Optional<String> problem() {
        return diskStalled ? Optional.of(stalledDiskMessage()) : diskSpace.lowSpaceProblem();
    }

    /**
     * A leader can not write before its first entry is committed. When the answers to that one are
     * lost, with a connection, Ratis sends it to nobody again (3.3.0), and leads on.
     */
    private void checkLeaderReady(RaftServer.Division division) {
        long term = division.getInfo().getCurrentTerm();
        if (!division.getInfo().isLeader() || hasCommittedIn(term, division)) {
            unreadyTimer.restart(term);
        } else if (unreadyTimer.hasElapsed(term, LEADER_READY_TIMEOUT)) {
            unreadyTimer.restart(term);
            LOG.warn(
                    "Leader has not committed its first entry after {}; forcing a new election",
                    LEADER_READY_TIMEOUT);
            var _ = leadershipTransfer.stepDown(settings.electionTimeoutMax());
        }
    }

    private static boolean hasCommittedIn(long term, RaftServer.Division division) {
        var log = division.getRaftLog();
        var lastCommitted = log.getTermIndex(log.getLastCommittedIndex());
        return lastCommitted != null && lastCommitted.getTerm() == term;
    }

    /** Counts for how long something has been so in one term. Used by one thread at a time. */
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
