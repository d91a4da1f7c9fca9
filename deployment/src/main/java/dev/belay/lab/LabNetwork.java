package dev.belay.lab;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The cables, switches and namespaces of one lab.
 *
 * <pre>
 *   this machine            node's namespace          switch's namespace
 *   blycN (10.91.N.1) ==== up0 in br0 (10.91.N.x)
 *                           cl0 (10.90.N.x) ========== c-NODE in "cluster"
 * </pre>
 *
 * <p>Cuts stand in the switch's packet filter, as sets: of ports from which nothing is forwarded,
 * of ports to which nothing is, and of pairs of ports between which nothing is. A fourth set has
 * the ports of bad cables, where some packets are lost. Neither end of a cable can tell, which is
 * the point. An uplink that is silent has a table of its name in this machine's own filter.
 */
final class LabNetwork {
    private static final String ALIAS_PREFIX = "belay-lab ";

    /** The percentage of packets that a bad cable loses, each way. */
    private static final int LOSS_PERCENT = 5;

    private static final String SWITCH_RULES =
            """
            table bridge belay {
              set from { type ifname; flags timeout; }
              set to { type ifname; flags timeout; }
              set between { type ifname . ifname; }
              set bad { type ifname; }
              chain cut {
                type filter hook forward priority -300; policy accept;
                iifname @from drop
                oifname @to drop
                iifname . oifname @between drop
                iifname @bad numgen random mod 100 < %1$d drop
                oifname @bad numgen random mod 100 < %1$d drop
              }
            }
            """
                    .formatted(LOSS_PERCENT);

    private final LabState lab;
    private final String switchNamespace;
    private final String bridge;

    LabNetwork(LabState lab) {
        this.lab = lab;
        this.switchNamespace = LabPlan.switchNamespace(lab.name());
        this.bridge = LabPlan.clientBridge(lab.number());
    }

    /** A lab that has a bridge on this machine, whether or not its files are still there. */
    record LabBridge(String lab, Path home, int number) {}

    /** Makes both networks, with nothing plugged in yet. */
    void create(Path home) {
        Shell.runWithInput(
                """
                link add name %1$s address %2$s type bridge stp_state 0 forward_delay 0
                link set dev %1$s alias "%3$s"
                addr add %4$s/24 dev %1$s
                """
                        .formatted(
                                bridge,
                                LabPlan.mac(lab.number(), 2, 0),
                                ALIAS_PREFIX + lab.name() + " " + home,
                                LabPlan.gateway(lab.number())),
                "ip",
                "-batch",
                "-");
        trySysctl("/proc/sys/net/ipv6/conf/" + bridge + "/disable_ipv6", "1");
        // A guest that comes back is to be found at once, not at ARP's pace of a second.
        trySysctl("/proc/sys/net/ipv4/neigh/" + bridge + "/retrans_time_ms", "100");
        BridgeFirewall.addAcceptRule(bridge);
        Shell.run("ip", "link", "set", "dev", bridge, "up");
        Shell.run("ip", "netns", "add", switchNamespace);
        disableIpv6(switchNamespace);
        Shell.runWithInput(
                """
                link add name cluster type bridge stp_state 0 forward_delay 0
                link set dev cluster up
                """,
                "ip",
                "-n",
                switchNamespace,
                "-batch",
                "-");
        runNft(SWITCH_RULES);
    }

    /** Makes a node's namespace and its two cables. */
    void attachNode(LabState.Node node) {
        var namespace = LabPlan.namespace(lab.name(), node.name());
        var uplink = uplinkName(node);
        Shell.run("ip", "netns", "add", namespace);
        disableIpv6(namespace);
        Shell.runWithInput(
                """
                link add name %1$s type veth peer name up0 netns %2$s
                link set dev %1$s master %3$s
                link set dev %1$s up
                """
                        .formatted(uplink, namespace, bridge),
                "ip",
                "-batch",
                "-");
        Shell.runWithInput(
                """
                link add name %1$s type veth peer name cl0 netns %2$s
                link set dev %1$s master cluster
                link set dev %1$s up
                """
                        .formatted(LabPlan.switchPort(node.name()), namespace),
                "ip",
                "-n",
                switchNamespace,
                "-batch",
                "-");
        Shell.runWithInput(
                """
                link set dev lo up
                link set dev cl0 address %1$s
                addr add %2$s/24 dev cl0
                link set dev cl0 up
                link add name br0 address %3$s type bridge stp_state 0 forward_delay 0
                link set dev up0 master br0
                link set dev up0 up
                addr add %4$s/24 dev br0
                link set dev br0 up
                """
                        .formatted(
                                LabPlan.mac(lab.number(), 0, node.index()),
                                node.clusterAddress(),
                                LabPlan.mac(lab.number(), 1, node.index()),
                                node.clientAddress()),
                "ip",
                "-n",
                namespace,
                "-batch",
                "-");
    }

    /**
     * Both cables go dead at this machine's ends: from here on the node reaches nobody, not even
     * with the FIN and RST that its kernel sends for processes that die.
     *
     * @return when that began, without the time that it takes to start the commands
     */
    Instant dropLinks(LabState.Node node) {
        var epochTime =
                Shell.run(
                        "bash",
                        "-c",
                        "LC_ALL=C; echo $EPOCHREALTIME\n"
                                + "ip -n \"$0\" link set dev \"$1\" down & cluster=$!\n"
                                + "ip link set dev \"$2\" down || exit 1\n"
                                + "wait $cluster",
                        switchNamespace,
                        LabPlan.switchPort(node.name()),
                        uplinkName(node));
        return Instant.EPOCH.plus(
                Long.parseLong(epochTime.strip().replace(".", "")), ChronoUnit.MICROS);
    }

    /**
     * Takes a node's cables and namespace away. The cables go first and by name: sockets of killed
     * processes can keep a nameless namespace alive for a while.
     */
    void detachNode(LabState.Node node) {
        Shell.tryRun("", "ip", "link", "del", uplinkName(node));
        Shell.tryRun("", "ip", "-n", switchNamespace, "link", "del", LabPlan.switchPort(node.name()));
        Shell.tryRun("", "ip", "netns", "del", LabPlan.namespace(lab.name(), node.name()));
    }

    /** Breaks a node's cable to the client network, and both ends notice. */
    void dropUplink(LabState.Node node) {
        Shell.run("ip", "link", "set", "dev", uplinkName(node), "down");
    }

    /** Stops all packets at a node's port of the client bridge, and neither end notices. */
    void blackholeUplink(LabState.Node node) {
        Shell.runWithInput(
                """
                add table bridge %1$s
                delete table bridge %1$s
                table bridge %1$s {
                  chain in {
                    type filter hook prerouting priority -300; policy accept;
                    iifname "%1$s" drop
                  }
                  chain out {
                    type filter hook postrouting priority -300; policy accept;
                    oifname "%1$s" drop
                  }
                }
                """
                        .formatted(uplinkName(node)),
                "nft",
                "-f",
                "-");
    }

    /** Mends a node's uplink, even if the node has no power and so no cable. */
    void repairUplink(LabState.Node node) {
        removeBlackhole(uplinkName(node));
        Shell.tryRun("", "ip", "link", "set", "dev", uplinkName(node), "up");
    }

    private static void removeBlackhole(String uplink) {
        // Added first, as what is not there cannot be deleted.
        Shell.runWithInput(
                "add table bridge %1$s\ndelete table bridge %1$s\n".formatted(uplink),
                "nft",
                "-f",
                "-");
    }

    private String uplinkName(LabState.Node node) {
        return LabPlan.uplink(lab.number(), node.index());
    }

    /** Cuts what a node gets or sends, in addition to what is cut already. */
    void cut(LabState.Node node, boolean dropIncoming, boolean dropOutgoing) {
        runNft((dropOutgoing ? portCommand("add", "from", node) : "") + (dropIncoming ? portCommand("add", "to", node) : ""));
    }

    /**
     * Cuts a node's cable both ways for so long, in place of an earlier cut. The kernel ends it: on
     * a busy machine a command would come seconds late.
     */
    void cutFor(LabState.Node node, Duration duration) {
        runNft(
                Stream.of("from", "to")
                        .map(set ->
                                removeCommand(set, node)
                                        + "add element bridge belay %s { \"%s\" timeout %ds%dms }\n"
                                                .formatted(
                                                        set,
                                                        LabPlan.switchPort(node.name()),
                                                        duration.toSeconds(),
                                                        duration.toMillisPart()))
                        .collect(Collectors.joining()));
    }

    /** Cuts only what one of two nodes sends to the other, in addition to what is cut already. */
    void cut(LabState.Node node, LabState.Node peer, boolean dropIncoming, boolean dropOutgoing) {
        runNft((dropOutgoing ? pairCommand("add", node, peer) : "") + (dropIncoming ? pairCommand("add", peer, node) : ""));
    }

    /** Lets a node's cable lose a few packets each way. */
    void addPacketLoss(LabState.Node node) {
        runNft(portCommand("add", "bad", node));
    }

    /**
     * Limits what a node's cable bears, each way.
     *
     * @param megabitsPerSecond a second
     */
    void limitBandwidth(LabState.Node node, int megabitsPerSecond) {
        addRateLimit(switchNamespace, LabPlan.switchPort(node.name()), megabitsPerSecond);
        addRateLimit(LabPlan.namespace(lab.name(), node.name()), "cl0", megabitsPerSecond);
    }

    private static void addRateLimit(String namespace, String device, int megabitsPerSecond) {
        Shell.run(
                "tc",
                "-n",
                namespace,
                "qdisc",
                "replace",
                "dev",
                device,
                "root",
                "tbf",
                "rate",
                megabitsPerSecond + "mbit",
                "burst",
                "64kb",
                "latency",
                "500ms");
    }

    private void removeRateLimit(LabState.Node node) {
        // A node without power has no cable, and a cable that is whole no limit.
        Shell.tryRun(
                "",
                "tc",
                "-n",
                switchNamespace,
                "qdisc",
                "del",
                "dev",
                LabPlan.switchPort(node.name()),
                "root");
        Shell.tryRun(
                "",
                "tc",
                "-n",
                LabPlan.namespace(lab.name(), node.name()),
                "qdisc",
                "del",
                "dev",
                "cl0",
                "root");
    }

    /**
     * Mends a node's cable. It adds each entry before it deletes it, as what is not there cannot be
     * deleted.
     */
    void heal(LabState.Node node) {
        var portCommands = Stream.of("from", "to", "bad").map(set -> removeCommand(set, node));
        var pairCommands =
                lab.nodes().stream()
                        .filter(peer -> !peer.name().equals(node.name()))
                        .map(peer ->
                                Stream.of("add", "delete")
                                        .map(verb ->
                                                pairCommand(verb, node, peer)
                                                        + pairCommand(verb, peer, node))
                                        .collect(Collectors.joining()));
        runNft(Stream.concat(portCommands, pairCommands).collect(Collectors.joining()));
        removeRateLimit(node);
    }

    private static String removeCommand(String set, LabState.Node node) {
        return portCommand("add", set, node) + portCommand("delete", set, node);
    }

    private static String portCommand(String verb, String set, LabState.Node node) {
        return "%s element bridge belay %s { \"%s\" }\n"
                .formatted(verb, set, LabPlan.switchPort(node.name()));
    }

    private static String pairCommand(String verb, LabState.Node from, LabState.Node to) {
        return "%s element bridge belay between { \"%s\" . \"%s\" }\n"
                .formatted(verb, LabPlan.switchPort(from.name()), LabPlan.switchPort(to.name()));
    }

    private void runNft(String commands) {
        Shell.runWithInput(commands, "ip", "netns", "exec", switchNamespace, "nft", "-f", "-");
    }

    /** What is cut of each node's cluster network, by node. */
    Map<String, LabStatus.Link> linkStates() {
        var blockedDestinations = portsInSet("to");
        var blockedSources = portsInSet("from");
        var portsInBlockedPairs = listSetElements(switchNamespace, "list", "set", "bridge", "belay", "between");
        return lab.nodes().stream()
                .collect(
                        Collectors.toMap(
                                LabState.Node::name,
                                node -> {
                                    var port = LabPlan.switchPort(node.name());
                                    var link =
                                            LabStatus.Link.of(
                                                    blockedDestinations.contains(port), blockedSources.contains(port));
                                    return link == LabStatus.Link.UP && portsInBlockedPairs.contains(port)
                                            ? LabStatus.Link.CUT_PAIR
                                            : link;
                                }));
    }

    private List<String> portsInSet(String set) {
        return listSetElements(switchNamespace, "list", "set", "bridge", "belay", set);
    }

    /** The taps whose gates are open now, as the packet filter of their server says. */
    static List<String> openTaps(String namespace) {
        return listSetElements(namespace, "list", "sets", "netdev");
    }

    /**
     * The interfaces in sets, also those that stand there in pairs. Empty when there is no such set
     * or namespace.
     */
    private static List<String> listSetElements(String namespace, String... nftArgs) {
        var command = new ArrayList<>(List.of("ip", "netns", "exec", namespace, "nft", "-j"));
        command.addAll(List.of(nftArgs));
        var result = Shell.tryRun("", command.toArray(String[]::new));
        var names = new ArrayList<String>();
        if (result.isOk()) {
            for (var list : parseJson(result.out()).findValues("elem")) {
                list.forEach(element -> collectNames(element, names));
            }
        }
        return names;
    }

    private static void collectNames(JsonNode element, List<String> names) {
        // An element with a time-out is an object itself, its name within.
        var value = element.path("elem").path("val");
        var name = value.isMissingNode() ? element : value;
        if (name.has("concat")) {
            name.path("concat").forEach(part -> names.add(part.asText()));
        } else {
            names.add(name.asText());
        }
    }

    private static void disableIpv6(String namespace) {
        // IPv6 lets every cable chatter, and a counter of packets counts chatter.
        Shell.tryRun(
                "",
                "ip",
                "netns",
                "exec",
                namespace,
                "sh",
                "-c",
                "for i in all default; do echo 1 >/proc/sys/net/ipv6/conf/$i/disable_ipv6; done");
    }

    private static void trySysctl(String file, String value) {
        try {
            Files.writeString(Path.of(file), value);
        } catch (IOException e) {
            // A lab works without this, too, only not as well.
        }
    }

    /** Every lab that has a bridge here. */
    static List<LabBridge> labBridges() {
        var bridges = new ArrayList<LabBridge>();
        for (var link : parseJson(Shell.run("ip", "-j", "link", "show", "type", "bridge"))) {
            parseBridge(link).ifPresent(bridges::add);
        }
        return bridges;
    }

    /** Numbers whose bridge name is taken, by a lab or by somebody else. */
    static List<Integer> usedLabNumbers() {
        var usedNumbers = new ArrayList<Integer>();
        for (int number = 0; number <= LabPlan.MAX_LAB_NUMBER; number++) {
            if (Files.exists(Path.of("/sys/class/net", LabPlan.clientBridge(number)))) {
                usedNumbers.add(number);
            }
        }
        return usedNumbers;
    }

    private static Optional<LabBridge> parseBridge(JsonNode link) {
        var alias = link.path("ifalias").asText();
        var tokens = alias.split(" ", 3);
        var name = link.path("ifname").asText();
        if (!alias.startsWith(ALIAS_PREFIX) || tokens.length < 3 || !name.matches("blyc[0-9]{1,2}")) {
            return Optional.empty();
        }
        return Optional.of(
                new LabBridge(tokens[1], Path.of(tokens[2]), Integer.parseInt(name.substring(4))));
    }

    /** Kills and removes whatever this machine's kernel still has of a lab. */
    static void removeAll(String lab) {
        var namespaces = new ArrayList<String>();
        for (var namespace : NodeProcesses.namespaces()) {
            var node = namespace.substring(namespace.lastIndexOf('-') + 1);
            if (namespace.equals(LabPlan.namespace(lab, node))) {
                namespaces.add(namespace);
            }
        }
        // Two rounds: a node that still lives must not start anything in another's namespace.
        namespaces.forEach(namespace -> new NodeProcesses(namespace).kill(() -> {}));
        // Cables by name, as sockets of killed processes can keep a nameless namespace alive for a
        // while; the bridge last, as it tells a later `up` that there is something to remove.
        var bridges =
                labBridges().stream()
                        .filter(labBridge -> labBridge.lab.equals(lab))
                        .map(labBridge -> LabPlan.clientBridge(labBridge.number))
                        .toList();
        for (var bridge : bridges) {
            for (var link : parseJson(Shell.run("ip", "-j", "link", "show", "master", bridge))) {
                Shell.tryRun("", "ip", "link", "del", link.path("ifname").asText());
            }
        }
        namespaces.forEach(namespace -> Shell.run("ip", "netns", "del", namespace));
        bridges.forEach(LabNetwork::removeBlackholes);
        bridges.forEach(BridgeFirewall::removeAcceptRule);
        bridges.forEach(bridge -> Shell.run("ip", "link", "del", bridge));
    }

    /**
     * Removes the tables of silent uplinks, also for nodes without power, whose cables are gone.
     */
    private static void removeBlackholes(String bridge) {
        for (var table :
                parseJson(Shell.run("nft", "-j", "list", "tables", "bridge")).findValues("table")) {
            var name = table.path("name").asText();
            if (name.startsWith(LabPlan.uplinkPrefix(bridge))) {
                removeBlackhole(name);
            }
        }
    }

    private static JsonNode parseJson(String text) {
        try {
            return LabStore.JSON.readTree(text.isBlank() ? "[]" : text);
        } catch (JsonProcessingException e) {
            throw new LabException("cannot parse command output: " + text, e);
        }
    }
}
