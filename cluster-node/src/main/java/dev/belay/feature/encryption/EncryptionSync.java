package dev.belay.feature.encryption;

import dev.belay.admin.EntityRequests;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.Singletons;
import dev.belay.config.HostAddress;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.tunnel.Tunnel;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Periodically configures this node's WireGuard tunnel to match the cluster's encryption state.
 * Also publishes this node's public key and setup progress in the cluster log.
 */
final class EncryptionSync {
    private static final Logger LOG = LoggerFactory.getLogger(EncryptionSync.class);
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

    private final EntityRequests entities;
    private final NodeDirectory nodeDirectory;
    private final ClusterModel model;
    private final RaftJournal journal;
    private final BooleanSupplier isStartupReplayDone;
    private final Tunnel tunnel;
    private final boolean isEnabledInSettings;
    private final RemovedPeers removedPeers =
            new RemovedPeers(); // Accessed only by the polling thread.

    EncryptionSync(NodeContext node, Tunnel tunnel) {
        this.entities = node.entities();
        this.nodeDirectory = node.settings().nodeDirectory();
        this.model = node.model();
        this.journal = node.journal();
        this.isStartupReplayDone = node.isStartupReplayDone();
        this.tunnel = tunnel;
        this.isEnabledInSettings = node.settings().isEnabled("tunnel.encrypt");
    }

    void reconcile() throws InterruptedException {
        var state = model.state(Singletons.ENCRYPTION);
        var self = nodeDirectory.self();
        var nodes = memberNames(self);
        if (state.version() == 0) {
            // Encryption has never been requested, or this node has yet to read that it was.
            if (isStartupReplayDone.getAsBoolean()
                    && (tunnel.isFoundingEncryptedCluster() || isEnabledInSettings)) {
                submit(new EncryptionInput.EnableByDefault());
            }
            return;
        }
        var peers =
                nodes.stream()
                        .filter(node -> !node.equals(self))
                        .collect(Collectors.toCollection(HashSet::new));
        boolean allPeersReachable = peers.stream().allMatch(model::isReachable);
        var desired = withListedAddresses(state);
        peers.addAll(
                removedPeers.pollPeersToKeep(
                        tunnel.removedPeers(desired, nodes), this::queryVoters));
        tunnel.advanceConfiguration(self, desired, peers, allPeersReachable);
        var localKey = tunnel.nodeKey(self, peers.size(), state.enabled());
        if (localKey.isPresent() && !state.keyOf(self).equals(localKey)) {
            submit(new EncryptionInput.PublishKey(localKey.get()));
        } else if (journal.isLeader()
                && state.enabled()
                && !state.mayClosePlaintextPorts()
                && state.areAllSendingEncrypted(nodes)) {
            submit(new EncryptionInput.ClosePlaintextPorts(nodes));
        }
    }

    /**
     * Returns the current members. If this node has been removed, they are read from the cluster
     * log, because its {@code NodeDirectory} omits nodes that joined after the removal. This node
     * must reach those nodes too, because it may remain the Raft leader for a while.
     */
    private List<ServerName> memberNames(ServerName self) {
        var members = model.state(Singletons.MEMBERS);
        return members.isFounded() && members.node(self).isEmpty()
                ? members.nodes().stream().map(Member::name).toList()
                : nodeDirectory.nodes().stream().map(Node::name).toList();
    }

    /**
     * Prefers the addresses in the node list to the published ones. A node whose address has
     * changed needs the tunnel before it can publish that.
     */
    private EncryptionState withListedAddresses(EncryptionState state) {
        var keys =
                state.keys().stream()
                        .map(key ->
                                new EncryptionState.NodeKey(
                                        key.node(),
                                        HostAddress.ipv4Of(nodeDirectory, key.node().value())
                                                .orElse(key.address()),
                                        key.key(),
                                        key.sendsEncrypted(),
                                        key.portsClosed(),
                                        key.nextKey()))
                        .toList();
        return new EncryptionState(
                state.version(),
                state.enabled(),
                state.mayClosePlaintextPorts(),
                keys,
                state.pendingRotations());
    }

    private Optional<Set<String>> queryVoters() {
        try {
            return Optional.of(
                    journal.votingNodes()
                            .toCompletableFuture()
                            .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
        } catch (ExecutionException | TimeoutException _) {
            return Optional.empty();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    private void submit(EncryptionInput input) throws InterruptedException {
        try {
            var reply =
                    entities.request(Singletons.ENCRYPTION, input, Optional.empty())
                            .toCompletableFuture()
                            .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            if (reply instanceof Reply.Refused<EncryptionState> refused) {
                LOG.error("cannot encrypt this node's cluster traffic: {}", refused.message());
            }
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("cannot update the cluster's encryption state yet: {}", e.toString());
        }
    }
}
