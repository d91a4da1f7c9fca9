package dev.belay.lab;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.belay.lab.LabPlan.Role;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.net.URI;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The persistent state of a {@link Lab}, stored in {@code lab.json}. It excludes processes and
 * network faults, which are read from the kernel, and each node's power state, which has its own
 * file.
 *
 * @param number selects the lab's subnets
 * @param bound whether the lab may be removed once its owner has exited
 * @param ownerPid the process that started the lab
 * @param ownerStarted the owner's start time in epoch milliseconds, used to detect a reused PID
 * @param program the command that starts a node, without the configuration file argument
 * @param settings extra lines for the nodes' configuration files
 * @param fence the behavior of the simulated fence agents, which power off failed servers
 * @param joining whether nodes can join and leave
 * @param guests the IP address of each VM, by name
 */
@JsonIgnoreProperties(ignoreUnknown = true)
@RecordBuilder
record LabState(
        String name,
        int number,
        Phase phase,
        boolean bound,
        long ownerPid,
        long ownerStarted,
        int memoryMib,
        List<String> program,
        Map<String, String> environment,
        String settings,
        FenceBehavior fence,
        boolean joining,
        List<Node> nodes,
        Map<String, String> guests) {

    enum Phase {
        /** Startup is in progress or was interrupted. */
        STARTING,
        UP,
        /** Startup failed, and the lab was kept for inspection. */
        FAILED,
        /** Removal is in progress or was interrupted. */
        STOPPING
    }

    /**
     * A node of the lab.
     *
     * @param boots how many times it was powered on
     * @param bootId the ID of its current or last boot
     */
    @JsonIgnoreProperties(ignoreUnknown = true)
    record Node(
            String name,
            Role role,
            boolean voter,
            int index,
            String clusterAddress,
            String clientAddress,
            int boots,
            String bootId) {

        Node withNewBoot(String newBootId) {
            return new Node(
                    name, role, voter, index, clusterAddress, clientAddress, boots + 1, newBootId);
        }

        /**
         * Returns the URI of the node's HTTP API. The URI is serialized because the CLI reads it
         * from {@code lab.json}.
         */
        @JsonProperty(access = JsonProperty.Access.READ_ONLY)
        URI api() {
            return URI.create("http://" + clientAddress + ":" + LabPlan.API_PORT);
        }
    }

    LabState {
        program = List.copyOf(program);
        environment = Map.copyOf(environment);
        nodes = List.copyOf(nodes);
        guests = Map.copyOf(guests);
    }

    Node node(String nodeName) {
        return nodes.stream()
                .filter(node -> node.name.equals(nodeName))
                .findFirst()
                .orElseThrow(() ->
                        new LabException(
                                "lab "
                                        + name
                                        + " has no node '"
                                        + nodeName
                                        + "'; its nodes are "
                                        + String.join(
                                                ", ", nodes.stream().map(Node::name).toList())));
    }

    LabState withPhase(Phase newPhase) {
        return copy(newPhase, nodes, guests);
    }

    LabState withUpdatedNode(String nodeName, UnaryOperator<Node> change) {
        var updatedNodes =
                nodes.stream()
                        .map(node -> node.name.equals(nodeName) ? change.apply(node) : node)
                        .toList();
        return copy(phase, updatedNodes, guests);
    }

    LabState withNode(Node node) {
        return copy(phase, Stream.concat(nodes.stream(), Stream.of(node)).toList(), guests);
    }

    LabState withoutNode(String nodeName) {
        return copy(
                phase, nodes.stream().filter(node -> !node.name.equals(nodeName)).toList(), guests);
    }

    LabState withGuest(String vm, String address) {
        var newGuests = new TreeMap<>(guests);
        newGuests.put(vm, address);
        return copy(phase, nodes, newGuests);
    }

    private LabState copy(Phase newPhase, List<Node> newNodes, Map<String, String> newGuests) {
        return LabStateBuilder.builder(this)
                .phase(newPhase)
                .nodes(newNodes)
                .guests(newGuests)
                .build();
    }

    boolean isOwnerAlive() {
        return ProcessHandle.of(ownerPid)
                .filter(ProcessHandle::isAlive)
                .filter(owner -> startTimeMillis(owner) == ownerStarted)
                .isPresent();
    }

    static long startTimeMillis(ProcessHandle process) {
        return process.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
    }
}
