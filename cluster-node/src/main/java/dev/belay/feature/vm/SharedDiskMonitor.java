package dev.belay.feature.vm;

import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.vm.placement.SharedDiskAssessment;
import dev.belay.decision.vm.state.LateWrites;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.NodeContext;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Gatherers;

/**
 * Keeps the cluster log informed about the shared storage of the VMs on this server. It checks a VM
 * when it starts here, when a server comes or goes, and at intervals, because mounts can change.
 */
public final class SharedDiskMonitor {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(3);
    private static final Duration RECHECK_INTERVAL = Duration.ofMinutes(5);

    /** Short, because an operator may be fixing the problem. */
    private static final Duration HAZARD_RECHECK_INTERVAL = Duration.ofSeconds(20);

    /** A server with a hung mount makes each check wait for its timeout. */
    private static final int CONCURRENT_CHECKS = 4;

    private record Check(Set<ServerName> reachableServers, TimeMark expiry) {}

    private final NodeContext node;
    private final SharedDiskSurvey survey;
    private final Map<ReplicaId, Check> checks = new HashMap<>();
    private Optional<List<String>> listedPaths = Optional.empty();

    private SharedDiskMonitor(NodeContext node) {
        this.node = node;
        this.survey = new SharedDiskSurvey(node.reader(), node.servers());
    }

    public static PeriodicTask createTask(NodeContext node) {
        return new PeriodicTask(
                "shared-disks",
                "check the shared storage",
                POLL_INTERVAL,
                () -> POLL_INTERVAL,
                new SharedDiskMonitor(node)::checkDueVms);
    }

    /** Tells {@code belay doctor} which disks to check. */
    private void listDisksForDoctor() {
        var paths =
                node.model().activeVms().values().stream()
                        .map(VmState.Present::spec)
                        .filter(spec -> spec.placement().allows(node.settings().self().name()))
                        .flatMap(spec -> spec.writableSharedDisks().stream())
                        .flatMap(disk -> disk.path().stream())
                        .sorted()
                        .toList();
        if (!listedPaths.equals(Optional.of(paths))) {
            node.inspector().orElseThrow().publishSharedDisks(paths);
            listedPaths = Optional.of(paths);
        }
    }

    private void checkDueVms() {
        if (node.inspector().isEmpty()) {
            return;
        }
        listDisksForDoctor();
        var vms = localVms();
        checks.keySet().retainAll(vms.stream().map(VmState.Running::replicaId).toList());
        if (vms.isEmpty()) {
            return;
        }
        var reachableServers = Set.copyOf(node.servers().reachableServers());
        var dueVms = vms.stream().filter(state -> isDue(state, reachableServers));
        dueVms.gather(Gatherers.windowFixed(CONCURRENT_CHECKS))
                .forEach(batch -> checkAtOnce(batch, reachableServers));
    }

    private boolean isDue(VmState.Running state, Set<ServerName> reachableServers) {
        var last = checks.get(state.replicaId());
        return last == null
                || last.expiry().hasPassed()
                || !last.reachableServers().equals(reachableServers);
    }

    private void checkAtOnce(List<VmState.Running> vms, Set<ServerName> reachableServers) {
        var assessments = vms.stream().map(state -> survey.assess(state.spec())).toList();
        for (int i = 0; i < vms.size(); i++) {
            var interval = report(vms.get(i), Await.result(assessments.get(i)));
            checks.put(
                    vms.get(i).replicaId(), new Check(reachableServers, TimeMark.after(interval)));
        }
    }

    /** Ceph images and LUNs are checked at each start instead. */
    private List<VmState.Running> localVms() {
        return node.model().activeVms().values().stream()
                .filter(VmState.Running.class::isInstance)
                .map(VmState.Running.class::cast)
                .filter(state -> state.replicaId().server().equals(node.settings().self().name()))
                .filter(state ->
                        state.spec().locksSharedFile() || LateWrites.arePossible(state.vm()))
                .toList();
    }

    /** Returns the time until the next check. */
    private Duration report(VmState.Running state, SharedDiskAssessment assessment) {
        var servers = survey.serversFor(state.spec());
        boolean hasFenceAgent =
                node.settings().fenceAgents().agents().containsKey(state.replicaId().server());
        var status = assessment.statusOf(state.vm(), servers, hasFenceAgent);
        if (!status.equals(state.vm().sharedDisks())) {
            // The next check repeats this if the request is lost.
            var _ =
                    node.entities()
                            .request(
                                    state.name(),
                                    new VmInput.ReportSharedDisks(state.replicaId(), status),
                                    new AuditRecord(
                                            Instant.now(), "Belay", "", "", "ReportSharedDisks"));
            return HAZARD_RECHECK_INTERVAL;
        }
        return status.hazard().isPresent() || !assessment.reports().keySet().containsAll(servers)
                ? HAZARD_RECHECK_INTERVAL
                : RECHECK_INTERVAL;
    }
}
