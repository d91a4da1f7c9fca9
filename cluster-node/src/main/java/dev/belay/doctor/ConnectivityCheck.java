package dev.belay.doctor;

import static java.util.stream.Collectors.joining;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.config.Manual;
import dev.belay.doctor.DoctorContext.Ports;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Checks that the ports of the other nodes are reachable from this machine. */
record ConnectivityCheck(List<Node> otherNodes, Ports ports) implements Check {
    private static final int CONNECT_TIMEOUT_MILLIS = 2000;

    enum PortStatus {
        OPEN,
        /** No process is listening, or a firewall rejected the connection. */
        REFUSED,
        NO_RESPONSE,
        /** The node's host name cannot be resolved. */
        UNRESOLVED,
        /** The node's host name resolves to a loopback address on this machine. */
        LOOPBACK
    }

    @Override
    public String subject() {
        return "other nodes";
    }

    @Override
    public List<Finding> run() {
        var probesByNode = new LinkedHashMap<Node, Map<Integer, Future<PortStatus>>>();
        // Closing the executor waits for all probes.
        try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
            for (var node : otherNodes) {
                var probes = new LinkedHashMap<Integer, Future<PortStatus>>();
                for (int port : portsToProbe(node, ports)) {
                    probes.put(port, executor.submit(() -> probe(node.address(), port)));
                }
                probesByNode.put(node, probes);
            }
        }
        var findings = new ArrayList<Finding>();
        probesByNode.forEach((node, probes) -> {
            var statuses = new LinkedHashMap<Integer, PortStatus>();
            probes.forEach((port, future) -> statuses.put(port, future.resultNow()));
            findings.add(evaluate(node, statuses, ports.replicaLiveness()));
        });
        return findings;
    }

    static List<Integer> portsToProbe(Node node, Ports ports) {
        var result = new ArrayList<>(List.of(ports.cluster(), ports.liveness()));
        if (node.voter()) {
            result.add(ports.journal());
        }
        if (node.role() == Role.SERVER) {
            result.add(ports.replicaLiveness());
        }
        return result;
    }

    static PortStatus probe(String address, int port) {
        try (var socket = new Socket()) {
            var target = new InetSocketAddress(address, port);
            if (target.isUnresolved()) {
                return PortStatus.UNRESOLVED;
            }
            if (isHostName(address) && target.getAddress().isLoopbackAddress()) {
                return PortStatus.LOOPBACK;
            }
            socket.connect(target, CONNECT_TIMEOUT_MILLIS);
            return PortStatus.OPEN;
        } catch (ConnectException e) {
            return String.valueOf(e.getMessage()).contains("refused")
                    ? PortStatus.REFUSED
                    : PortStatus.NO_RESPONSE;
        } catch (IOException _) {
            return PortStatus.NO_RESPONSE;
        }
    }

    private static boolean isHostName(String address) {
        return !address.contains(":") && !address.matches("[0-9.]+");
    }

    /**
     * Evaluates the probes of one node.
     *
     * @param replicaLivenessPort open only while the node runs VMs, so a refused connection is not
     *     an error
     */
    static Finding evaluate(Node node, Map<Integer, PortStatus> statuses, int replicaLivenessPort) {
        var subject = "node " + node.name();
        if (statuses.containsValue(PortStatus.UNRESOLVED)) {
            return Finding.bad(
                    subject,
                    "Cannot resolve host name %s.".formatted(node.address()),
                    "Use the node's IP address in belay.cluster.nodes.");
        }
        if (statuses.containsValue(PortStatus.LOOPBACK)) {
            return Finding.bad(
                    subject,
                    "Host name %s resolves to a loopback address on this machine."
                            .formatted(node.address()),
                    "Use the node's IP address in belay.cluster.nodes, or fix /etc/hosts.");
        }
        var unresponsivePorts = portsWithStatus(PortStatus.NO_RESPONSE, statuses);
        if (unresponsivePorts.size() == statuses.size()) {
            return Finding.bad(
                    subject,
                    "No response from %s. The machine is off or disconnected, or a firewall is dropping all traffic."
                            .formatted(node.address()),
                    "Power it on and allow TCP between all nodes (see "
                            + Manual.pagePath("networking.md")
                            + ").");
        }
        if (!unresponsivePorts.isEmpty()) {
            return Finding.bad(
                    subject,
                    "A firewall is dropping traffic to %s, port %s."
                            .formatted(node.address(), formatPorts(unresponsivePorts)),
                    "Allow TCP between all nodes (see " + Manual.pagePath("networking.md") + ").");
        }
        var refusedPorts =
                portsWithStatus(PortStatus.REFUSED, statuses).stream()
                        .filter(port -> port != replicaLivenessPort)
                        .toList();
        if (refusedPorts.isEmpty()) {
            return Finding.good(subject, "Running, and all ports are reachable.");
        }
        return statuses.entrySet().stream()
                        .anyMatch(entry ->
                                entry.getKey() != replicaLivenessPort
                                        && entry.getValue() == PortStatus.OPEN)
                ? Finding.bad(
                        subject,
                        "Running, but refusing connections on port %s."
                                .formatted(formatPorts(refusedPorts)),
                        "Unless the node has just started, a firewall is the cause. Allow TCP between all nodes.")
                : Finding.degraded(
                        subject,
                        "The machine is reachable, but the node is not running.",
                        "On that machine, run: systemctl start belay-node. If the node is already running, a firewall is rejecting connections; allow TCP between all nodes.");
    }

    private static List<Integer> portsWithStatus(
            PortStatus status, Map<Integer, PortStatus> statuses) {
        return statuses.entrySet().stream()
                .filter(entry -> entry.getValue() == status)
                .map(Map.Entry::getKey)
                .toList();
    }

    private static String formatPorts(List<Integer> ports) {
        return ports.stream().map(port -> Integer.toString(port)).collect(joining(", "));
    }
}
