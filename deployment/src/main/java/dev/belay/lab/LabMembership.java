package dev.belay.lab;

import dev.belay.lab.LabPlan.PlannedNode;
import dev.belay.lab.LabPlan.Role;
import dev.belay.os.TimeMark;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Machines that join a lab's cluster and leave it, as their operator has them do it. What a machine
 * had on its disks stays in the lab's folder, and its name is not given again.
 */
record LabMembership(LabHandle lab) {
    private static final Duration READY_TIMEOUT = Duration.ofSeconds(120);

    /** A server is emptied first. */
    private static final Duration LEAVE_TIMEOUT = Duration.ofMinutes(3);

    /** Nobody may be there to take a machine in for a moment, while a leader is elected, say. */
    private static final Duration RETRY_TIMEOUT = Duration.ofSeconds(30);

    private static final long POLL_MILLIS = 500;

    /**
     * Has a machine that was not started yet begin the cluster.
     *
     * @param encrypted whether nodes shall speak encrypted to each other
     */
    void initCluster(LabState.Node firstNode, boolean encrypted) {
        runBelay(firstNode, List.of("init", encrypted ? "--encrypted" : "--unencrypted"), List.of());
    }

    /** Has one more server join, and returns its name when it is ready. */
    String join() {
        var number =
                IntStream.iterate(1, i -> i + 1)
                        .filter(i -> !Files.exists(lab.files("extra" + i).config()))
                        .findFirst()
                        .orElseThrow();
        var name = "extra" + number;
        join(name, Role.SERVER);
        return name;
    }

    /** Has a machine join, and returns when it is ready. */
    void join(PlannedNode planned) {
        join(planned.name(), planned.role());
    }

    private void join(String name, Role role) {
        if (!lab.state().joining()) {
            throw new LabException(
                    "lab " + lab.name() + " uses a static node list, so nodes cannot join");
        }
        try (var _ = LabStore.lock()) {
            var state =
                    lab.store()
                            .update(
                                    lab.name(),
                                    current -> current.withNode(newNode(current, name, role)));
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
                                        peerApis(state, name),
                                        "/api/v1/servers",
                                        LabStore.JSON.createObjectNode()));
                var command = role == Role.SERVER ? List.of("join") : List.of("join", "--witness");
                // A try whose answer is lost may use up the token. The same words get it again.
                retry(() ->
                        runBelay(
                                node,
                                command,
                                List.of(
                                        joinTicket.path("address").asText(),
                                        joinTicket.path("token").asText())));
                lab.files(name).launch(state, node);
            } catch (RuntimeException e) {
                removeNode(node);
                throw e;
            }
        }
        new LabInspector(lab).awaitReady(List.of(name), READY_TIMEOUT);
    }

    private static List<java.net.URI> peerApis(LabState state, String name) {
        return state.nodes().stream()
                .filter(node -> !node.name().equals(name))
                .map(LabState.Node::api)
                .toList();
    }

    private static LabState.Node newNode(LabState state, String name, Role role) {
        var index =
                IntStream.iterate(0, i -> i + 1)
                        .filter(i ->
                                state.nodes().stream().noneMatch(node -> node.index() == i))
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

    /** Tries until that succeeds. */
    private static <T> T retry(Supplier<T> operation) {
        var deadline = TimeMark.after(RETRY_TIMEOUT);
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

    /** Runs one of the machine's own commands there, and returns what it says. */
    private String runBelay(LabState.Node node, List<String> command, List<String> args) {
        var commandLine =
                new ArrayList<>(
                        List.of("ip", "netns", "exec", LabPlan.namespace(lab.name(), node.name())));
        commandLine.addAll(NodeFiles.cliCommand());
        commandLine.addAll(command);
        commandLine.addAll(
                List.of(
                        "--name",
                        node.name(),
                        "--address",
                        node.clusterAddress(),
                        "--config",
                        lab.files(node.name()).config().toString()));
        commandLine.addAll(args);
        return Shell.run(commandLine.toArray(String[]::new));
    }

    /**
     * Has a server's VMs leave it, takes it out of the cluster and its power away.
     *
     * @throws LabException if its VMs cannot leave; then it stays, and takes VMs again
     */
    void leave(String server) {
        var node = lab.state().node(server);
        var path = "/api/v1/servers/" + server;
        LabApi.post(lab.apis(), path + "/maintenance", LabStore.JSON.createObjectNode());
        var deadline = TimeMark.after(LEAVE_TIMEOUT);
        while (true) {
            try {
                LabApi.delete(lab.apis(), path);
                break;
            } catch (LabException e) {
                if (deadline.hasPassed()) {
                    LabApi.post(lab.apis(), path + "/activate", LabStore.JSON.createObjectNode());
                    throw e;
                }
                Shell.sleep(POLL_MILLIS);
            }
        }
        if (lab.isPoweredOn(server)) {
            new LabFaults(lab).kill(server);
        }
        removeNode(node);
    }

    private void removeNode(LabState.Node node) {
        new LabNetwork(lab.state()).detachNode(node);
        lab.store().update(lab.name(), current -> current.withoutNode(node.name()));
    }

    private void hideDiskFromNode(String server, String node) {
        var script = lab.disks().scriptToHideOtherDisks(node, List.of(server));
        if (!script.isEmpty() && lab.isSupervised(node)) {
            var pid = Long.toString(lab.files(node).supervisorPid().orElseThrow());
            Shell.run("nsenter", "--mount", "--target", pid, "sh", "-ec", script);
        }
    }
}
