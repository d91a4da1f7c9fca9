package dev.belay.tunnel;

import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's end of the tunnel. A node starts with or without it: what cannot be done is said in
 * the log, and tried again each second.
 */
public final class Tunnel {
    private static final Logger LOG = LoggerFactory.getLogger(Tunnel.class);

    /**
     * Who was not heard in so many looks is forgotten. That is longer than any VM waits: a machine
     * that only stood still goes on with the keys that it has.
     */
    private static final int POLLS_PER_PEER_CHECK = 5;

    /**
     * For so many seconds the others may read in the journal which key this node will have. Who
     * does not get there hears it again once it has read that.
     */
    private static final int POLLS_BEFORE_KEY_ROTATION = 10;

    /** When nobody has answered by then, a firewall may be in the way. */
    private static final int POLLS_BEFORE_HANDSHAKE_ERROR = 3 * POLLS_PER_PEER_CHECK;

    /** The first probes may arrive while the peer is still setting up its tunnel. */
    private static final int PROBES_BEFORE_ERROR = 5;

    private static final Duration ROTATION_WATCH_DURATION = Duration.ofMillis(900);
    private static final long ROTATION_POLL_MILLIS = 30;

    /**
     * Where the tunnel leads, and by what.
     *
     * @param directory of this node's key and its peers
     * @param address this node's own, which may have to be looked up
     * @param port UDP, of all nodes
     * @param livenessPort the port on which each node listens for TCP
     * @param joinPort that at which machines join: they have no tunnel yet
     * @param userspaceProgram does WireGuard's work where the kernel has none
     */
    public record Settings(
            Path directory,
            Supplier<String> address,
            int port,
            int livenessPort,
            int joinPort,
            String userspaceProgram) {
        Path keyFile() {
            return directory.resolve("key");
        }

        /** While the others do not know the next key yet. */
        Path nextKeyFile() {
            return directory.resolve("key.next");
        }

        Path peersFile() {
            return directory.resolve("peers");
        }
    }

    private final Settings settings;
    private final SystemTools tools;
    private final TunnelDevice device;
    private final TunnelFirewall firewall;
    private TunnelPlan plan = TunnelPlan.NONE;
    private Optional<TunnelKey> key = Optional.empty();
    private Optional<TunnelKey> nextKey = Optional.empty();
    private int pollsWithNextKey;

    /** Whether this process has given the kernel what is planned. */
    private boolean isPlanApplied;

    /** To whom packets take another way than the tunnel, as the log says already. */
    private String reportedMisroutedPeers = "";

    private boolean lastApplyFailed;
    private int pollCount;
    private final Map<String, Long> receivedBytesByKey = new HashMap<>();

    /** Consecutive failed connections through the tunnel, by node name. */
    private final Map<String, Integer> failedProbes = new HashMap<>();

    private String cachedPublicKey = "";

    public Tunnel(Settings settings, SystemTools tools, TunnelFirewall firewall) {
        this.settings = settings;
        this.tools = tools;
        this.device =
                new TunnelDevice(
                        tools, settings.port(), settings.joinPort(), settings.userspaceProgram(), settings.address());
        this.firewall = firewall;
    }

    /**
     * Takes away what a node that was on this machine before has left in the kernel: nobody hears
     * it by that any more.
     */
    public static void removeFromKernel(SystemTools tools) {
        TunnelDevice.remove(tools);
        TunnelFirewall.remove(tools);
    }

    /** Makes this node's key at its first start, and the tunnel if there is a plan for one. */
    public synchronized void start() {
        try {
            plan = TunnelPlan.read(settings.peersFile());
        } catch (IOException e) {
            LOG.error(
                    "cannot read the tunnel peer list, so this node's ports are closed: {}. If cluster traffic is not encrypted, delete that file; otherwise see the section on keys in security.md",
                    e.getMessage());
            plan = TunnelPlan.UNKNOWN;
        }
        try {
            key = Optional.of(TunnelKey.loadOrCreate(settings.keyFile()));
            nextKey = loadNextKey();
        } catch (IOException e) {
            LOG.error("tunnel unavailable: {}", e.getMessage());
        }
        if (key.isEmpty() || plan.equals(TunnelPlan.UNKNOWN)) {
            // A tunnel that the kernel still has lets this node read in the journal what it lacks.
            updateFirewall();
            return;
        }
        if (plan.peers().isEmpty()) {
            TunnelDevice.remove(tools);
        }
        // A process that starts anew finds it, and looks at it later: VMs wait for its lease.
        if (!device.exists()) {
            reconcile();
        }
    }

    /** The next key, unless the power failed when it had just taken the old one's place. */
    private Optional<TunnelKey> loadNextKey() throws IOException {
        if (!Files.exists(settings.nextKeyFile())) {
            return Optional.empty();
        }
        var pendingKey = TunnelKey.loadOrCreate(settings.nextKeyFile());
        if (key.map(TunnelKey::publicKey).equals(Optional.of(pendingKey.publicKey()))) {
            Files.delete(settings.nextKeyFile());
            return Optional.empty();
        }
        return Optional.of(pendingKey);
    }

    /** Makes what the plan has, and mends it; to be called each second. */
    public synchronized void reconcile() {
        if (key.isEmpty()) {
            return;
        }
        updateFirewall();
        if (plan.peers().isEmpty()) {
            return;
        }
        if (!isPlanApplied || !device.misroutedPeers(plan.peers()).isEmpty()) {
            repair();
        } else if (device.hasStaleMtu()) {
            LOG.info("cluster network MTU changed; adjusting the tunnel");
            applyPlan();
        } else {
            reportedMisroutedPeers = "";
            if (++pollCount % POLLS_PER_PEER_CHECK == 0) {
                resetSilentPeers();
            }
        }
    }

    private void updateFirewall() {
        if (plan.portsClosed() && !plan.isBootstrap()) {
            firewall.closePorts();
        } else {
            firewall.openPorts();
        }
    }

    private void repair() {
        if (isPlanApplied && reportedMisroutedPeers.isEmpty()) {
            LOG.warn("tunnel device, route or rule is missing from the kernel; restoring it");
        }
        applyPlan();
        var misroutedPeers = isPlanApplied ? names(device.misroutedPeers(plan.peers())) : "";
        if (!misroutedPeers.isEmpty() && !misroutedPeers.equals(reportedMisroutedPeers)) {
            LOG.error(
                    "traffic to {} bypasses the tunnel because another routing rule takes precedence over Belay's. Give that rule a priority number above {} (see: ip rule)",
                    misroutedPeers,
                    TunnelDevice.PEER_RULE_PRIORITY);
        }
        reportedMisroutedPeers = misroutedPeers;
    }

    /**
     * Looks, and goes on looking for most of a second while others are about to take another key:
     * until this node notices that, it does not hear them.
     */
    public synchronized void poll() throws InterruptedException {
        reconcile();
        var deadline = TimeMark.after(ROTATION_WATCH_DURATION);
        while (isPlanApplied
                && plan.peers().stream().anyMatch(peer -> peer.nextKey().isPresent())
                && !deadline.hasPassed()) {
            var statuses = TunnelDevice.peerStatuses(tools);
            var rotatedKeys =
                    plan.peers().stream()
                            .flatMap(peer -> peer.nextKey().stream())
                            .filter(peerKey ->
                                    Optional.ofNullable(statuses.get(peerKey))
                                            .filter(TunnelDevice.PeerStatus::hasHandshake)
                                            .isPresent())
                            .toList();
            if (!rotatedKeys.isEmpty() && trySavePlan(plan.withRotatedKeys(rotatedKeys))) {
                applyPlan();
            }
            wait(ROTATION_POLL_MILLIS);
        }
    }

    /** Whether it is on the disk, and the plan from now on. */
    private boolean trySavePlan(TunnelPlan newPlan) {
        try {
            newPlan.write(settings.peersFile());
            plan = newPlan;
            return true;
        } catch (IOException e) {
            LOG.warn("tunnel unchanged, cannot save the peer list: {}", e.getMessage());
            return false;
        }
    }

    private void applyPlan() {
        try {
            device.configure(key.orElseThrow(), plan.peers());
            if (!isPlanApplied) {
                LOG.info("tunnel to {} is set up", names(plan.peers()));
            }
            isPlanApplied = true;
            lastApplyFailed = false;
        } catch (IOException e) {
            if (!lastApplyFailed) {
                LOG.error(
                        "cannot set up the tunnel to {}, retrying every second: {}",
                        names(plan.peers()),
                        e.getMessage());
            }
            isPlanApplied = false;
            lastApplyFailed = true;
        }
    }

    private static String names(List<TunnelPeer> peers) {
        return String.join(", ", peers.stream().map(TunnelPeer::name).toList());
    }

    /** A machine that boots with its clock behind would be refused for as long as it is. */
    private void resetSilentPeers() {
        var statuses = TunnelDevice.peerStatuses(tools);
        if (pollCount == POLLS_BEFORE_HANDSHAKE_ERROR && !hasAnyHandshake(statuses)) {
            LOG.error(
                    "no other node is responding through the tunnel. If any is up, allow UDP port {} between all nodes",
                    settings.port());
        }
        for (var peer : plan.peers()) {
            var status = Optional.ofNullable(statuses.get(peer.key()));
            if (status.isPresent()) {
                long receivedBytes = status.get().receivedBytes();
                var previousBytes = receivedBytesByKey.put(peer.key(), receivedBytes);
                if (previousBytes != null && previousBytes == receivedBytes) {
                    device.resetPeer(peer);
                    receivedBytesByKey.put(peer.key(), 0L);
                }
            }
        }
    }

    private static boolean hasAnyHandshake(Map<String, TunnelDevice.PeerStatus> statuses) {
        return statuses.values().stream().anyMatch(TunnelDevice.PeerStatus::hasHandshake);
    }

    /**
     * What a firewall may have done if the node on this machine hears nobody, with the remedy;
     * empty: it has no tunnel.
     */
    public static Optional<String> firewallHint(SystemTools tools, int port) {
        var statuses = TunnelDevice.peerStatuses(tools);
        if (statuses.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(
                hasAnyHandshake(statuses)
                        ? "Other nodes are responding through the encrypted tunnel. If the firewall has per-interface rules, allow all incoming traffic on "
                                + TunnelDevice.NAME
                        : "No other node is responding through the encrypted tunnel. Allow UDP port %d between all nodes"
                                .formatted(port));
    }

    // --- What the journal says ------------------------------------------------------------------

    /** The names of peers that are no nodes any more, see {@link TunnelPlan#removedPeers}. */
    public synchronized Set<ServerName> removedPeers(EncryptionState clusterState, Collection<ServerName> nodes) {
        return plan.removedPeers(clusterState, nodes);
    }

    /**
     * Goes one step on the way that the journal wants, if there is one.
     *
     * @param self this node
     * @param otherNodes the nodes that it shall hear
     * @param allNodesUp whether all nodes are up, and so read the journal
     */
    public synchronized void advance(
            ServerName self, EncryptionState clusterState, Collection<ServerName> otherNodes, boolean allNodesUp) {
        if (key.isEmpty()) {
            return;
        }
        // What it tells after this is so.
        updateFirewall();
        // An older state is what this process has read so far.
        if (clusterState.version() < plan.version()) {
            return;
        }
        rotateKeyIfRequested(self, clusterState, allNodesUp);
        boolean hasPlaintextPeers = clusterState.enabled() && plan.peers().stream().anyMatch(peer -> !peer.sendEncrypted());
        var newPlan = plan.advance(clusterState, otherNodes, hasPlaintextPeers && isPlanApplied ? reachablePeerKeys() : List.of());
        if (newPlan.equals(plan)) {
            return;
        }
        var oldPlan = plan;
        if (!trySavePlan(newPlan)) {
            return;
        }
        if (!newPlan.portsClosed()) {
            // Before the others may speak readably.
            updateFirewall();
        }
        if (newPlan.peers().isEmpty() && !oldPlan.peers().isEmpty()) {
            TunnelDevice.remove(tools);
            isPlanApplied = false;
            LOG.info("tunnel removed");
        } else if (!newPlan.peers().equals(oldPlan.peers())) {
            applyPlan();
        }
        reconcile();
    }

    /**
     * Takes another key, if the journal wants that: as soon as the others know it. Who is off for a
     * moment has to read it, too, and if this node leads the journal, nobody else could tell.
     */
    private void rotateKeyIfRequested(ServerName self, EncryptionState clusterState, boolean allNodesUp) {
        try {
            if (nextKey.isEmpty() && clusterState.pendingRenewals().contains(self)) {
                nextKey = Optional.of(TunnelKey.loadOrCreate(settings.nextKeyFile()));
            }
            boolean isPublished =
                    nextKey.isPresent()
                            && clusterState.keyOf(self)
                                    .flatMap(NodeKey::nextKey)
                                    .equals(nextKey.map(TunnelKey::publicKey));
            pollsWithNextKey = isPublished && allNodesUp ? pollsWithNextKey + 1 : 0;
            if (pollsWithNextKey > POLLS_BEFORE_KEY_ROTATION) {
                nextKey.orElseThrow().write(settings.keyFile());
                Files.delete(settings.nextKeyFile());
                key = nextKey;
                nextKey = Optional.empty();
                cachedPublicKey = "";
                LOG.info("tunnel key rotated");
                if (isPlanApplied) {
                    applyPlan();
                }
            }
        } catch (IOException e) {
            LOG.warn("tunnel key rotation failed, keeping the current key: {}", e.getMessage());
        }
    }

    private List<String> reachablePeerKeys() {
        var statuses = TunnelDevice.peerStatuses(tools);
        var connectedPeers =
                plan.peers().stream()
                        .filter(peer -> !peer.sendEncrypted())
                        .filter(peer ->
                                Optional.ofNullable(statuses.get(peer.key()))
                                        .filter(TunnelDevice.PeerStatus::hasHandshake)
                                        .isPresent())
                        .toList();
        // A trial that goes by the wire succeeds, too.
        var misroutedPeers = connectedPeers.isEmpty() ? connectedPeers : device.misroutedPeers(connectedPeers);
        return connectedPeers.stream()
                .filter(peer -> !misroutedPeers.contains(peer))
                .filter(this::probe)
                .map(TunnelPeer::key)
                .toList();
    }

    private boolean probe(TunnelPeer peer) {
        boolean isReachable = device.probe(peer, settings.livenessPort());
        if (isReachable) {
            failedProbes.remove(peer.name());
        } else if (failedProbes.merge(peer.name(), 1, Integer::sum) == PROBES_BEFORE_ERROR) {
            LOG.error(
                    "{} drops packets that arrive through the tunnel, so traffic to it is not encrypted. Allow incoming traffic on belay0 on that node",
                    peer.name());
        }
        return isReachable;
    }

    /** This node was removed from its cluster: nothing is left of its tunnel. */
    public synchronized void tearDown() {
        key = Optional.empty();
        isPlanApplied = false;
        boolean _ = trySavePlan(TunnelPlan.NONE);
        removeFromKernel(tools);
    }

    /** Whether this is the first node of a cluster that shall be encrypted from the start. */
    public synchronized boolean isFoundingEncryptedCluster() {
        return plan.version() == 0 && plan.portsClosed();
    }

    /**
     * What this node tells of itself; empty: it has no key, as its disk is full, say.
     *
     * @param otherNodeCount how many other nodes there are
     * @param encryptionEnabled whether the cluster is to speak encrypted
     */
    public synchronized Optional<NodeKey> nodeKey(ServerName self, int otherNodeCount, boolean encryptionEnabled) {
        boolean encryptsToAll =
                otherNodeCount == 0
                        ? encryptionEnabled
                        : (isPlanApplied
                                && plan.peers().size() == otherNodeCount
                                && plan.peers().stream().allMatch(TunnelPeer::sendEncrypted));
        if (cachedPublicKey.isEmpty()) {
            cachedPublicKey = key.map(TunnelKey::publicKey).orElse("");
        }
        return key.map(_ ->
                new NodeKey(
                        self,
                        settings.address().get(),
                        cachedPublicKey,
                        encryptsToAll && plan.version() > 0,
                        firewall.arePortsClosed(),
                        nextKey.map(TunnelKey::publicKey)));
    }
}
