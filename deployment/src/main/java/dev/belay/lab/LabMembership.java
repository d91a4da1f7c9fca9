package dev.belay.lab;

import dev.belay.lab.LabPlan.PlannedNode;
import dev.belay.lab.LabPlan.Role;
import dev.belay.os.TimeMark;
import java.net.URI;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Adds and removes the nodes of a lab (a test cluster on one machine), using the same commands as
 * an operator. A removed node's files stay in the lab's directory, and its name is not reused.
 */
record LabMembership(LabHandle lab) {
    private static final Duration READY_TIMEOUT = Duration.ofSeconds(120);

    /** Includes the time to migrate all VMs off a server that is being removed. */
    private static final Duration REMOVAL_TIMEOUT = Duration.ofMinutes(3);

    /** A join can fail for a temporary reason, such as a leader election. */
    private static final Duration JOIN_RETRY_TIMEOUT = Duration.ofSeconds(30);

    private static final long POLL_MILLIS = 500;

    /** Runs {@code belay init} on a node that has not been started yet. */
    void initCluster(LabState.Node firstNode, boolean encrypted) {
        runBelay(
                firstNode, List.of("init", encrypted ? "--encrypted" : "--unencrypted"), List.of());
    }

    /** Adds a server, waits until it is ready, and returns its name. */
    String joinNewServer() {
        var number =
                IntStream.iterate(1, i -> i + 1)
                        .filter(i -> !Files.exists(lab.files("extra" + i).configFile()))
                        .findFirst()
                        .orElseThrow();
        var name = "extra" + number;
        join(name, Role.SERVER);
        return name;
    }

    void join(PlannedNode planned) {
        join(planned.name(), planned.role());
    }

    private void join(String name, Role role) {
        if (!lab.state().supportsJoining()) {
            throw new LabException(
                    "lab " + lab.name() + " uses a static node list, so nodes cannot join");
        }
        try (var _ = LabStore.lock()) {
            var state =
                    lab.store()
                            .update(
                                    lab.name(),
                                    current -> current.withAddedNode(newNode(current, name, role)));
            var node = state.node(name);
            try {
                new LabNetwork(state).attachNode(node);
                if (role == Role.SERVER) {
                    lab.disks().tryAttach(name).ifPresent(lab.progress()::report);
                    lab.nodes().forEach(otherNode -> hideDiskFromNode(name, otherNode));
                }
                lab.files(name).prepareBoot(state, node);
                var joinTicket =
                        retry(() ->
                                LabApi.post(
                                        apiUrisOfOtherNodes(state, name),
                                        "/api/v1/servers",
                                        LabStore.JSON.createObjectNode()));
                var command = role == Role.SERVER ? List.of("join") : List.of("join", "--witness");
                // Retrying is safe: the cluster accepts an identical join request even if an
                // earlier attempt has used the token.
                retry(() ->
                        runBelay(
                                node,
                                command,
                                List.of(
                                        joinTicket.path("address").asString(""),
                                        joinTicket.path("token").asString(""))));
                lab.files(name).launch(state, node);
            } catch (RuntimeException e) {
                detachAndForgetNode(node);
                throw e;
            }
        }
        new LabInspector(lab).awaitReady(List.of(name), READY_TIMEOUT);
    }

    private static List<URI> apiUrisOfOtherNodes(LabState state, String name) {
        return state.nodes().stream()
                .filter(node -> !node.name().equals(name))
                .map(LabState.Node::api)
                .toList();
    }

    private static LabState.Node newNode(LabState state, String name, Role role) {
        var index =
                IntStream.iterate(0, i -> i + 1)
                        .filter(i -> state.nodes().stream().noneMatch(node -> node.index() == i))
                        .findFirst()
                        .orElseThrow();
        return new LabState.Node(
                name,
                role,
                false,
                index,
                LabPlan.clusterAddress(state.number(), index),
                LabPlan.clientAddress(state.number(), index),
                1,
                UUID.randomUUID().toString());
    }

    private static <T> T retry(Supplier<T> operation) {
        var deadline = TimeMark.after(JOIN_RETRY_TIMEOUT);
        while (true) {
            try {
                return operation.get();
            } catch (LabException e) {
                if (deadline.hasPassed()) {
                    throw e;
                }
                Shell.sleep(POLL_MILLIS);
            }
        }
    }

    private String runBelay(LabState.Node node, List<String> subcommand, List<String> args) {
        var commandLine =
                new ArrayList<>(
                        List.of("ip", "netns", "exec", LabPlan.namespace(lab.name(), node.name())));
        commandLine.addAll(NodeFiles.cliCommand());
        commandLine.addAll(subcommand);
        commandLine.addAll(
                List.of(
                        "--name",
                        node.name(),
                        "--address",
                        node.clusterAddress(),
                        "--config",
                        lab.files(node.name()).configFile().toString()));
        commandLine.addAll(args);
        return Shell.run(commandLine.toArray(String[]::new));
    }

    /**
     * Migrates all VMs off a server, removes the server from the cluster and powers it off.
     *
     * @throws LabException if the VMs cannot be migrated, in which case the server returns to
     *     service
     */
    void evacuateAndRemove(String server) {
        var node = lab.state().node(server);
        var path = "/api/v1/servers/" + server;
        LabApi.post(lab.apiUris(), path + "/maintenance", LabStore.JSON.createObjectNode());
        var deadline = TimeMark.after(REMOVAL_TIMEOUT);
        while (true) {
            try {
                LabApi.delete(lab.apiUris(), path);
                break;
            } catch (LabException e) {
                if (deadline.hasPassed()) {
                    LabApi.post(
                            lab.apiUris(), path + "/activate", LabStore.JSON.createObjectNode());
                    throw e;
                }
                Shell.sleep(POLL_MILLIS);
            }
        }
        if (lab.isPoweredOn(server)) {
            new LabFaults(lab).cutPower(server);
        }
        detachAndForgetNode(node);
    }

    private void detachAndForgetNode(LabState.Node node) {
        new LabNetwork(lab.state()).detachNode(node);
        lab.store().update(lab.name(), current -> current.withoutNode(node.name()));
    }

    private void hideDiskFromNode(String diskOwner, String node) {
        var script = lab.disks().scriptToHideOtherDisks(node, List.of(diskOwner));
        if (!script.isEmpty() && lab.isSupervisorRunning(node)) {
            var pid = Long.toString(lab.files(node).supervisorPid().orElseThrow());
            Shell.run("nsenter", "--mount", "--target", pid, "sh", "-ec", script);
        }
    }
}
