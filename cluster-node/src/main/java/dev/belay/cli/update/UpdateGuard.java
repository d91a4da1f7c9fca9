package dev.belay.cli.update;

import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.server.EvacuationProgress;
import dev.belay.decision.upgrade.RestartRules;
import dev.belay.decision.upgrade.RestartRules.Node;
import dev.belay.decision.upgrade.RestartRules.Refusal;
import dev.belay.decision.upgrade.RestartRules.Vm;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import tools.jackson.databind.JsonNode;

/**
 * Checks that the local node can be restarted safely, by applying {@link RestartRules} to the
 * cluster's current state.
 */
record UpdateGuard(Session session) {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    /**
     * Throws a {@link CliException} if a restart is unsafe now. For example, it is unsafe while
     * failover is disabled ("disarmed").
     */
    void requireSafeToRestart(String nodeName) throws InterruptedException {
        var nodes = session.client().get("/servers").body();
        throwIfRefused(RestartRules.checkNodesUp(toNodes(nodes)));
        checkQuorum(nodes, nodeName);
        var disarmState = session.client().get("/disarm").body();
        throwIfRefused(
                RestartRules.checkNotDisarmed(disarmState.path("disarmed").asBoolean(false)));
        // The cluster may be choosing second servers for unprotected VMs, so wait a few seconds for
        // the outcome.
        var startTime = TimeMark.now();
        while (true) {
            var vms = session.client().get("/vms").body();
            throwIfRefused(RestartRules.checkNoVmInTransition(toVms(vms)));
            if (vms.valueStream().map(VmStatus::of).noneMatch(UpdateGuard::isWaitingForSecondServer)
                    || startTime.isOlderThan(EvacuationProgress.SECOND_SERVER_SEARCH_TIMEOUT)) {
                return;
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    static void checkQuorum(JsonNode nodes, String nodeName) {
        throwIfRefused(RestartRules.checkQuorum(toNodes(nodes), nodeName));
    }

    static void checkVmsCanPause(JsonNode vms, String nodeName, Set<String> pausableVms) {
        throwIfRefused(RestartRules.checkVmsCanPause(toVms(vms), nodeName, pausableVms));
    }

    static Optional<String> singleVoterWarning(JsonNode nodes, String nodeName) {
        return RestartRules.singleVoterWarning(toNodes(nodes), nodeName);
    }

    private static void throwIfRefused(Optional<Refusal> refusal) {
        if (refusal.isPresent()) {
            throw new CliException(refusal.get().reason(), refusal.get().remedy());
        }
    }

    private static boolean isWaitingForSecondServer(VmStatus vm) {
        return vm.state().equals("Running") && vm.isMissingSecondServer();
    }

    private static List<Node> toNodes(JsonNode nodes) {
        return nodes.valueStream().map(UpdateGuard::toNode).toList();
    }

    /** In the API's JSON, "needed" means that the quorum depends on the node. */
    private static Node toNode(JsonNode node) {
        boolean isDown = EvacuationProgress.DOWN_STATES.contains(node.path("state").asString(""));
        return new Node(
                node.path("name").asString(""),
                node.path("reachable").asBoolean(false) && !isDown,
                node.path("voter").asBoolean(false),
                node.path("needed").asBoolean(false));
    }

    private static List<Vm> toVms(JsonNode vms) {
        return vms.valueStream().map(VmStatus::of).map(UpdateGuard::toVm).toList();
    }

    private static Vm toVm(VmStatus vm) {
        boolean hasSharedDisk = vm.diskKinds().contains("SHARED");
        return new Vm(vm.name(), vm.state(), vm.explanation(), vm.primary(), hasSharedDisk);
    }
}
