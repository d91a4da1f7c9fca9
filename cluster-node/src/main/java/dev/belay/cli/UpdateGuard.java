package dev.belay.cli;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Refuses an update at a moment when the cluster could bear the node's short absence better a
 * little later.
 */
record UpdateGuard(Session session) {
    private static final Duration PAUSE = Duration.ofMillis(250);
    private static final Set<String> ON_ITS_WAY =
            Set.of("Starting", "Raising", "GoingSolo", "FailingOver", "Stopping");

    /**
     * @param node this machine's
     */
    void check(String node) throws InterruptedException {
        var nodes = session.client().get("/servers").body();
        refuseWithoutAllNodes(nodes);
        refuseWithoutMajority(nodes, node);
        if (session.client().get("/disarm").body().path("disarmed").asBoolean()) {
            throw new CliException(
                    "Cannot update while automatic failover is disarmed.",
                    "Wait for the disarm period to expire, or run: belay arm");
        }
        refuseWhileVmsGetCover();
    }

    private static void refuseWithoutAllNodes(JsonNode nodes) {
        var missing =
                nodes.valueStream()
                        .filter(UpdateGuard::isMissing)
                        .map(node -> node.path("name").asText())
                        .toList();
        if (!missing.isEmpty()) {
            throw new CliException(
                    "Nothing was changed: %s %s down. All other nodes must be up while the local node restarts."
                            .formatted(
                                    String.join(" and ", missing),
                                    missing.size() == 1 ? "is" : "are"),
                    "Bring all nodes back first. To check: belay server list");
        }
    }

    /** A node that votes alone cannot be spared either, but has to be updated, too. */
    static void refuseWithoutMajority(JsonNode nodes, String node) {
        if (is("needed", nodes, node) && votesBeside(node, nodes)) {
            throw new CliException(
                    "Nothing was changed: without %s, the cluster would lose quorum and pause all VMs."
                            .formatted(node),
                    "Bring back the nodes that are down. If a node has just joined or left, wait a few seconds. See: belay server show "
                            + node);
        }
    }

    /**
     * Other VMs are paused if the node is not back within its lease, but one with a shared disk is
     * killed then (safety.md 9).
     */
    static void refuseWithSharedDisks(JsonNode vms, String node) {
        var endangered =
                vms.valueStream()
                        .filter(vm -> vm.path("primary").asText().equals(node))
                        .filter(UpdateGuard::hasSharedDisk)
                        .map(vm -> vm.path("name").asText())
                        .toList();
        if (!endangered.isEmpty()) {
            throw new CliException(
                    "Nothing was changed: %s is running VMs with shared disks (%s), which reboot if the node takes more than a few seconds to start."
                            .formatted(node, String.join(", ", endangered)),
                    "Live-migrate them first: belay server maintenance %s. To accept the risk, use --anyway."
                            .formatted(node));
        }
    }

    private static boolean hasSharedDisk(JsonNode vm) {
        return vm.path("disks")
                .valueStream()
                .anyMatch(disk -> disk.path("kind").asText().equals("SHARED"));
    }

    /** What the node's short absence costs all VMs, in a sentence; empty: nothing. */
    static Optional<String> price(JsonNode nodes, String node) {
        // A node of the last release does not tell whether it is needed.
        return is("voter", nodes, node) && !votesBeside(node, nodes)
                ? Optional.of(
                        "%s is the only voting node, so VMs may pause for a few seconds while it restarts. A three-node cluster avoids this."
                                .formatted(node))
                : Optional.empty();
    }

    private static boolean is(String what, JsonNode nodes, String node) {
        return nodes.valueStream()
                .anyMatch(one ->
                        one.path("name").asText().equals(node) && one.path(what).asBoolean());
    }

    private static boolean votesBeside(String node, JsonNode nodes) {
        return nodes.valueStream()
                .anyMatch(one ->
                        !one.path("name").asText().equals(node) && one.path("voter").asBoolean());
    }

    private static boolean isMissing(JsonNode node) {
        return !node.path("reachable").asBoolean()
                || EvacuationProgress.AWAY.contains(node.path("state").asText());
    }

    /** What still looks for its second server gets some seconds to find one, or to find none. */
    private void refuseWhileVmsGetCover() throws InterruptedException {
        long start = System.nanoTime();
        while (true) {
            var vms = session.client().get("/vms").body().valueStream().toList();
            find(vms, vm -> ON_ITS_WAY.contains(vm.path("state").asText()))
                    .ifPresent(vm -> {
                        throw new CliException(
                                "Nothing was changed: %s is not protected yet. %s"
                                        .formatted(
                                                vm.path("name").asText(),
                                                vm.path("explanation").asText()),
                                "Retry once it is protected. See: belay vm show "
                                        + vm.path("name").asText());
                    });
            if (find(vms, UpdateGuard::isLooking).isEmpty()
                    || System.nanoTime() - start >= EvacuationProgress.SEARCH.toNanos()) {
                return;
            }
            Thread.sleep(PAUSE);
        }
    }

    private static boolean isLooking(JsonNode vm) {
        return vm.path("state").asText().equals("Running")
                && vm.path("protection").asText().equals("DEGRADED")
                && EvacuationProgress.isForTwo(vm);
    }

    private static Optional<JsonNode> find(List<JsonNode> vms, Predicate<JsonNode> condition) {
        return vms.stream().filter(condition).findFirst();
    }
}
