package dev.belay.lab;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toMap;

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
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/**
 * The virtual links, switches and namespaces of a {@link Lab} (a test cluster). Each node has an
 * uplink to the client network (upper row) and a link to the cluster network (lower row). N is the
 * lab's number.
 *
 * <pre>
 *   this machine            node's namespace          switch's namespace
 *   blycN (10.91.N.1) ==== up0 in br0 (10.91.N.x)
 *                           cl0 (10.90.N.x) ========== c-NODE in "cluster"
 * </pre>
 *
 * <p>Faults on the cluster network are entries in nftables sets of switch ports. The links stay up,
 * so nodes get no notification. A blackholed uplink has its own nftables table on the host.
 */
final class LabNetwork {
    private static final String ALIAS_PREFIX = "belay-lab ";

    private static final int LOSS_PERCENT = 10;

    /**
     * The nftables rules of the cluster switch. Their sets hold blocked sources ("from"), blocked
     * destinations ("to"), blocked pairs of ports ("between") and lossy ports ("bad").
     */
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
    private final LabLinks links;

    LabNetwork(LabState lab) {
        this.lab = lab;
        this.links = new LabLinks(lab);
        this.switchNamespace = LabPlan.switchNamespace(lab.name());
        this.bridge = LabPlan.clientBridge(lab.number());
    }

    /**
     * A lab's bridge on this machine. Its interface alias identifies the lab even after the lab's
     * files are deleted.
     */
    record LabBridge(String lab, Path home, int number) {}

    /** Creates the client and cluster networks, without any nodes. */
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
        // ARP's default retry interval of one second would delay finding a restarted guest.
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
        if (lab.hasSecondLink()) {
            links.createSecondSwitch();
        }
    }

    /** Creates a node's namespace and its two links. Other labs are behind a {@link SiteLink}. */
    void attachNode(LabState.Node node) {
        var namespace = LabPlan.namespace(lab.name(), node.name());
        var uplink = uplinkName(node);
        Shell.run("ip", "netns", "add", namespace);
        disableIpv6(namespace);
        if (lab.hasSecondLink()) {
            links.attachToSecondSwitch(node, isSwitchOn());
        }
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
                link set dev %1$s %3$s
                """
                        .formatted(
                                LabPlan.switchPortName(node.name()),
                                namespace,
                                isSwitchOn() ? "up" : "down"),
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
                route add 10.91.0.0/16 dev br0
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
     * Takes both links down from outside the node, so that peers receive no FIN or RST when the
     * node's processes are killed.
     *
     * @return the time just before the links went down
     */
    Instant takeLinksDown(LabState.Node node) {
        var epochTime =
                Shell.run(
                        "bash",
                        "-c",
                        "LC_ALL=C; echo $EPOCHREALTIME\n"
                                + "printf 'link set dev %s down\\n' $1 | ip -n \"$0\" -batch - & cluster=$!\n"
                                + "ip link set dev \"$2\" down || exit 1\n"
                                + "wait $cluster",
                        switchNamespace,
                        links.ports(node).collect(joining(" ")),
                        uplinkName(node));
        return Instant.EPOCH.plus(
                Long.parseLong(epochTime.strip().replace(".", "")), ChronoUnit.MICROS);
    }

    /**
     * Removes a node's links and namespace. Deleting only the namespace is not enough, because
     * sockets of killed processes can keep the namespace and its links alive for a while.
     */
    void detachNode(LabState.Node node) {
        Shell.tryRun("", "ip", "link", "del", uplinkName(node));
        links.ports(node)
                .forEach(
                        port -> Shell.tryRun("", "ip", "-n", switchNamespace, "link", "del", port));
        Shell.tryRun("", "ip", "netns", "del", LabPlan.namespace(lab.name(), node.name()));
    }

    /** Removes the carrier from a node's link to the client network. */
    void takeUplinkDown(LabState.Node node) {
        Shell.run("ip", "link", "set", "dev", uplinkName(node), "down");
    }

    /** Drops all packets on a node's link to the client network, but keeps the carrier. */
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

    /** Repairs a node's uplink. This also works while the node is off and has no link. */
    void repairUplink(LabState.Node node) {
        removeBlackhole(uplinkName(node));
        Shell.tryRun("", "ip", "link", "set", "dev", uplinkName(node), "up");
    }

    private static void removeBlackhole(String uplink) {
        // Add the table first, because deleting a missing table fails.
        Shell.runWithInput(
                "add table bridge %1$s\ndelete table bridge %1$s\n".formatted(uplink),
                "nft",
                "-f",
                "-");
    }

    private String uplinkName(LabState.Node node) {
        return LabPlan.uplinkName(lab.number(), node.index());
    }

    /** Drops a node's incoming or outgoing traffic. Earlier faults stay in effect. */
    void cut(LabState.Node node, boolean dropIncoming, boolean dropOutgoing) {
        runNft(
                (dropOutgoing ? portCommand("add", "from", node) : "")
                        + (dropIncoming ? portCommand("add", "to", node) : ""));
    }

    /**
     * Drops a node's traffic in both directions for a limited time. This replaces any earlier cut
     * of the node, except a {@link #cutBetween}. The nftables entries expire by themselves, because
     * a separate removal command could run seconds late on a busy machine.
     */
    void cutFor(LabState.Node node, Duration duration) {
        var timeout = " timeout %ds%dms".formatted(duration.toSeconds(), duration.toMillisPart());
        runNft(
                Stream.of("from", "to")
                        .map(set ->
                                portRemovalCommands(set, node)
                                        + setCommand(
                                                "add",
                                                set,
                                                ports(node).map(port -> port + timeout)))
                        .collect(joining()));
    }

    /** Drops traffic between two nodes only. Earlier faults stay in effect. */
    void cutBetween(
            LabState.Node node, LabState.Node peer, boolean dropIncoming, boolean dropOutgoing) {
        runNft(
                (dropOutgoing ? portPairCommand("add", node, peer) : "")
                        + (dropIncoming ? portPairCommand("add", peer, node) : ""));
    }

    void addPacketLoss(LabState.Node node) {
        runNft(portCommand("add", "bad", node));
    }

    void removePacketLoss(LabState.Node node) {
        runNft(portRemovalCommands("bad", node));
    }

    /**
     * Makes new cluster connections use CUBIC, or this machine's default again. CUBIC is the usual
     * default and fills the queue of a congested link, whereas BBR keeps the queue short.
     */
    void forceCubic(boolean enabled) {
        for (var node : lab.nodes()) {
            // Ignore failures: the node may be off.
            Shell.tryRun(
                    "route change %s dev cl0 proto kernel scope link src %s %s\n"
                            .formatted(
                                    node.clusterAddress().replaceFirst("\\d+$", "0/24"),
                                    node.clusterAddress(),
                                    enabled ? "congctl cubic" : ""),
                    "ip",
                    "-n",
                    LabPlan.namespace(lab.name(), node.name()),
                    "-batch",
                    "-");
        }
    }

    /** Powers the cluster switch on or off. While it is off, no cluster link has a carrier. */
    void setSwitchPower(boolean on) {
        var state = on ? "up" : "down";
        Shell.run("ip", "-n", switchNamespace, "link", "set", "dev", "cluster", state);
        var commands =
                lab.nodes().stream()
                        .flatMap(links::ports)
                        .map(port -> "link set dev %s %s\n".formatted(port, state))
                        .collect(joining());
        // Ignore failures: a node that is off has no port.
        Shell.tryRun(commands, "ip", "-n", switchNamespace, "-force", "-batch", "-");
    }

    boolean isSwitchOn() {
        var result = Shell.tryRun("", "ip", "-n", switchNamespace, "link", "show", "cluster", "up");
        return !result.out().isBlank();
    }

    void limitBandwidth(LabState.Node node, int megabitsPerSecond) {
        forEachCableEnd(
                node, (namespace, device) -> addRateLimit(namespace, device, megabitsPerSecond));
    }

    /** Passes the namespace and the device of both ends of each of a node's cluster links. */
    private void forEachCableEnd(LabState.Node node, BiConsumer<String, String> action) {
        for (int link : links.numbers()) {
            action.accept(switchNamespace, LabLinks.port(node, link));
            action.accept(LabPlan.namespace(lab.name(), node.name()), LabLinks.device(link));
        }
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
        // Ignore failures: the link or the limit may not exist.
        forEachCableEnd(
                node,
                (namespace, device) ->
                        Shell.tryRun(
                                "", "tc", "-n", namespace, "qdisc", "del", "dev", device, "root"));
    }

    /** Removes all cuts and the bandwidth limit from a node's cluster link. */
    void heal(LabState.Node node) {
        var portCommands = Stream.of("from", "to").map(set -> portRemovalCommands(set, node));
        var portPairCommands =
                lab.nodes().stream()
                        .filter(peer -> !peer.name().equals(node.name()))
                        .map(peer ->
                                Stream.of("add", "delete")
                                        .map(verb ->
                                                portPairCommand(verb, node, peer)
                                                        + portPairCommand(verb, peer, node))
                                        .collect(joining()));
        runNft(Stream.concat(portCommands, portPairCommands).collect(joining()));
        removeRateLimit(node);
        links.faultyLinks().apply(node).forEach(link -> links.heal(node, link));
    }

    /** Adds the entry before deleting it, because deleting a missing entry fails. */
    private static String portRemovalCommands(String set, LabState.Node node) {
        return portCommand("add", set, node) + portCommand("delete", set, node);
    }

    private static String portCommand(String verb, String set, LabState.Node node) {
        return setCommand(verb, set, ports(node));
    }

    private static String portPairCommand(String verb, LabState.Node from, LabState.Node to) {
        return setCommand(
                verb,
                "between",
                ports(from).flatMap(source -> ports(to).map(target -> source + " . " + target)));
    }

    /** Returns the quoted names of all ports through which a node can reach a switch. */
    private static Stream<String> ports(LabState.Node node) {
        return Stream.of(
                        LabPlan.switchPortName(node.name()),
                        LabPlan.relayPortName(node.name()),
                        LabLinks.port(node, 2))
                .map(port -> "\"" + port + "\"");
    }

    private static String setCommand(String verb, String set, Stream<String> elements) {
        return "%s element bridge belay %s { %s }\n"
                .formatted(verb, set, elements.collect(joining(", ")));
    }

    private void runNft(String commands) {
        Shell.runWithInput(commands, "ip", "netns", "exec", switchNamespace, "nft", "-f", "-");
    }

    /** Returns the state of each node's cluster link, by node name. */
    Map<String, LabStatus.Link> linkStates() {
        if (!isSwitchOn()) {
            return lab.nodes().stream()
                    .collect(toMap(LabState.Node::name, _ -> LabStatus.Link.SWITCH_OFF));
        }
        var blockedDestinations = portsInSet("to");
        var blockedSources = portsInSet("from");
        var faultyLinks = links.faultyLinks();
        var portsInBlockedPairs =
                listSetElements(switchNamespace, "list", "set", "bridge", "belay", "between");
        return lab.nodes().stream()
                .collect(
                        toMap(
                                LabState.Node::name,
                                node -> {
                                    var port = LabPlan.switchPortName(node.name());
                                    var link =
                                            LabStatus.Link.of(
                                                    blockedDestinations.contains(port),
                                                    blockedSources.contains(port));
                                    if (link == LabStatus.Link.UP
                                            && !faultyLinks.apply(node).isEmpty()) {
                                        return LabStatus.Link.CUT_LINK;
                                    }
                                    return link == LabStatus.Link.UP
                                                    && portsInBlockedPairs.contains(port)
                                            ? LabStatus.Link.CUT_PAIR
                                            : link;
                                }));
    }

    private List<String> portsInSet(String set) {
        return listSetElements(switchNamespace, "list", "set", "bridge", "belay", set);
    }

    /**
     * Returns the tap devices through which the server's packet filter currently allows guests to
     * send.
     */
    static List<String> listOpenTaps(String namespace) {
        return listSetElements(namespace, "list", "sets", "netdev");
    }

    /**
     * Runs an {@code nft list} command, and returns all interface names in the listed sets. A
     * missing set or namespace yields an empty list.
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
        // An element with a timeout wraps its name in an object.
        var value = element.path("elem").path("val");
        var name = value.isMissingNode() ? element : value;
        if (name.has("concat")) {
            name.path("concat").forEach(part -> names.add(part.asString("")));
        } else {
            names.add(name.asString(""));
        }
    }

    private static void disableIpv6(String namespace) {
        // IPv6 background traffic would distort packet counters.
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

    static void trySysctl(String file, String value) {
        try {
            Files.writeString(Path.of(file), value);
        } catch (IOException e) {
            // These settings are only optimizations.
        }
    }

    static List<LabBridge> labBridges() {
        var bridges = new ArrayList<LabBridge>();
        for (var link : parseJson(Shell.run("ip", "-j", "link", "show", "type", "bridge"))) {
            parseBridge(link).ifPresent(bridges::add);
        }
        return bridges;
    }

    /** Returns the lab numbers whose bridge name is already in use. */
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
        var alias = link.path("ifalias").asString("");
        var tokens = alias.split(" ", 3);
        var name = link.path("ifname").asString("");
        if (!alias.startsWith(ALIAS_PREFIX)
                || tokens.length < 3
                || !name.matches("blyc[0-9]{1,2}")) {
            return Optional.empty();
        }
        return Optional.of(
                new LabBridge(tokens[1], Path.of(tokens[2]), Integer.parseInt(name.substring(4))));
    }

    /** Kills a lab's processes and removes its links, namespaces and bridge. */
    static void removeAll(String labName) {
        var namespaces = new ArrayList<String>();
        for (var namespace : NodeProcesses.namespaces()) {
            var node = namespace.substring(namespace.lastIndexOf('-') + 1);
            if (namespace.equals(LabPlan.namespace(labName, node))) {
                namespaces.add(namespace);
            }
        }
        // Kill all nodes before removing anything, because a live node could start a process in
        // another node's namespace.
        namespaces.forEach(namespace -> new NodeProcesses(namespace).killAll(() -> {}));
        // Delete links explicitly, because sockets of killed processes can keep a deleted namespace
        // and its links alive. Delete the bridge last, so that `belay lab up` can detect an
        // incomplete removal.
        var bridges =
                labBridges().stream()
                        .filter(labBridge -> labBridge.lab.equals(labName))
                        .map(labBridge -> LabPlan.clientBridge(labBridge.number))
                        .toList();
        for (var bridge : bridges) {
            for (var link : parseJson(Shell.run("ip", "-j", "link", "show", "master", bridge))) {
                Shell.tryRun("", "ip", "link", "del", link.path("ifname").asString(""));
            }
        }
        namespaces.forEach(namespace -> Shell.run("ip", "netns", "del", namespace));
        bridges.forEach(LabNetwork::removeBlackholes);
        bridges.forEach(BridgeFirewall::removeAcceptRule);
        bridges.forEach(bridge -> Shell.run("ip", "link", "del", bridge));
    }

    /**
     * Searches the nftables tables rather than the links, because a powered-off node has no link
     * but may have a table.
     */
    private static void removeBlackholes(String bridge) {
        for (var table :
                parseJson(Shell.run("nft", "-j", "list", "tables", "bridge")).findValues("table")) {
            var name = table.path("name").asString("");
            if (name.startsWith(LabPlan.uplinkPrefix(bridge))) {
                removeBlackhole(name);
            }
        }
    }

    private static JsonNode parseJson(String text) {
        try {
            return LabStore.JSON.readTree(text.isBlank() ? "[]" : text);
        } catch (JacksonException e) {
            throw new LabException("cannot parse command output: " + text, e);
        }
    }
}
