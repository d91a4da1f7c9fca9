package dev.belay.lab;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.belay.lab.LabPlan.Role;
import dev.belay.model.WireName;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.net.URI;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The persistent state of a {@link Lab}, a test cluster on one machine. The state is stored in
 * {@code lab.json}. It excludes processes and network faults, which are read from the kernel. It
 * also excludes each node's power state, which has its own file.
 *
 * @param number selects the lab's subnets
 * @param boundToOwner whether the lab may be removed once its owner has exited
 * @param ownerPid the process that started the lab
 * @param ownerStartMillis the owner's start time in epoch milliseconds, used to detect a reused PID
 * @param nodeCommand the command that starts a node, without the configuration file argument
 * @param settings extra lines for the nodes' configuration files
 * @param fenceBehavior the behavior of the simulated fence agents, which power off failed servers
 * @param supportsJoining whether nodes can join and leave
 * @param guestAddresses the IP address of each VM, by name
 */
@JsonIgnoreProperties(ignoreUnknown = true)
@RecordBuilder
record LabState(
        String name,
        int number,
        Phase phase,
        @WireName("bound") boolean boundToOwner,
        long ownerPid,
        @WireName("ownerStarted") long ownerStartMillis,
        int memoryMib,
        @WireName("program") List<String> nodeCommand,
        Map<String, String> environment,
        String settings,
        @WireName("fence") FenceBehavior fenceBehavior,
        @WireName("joining") boolean supportsJoining,
        List<Node> nodes,
        @WireName("guests") Map<String, String> guestAddresses,
        boolean hasSecondLink) {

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
            @WireName("boots") int bootCount,
            String bootId) {

        Node withNewBoot(String newBootId) {
            return new Node(
                    name,
                    role,
                    voter,
                    index,
                    clusterAddress,
                    clientAddress,
                    bootCount + 1,
                    newBootId);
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
        nodeCommand = List.copyOf(nodeCommand);
        environment = Map.copyOf(environment);
        nodes = List.copyOf(nodes);
        guestAddresses = Map.copyOf(guestAddresses);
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
        return copy(newPhase, nodes, guestAddresses);
    }

    LabState withUpdatedNode(String nodeName, UnaryOperator<Node> change) {
        var updatedNodes =
                nodes.stream()
                        .map(node -> node.name.equals(nodeName) ? change.apply(node) : node)
                        .toList();
        return copy(phase, updatedNodes, guestAddresses);
    }

    LabState withAddedNode(Node node) {
        return copy(phase, Stream.concat(nodes.stream(), Stream.of(node)).toList(), guestAddresses);
    }

    LabState withoutNode(String nodeName) {
        return copy(
                phase,
                nodes.stream().filter(node -> !node.name.equals(nodeName)).toList(),
                guestAddresses);
    }

    LabState withGuestAddress(String vm, String address) {
        var newAddresses = new TreeMap<>(guestAddresses);
        newAddresses.put(vm, address);
        return copy(phase, nodes, newAddresses);
    }

    private LabState copy(Phase newPhase, List<Node> newNodes, Map<String, String> newAddresses) {
        return LabStateBuilder.builder(this)
                .phase(newPhase)
                .nodes(newNodes)
                .guestAddresses(newAddresses)
                .build();
    }

    boolean isOwnerAlive() {
        return ProcessHandle.of(ownerPid)
                .filter(ProcessHandle::isAlive)
                .filter(owner -> startTimeMillis(owner) == ownerStartMillis)
                .isPresent();
    }

    static long startTimeMillis(ProcessHandle process) {
        return process.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
    }
}
