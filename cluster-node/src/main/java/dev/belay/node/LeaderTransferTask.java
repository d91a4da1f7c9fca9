package dev.belay.node;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.LeaderTransferPolicy;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.RaftJournal;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Transfers Raft leadership from this node to a voter whose failure would have less impact on VMs.
 * The task runs every second.
 *
 * <p>This node's view of the cluster may be stale. That is safe, because the choice of leader
 * affects only the speed of failover.
 */
final class LeaderTransferTask {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderTransferTask.class);

    private final NodeDirectory nodeDirectory;
    private final ClusterModel model;
    private final RaftJournal journal;

    private LeaderTransferPolicy policy =
            LeaderTransferPolicy.INITIAL; // Confined to the polling thread.

    LeaderTransferTask(NodeDirectory nodeDirectory, ClusterModel model, RaftJournal journal) {
        this.nodeDirectory = nodeDirectory;
        this.model = model;
        this.journal = journal;
    }

    void poll() {
        if (!journal.isLeader()) {
            policy = policy.skipPoll();
            return;
        }
        var leaderCandidates = journal.leaderCandidates();
        var view = model.view();
        var voters =
                nodeDirectory.nodes().stream()
                        .filter(NodeDirectory.Node::voter)
                        .map(node -> toVoter(node, leaderCandidates, view))
                        .toList();
        var decision = policy.poll(nodeDirectory.self(), voters);
        policy = decision.nextPolicy();
        decision.transferTo().ifPresent(this::transferLeadership);
    }

    private LeaderTransferPolicy.Voter toVoter(
            NodeDirectory.Node node, Set<String> leaderCandidates, ClusterView view) {
        return new LeaderTransferPolicy.Voter(
                node.name(),
                node.role() == Role.WITNESS,
                leaderCandidates.contains(node.name().value()) && model.isReachable(node.name()),
                LeaderTransferPolicy.failureCost(
                        node.name(),
                        model.activeVms().values(),
                        view.isInMaintenance(node.name())));
    }

    private void transferLeadership(ServerName newLeader) {
        LOG.info(
                "transferring Raft leadership to {}: VMs at level SYSTEM fail over faster when neither of their servers is the leader",
                newLeader);
        var _ =
                journal.transferLeadership(newLeader.value())
                        .whenComplete((_, failure) -> {
                            if (failure != null) {
                                LOG.warn(
                                        "Raft leadership transfer to {} failed: {}",
                                        newLeader,
                                        failure.toString());
                            }
                        });
    }
}
