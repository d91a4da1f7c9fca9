package dev.belay.decision.status;

import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.VmName;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The whole cluster as the local node sees it, for status reports.
 *
 * @param view includes the quorum status and capacity shortages
 * @param isCurrent whether the local node is in sync with the cluster. If not, this record holds
 *     the last known state.
 * @param failingBackups the plans whose latest backup failed or is overdue
 * @param notices problems that do not affect a VM, such as a failing alert channel or an expiring
 *     certificate
 */
public record ObservedCluster(
        ClusterView view,
        List<Present> vms,
        List<ObservedNode> nodes,
        boolean isCurrent,
        List<BackupPlan> failingBackups,
        List<Concern> notices) {
    public ObservedCluster {
        vms = List.copyOf(vms);
        notices = List.copyOf(notices);
        nodes = List.copyOf(nodes);
        failingBackups = List.copyOf(failingBackups);
    }

    public Map<VmName, VmCondition> vmConditions() {
        var result = new LinkedHashMap<VmName, VmCondition>();
        vms.forEach(state -> result.put(state.name(), VmCondition.of(state, view)));
        return result;
    }
}
