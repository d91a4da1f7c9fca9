package dev.belay.admin;

import dev.belay.cluster.NodeReport;
import dev.belay.decision.Singleton;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;

/**
 * What this node knows of the cluster. It may lag, so it informs and advises but proves nothing.
 */
public interface ClusterReader {
    /** All VMs, by name. */
    List<VmState.Present> vms();

    List<NodeInfo> nodes();

    ClusterView view();

    ClusterState cluster();

    <S> S state(Singleton<?, ?, S> singleton);

    /** Returns what a node last reported about itself. */
    Optional<NodeReport> report(ServerName node);

    /** Returns what only this node knows to be worth telling, such as a drill in progress. */
    List<Concern> notices();

    /** Whether this node follows the cluster log. Otherwise all that it knows may be old. */
    boolean isCurrent();

    /** Grows with every change of what this node knows. */
    long changeCount();

    Readiness readiness();

    /** Returns the cluster version. */
    int version();

    /** Returns why the cluster cannot use what came with a version yet; empty: it can. */
    Optional<String> versionRefusal(int requiredVersion);
}
