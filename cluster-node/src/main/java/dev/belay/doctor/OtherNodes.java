package dev.belay.doctor;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.config.Manual;
import dev.belay.doctor.Plan.Ports;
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
import java.util.stream.Collectors;

/** Whether the ports of the other nodes can be reached from here. */
record OtherNodes(List<Node> others, Ports ports) implements Check {
    private static final int PATIENCE_MILLIS = 2000;

    enum Reach {
        OPEN,
        /** Nobody listens there, or a firewall says so. */
        REFUSED,
        /** Nothing came back. */
        SILENT,
        /** The node's name has no address. */
        NOWHERE,
        /** By the node's name this machine means itself. */
        HERE
    }

    @Override
    public String about() {
        return "other nodes";
    }

    @Override
    public List<Finding> look() {
        var looks = new LinkedHashMap<Node, Map<Integer, Future<Reach>>>();
        // When this closes, all have been looked at.
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (var node : others) {
                var reached = new LinkedHashMap<Integer, Future<Reach>>();
                for (int port : ports(node, ports)) {
                    reached.put(port, threads.submit(() -> reach(node.address(), port)));
                }
                looks.put(node, reached);
            }
        }
        var findings = new ArrayList<Finding>();
        looks.forEach((node, reached) -> {
            var seen = new LinkedHashMap<Integer, Reach>();
            reached.forEach((port, reach) -> seen.put(port, reach.resultNow()));
            findings.add(judge(node, seen, ports.replicas()));
        });
        return findings;
    }

    /** The ports that a node has open while it runs, and the one that is open while its VMs do. */
    static List<Integer> ports(Node node, Ports ports) {
        var all = new ArrayList<>(List.of(ports.cluster(), ports.lifeline()));
        if (node.voter()) {
            all.add(ports.journal());
        }
        if (node.role() == Role.SERVER) {
            all.add(ports.replicas());
        }
        return all;
    }

    static Reach reach(String address, int port) {
        try (var socket = new Socket()) {
            var at = new InetSocketAddress(address, port);
            if (at.isUnresolved()) {
                return Reach.NOWHERE;
            }
            if (isName(address) && at.getAddress().isLoopbackAddress()) {
                return Reach.HERE;
            }
            socket.connect(at, PATIENCE_MILLIS);
            return Reach.OPEN;
        } catch (ConnectException e) {
            return String.valueOf(e.getMessage()).contains("refused")
                    ? Reach.REFUSED
                    : Reach.SILENT;
        } catch (IOException _) {
            return Reach.SILENT;
        }
    }

    private static boolean isName(String address) {
        return !address.contains(":") && !address.matches("[0-9.]+");
    }

    /**
     * @param replicas the port that is open only while VMs run there
     */
    static Finding judge(Node node, Map<Integer, Reach> seen, int replicas) {
        var about = "node " + node.name();
        if (seen.containsValue(Reach.NOWHERE)) {
            return Finding.bad(
                    about,
                    "Cannot resolve host name %s.".formatted(node.address()),
                    "Use the node's IP address in belay.cluster.nodes.");
        }
        if (seen.containsValue(Reach.HERE)) {
            return Finding.bad(
                    about,
                    "Host name %s resolves to a loopback address on this machine."
                            .formatted(node.address()),
                    "Use the node's IP address in belay.cluster.nodes, or fix /etc/hosts.");
        }
        var silent = having(Reach.SILENT, seen);
        if (silent.size() == seen.size()) {
            return Finding.bad(
                    about,
                    "No response from %s. The machine is off or disconnected, or a firewall is dropping all traffic."
                            .formatted(node.address()),
                    "Power it on and allow TCP between all nodes (see "
                            + Manual.page("networking.md")
                            + ").");
        }
        if (!silent.isEmpty()) {
            return Finding.bad(
                    about,
                    "A firewall is dropping traffic to %s, port %s."
                            .formatted(node.address(), joined(silent)),
                    "Allow TCP between all nodes (see " + Manual.page("networking.md") + ").");
        }
        var refused =
                having(Reach.REFUSED, seen).stream().filter(port -> port != replicas).toList();
        if (refused.isEmpty()) {
            return Finding.good(about, "Running, and all ports are reachable.");
        }
        return seen.entrySet().stream()
                        .anyMatch(one -> one.getKey() != replicas && one.getValue() == Reach.OPEN)
                ? Finding.bad(
                        about,
                        "Running, but refusing connections on port %s.".formatted(joined(refused)),
                        "Unless the node has just started, a firewall is the cause. Allow TCP between all nodes.")
                : Finding.poor(
                        about,
                        "The machine is reachable, but the node is not running.",
                        "On that machine, run: systemctl start belay-node. If the node is already running, a firewall is rejecting connections; allow TCP between all nodes.");
    }

    private static List<Integer> having(Reach reach, Map<Integer, Reach> seen) {
        return seen.entrySet().stream()
                .filter(one -> one.getValue() == reach)
                .map(Map.Entry::getKey)
                .toList();
    }

    private static String joined(List<Integer> ports) {
        return ports.stream().map(port -> Integer.toString(port)).collect(Collectors.joining(", "));
    }
}
