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
    private final VoterFolder folder;
    private final JournalRoom room;
    private final VoterVoice voice = new VoterVoice();
    private final JournalStateMachine machine;
    private volatile @Nullable RaftServer server;
    private volatile @Nullable VoterWatchdog watchdog;
    private volatile @Nullable RaftProperties late;
    private volatile boolean takesPart;
    private boolean isClosed;

    private VoterPeer(
            JournalSettings settings, VoterFolder folder, JournalStateMachine.Listener listener) {
        this.settings = settings;
        this.folder = folder;
        room = new JournalRoom(settings.folder());
        machine = new JournalStateMachine(folder, voice, settings, listener);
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
        checkFree(address(settings));
        var peer = new VoterPeer(settings, new VoterFolder(settings.folder()), listener);
        if (peer.room.lackToStart().isEmpty()) {
            peer.open();
        }
        return peer;
    }

    boolean isOpen() {
        return server != null;
    }

    JournalRoom room() {
        return room;
    }

    /**
     * Listens under the address that the settings give this node, and joins the group if it has a
     * log of it. With an empty folder it waits for {@link #begin}, and tells all who ask that it
     * knows of no group.
     */
    synchronized void open() throws IOException {
        if (isClosed) {
            return;
        }
        JournalDisk.check(settings.folder());
        folder.takeOver();
        if (settings.isChanging()) {
            folder.belongTo(settings.node());
        }
        folder.clear();
        syncLog();
        var address = address(settings);
        var properties = RatisConfig.server(settings, address.getHost(), address.getPort());
        if (folder.wasNotCounted()) {
            RatisConfig.standLate(properties);
            late = properties;
        }
        var builder =
                RaftServer.newBuilder()
                        .setServerId(RaftPeerId.valueOf(settings.node()))
                        .setProperties(properties)
                        .setParameters(VoterRpc.parameters(voice))
                        .setStateMachine(machine);
        boolean hasLog = folder.hasLog();
        if (hasLog) {
            builder.setGroup(group(folder.beginsAnew()))
                    .setOption(RaftStorage.StartupOption.RECOVER);
        }
        var built = builder.build();
        try {
            built.start();
        } catch (IOException | RuntimeException e) {
            built.close();
            var unreadable = UnreadableLogException.of(settings, e);
            if (unreadable.isPresent() && room.told(e).isEmpty()) {
                throw unreadable.get();
            }
            throw e;
        }
        watchdog = new VoterWatchdog(settings, room, built);
        server = built;
        takesPart = hasLog;
        if (hasLog && settings.isChanging() && isInConfiguration(built)) {
            // It was counted, and may have ended before it noticed.
            folder.forgetThatItBeganAnew();
        }
    }

    private boolean isInConfiguration(RaftServer built) throws IOException {
        return Electorate.of(built.getDivision(RatisConfig.GROUP).getRaftConf())
                .all()
                .contains(settings.node());
    }

    private void syncLog() throws IOException {
        try {
            SyncedFiles.end(folder.log());
        } catch (IOException e) {
            if (room.told(e).isPresent()) {
                throw e;
            }
            throw new UnreadableLogException(settings, e);
        }
    }

    private RaftServer server() throws IOException {
        var open = server;
        if (open == null) {
            throw new IOException("The Raft peer is not open yet");
        }
        return open;
    }

    /** A voter that begins anew is in nobody's majority, and votes for nobody, until it is told. */
    private RaftGroup group(boolean anew) {
        if (anew) {
            return RaftGroup.valueOf(RatisConfig.GROUP);
        }
        return settings.beginning() == JournalSettings.Beginning.FOUNDS
                ? RaftGroup.valueOf(
                        RatisConfig.GROUP,
                        RatisConfig.peers(
                                Electorate.of(
                                        Map.of(
                                                settings.node(),
                                                String.valueOf(
                                                        settings.voters().get(settings.node()))))))
                : RatisConfig.group(settings);
    }

    /**
     * Joins the group with an empty log.
     *
     * @param anew whether it took part before: then the leader must count it first
     */
    void begin(boolean anew) throws IOException {
        if (anew) {
            // This is noted before there is a log: a start with a log and without this would vote.
            folder.rememberThatItBeginsAnew();
        }
        var open = server();
        var reply =
                open.groupManagement(
                        GroupManagementRequest.newAdd(
                                ClientId.randomId(), open.getId(), 0, group(anew), true));
        if (!reply.isSuccess()) {
            throw new IOException("Ratis refused to create the Raft group", reply.getException());
        }
        voice.give();
        takesPart = true;
    }

    /** Lets a start that is cut short after this begin anew again. */
    void rememberThatItBeginsAnew() throws IOException {
        folder.rememberThatItBeginsAnew();
    }

    /** Lets this voter take part with the log that it has: it forgot nothing. */
    void speak() {
        voice.give();
    }

    /**
     * Keeps this voter from taking part, now and after its next start: its folder was set back.
     * What it knows no longer counts.
     */
    void keepSilent() throws IOException {
        voice.take();
        folder.rememberThatItWasSetBack();
    }

    /** Whether this voter has a log and does not know yet whether that is all it ever stored. */
    boolean isUnsure() {
        return takesPart && !voice.isGiven();
    }

    /** Whether this voter was found to be set back, and the others still count it. */
    boolean wasSetBack() {
        return folder.wasSetBack();
    }

    /** Lets the next start begin with nothing. The others must have let this voter go. */
    void giveUpLog() throws IOException {
        folder.giveUpLog();
    }

    VoterAges ages() {
        return folder.ages();
    }

    /** Whether this voter began with nothing, and is not counted yet. */
    boolean beginsAnew() {
        return folder.beginsAnew();
    }

    /** Whether this peer has joined the group. */
    boolean takesPart() {
        return takesPart;
    }

    /** Notes that the leader counts this voter: from now on it starts as others do. */
    void isCounted() throws IOException {
        var properties = late;
        if (properties != null) {
            // Ratis reads these again each time, for as long as there was no election.
            RatisConfig.standInTime(properties, settings);
            late = null;
        }
        folder.forgetThatItBeganAnew();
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

    private static void checkFree(URI address) throws IOException {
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

    JournalStateMachine machine() {
        return machine;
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
    Electorate electorate() throws IOException {
        return Electorate.of(server().getDivision(RatisConfig.GROUP).getRaftConf());
    }

    /** The voters of whom a majority is needed, as far as this one knows. */
    List<String> counted() throws IOException {
        return counted(server().getDivision(RatisConfig.GROUP));
    }

    /**
     * The counted voters of a division. While they change, a majority of the former ones is needed,
     * too, so those that are new do not help.
     */
    static List<String> counted(RaftServer.Division division) {
        var config = division.getRaftConf();
        var former = config.getPreviousPeers();
        return config.getCurrentPeers().stream()
                .filter(peer -> former.isEmpty() || former.contains(peer))
                .map(peer -> peer.getId().toString())
                .toList();
    }

    /** The voters that answered a moment ago, and have stored what was committed before that. */
    Set<String> readyToLead() {
        var watching = watchdog;
        return watching == null ? Set.of() : watching.readyToLead();
    }

    /** See {@link LeaderHandOver}. */
    CompletableFuture<Void> leadElsewhere(RaftPeerId to, Duration limit) {
        try {
            return new LeaderHandOver(server()).to(to, limit);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Ratis can close the group inside a JVM that lives on: then this peer only looks alive. */
    boolean isAlive() {
        if (!takesPart) {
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
    void watch() {
        var watching = watchdog;
        if (watching != null && takesPart) {
            watching.look();
        }
    }

    /** Whether the voter's disk stores nothing, so that its copy may be old. */
    boolean standsStill() {
        var watching = watchdog;
        return watching != null && watching.standsStill();
    }

    /** What hinders the voter, and an operator can mend; empty: nothing is known. */
    Optional<String> obstacle() {
        if (takesPart && folder.wasSetBack()) {
            return Optional.of(
                    "the cluster log in %s was rolled back to an earlier state; this node will resync once the other voters have quorum without it and readmit it"
                            .formatted(settings.folder()));
        }
        var watching = watchdog;
        return watching == null ? room.lackToStart() : watching.obstacle();
    }

    @Override
    public synchronized void close() throws IOException {
        isClosed = true;
        var open = server;
        if (open != null) {
            open.close();
        }
    }
}
