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
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's end of the WireGuard tunnel that encrypts cluster traffic.
 *
 * <p>The journal (the replicated cluster log) holds the desired encryption state, and a local
 * {@link TunnelPlan} records this node's progress toward it. A node first accepts encrypted
 * traffic, then sends it, and finally closes its plaintext ports.
 *
 * <p>The node starts even if the tunnel cannot be set up. Failures are logged and retried at each
 * poll, once per second.
 */
public final class Tunnel {
    private static final Logger LOG = LoggerFactory.getLogger(Tunnel.class);

    /**
     * A peer's session is reset if the peer sends nothing for this many polls. This time exceeds
     * the longest server stall that a VM can survive. After a shorter stall, the peer resumes with
     * its existing session keys.
     */
    private static final int POLLS_PER_SILENCE_CHECK = 5;

    /** Gives the peers time to read this node's next key from the journal. */
    private static final int POLLS_BEFORE_KEY_ROTATION = 10;

    /**
     * If no handshake has completed after this many polls, a firewall may be blocking the tunnel.
     */
    private static final int POLLS_BEFORE_HANDSHAKE_ERROR = 3 * POLLS_PER_SILENCE_CHECK;

    /** The first probes may fail because the peer is still setting up its tunnel. */
    private static final int PROBES_BEFORE_ERROR = 5;

    private static final Duration ROTATION_WATCH_DURATION = Duration.ofMillis(900);
    private static final long ROTATION_POLL_MILLIS = 30;

    /**
     * The local configuration of the tunnel.
     *
     * @param directory holds this node's key and its peer list
     * @param address supplies this node's address, which may require a lookup
     * @param port the UDP port that all nodes use for the tunnel
     * @param livenessPort a TCP port on which every node listens, used to probe the tunnel
     * @param joinPort the port that a new machine uses to join the cluster, before it has a tunnel
     * @param userspaceProgram the WireGuard implementation to use if the kernel has none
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

        /** Returns the file that holds the new private key during a rotation. */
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
    private int pollsSinceNextKeyPublished;

    private boolean isPlanApplied;

    /** The peers whose traffic bypasses the tunnel, as last logged. */
    private String loggedMisroutedPeers = "";

    private boolean lastApplyFailed;
    private int pollCount;
    private final Map<String, Long> receivedBytesByKey = new HashMap<>();

    /** The number of consecutive failed probes, by peer name. */
    private final Map<String, Integer> failedProbes = new HashMap<>();

    private String cachedPublicKey = "";

    public Tunnel(Settings settings, SystemTools tools, TunnelFirewall firewall) {
        this.settings = settings;
        this.tools = tools;
        this.device =
                new TunnelDevice(
                        tools,
                        settings.port(),
                        settings.joinPort(),
                        settings.userspaceProgram(),
                        settings.address());
        this.firewall = firewall;
    }

    /**
     * Removes the tunnel and its firewall rules from the kernel, for example if an earlier cluster
     * membership left them behind.
     */
    public static void removeFromKernel(SystemTools tools) {
        TunnelDevice.remove(tools);
        TunnelFirewall.removeRules(tools);
    }

    /**
     * Loads this node's key, creating it on first start, and sets up the tunnel if the saved plan
     * has peers.
     */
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
            // Keep any existing tunnel, because this node needs it to reach the journal and rebuild
            // its configuration.
            updateFirewall();
            return;
        }
        if (plan.peers().isEmpty()) {
            TunnelDevice.remove(tools);
        }
        // The device already exists after a process restart. In that case, leave reconciliation to
        // the first poll, because a slow startup could let the lease of this node's VMs expire.
        if (!device.exists()) {
            reconcile();
        }
    }

    /**
     * Loads the new key of a pending key rotation, if there is one. A power failure at the end of a
     * rotation can leave a next key that equals the current key; such a key is discarded.
     */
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

    /** Applies the plan to the kernel and repairs any deviation. Call this every second. */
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
            loggedMisroutedPeers = "";
            if (++pollCount % POLLS_PER_SILENCE_CHECK == 0) {
                resetSilentPeers();
            }
        }
    }

    /**
     * Sets the smallest MTU of the added cluster links, or empty if there is only the main link.
     */
    public synchronized void setAddedLinkMtu(OptionalInt mtu) {
        if (device.updateAddedLinkMtu(mtu) && isPlanApplied) {
            applyPlan();
        }
    }

    /** Returns whether wireguard-go provides this machine's tunnel device. */
    public static boolean isInUserspace() {
        return Files.exists(Path.of("/sys/class/net", TunnelDevice.NAME, "tun_flags"));
    }

    private void updateFirewall() {
        if (plan.portsClosed() && !plan.isBootstrap()) {
            firewall.closePorts();
        } else {
            firewall.openPorts();
        }
    }

    private void repair() {
        if (isPlanApplied && loggedMisroutedPeers.isEmpty()) {
            LOG.warn("tunnel device, route or rule is missing from the kernel; restoring it");
        }
        applyPlan();
        var misroutedPeers = isPlanApplied ? joinNames(device.misroutedPeers(plan.peers())) : "";
        if (!misroutedPeers.isEmpty() && !misroutedPeers.equals(loggedMisroutedPeers)) {
            LOG.error(
                    "traffic to {} bypasses the tunnel because another routing rule takes precedence over Belay's. Give that rule a priority number above {} (see: ip rule)",
                    misroutedPeers,
                    TunnelDevice.PEER_RULE_PRIORITY);
        }
        loggedMisroutedPeers = misroutedPeers;
    }

    /**
     * Calls {@link #reconcile}. If a peer has announced a new key, this method then waits up to
     * about a second for the peer to start using it. Quick detection matters, because this node
     * drops the peer's traffic until it has activated the peer's new key.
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

    /**
     * Saves the plan and makes it current. Returns false, changing nothing, if it cannot be saved.
     */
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
                LOG.info("tunnel to {} is set up", joinNames(plan.peers()));
            }
            isPlanApplied = true;
            lastApplyFailed = false;
        } catch (IOException e) {
            if (!lastApplyFailed) {
                LOG.error(
                        "cannot set up the tunnel to {}, retrying every second: {}",
                        joinNames(plan.peers()),
                        e.getMessage());
            }
            isPlanApplied = false;
            lastApplyFailed = true;
        }
    }

    private static String joinNames(List<TunnelPeer> peers) {
        return String.join(", ", peers.stream().map(TunnelPeer::name).toList());
    }

    /**
     * Resets the sessions of peers that have sent nothing since the last check. Such a peer may
     * have rebooted with its clock set back. Without a reset, WireGuard would reject the peer's
     * handshakes as replays until that clock caught up.
     */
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
     * Returns firewall advice for a node that cannot reach its peers, or empty if this machine has
     * no tunnel.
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

    /** Returns the peers that are no longer cluster members. */
    public synchronized Set<ServerName> removedPeers(
            EncryptionState desiredState, Collection<ServerName> nodes) {
        return plan.removedPeers(desiredState, nodes);
    }

    /**
     * Takes the next step, if any, toward the encryption state in the journal.
     *
     * @param otherNodes the nodes from which this node should accept traffic
     * @param allNodesUp whether all nodes are up, and are therefore reading the journal
     */
    public synchronized void advanceConfiguration(
            ServerName self,
            EncryptionState desiredState,
            Collection<ServerName> otherNodes,
            boolean allNodesUp) {
        if (key.isEmpty()) {
            return;
        }
        // Update the firewall first, so that the state that this node reports afterward is
        // accurate.
        updateFirewall();
        // Do nothing while the journal is being replayed and its state is older than the saved
        // plan.
        if (desiredState.version() < plan.version()) {
            return;
        }
        rotateKeyIfRequested(self, desiredState, allNodesUp);
        boolean hasPlaintextPeers =
                desiredState.enabled()
                        && plan.peers().stream().anyMatch(peer -> !peer.requiresEncryption());
        var newPlan =
                plan.nextPlan(
                        desiredState,
                        otherNodes,
                        hasPlaintextPeers && isPlanApplied ? reachablePeerKeys() : List.of());
        if (newPlan.equals(plan)) {
            return;
        }
        var oldPlan = plan;
        if (!trySavePlan(newPlan)) {
            return;
        }
        if (!newPlan.portsClosed()) {
            // Open the ports before the other nodes start sending plaintext.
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
     * Rotates the key if the journal requests it. The rotation waits until all peers are up and
     * have had time to read the new key from the journal.
     *
     * <p>After the rotation, a peer that lacks the new key cannot reach this node. If this node is
     * the journal leader, that peer also stops receiving the journal, and so can never read the
     * key.
     */
    private void rotateKeyIfRequested(
            ServerName self, EncryptionState desiredState, boolean allNodesUp) {
        try {
            if (nextKey.isEmpty() && desiredState.pendingRotations().contains(self)) {
                nextKey = Optional.of(TunnelKey.loadOrCreate(settings.nextKeyFile()));
            }
            boolean isPublished =
                    nextKey.isPresent()
                            && desiredState
                                    .keyOf(self)
                                    .flatMap(NodeKey::nextKey)
                                    .equals(nextKey.map(TunnelKey::publicKey));
            pollsSinceNextKeyPublished =
                    isPublished && allNodesUp ? pollsSinceNextKeyPublished + 1 : 0;
            if (pollsSinceNextKeyPublished > POLLS_BEFORE_KEY_ROTATION) {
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
                        .filter(peer -> !peer.requiresEncryption())
                        .filter(peer ->
                                Optional.ofNullable(statuses.get(peer.key()))
                                        .filter(TunnelDevice.PeerStatus::hasHandshake)
                                        .isPresent())
                        .toList();
        // Exclude misrouted peers. A probe to such a peer bypasses the tunnel, so its success
        // proves nothing.
        var misroutedPeers =
                connectedPeers.isEmpty() ? connectedPeers : device.misroutedPeers(connectedPeers);
        return connectedPeers.stream()
                .filter(peer -> !misroutedPeers.contains(peer))
                .filter(this::probeAndCountFailures)
                .map(TunnelPeer::key)
                .toList();
    }

    private boolean probeAndCountFailures(TunnelPeer peer) {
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

    /** Removes the whole tunnel after this node has been removed from its cluster. */
    public synchronized void tearDown() {
        key = Optional.empty();
        isPlanApplied = false;
        boolean _ = trySavePlan(TunnelPlan.NONE);
        removeFromKernel(tools);
    }

    /**
     * Returns true if this is the first node of a cluster that is to be encrypted from the start.
     */
    public synchronized boolean isFoundingEncryptedCluster() {
        return plan.version() == 0 && plan.portsClosed();
    }

    /**
     * Returns the public key and tunnel state that this node publishes. The result is empty if the
     * node has no key, for example because its disk is full.
     */
    public synchronized Optional<NodeKey> nodeKey(
            ServerName self, int otherNodeCount, boolean encryptionEnabled) {
        boolean encryptsToAllPeers =
                otherNodeCount == 0
                        ? encryptionEnabled
                        : (isPlanApplied
                                && plan.peers().size() == otherNodeCount
                                && plan.peers().stream().allMatch(TunnelPeer::requiresEncryption));
        if (cachedPublicKey.isEmpty()) {
            cachedPublicKey = key.map(TunnelKey::publicKey).orElse("");
        }
        return key.map(_ ->
                new NodeKey(
                        self,
                        settings.address().get(),
                        cachedPublicKey,
                        encryptsToAllPeers && plan.version() > 0,
                        firewall.arePortsClosed(),
                        nextKey.map(TunnelKey::publicKey)));
    }
}
