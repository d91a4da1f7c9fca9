package dev.belay.persistence.raft;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.ExitUtils;
import org.jspecify.annotations.Nullable;

/** This node's Raft peer: log, elections, and the state machine. */
final class VoterPeer implements AutoCloseable {
    private final JournalSettings settings;
    private final VoterDirectory directory;
    private final JournalDiskSpace diskSpace;
    private final VotingPermit votingPermit = new VotingPermit();
    private final JournalStateMachine stateMachine;
    private volatile @Nullable RaftServer server;
    private volatile @Nullable VoterMonitor monitor;
    private volatile @Nullable RaftProperties delayedElectionProperties;
    private volatile boolean hasJoinedGroup;
    private boolean isClosed;

    private VoterPeer(
            JournalSettings settings, VoterDirectory directory, JournalStateMachine.Listener listener) {
        this.settings = settings;
        this.directory = directory;
        diskSpace = new JournalDiskSpace(settings.directory());
        stateMachine = new JournalStateMachine(directory, votingPermit, settings, listener);
    }

    /**
     * Makes this node's peer. It is opened if there is room on the disk; otherwise somebody has to
     * {@link #open} it later.
     */
    static VoterPeer start(JournalSettings settings, JournalStateMachine.Listener listener)
            throws IOException {
        // Ratis would end the JVM for a port in use or a broken log. We tell our owner instead.
        ExitUtils.disableSystemExit();
        ExitUtils.setTerminateOnUncaughtException(false);
        checkPortFree(address(settings));
        var peer = new VoterPeer(settings, new VoterDirectory(settings.directory()), listener);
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
     * Listens under the address that the settings give this node, and joins the group if it has a
     * log of it. With an empty folder it waits for {@link #joinWithEmptyLog}, and tells all who ask that it
     * knows of no group.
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
        syncLog();
        var address = address(settings);
        var properties = RatisConfig.serverProperties(settings, address.getHost(), address.getPort());
        if (directory.consumeRemovedMarker()) {
            RatisConfig.delayFirstElection(properties);
            delayedElectionProperties = properties;
        }
        var builder =
                RaftServer.newBuilder()
                        .setServerId(RaftPeerId.valueOf(settings.node()))
                        .setProperties(properties)
                        .setParameters(VoterRpc.parameters(votingPermit))
                        .setStateMachine(stateMachine);
        boolean hasLog = directory.hasLog();
        if (hasLog) {
            builder.setGroup(group(directory.isResyncing()))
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
        hasJoinedGroup = hasLog;
        if (hasLog && settings.hasDynamicVoters() && isInConfiguration(newServer)) {
            // It was counted, and may have ended before it noticed.
            directory.clearResyncMarker();
        }
    }

    private boolean isInConfiguration(RaftServer newServer) throws IOException {
        return VoterConfiguration.of(newServer.getDivision(RatisConfig.GROUP).getRaftConf())
                .allVoterIds()
                .contains(settings.node());
    }

    private void syncLog() throws IOException {
        try {
            RaftFileSync.syncOpenSegments(directory.logDirectory());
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

    /** A voter that begins anew is in nobody's majority, and votes for nobody, until it is told. */
    private RaftGroup group(boolean resync) {
        if (resync) {
            return RaftGroup.valueOf(RatisConfig.GROUP);
        }
        return settings.bootstrapMode() == JournalSettings.BootstrapMode.CREATE
                ? RaftGroup.valueOf(
                        RatisConfig.GROUP,
                        RatisConfig.peers(
                                VoterConfiguration.of(
                                        Map.of(
                                                settings.node(),
                                                String.valueOf(
                                                        settings.voters().get(settings.node()))))))
                : RatisConfig.group(settings);
    }

    /**
     * Joins the group with an empty log.
     *
     * @param resync whether it took part before: then the leader must count it first
     */
    void joinWithEmptyLog(boolean resync) throws IOException {
        if (resync) {
            // This is noted before there is a log: a start with a log and without this would vote.
            directory.markResyncing();
        }
        var openServer = server();
        var reply =
                openServer.groupManagement(
                        GroupManagementRequest.newAdd(
                                ClientId.randomId(), openServer.getId(), 0, group(resync), true));
        if (!reply.isSuccess()) {
            throw new IOException("Ratis refused to create the Raft group", reply.getException());
        }
        votingPermit.grant();
        hasJoinedGroup = true;
    }

    /** Lets a start that is cut short after this begin anew again. */
    void markResyncing() throws IOException {
        directory.markResyncing();
    }

    /** Lets this voter take part with the log that it has: it forgot nothing. */
    void enableVoting() {
        votingPermit.grant();
    }

    /**
     * Keeps this voter from taking part, now and after its next start: its folder was set back.
     * What it knows no longer counts.
     */
    void disableVotingAfterRollback() throws IOException {
        votingPermit.revoke();
        directory.markRolledBack();
    }

    /** Whether this voter has a log and does not know yet whether that is all it ever stored. */
    boolean isLogUnverified() {
        return hasJoinedGroup && !votingPermit.isGranted();
    }

    /** Whether this voter was found to be set back, and the others still count it. */
    boolean wasRolledBack() {
        return directory.wasRolledBack();
    }

    /** Lets the next start begin with nothing. The others must have let this voter go. */
    void markLogObsolete() throws IOException {
        directory.markLogObsolete();
    }

    VoterAges ages() {
        return directory.ages();
    }

    /** Whether this voter began with nothing, and is not counted yet. */
    boolean isResyncing() {
        return directory.isResyncing();
    }

    /** Whether this peer has joined the group. */
    boolean hasJoinedGroup() {
        return hasJoinedGroup;
    }

    /** Notes that the leader counts this voter: from now on it starts as others do. */
    void onMembershipConfirmed() throws IOException {
        var properties = delayedElectionProperties;
        if (properties != null) {
            // Ratis reads these again each time, for as long as there was no election.
            RatisConfig.useNormalFirstElection(properties, settings);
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
        try (var socket = new ServerSocket()) {
            socket.setReuseAddress(true);
            socket.bind(new java.net.InetSocketAddress(host, address.getPort()));
        } catch (IOException e) {
            throw new IOException(
                    "The cluster log cannot listen on %s: %s"
                            .formatted(address.getAuthority(), e.getMessage()),
                    e);
        }
    }

    JournalStateMachine stateMachine() {
        return stateMachine;
    }

    boolean isLeader() {
        try {
            return server().getDivision(RatisConfig.GROUP).getInfo().isLeader();
        } catch (IOException e) {
            return false;
        }
    }

    @Nullable RaftPeerId leader() {
        try {
            return server().getDivision(RatisConfig.GROUP).getInfo().getLeaderId();
        } catch (IOException e) {
            return null;
        }
    }

    /** Whom this voter knows to vote. */
    VoterConfiguration configuration() throws IOException {
        return VoterConfiguration.of(server().getDivision(RatisConfig.GROUP).getRaftConf());
    }

    /** The voters of whom a majority is needed, as far as this one knows. */
    List<String> voterIds() throws IOException {
        return voterIds(server().getDivision(RatisConfig.GROUP));
    }

    /**
     * The counted voters of a division. While they change, a majority of the former ones is needed,
     * too, so those that are new do not help.
     */
    static List<String> voterIds(RaftServer.Division division) {
        var config = division.getRaftConf();
        var previousPeers = config.getPreviousPeers();
        return config.getCurrentPeers().stream()
                .filter(peer -> previousPeers.isEmpty() || previousPeers.contains(peer))
                .map(peer -> peer.getId().toString())
                .toList();
    }

    /** The voters that answered a moment ago, and have stored what was committed before that. */
    Set<String> leaderCandidates() {
        var currentMonitor = monitor;
        return currentMonitor == null ? Set.of() : currentMonitor.leaderCandidates();
    }

    /** See {@link LeadershipTransfer}. */
    CompletableFuture<Void> transferLeadership(RaftPeerId to, Duration timeout) {
        try {
            return new LeadershipTransfer(server()).transferTo(to, timeout);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Ratis can close the group inside a JVM that lives on: then this peer only looks alive. */
    boolean isAlive() {
        if (!hasJoinedGroup) {
            return !ExitUtils.isTerminated();
        }
        try {
            return server().getDivision(RatisConfig.GROUP).getInfo().isAlive()
                    && !ExitUtils.isTerminated();
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Looks after the voter. To be called again and again while this peer lives, by one thread at a
     * time.
     */
    void poll() {
        var currentMonitor = monitor;
        if (currentMonitor != null && hasJoinedGroup) {
            currentMonitor.poll();
        }
    }

    /** Whether the voter's disk stores nothing, so that its copy may be old. */
    boolean isDiskStalled() {
        var currentMonitor = monitor;
        return currentMonitor != null && currentMonitor.isDiskStalled();
    }

    /** What hinders the voter, and an operator can mend; empty: nothing is known. */
    Optional<String> problem() {
        if (hasJoinedGroup && directory.wasRolledBack()) {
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
