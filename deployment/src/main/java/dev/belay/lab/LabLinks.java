package dev.belay.lab;

import static java.util.stream.Collectors.joining;

import dev.belay.os.Await;
import java.net.URI;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A lab's cluster links, and faults that affect only one of them. Link 2 is {@code cl1} (10.92.N.x)
 * in a node, and {@code d-NODE} on the bridge "cluster2". Each faulty port has its own nftables
 * table.
 */
record LabLinks(LabState lab) {
    private static final String PATH = "/api/v1/cluster/links";

    List<Integer> numbers() {
        return lab.hasSecondLink() ? List.of(1, 2) : List.of(1);
    }

    static String device(int link) {
        return "cl" + (link - 1);
    }

    static String port(LabState.Node node, int link) {
        return link == 1 ? LabPlan.switchPortName(node.name()) : "d-" + node.name();
    }

    Stream<String> ports(LabState.Node node) {
        return numbers().stream().map(link -> port(node, link));
    }

    private String switchNamespace() {
        return LabPlan.switchNamespace(lab.name());
    }

    void createSecondSwitch() {
        runIp(
                switchNamespace(),
                "link add name cluster2 up type bridge stp_state 0 forward_delay 0\n");
    }

    void attachToSecondSwitch(LabState.Node node, boolean isSwitchOn) {
        var namespace = LabPlan.namespace(lab.name(), node.name());
        runIp(
                switchNamespace(),
                "link add name %1$s type veth peer name cl1 netns %2$s\nlink set dev %1$s master cluster2 %3$s\n"
                        .formatted(port(node, 2), namespace, isSwitchOn ? "up" : "down"));
        runIp(
                namespace,
                "link set dev cl1 address %s up\naddr add %s/24 dev cl1\n"
                        .formatted(
                                LabPlan.mac(lab.number(), 3, node.index()),
                                LabPlan.secondLinkAddress(lab.number(), node.index())));
    }

    void addToCluster(List<URI> apiUris, Duration timeout) {
        var _ =
                LabApi.post(
                        apiUris,
                        PATH + "?subnet=" + LabPlan.secondLinkAddress(lab.number(), 0) + "/24",
                        LabStore.JSON.createObjectNode());
        int pathCount = 2 * apiUris.size() * (apiUris.size() - 1);
        if (!Await.until(
                timeout,
                250,
                () ->
                        Collections.frequency(
                                        LabApi.get(apiUris, PATH)
                                                .orElseThrow()
                                                .findValuesAsString("state"),
                                        "UP")
                                == pathCount)) {
            throw new LabException("the second link did not come up");
        }
    }

    /** Returns the link on which a running node sends to a peer. */
    int linkInUse(LabState.Node node, LabState.Node peer) {
        return Shell.tryRun(
                                "",
                                "ip",
                                "-n",
                                LabPlan.namespace(lab.name(), node.name()),
                                "route",
                                "show",
                                "table",
                                "all",
                                peer.clusterAddress())
                        .out()
                        .contains(device(2))
                ? 2
                : 1;
    }

    void cut(LabState.Node node, int link, LinkFault fault, Lab.Direction direction) {
        if (!numbers().contains(link)) {
            throw new LabUsageException(
                    "lab %s has no link %d; `belay lab up --links 2` creates links 1 and 2"
                            .formatted(lab.name(), link));
        }
        var sides =
                switch (direction) {
                    case IN -> Stream.of("oifname");
                    case OUT -> Stream.of("iifname");
                    case BOTH -> Stream.of("iifname", "oifname");
                };
        var ports =
                "\""
                        + port(node, link)
                        + (link == 1 ? "\", \"" + LabPlan.relayPortName(node.name()) : "")
                        + "\"";
        var rules =
                sides.map(side -> "%s { %s } %s drop;".formatted(side, ports, fault.nftMatch()))
                        .collect(joining(" "));
        if (fault == LinkFault.CARRIER) {
            setPort(node, link, "down");
        }
        var _ =
                runNft(
                        "table bridge %s { chain cut { type filter hook forward priority -300; %s }; }\n"
                                .formatted(table(node, link), rules));
    }

    void heal(LabState.Node node, int link) {
        // Add the table first, because deleting a missing table fails.
        var _ =
                runNft(
                        "add table bridge %1$s\ndelete table bridge %1$s\n"
                                .formatted(table(node, link)));
        if (new LabNetwork(lab).isSwitchOn()) {
            setPort(node, link, "up");
        }
    }

    /** Returns a lookup of each node's faulty links. */
    Function<LabState.Node, List<Integer>> faultyLinks() {
        var tables = runNft("list tables\n");
        return node ->
                numbers().stream().filter(link -> tables.contains(table(node, link))).toList();
    }

    private static String table(LabState.Node node, int link) {
        return "node" + node.index() + "_link" + link;
    }

    /** Ignores a failure, because a node that is off has no port. */
    private void setPort(LabState.Node node, int link, String state) {
        Shell.tryRun(
                "", "ip", "-n", switchNamespace(), "link", "set", "dev", port(node, link), state);
    }

    private static void runIp(String namespace, String commands) {
        Shell.runWithInput(commands, "ip", "-n", namespace, "-batch", "-");
    }

    private String runNft(String commands) {
        return Shell.runWithInput(
                commands, "ip", "netns", "exec", switchNamespace(), "nft", "-f", "-");
    }
}
