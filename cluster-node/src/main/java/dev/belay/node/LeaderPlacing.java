package dev.belay.node;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.fit.Leadership;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.RaftJournal;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * While this node leads the journal, looks every second whether another one should, and hands over
 * to it. What it goes by is this node's view, and nothing but the time of a failover depends on it.
 */
final class LeaderPlacing {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderPlacing.class);

    private final NodeDirectory directory;
    private final ClusterModel model;
    private final RaftJournal journal;

    private Leadership leadership = Leadership.NEW; // Of the looks' thread only.

    LeaderPlacing(NodeDirectory directory, ClusterModel model, RaftJournal journal) {
        this.directory = directory;
        this.model = model;
        this.journal = journal;
    }

    void look() {
        if (!journal.isLeader()) {
            leadership = leadership.notLeading();
            return;
        }
        var ready = journal.readyToLead();
        var view = model.view();
        var voters =
                directory.nodes().stream()
                        .filter(NodeDirectory.Node::voter)
                        .map(node -> voter(node, ready, view))
                        .toList();
        var look = leadership.look(directory.self(), voters);
        leadership = look.next();
        look.handTo().ifPresent(this::handOver);
    }

    private Leadership.Voter voter(NodeDirectory.Node node, Set<String> ready, ClusterView view) {
        return new Leadership.Voter(
                node.name(),
                node.role() == Role.WITNESS,
                ready.contains(node.name().value()) && model.isReachable(node.name()),
                Leadership.burden(
                        node.name(), model.active().values(), view.isEmptied(node.name())));
    }

    private void handOver(ServerName to) {
        LOG.info(
                "transferring Raft leadership to {}: VMs at level SYSTEM fail over faster when neither of their servers is the leader",
                to);
        var _ =
                journal.leadElsewhere(to.value())
                        .whenComplete((_, failure) -> {
                            if (failure != null) {
                                LOG.warn(
                                        "Raft leadership transfer to {} failed: {}",
                                        to,
                                        failure.toString());
                            }
                        });
    }
}
