package dev.belay.decision.status;

import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.VmName;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The whole cluster as one node sees it.
 *
 * @param view as people need it: with votes and shortages
 * @param isCurrent whether the node follows the others; otherwise this is what it last knew
 * @param badBackups the plans whose last backup failed, or is missed
 * @param notices problems that affect no VM: failing alert channels, expiring tokens and
 *     certificates
 */
public record ObservedCluster(
        ClusterView view,
        List<Present> vms,
        List<ObservedNode> nodes,
        boolean isCurrent,
        List<BackupPlan> badBackups,
        List<Concern> notices) {
    public ObservedCluster {
        vms = List.copyOf(vms);
        notices = List.copyOf(notices);
        nodes = List.copyOf(nodes);
        badBackups = List.copyOf(badBackups);
    }

    /** How each VM is. */
    public Map<VmName, Condition> conditions() {
        var found = new LinkedHashMap<VmName, Condition>();
        vms.forEach(vm -> found.put(vm.vm().spec().name(), Condition.of(vm, view)));
        return found;
    }
}
