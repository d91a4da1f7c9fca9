package dev.belay.admin;

import dev.belay.cluster.liveness.NodeReport;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.Singleton;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Read access to this node's copy of the cluster state. The copy may lag, so it is suitable for
 * display and advice but not for safety decisions.
 */
public interface ClusterReader {
    /** Returns all VMs, sorted by name. */
    List<VmState.Present> vms();

    /** Returns the state of every name that a VM has ever had. */
    Map<VmName, VmState> statesByName();

    /** Returns the renames that have deleted a VM and not created it again, by the old name. */
    Map<VmName, VmEvent.VmRenamed> unfinishedRenames();

    /** Returns the VM as it was before its last revert, which an undo would return to. */
    Optional<Vm> vmBeforeRevert(VmName vm);

    /** Returns the disks of a VM that reverts have replaced by ones in other places. */
    List<DiskSpec> replacedDisks(VmName vm);

    OutdatedCopies outdatedCopies(VmName vm);

    List<NodeInfo> nodes();

    /** Returns the servers that have left the cluster, but for which a VM still waits. */
    List<NodeInfo> awaitedFormerServers();

    /** Returns a summary of all servers, for use in placing VMs. */
    ClusterView view();

    /** Returns the cluster-wide failover and lease settings. */
    ClusterState cluster();

    /**
     * Returns the state of an entity that exists once per cluster, such as the list of accounts.
     */
    <S> S state(Singleton<?, ?, S> singleton);

    /** Returns the latest report that the given node sent about itself. */
    Optional<NodeReport> latestReportOf(ServerName node);

    /**
     * Returns the notices that exist only on this node, such as the notice that a failover drill is
     * in progress.
     */
    List<Concern> localNotices();

    /**
     * Returns whether this node has replayed the journal (the replicated event log) since startup,
     * and is still receiving updates. If not, all of its state may be stale.
     */
    boolean isCaughtUp();

    /** Returns a counter that increases whenever this node's copy of the state changes. */
    long changeCount();

    Readiness readiness();

    /** Returns whether the cluster version allows the feature. It is false until that is known. */
    boolean supports(ClusterFeature feature);

    /**
     * Returns why the other nodes cannot be sent the value yet, such as a VM specification with a
     * new field. Requests to entities are checked automatically, but queries to servers are not.
     */
    Optional<String> unsupportedReason(Object value);

    /**
     * Returns why this node stays out of the cluster (safety rule 45). It then knows nothing about
     * the other nodes and the VMs, and would wrongly report them as down.
     */
    Optional<Concern> exclusion();
}
