package dev.belay.persistence.raft.voter;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SnapshotManagementRequest;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.ExitUtils;
import org.jspecify.annotations.Nullable;

/**
 * This node's Raft server, with its log, elections and state machine. The voter must not vote if it
 * has lost entries that it acknowledged, for example because its disk was <em>rolled back</em> to
 * an earlier state. A voter that is readmitted after such a loss, or that joins an existing
 * cluster, <em>resyncs</em>: it starts with an empty log and waits for the leader to add it.
 */
public final class VoterPeer implements AutoCloseable {
    private final JournalSettings settings;
    private final VoterDirectory directory;
    private final JournalDiskSpace diskSpace;
    private final ReceivedSnapshots receivedSnapshots;
    private final VotingPermit votingPermit = new VotingPermit();
    private final JournalStateMachine stateMachine;
    private volatile @Nullable RaftServer server;
    private volatile @Nullable VoterMonitor monitor;

    /**
     * Non-null while the first election is delayed. The delay applies to a voter that was removed
     * from the configuration before it restarted.
     */
    private volatile @Nullable RaftProperties delayedElectionProperties;

    private volatile boolean hasLocalGroup;
    private boolean isClosed;

    private VoterPeer(
            JournalSettings settings,
            VoterDirectory directory,
            JournalStateMachine.Listener listener) {
        this.settings = settings;
        this.directory = directory;
        diskSpace = new JournalDiskSpace(settings.directory());
        receivedSnapshots = new ReceivedSnapshots(directory.receivedSnapshotDirectory());
        stateMachine = new JournalStateMachine(directory, votingPermit, settings, listener);
    }

    /**
     * Creates the peer and opens it. If disk space is low, the peer is returned unopened, and the
     * caller must call {@link #open} later.
     */
    public static VoterPeer start(JournalSettings settings, JournalStateMachine.Listener listener)
            throws IOException {
        // By default Ratis exits the JVM on a busy port or a corrupt log. Report such errors to the
        // caller instead.
        ExitUtils.disableSystemExit();
        ExitUtils.setTerminateOnUncaughtException(false);
        checkPortFree(address(settings));
        var peer = new VoterPeer(settings, new VoterDirectory(settings), listener);
        if (peer.diskSpace.startupProblem().isEmpty()) {
            peer.open();
        }
        return peer;
    }

    boolean isOpen() {
        return server != null;
    }

    JournalDiskSpace diskSpace() {
        return diskSpace;
    }

    /**
     * Listens on this node's configured address, and joins the Raft group if a log exists. With an
     * empty directory, the peer rejects requests with an unknown-group error until {@link
     * #joinWithEmptyLog} is called.
     */
    synchronized void open() throws IOException {
        if (isClosed) {
            return;
        }
        JournalDiskLatency.warnIfSlow(settings.directory());
        directory.migrateLegacyLog();
        if (settings.hasDynamicVoters()) {
            directory.assignTo(settings.node());
        }
        directory.deleteLeftovers();
        prepareLogFiles();
        var address = address(settings);
        var properties =
                RatisConfig.serverProperties(settings, address.getHost(), address.getPort());
        if (directory.consumeRemovedMarker()) {
            RatisConfig.delayFirstElection(properties);
            delayedElectionProperties = properties;
        }
        var builder =
                RaftServer.newBuilder()
                        .setServerId(RaftPeerId.valueOf(settings.node()))
                        .setProperties(properties)
                        .setParameters(
                                VoterRpc.parameters(votingPermit, settings, receivedSnapshots))
                        .setStateMachine(stateMachine);
        boolean hasLog = directory.hasLog();
        if (hasLog) {
            builder.setGroup(initialGroup(directory.isResyncing()))
                    .setOption(RaftStorage.StartupOption.RECOVER);
        }
        var newServer = builder.build();
        try {
            newServer.start();
        } catch (IOException | RuntimeException e) {
            newServer.close();
            var unreadableLog = UnreadableLogException.of(settings, e);
            if (unreadableLog.isPresent() && diskSpace.diskFullMessage(e).isEmpty()) {
                throw unreadableLog.get();
            }
            throw e;
        }
        monitor = new VoterMonitor(settings, diskSpace, newServer);
        server = newServer;
        hasLocalGroup = hasLog;
        if (hasLog && settings.hasDynamicVoters() && isInConfiguration(newServer)) {
            // The leader has added this voter, but the previous process may have exited before
            // clearing the resync marker.
            directory.clearResyncMarker();
        }
    }

    private boolean isInConfiguration(RaftServer newServer) throws IOException {
        return VoterConfiguration.of(
                        newServer.getDivision(RatisConfig.groupId(settings)).getRaftConf())
                .allVoterIds()
                .contains(settings.node());
    }

    private void prepareLogFiles() throws IOException {
        try {
            RaftFileSync.syncOpenSegments(directory.logDirectory());
            var files = new RaftLogFiles(directory.logDirectory());
            if (files.isConfigurationDamaged()) {
                files.repairConfiguration(
                        directory
                                .latestSnapshot()
                                .map(SingleFileSnapshotInfo::getIndex)
                                .orElse(-1L));
            }
        } catch (IOException e) {
            if (diskSpace.diskFullMessage(e).isPresent()) {
                throw e;
            }
            throw new UnreadableLogException(settings, e);
        }
    }

    private RaftServer server() throws IOException {
        var openServer = server;
        if (openServer == null) {
            throw new IOException("The Raft peer is not open yet");
        }
        return openServer;
    }

    /**
     * Returns the group to start with. For a resyncing voter the group is empty, so that the voter
     * does not vote until the leader adds it.
     */
    private RaftGroup initialGroup(boolean resync) {
        if (resync) {
            return RaftGroup.valueOf(RatisConfig.groupId(settings));
        }
        return settings.bootstrapMode() == JournalSettings.BootstrapMode.CREATE
                ? RaftGroup.valueOf(
                        RatisConfig.groupId(settings),
                        RatisConfig.peers(
                                VoterConfiguration.of(
                                        Map.of(
                                                settings.node(),
                                                String.valueOf(
                                                        settings.voters().get(settings.node()))))))
                : RatisConfig.group(settings);
    }

    void joinWithEmptyLog(boolean resync) throws IOException {
        if (resync) {
            // Write the marker before creating the log. A voter that restarted with a log but no
            // marker would be allowed to vote.
            directory.markResyncing();
        }
        var openServer = server();
        var reply =
                openServer.groupManagement(
                        GroupManagementRequest.newAdd(
                                ClientId.randomId(),
                                openServer.getId(),
                                0,
                                initialGroup(resync),
                                true));
        if (!reply.isSuccess()) {
            throw new IOException("Ratis refused to create the Raft group", reply.getException());
        }
        votingPermit.grant();
        hasLocalGroup = true;
    }

    /**
     * Records on disk that the voter is resyncing, so that the resync continues after a restart.
     */
    void markResyncing() throws IOException {
        directory.markResyncing();
    }

    /** Lets this voter vote. Call this only when its log is known to be complete. */
    public void enableVoting() {
        votingPermit.grant();
    }

    /** Stops this voter from voting, even after a restart. */
    void disableVotingAfterRollback() throws IOException {
        votingPermit.revoke();
        directory.markRolledBack();
    }

    /**
     * Returns whether this voter has a log that has yet to pass the check by {@code
     * VoterRollbackDetector}.
     */
    public boolean isLogUnverified() {
        return hasLocalGroup && !votingPermit.isGranted();
    }

    /** Returns whether a rollback was detected and the log has not been discarded yet. */
    boolean wasRolledBack() {
        return directory.wasRolledBack();
    }

    /**
     * Marks the log for deletion at the next start. The voter must already have been removed from
     * the Raft configuration.
     */
    void markLogObsolete() throws IOException {
        directory.markLogObsolete();
    }

    /** Returns the counters that voters compare to detect a rolled-back log. */
    FreshnessCounters freshnessCounters() {
        return directory.freshnessCounters();
    }

    /**
     * Returns whether this voter started with an empty log and is not in the Raft configuration
     * yet.
     */
    public boolean isResyncing() {
        return directory.isResyncing();
    }

    /**
     * Returns whether the Raft group and its log exist on this node. The leader may not have added
     * this voter yet.
     */
    public boolean hasLocalGroup() {
        return hasLocalGroup;
    }

    /**
     * Cancels any delay of the first election, and marks the resync as complete. Call this once the
     * leader has this voter in its configuration.
     */
    void onMembershipConfirmed() throws IOException {
        var properties = delayedElectionProperties;
        if (properties != null) {
            // Ratis rereads these properties until the first election.
            RatisConfig.resetFirstElectionTimeout(properties, settings);
            delayedElectionProperties = null;
        }
        directory.clearResyncMarker();
    }

    private static URI address(JournalSettings settings) {
        var text = String.valueOf(settings.voters().get(settings.node()));
        var address = URI.create("raft://" + text);
        if (address.getHost() == null || address.getPort() < 0) {
            throw new IllegalArgumentException(
                    "The address of voter %s must be host:port, but is '%s'"
                            .formatted(settings.node(), text));
        }
        return address;
    }

    private static void checkPortFree(URI address) throws IOException {
        var host = InetAddress.getByName(address.getHost());
        // It must not listen: a child process may inherit it for a moment, and block the real bind.
        try (var socket = new Socket()) {
            socket.setReuseAddress(true);
            socket.bind(new java.net.InetSocketAddress(host, address.getPort()));
        } catch (IOException e) {
            throw new IOException(
                    "The cluster log cannot listen on %s: %s"
                            .formatted(address.getAuthority(), e.getMessage()),
                    e);
        }
    }

    public JournalStateMachine stateMachine() {
        return stateMachine;
    }

    public boolean isLeader() {
        try {
            return server().getDivision(RatisConfig.groupId(settings)).getInfo().isLeader();
        } catch (IOException e) {
            return false;
        }
    }

    public boolean isScrubDue() {
        return stateMachine.needsScrub();
    }

    /** Returns whether the store holds every entry that this voter knows to be committed. */
    public boolean hasAppliedOwnLog() {
        try {
            var division = server().getDivision(RatisConfig.groupId(settings));
            return division.getInfo().getLastAppliedIndex()
                    >= division.getRaftLog().getLastCommittedIndex();
        } catch (IOException _) {
            return false;
        }
    }

    public @Nullable RaftPeerId leader() {
        try {
            return server().getDivision(RatisConfig.groupId(settings)).getInfo().getLeaderId();
        } catch (IOException e) {
            return null;
        }
    }

    public VoterConfiguration configuration() throws IOException {
        return VoterConfiguration.of(
                server().getDivision(RatisConfig.groupId(settings)).getRaftConf());
    }

    public List<String> voterIds() throws IOException {
        return voterIds(server().getDivision(RatisConfig.groupId(settings)));
    }

    /**
     * Returns the IDs of the voters. A voter that is still being added is omitted, because it does
     * not count toward a majority in the old configuration.
     */
    static List<String> voterIds(RaftServer.Division division) {
        var config = division.getRaftConf();
        var previousPeers = config.getPreviousPeers();
        return config.getCurrentPeers().stream()
                .filter(peer -> previousPeers.isEmpty() || previousPeers.contains(peer))
                .map(peer -> peer.getId().toString())
                .toList();
    }

    /** Returns the voters that responded recently and are caught up. */
    public Set<String> leaderCandidates() {
        var currentMonitor = monitor;
        return currentMonitor == null ? Set.of() : currentMonitor.leaderCandidates();
    }

    public CompletableFuture<Void> transferLeadership(RaftPeerId to, Duration timeout) {
        try {
            return new LeadershipTransfer(server()).transferTo(to, timeout);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Returns whether Ratis is still running. After a fatal error, Ratis may close the Raft group
     * while the JVM keeps running.
     */
    public boolean isAlive() {
        if (!hasLocalGroup) {
            return !ExitUtils.isTerminated();
        }
        try {
            return server().getDivision(RatisConfig.groupId(settings)).getInfo().isAlive()
                    && !ExitUtils.isTerminated();
        } catch (IOException e) {
            return false;
        }
    }

    public void adjustElectionTimeout(ElectionDamping damping) {
        try {
            if (hasLocalGroup) {
                damping.adjustTimeout(server().getDivision(RatisConfig.groupId(settings)));
            }
        } catch (IOException _) {
            // The Raft group is closed, which isAlive() reports.
        }
    }

    /** Runs the voter's health checks. Call this periodically, from one thread at a time. */
    public void poll() {
        var currentMonitor = monitor;
        if (currentMonitor != null && hasLocalGroup) {
            currentMonitor.poll();
            receivedSnapshots.deleteAbandoned();
            if (stateMachine.pollSnapshot() && leader() != null && hasAppliedOwnLog()) {
                requestSnapshot();
            }
        }
    }

    /** One request starts the snapshot, and a later one puts it to use. */
    private void requestSnapshot() {
        var openServer = Objects.requireNonNull(server);
        var _ =
                openServer.snapshotManagementAsync(
                        SnapshotManagementRequest.newCreate(
                                ClientId.randomId(),
                                openServer.getId(),
                                RatisConfig.groupId(settings),
                                0,
                                settings.requestTimeout().toMillis(),
                                1));
    }

    /**
     * Returns whether the voter's disk has stopped completing writes. Its copy of the journal may
     * then be stale.
     */
    public boolean isDiskStalled() {
        var currentMonitor = monitor;
        return currentMonitor != null && currentMonitor.isDiskStalled();
    }

    /** Returns a message for the operator if this voter needs attention. */
    public Optional<String> problem() {
        if (hasLocalGroup && directory.wasRolledBack()) {
            return Optional.of(
                    "the cluster log in %s was rolled back to an earlier state; this node will resync once the other voters have quorum without it and readmit it"
                            .formatted(settings.directory()));
        }
        var currentMonitor = monitor;
        return currentMonitor == null ? diskSpace.startupProblem() : currentMonitor.problem();
    }

    @Override
    public synchronized void close() throws IOException {
        isClosed = true;
        var openServer = server;
        if (openServer != null) {
            openServer.close();
        }
    }
}
