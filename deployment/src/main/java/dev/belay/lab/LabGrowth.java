package dev.belay.lab;

import dev.belay.lab.LabPlan.Planned;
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
record LabGrowth(LabHandle lab) {
    private static final Duration READY = Duration.ofSeconds(120);

    /** A server is emptied first. */
    private static final Duration LEAVES = Duration.ofMinutes(3);

    /** Nobody may be there to take a machine in for a moment, while a leader is elected, say. */
    private static final Duration ANSWERS = Duration.ofSeconds(30);

    private static final long LOOK_MILLIS = 500;

    /**
     * Has a machine that was not started yet begin the cluster.
     *
     * @param encrypted whether nodes shall speak encrypted to each other
     */
    void found(LabState.Node first, boolean encrypted) {
        belay(first, List.of("init", encrypted ? "--encrypted" : "--unencrypted"), List.of());
    }

    /** Has one more server join, and returns its name when it is ready. */
    String join() {
        var number =
                IntStream.iterate(1, next -> next + 1)
                        .filter(next -> !Files.exists(lab.files("extra" + next).config()))
                        .findFirst()
                        .orElseThrow();
        var name = "extra" + number;
        join(name, Role.SERVER);
        return name;
    }

    /** Has a machine join, and returns when it is ready. */
    void join(Planned planned) {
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
                                    current -> current.withNode(planned(current, name, role)));
            var node = state.node(name);
            try {
                new LabNetwork(state).plug(node);
                if (role == Role.SERVER) {
                    lab.disks().plug(name).ifPresent(lab.progress()::say);
                    lab.nodes().forEach(other -> hideDisk(name, other));
                }
                lab.files(name).boot(state, node);
                var ticket =
                        insist(() ->
                                LabApi.post(
                                        others(state, name),
                                        "/api/v1/servers",
                                        LabStore.JSON.createObjectNode()));
                var command = role == Role.SERVER ? List.of("join") : List.of("join", "--witness");
                // A try whose answer is lost may use up the token. The same words get it again.
                insist(() ->
                        belay(
                                node,
                                command,
                                List.of(
                                        ticket.path("address").asText(),
                                        ticket.path("token").asText())));
                lab.files(name).launch(state, node);
            } catch (RuntimeException e) {
                forget(node);
                throw e;
            }
        }
        new LabLook(lab).awaitReady(List.of(name), READY);
    }

    private static List<java.net.URI> others(LabState state, String name) {
        return state.nodes().stream()
                .filter(node -> !node.name().equals(name))
                .map(LabState.Node::api)
                .toList();
    }

    private static LabState.Node planned(LabState state, String name, Role role) {
        var index =
                IntStream.iterate(0, next -> next + 1)
                        .filter(next ->
                                state.nodes().stream().noneMatch(one -> one.index() == next))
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
    private static <T> T insist(Supplier<T> step) {
        var end = TimeMark.after(ANSWERS);
        while (true) {
            try {
                return step.get();
            } catch (LabException e) {
                if (end.hasPassed()) {
                    throw e;
                }
                Shell.pause(LOOK_MILLIS);
            }
        }
    }

    /** Runs one of the machine's own commands there, and returns what it says. */
    private String belay(LabState.Node node, List<String> command, List<String> words) {
        var line =
                new ArrayList<>(
                        List.of("ip", "netns", "exec", LabPlan.namespace(lab.name(), node.name())));
        line.addAll(NodeFiles.commandLine());
        line.addAll(command);
        line.addAll(
                List.of(
                        "--name",
                        node.name(),
                        "--address",
                        node.clusterAddress(),
                        "--config",
                        lab.files(node.name()).config().toString()));
        line.addAll(words);
        return Shell.run(line.toArray(String[]::new));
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
        var end = TimeMark.after(LEAVES);
        while (true) {
            try {
                LabApi.delete(lab.apis(), path);
                break;
            } catch (LabException e) {
                if (end.hasPassed()) {
                    LabApi.post(lab.apis(), path + "/activate", LabStore.JSON.createObjectNode());
                    throw e;
                }
                Shell.pause(LOOK_MILLIS);
            }
        }
        if (lab.isPowered(server)) {
            new LabFaults(lab).kill(server);
        }
        forget(node);
    }

    private void forget(LabState.Node node) {
        new LabNetwork(lab.state()).unplug(node);
        lab.store().update(lab.name(), current -> current.without(node.name()));
    }

    private void hideDisk(String server, String node) {
        var script = lab.disks().hideFrom(node, List.of(server));
        if (!script.isEmpty() && lab.supervised(node)) {
            var pid = Long.toString(lab.files(node).supervisor().orElseThrow());
            Shell.run("nsenter", "--mount", "--target", pid, "sh", "-ec", script);
        }
    }
}
