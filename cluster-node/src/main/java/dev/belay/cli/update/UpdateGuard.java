package dev.belay.cli.update;

import com.fasterxml.jackson.databind.JsonNode;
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

/** Reads the cluster's state for {@link RestartRules}, and throws their refusals. */
record UpdateGuard(Session session) {
    private static final Duration PAUSE = Duration.ofMillis(250);

    /**
     * @param node this machine's
     */
    void check(String node) throws InterruptedException {
        var nodes = session.client().get("/servers").body();
        refuse(RestartRules.nodesDown(nodes(nodes)));
        refuseWithoutMajority(nodes, node);
        var disarm = session.client().get("/disarm").body();
        refuse(RestartRules.disarmed(disarm.path("disarmed").asBoolean()));
        // A VM that still looks for its second server gets some seconds to find one.
        var start = TimeMark.now();
        while (true) {
            var vms = session.client().get("/vms").body();
            refuse(RestartRules.vmInTransition(vms(vms)));
            if (vms.valueStream().map(VmStatus::of).noneMatch(UpdateGuard::isLooking)
                    || start.isOlderThan(EvacuationProgress.SEARCH)) {
                return;
            }
            Thread.sleep(PAUSE);
        }
    }

    static void refuseWithoutMajority(JsonNode nodes, String node) {
        refuse(RestartRules.quorumLoss(nodes(nodes), node));
    }

    static void refuseWithSharedDisks(JsonNode vms, String node) {
        refuse(RestartRules.sharedDisks(vms(vms), node));
    }

    static Optional<String> warning(JsonNode nodes, String node) {
        return RestartRules.warning(nodes(nodes), node);
    }

    private static void refuse(Optional<Refusal> refusal) {
        if (refusal.isPresent()) {
            throw new CliException(refusal.get().reason(), refusal.get().remedy());
        }
    }

    private static boolean isLooking(VmStatus vm) {
        return vm.state().equals("Running") && vm.lacksSecondServer();
    }

    private static List<Node> nodes(JsonNode nodes) {
        return nodes.valueStream().map(UpdateGuard::node).toList();
    }

    private static Node node(JsonNode node) {
        boolean away = EvacuationProgress.AWAY.contains(node.path("state").asText());
        return new Node(
                node.path("name").asText(),
                node.path("reachable").asBoolean() && !away,
                node.path("voter").asBoolean(),
                node.path("needed").asBoolean());
    }

    private static List<Vm> vms(JsonNode vms) {
        return vms.valueStream().map(VmStatus::of).map(UpdateGuard::vm).toList();
    }

    private static Vm vm(VmStatus vm) {
        boolean sharedDisk = vm.diskKinds().contains("SHARED");
        return new Vm(vm.name(), vm.state(), vm.explanation(), vm.primary(), sharedDisk);
    }
}
