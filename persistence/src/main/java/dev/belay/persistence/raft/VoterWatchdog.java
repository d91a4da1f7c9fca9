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
final class VoterWatchdog {
    /** Longer than a slow disk takes for a leader's first entry. */
    private static final Duration UNREADY_LIMIT = Duration.ofSeconds(5);

    /**
     * The disk stands still when so many looks in a row find the same entry waiting for it, which
     * takes one and a half seconds at least. Looks are counted, and not time: when this whole
     * process stood still, the disk had no chance.
     */
    private static final int STILL = 4;

    private static final Logger LOG = LoggerFactory.getLogger(VoterWatchdog.class);

    private final JournalSettings settings;
    private final JournalRoom room;
    private final RaftServer server;
    private final LeaderHandOver handOver;
    private final VoterLinks links;
    private final Since unready = new Since();

    // Only the thread that watches uses these: the newest entry on the disk, how often it was found
    // to be that though others waited, and the newest committed one.
    private long stored;
    private int still;
    private long committed;

    private volatile boolean standsStill;

    /** The newest committed entry at the look before the last one. */
    private volatile long committedBefore;

    VoterWatchdog(JournalSettings settings, JournalRoom room, RaftServer server) {
        this.settings = settings;
        this.room = room;
        this.server = server;
        handOver = new LeaderHandOver(server);
        links = new VoterLinks(server);
    }

    /**
     * Looks after the voter. To be called again and again while it takes part, by one thread at a
     * time.
     */
    void look() {
        try {
            var division = server.getDivision(RatisConfig.GROUP);
            committedBefore = committed;
            committed = division.getRaftLog().getLastCommittedIndex();
            lookAtDisk(division);
            links.watch();
            lookWhetherReady(division);
        } catch (IOException _) {
            // The group is closed: VoterPeer.isAlive() says so.
        }
        room.watch();
    }

    /**
     * Ratis (3.3.0) takes nothing for committed that the leader itself has not on its disk. So
     * while the leader's disk stands still nobody can write, though the others are a majority.
     * Where they are not, this one leads on: leases are renewed without the disk, but not without a
     * leader.
     */
    private void lookAtDisk(RaftServer.Division division) throws IOException {
        long before = stored;
        stored = division.getRaftLog().getFlushIndex();
        boolean waits = division.getRaftLog().getNextIndex() > stored + 1;
        still = waits && stored == before ? still + 1 : 0;
        boolean was = standsStill;
        standsStill = still >= STILL;
        if (standsStill && !was) {
            LOG.warn("Voter cannot persist entries: {}", stillness());
        }
        if (standsStill && division.getInfo().isLeader()) {
            letAnotherLead(division, thoseWith(stored + 1));
        }
    }

    private void letAnotherLead(RaftServer.Division division, Set<String> well) {
        var config = division.getRaftConf();
        if (well.size() > config.getCurrentPeers().size() / 2
                && config.getPreviousPeers().isEmpty()) {
            var next = RaftPeerId.valueOf(well.iterator().next());
            LOG.info("Transferring leadership to {}; voters with working disks: {}", next, well);
            var _ = handOver.to(next, settings.electionTimeoutMax());
        }
    }

    /** The voters that answered a moment ago, and have stored what was committed before that. */
    Set<String> readyToLead() {
        return thoseWith(committedBefore);
    }

    /**
     * Other voters that are counted, answered the leader, which this one is, a moment ago, and have
     * this entry on their disks. None when it cannot lead yet.
     */
    private Set<String> thoseWith(long index) {
        try {
            var division = server.getDivision(RatisConfig.GROUP);
            var role = division.getInfo().getRoleInfoProto();
            var matches = division.getInfo().getFollowerMatchIndices();
            var followers = role.getLeaderInfo().getFollowerInfoList();
            if (!division.getInfo().isLeaderReady()
                    || matches == null
                    || matches.length != followers.size()) {
                return Set.of();
            }
            // Three heartbeats, of which Ratis sends two in the shortest election time-out.
            long lately = 3 * settings.electionTimeoutMin().toMillis() / 2;
            var counted = VoterPeer.counted(division);
            return IntStream.range(0, matches.length)
                    .filter(i -> matches[i] >= index)
                    .mapToObj(followers::get)
                    .filter(follower -> follower.getLastRpcElapsedTimeMs() < lately)
                    .map(follower -> follower.getId().getId().toStringUtf8())
                    .filter(counted::contains)
                    .collect(Collectors.toUnmodifiableSet());
        } catch (IOException e) {
            return Set.of();
        }
    }

    /** Whether the voter's disk stores nothing, so that its copy may be old. */
    boolean standsStill() {
        return standsStill;
    }

    private String stillness() {
        return "the disk that holds the cluster log (%s) is stalled and is not completing writes"
                .formatted(settings.folder());
    }

    /** What hinders the voter, and an operator can mend; empty: nothing is known. */
    Optional<String> obstacle() {
        return standsStill ? Optional.of(stillness()) : room.lackToGoOn();
    }

    /**
     * A leader can not write before its first entry is committed. When the answers to that one are
     * lost, with a connection, Ratis sends it to nobody again (3.3.0), and leads on.
     */
    private void lookWhetherReady(RaftServer.Division division) {
        long term = division.getInfo().getCurrentTerm();
        if (!division.getInfo().isLeader() || hasCommittedIn(term, division)) {
            unready.since(term);
        } else if (unready.isFor(term, UNREADY_LIMIT)) {
            unready.since(term);
            LOG.warn(
                    "Leader has not committed its first entry after {}; forcing a new election",
                    UNREADY_LIMIT);
            var _ = handOver.toWhomeverIsElected(settings.electionTimeoutMax());
        }
    }

    private static boolean hasCommittedIn(long term, RaftServer.Division division) {
        var log = division.getRaftLog();
        var committed = log.getTermIndex(log.getLastCommittedIndex());
        return committed != null && committed.getTerm() == term;
    }

    /** Counts for how long something has been so in one term. Used by one thread at a time. */
    private static final class Since {
        private long term = -1;
        private TimeMark startedAt = TimeMark.now();

        void since(long newTerm) {
            term = newTerm;
            startedAt = TimeMark.now();
        }

        boolean isFor(long inTerm, Duration limit) {
            if (inTerm != term) {
                since(inTerm);
            }
            return startedAt.isOlderThan(limit);
        }
    }
}
