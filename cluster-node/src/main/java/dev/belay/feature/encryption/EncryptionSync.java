package dev.belay.feature.encryption;

import dev.belay.admin.EntityRequests;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.Singletons;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.EncryptionInput;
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
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees each second what the journal says of encryption, lets this node's tunnel follow, and tells
 * the others how far it is.
 */
final class EncryptionSync {
    private static final Logger LOG = LoggerFactory.getLogger(EncryptionSync.class);
    private static final Duration ANSWER = Duration.ofSeconds(3);

    /** The cluster's version from which on its nodes understand this. */
    static final int SINCE = 2;

    /** Before this cluster version, a container may roll back to an image without WireGuard. */
    private static final int CONTAINERS_ENCRYPT = 4;

    private final EntityRequests entities;
    private final NodeDirectory directory;
    private final ClusterModel model;
    private final RaftJournal journal;
    private final Tunnel tunnel;
    private final boolean isConfigured;
    private final RemovedPeers farewells = new RemovedPeers(); // Of the looks' thread only.

    EncryptionSync(NodeContext node, Tunnel tunnel) {
        this.entities = node.entities();
        this.directory = node.settings().directory();
        this.model = node.model();
        this.journal = node.journal();
        this.tunnel = tunnel;
        this.isConfigured = node.settings().isOn("tunnel.encrypt");
    }

    void look() throws InterruptedException {
        var known = model.state(Singletons.ENCRYPTION);
        var self = directory.self();
        var nodes = nodes(self);
        if (journal.version() < SINCE) {
            return;
        }
        if (known.changes() == 0) {
            // Nobody pays for what nobody has asked for.
            if (tunnel.begins() || (isConfigured && journal.version() >= CONTAINERS_ENCRYPT)) {
                say(new EncryptionInput.Begin());
            }
            return;
        }
        var others =
                nodes.stream()
                        .filter(node -> !node.equals(self))
                        .collect(Collectors.toCollection(HashSet::new));
        boolean allRead = others.stream().allMatch(model::isReachable);
        others.addAll(farewells.look(tunnel.removed(known, nodes), this::voters));
        tunnel.follow(self, known, others, allRead);
        var told = tunnel.told(self, others.size(), known.wanted());
        if (told.isPresent() && !known.of(self).equals(told)) {
            say(new EncryptionInput.Tell(told.get()));
        } else if (journal.isLeader()
                && known.wanted()
                && !known.closed()
                && known.isSpokenBy(nodes)) {
            say(new EncryptionInput.Close(nodes));
        }
    }

    /** A node that was removed may still lead the journal, and has to reach who joined since. */
    private List<ServerName> nodes(ServerName self) {
        var roster = model.state(Singletons.MEMBERS);
        return roster.isFounded() && roster.node(self).isEmpty()
                ? roster.nodes().stream().map(Member::name).toList()
                : directory.nodes().stream().map(Node::name).toList();
    }

    private Optional<Set<String>> voters() {
        try {
            return Optional.of(
                    journal.voting()
                            .toCompletableFuture()
                            .get(ANSWER.toMillis(), TimeUnit.MILLISECONDS));
        } catch (ExecutionException | TimeoutException _) {
            return Optional.empty();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    private void say(EncryptionInput input) throws InterruptedException {
        try {
            var reply =
                    entities.request(Singletons.ENCRYPTION, input, Optional.empty())
                            .toCompletableFuture()
                            .get(ANSWER.toMillis(), TimeUnit.MILLISECONDS);
            if (reply instanceof Reply.Refused<Encryption> refused) {
                LOG.error("cannot encrypt this node's cluster traffic: {}", refused.message());
            }
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("cannot publish this node's key yet: {}", e.toString());
        }
    }
}
