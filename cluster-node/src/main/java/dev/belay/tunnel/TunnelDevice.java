package dev.belay.tunnel;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The network device {@code belay0} and the ways that lead to it, in the kernel's hands: they
 * outlive the node's process, and whoever makes them again changes nothing.
 *
 * <p>The tunnel's own packets go by the wire. All others to a peer follow a table of routes, which
 * leads by the wire, too, or by the device.
 */
final class TunnelDevice {
    static final String NAME = "belay0";

    private static final Logger LOG = LoggerFactory.getLogger(TunnelDevice.class);
    private static final Path NICS_DIR = Path.of("/sys/class/net");
    private static final Path IPV4_CONF_DIR = Path.of("/proc/sys/net/ipv4/conf");

    /** What encryption adds to a packet, at most. */
    private static final int MAX_OVERHEAD_BYTES = 80;

    private static final int DEFAULT_MTU = 1500;
    private static final int MIN_MTU = 1280;

    /** Seconds; so each side soon has a key, and knows when the other one is back. */
    private static final int KEEPALIVE_SECONDS = 5;

    /** Before the main table's rule, and before those that people usually make. */
    private static final int PROBE_RULE_AND_TABLE = 7352;

    private static final int BYPASS_RULE_PRIORITY = 7353;
    private static final int BYPASS_RULE_COUNT = 5;

    /**
     * Container fencing bypasses the tunnel, which may end with the fenced container. Its messages
     * are signed.
     */
    private static final int CONTAINER_FENCING_PORT = 7399;

    /** The last one of Belay's rules. */
    static final int PEER_RULE_PRIORITY = 7354;

    private static final int PEER_TABLE = 7354;
    private static final int PROBE_TIMEOUT_MILLIS = 500;

    private static final Pattern ROUTE =
            Pattern.compile("(?m)^(\\S+) (via \\S+ )?dev (\\S+) .*?src (\\S+)");

    /** Where packets from a certain address go. */
    private static final Pattern ROUTE_FROM_SOURCE = Pattern.compile("(?m)^(\\S+) from \\S+ .*?\\bdev (\\S+)");

    /** systemd-networkd removes all rules and routes that are neither its own nor the kernel's. */
    private static final String KERNEL_PROTOCOL = "protocol kernel";

    private static final Pattern TABLE_ENTRY = Pattern.compile("(?m)^(unreachable )?(\\d\\S+)");

    /** Sources are checked strictly: what comes another way than answers go is dropped. */
    private static final String RP_FILTER_STRICT = "1";

    private static final String RP_FILTER_LOOSE = "2";

    /**
     * What WireGuard knows of a peer.
     *
     * @param hasHandshake whether both have agreed on a session's key
     * @param receivedBytes bytes that came from it
     */
    record PeerStatus(boolean hasHandshake, long receivedBytes) {}

    private final SystemTools tools;
    private final int port;
    private final int joinPort;
    private final String userspaceProgram;
    private final Supplier<String> localAddress;
    private List<DirectRoute> appliedRoutes = List.of();
    private int appliedMtu;

    /**
     * @param joinPort TCP: who joins has no tunnel yet, and may have the address of a node
     * @param userspaceProgram what does WireGuard's work where the kernel has none
     * @param localAddress this node's address
     */
    TunnelDevice(SystemTools tools, int port, int joinPort, String userspaceProgram, Supplier<String> localAddress) {
        this.tools = tools;
        this.port = port;
        this.joinPort = joinPort;
        this.userspaceProgram = userspaceProgram;
        this.localAddress = localAddress;
    }

    boolean exists() {
        return Files.exists(NICS_DIR.resolve(NAME));
    }

    /** Makes or changes all of it, so that it is as planned. */
    void configure(TunnelKey key, List<TunnelPeer> peers) throws IOException {
        if (!exists()) {
            createDevice();
        }
        blockPlaintext(peers);
        var directRoutes = findDirectRoutes(peers);
        appliedRoutes = List.copyOf(directRoutes.values());
        int mtu = mtu();
        appliedMtu = mtu;
        runOrThrow(wireGuardConfig(key, peers), "wg", "syncconf", NAME, "/dev/stdin");
        // What comes in by a device without an address is dropped where sources are checked at all.
        runOrThrow(
                "address replace %s/32 dev %s\nlink set dev %s mtu %d up\n"
                        .formatted(localAddress.get(), NAME, NAME, Math.max(MIN_MTU, mtu)),
                "ip",
                "-batch",
                "-");
        allowAsymmetricRouting(directRoutes.values().stream().map(DirectRoute::nic).distinct().toList());
        installRoutes(peers, directRoutes, Math.max(MIN_MTU, mtu));
    }

    private int mtu() {
        return appliedRoutes.stream().mapToInt(DirectRoute::mtu).min().orElse(DEFAULT_MTU) - MAX_OVERHEAD_BYTES;
    }

    /** Whether the MTU of an underlying NIC has changed since {@link #configure}. */
    boolean hasStaleMtu() {
        return mtu() != appliedMtu;
    }

    private void createDevice() throws IOException {
        var kernelResult = tools.run("", List.of("ip", "link", "add", NAME, "type", "wireguard"));
        if (kernelResult.ok() || exists()) {
            return;
        }
        // A session of its own: no terminal ends it with the node. And nothing may come before it,
        // as nothing comes before a kernel.
        var userspaceResult =
                tools.run(
                        "",
                        List.of(
                                "setsid",
                                "sh",
                                "-c",
                                "echo -19 >/proc/self/autogroup; renice -n -20 -p $$; exec \"$0\" \"$1\"",
                                userspaceProgram,
                                NAME));
        if (!userspaceResult.ok() || !exists()) {
            throw new IOException(
                    "the kernel does not support WireGuard (%s), and %s failed: %s"
                            .formatted(oneLine(kernelResult.output()), userspaceProgram, oneLine(userspaceResult.output())));
        }
        LOG.warn(
                "kernel does not support WireGuard; encrypting cluster traffic with {}, which takes several times as much CPU time",
                userspaceProgram);
    }

    private String wireGuardConfig(TunnelKey key, List<TunnelPeer> peers) {
        return "[Interface]\nPrivateKey = %s\nListenPort = %d\n".formatted(key.privateKey(), port)
                + peers.stream().map(this::peerSections).collect(Collectors.joining());
    }

    private String peerSections(TunnelPeer peer) {
        // By its next key it may agree on a session already, but not send anything.
        return peerSection(peer, peer.key(), "AllowedIPs = %s/32\n".formatted(peer.address()))
                + peer.nextKey().map(nextKey -> peerSection(peer, nextKey, "")).orElse("");
    }

    private String peerSection(TunnelPeer peer, String key, String allowedIps) {
        return """
        [Peer]
        PublicKey = %s
        Endpoint = %s:%d
        PersistentKeepalive = %d
        %s\
        """
                .formatted(key, peer.address(), port, KEEPALIVE_SECONDS, allowedIps);
    }

    // --- Ways ---------------------------------------------------------------------------------

    /** How the wire leads to a peer. */
    private record DirectRoute(String via, String nic, String source) {
        int mtu() {
            try {
                return Integer.parseInt(
                        Files.readString(NICS_DIR.resolve(nic).resolve("mtu")).strip());
            } catch (IOException | NumberFormatException e) {
                return DEFAULT_MTU;
            }
        }
    }

    /** By address; without those to which no way leads now. */
    private Map<String, DirectRoute> findDirectRoutes(List<TunnelPeer> peers) {
        var directRoutes = new HashMap<String, DirectRoute>();
        var queries =
                peers.stream()
                        .map(peer ->
                                "route get %s ipproto 17 sport %d dport %d\n"
                                        .formatted(peer.address(), port, port))
                        .collect(Collectors.joining());
        var output = tools.run(queries, List.of("ip", "-force", "-o", "-batch", "-")).output();
        ROUTE.matcher(output)
                .results()
                .filter(route -> !route.group(3).equals(NAME))
                .forEach(route ->
                        directRoutes.put(
                                route.group(1),
                                new DirectRoute(
                                        Optional.ofNullable(route.group(2)).orElse(""),
                                        route.group(3),
                                        route.group(4))));
        return directRoutes;
    }

    /**
     * Before the device is up: whom this node speaks to encrypted gets nothing readable from then
     * on. Otherwise its kernel would refuse by the wire what has just come by the tunnel, and the
     * same holds should the device vanish.
     */
    private void blockPlaintext(List<TunnelPeer> peers) throws IOException {
        addRules(
                "pref %d ipproto 6 sport %d lookup %d".formatted(PROBE_RULE_AND_TABLE, port, PROBE_RULE_AND_TABLE),
                "pref %d ipproto 17 sport %d dport %d lookup main".formatted(BYPASS_RULE_PRIORITY, port, port),
                "pref %d ipproto 6 sport %d lookup main".formatted(BYPASS_RULE_PRIORITY, joinPort),
                "pref %d ipproto 6 dport %d lookup main".formatted(BYPASS_RULE_PRIORITY, joinPort),
                "pref %d ipproto 6 sport %d lookup main".formatted(BYPASS_RULE_PRIORITY, CONTAINER_FENCING_PORT),
                "pref %d ipproto 6 dport %d lookup main".formatted(BYPASS_RULE_PRIORITY, CONTAINER_FENCING_PORT));
        runOrThrow(
                peers.stream()
                        .filter(TunnelPeer::sendEncrypted)
                        .map(peer ->
                                "route replace unreachable %s/32 metric 9999 table %d %s\n"
                                        .formatted(peer.address(), PEER_TABLE, KERNEL_PROTOCOL))
                        .collect(Collectors.joining()),
                "ip",
                "-batch",
                "-");
        addRules("pref %d lookup %d".formatted(PEER_RULE_PRIORITY, PEER_TABLE));
    }

    private void installRoutes(List<TunnelPeer> peers, Map<String, DirectRoute> directRoutes, int mtu)
            throws IOException {
        var routes = new StringBuilder();
        var source = localAddress.get();
        for (var peer : peers) {
            routes.append(
                    "route replace %s/32 dev %s src %s table %d %s\n"
                            .formatted(peer.address(), NAME, source, PROBE_RULE_AND_TABLE, KERNEL_PROTOCOL));
            var directRoute = Optional.ofNullable(directRoutes.get(peer.address()));
            if (peer.sendEncrypted()) {
                routes.append(
                        "route replace %s/32 dev %s src %s table %d %s\n"
                                .formatted(peer.address(), NAME, source, PEER_TABLE, KERNEL_PROTOCOL));
            } else if (directRoute.isPresent()) {
                // Smaller packets already: what is under way when the way changes must fit into the
                // tunnel, or it is lost and sent again 0.2 s later.
                routes.append(
                        "route replace %s/32 %sdev %s src %s mtu %d table %d %s\n"
                                .formatted(
                                        peer.address(),
                                        directRoute.get().via(),
                                        directRoute.get().nic(),
                                        directRoute.get().source(),
                                        mtu,
                                        PEER_TABLE,
                                        KERNEL_PROTOCOL));
            }
        }
        runOrThrow(routes.toString(), "ip", "-batch", "-");
        removeStaleRoutes(peers);
    }

    /**
     * It is an error that a rule is there already, and a rule that is taken away for a moment would
     * let something out readable.
     */
    private void addRules(String... rules) {
        tools.run(
                Stream.of(rules)
                        .map(rule -> "rule add %s %s\n".formatted(rule, KERNEL_PROTOCOL))
                        .collect(Collectors.joining()),
                List.of("ip", "-force", "-batch", "-"));
    }

    /**
     * Those to whom packets go elsewhere than by the device, as the kernel says: all packets to
     * whom this node speaks encrypted, and those of the trial to others. Somebody has taken away a
     * rule, a route or the device, or a rule of this server's own comes before Belay's.
     */
    List<TunnelPeer> misroutedPeers(List<TunnelPeer> peers) {
        var source = localAddress.get();
        var queries =
                peers.stream()
                        .map(peer ->
                                "route get %s from %s ipproto 6%s\n"
                                        .formatted(
                                                peer.address(),
                                                source,
                                                peer.sendEncrypted() ? "" : " sport " + port))
                        .collect(Collectors.joining());
        var output = tools.run(queries, List.of("ip", "-force", "-o", "-batch", "-")).output();
        var tunneledAddresses =
                ROUTE_FROM_SOURCE.matcher(output)
                        .results()
                        .filter(route -> route.group(2).equals(NAME))
                        .map(route -> route.group(1))
                        .collect(Collectors.toSet());
        return peers.stream().filter(peer -> !tunneledAddresses.contains(peer.address())).toList();
    }

    /**
     * Whether TCP gets through to a peer by the tunnel, whatever way it takes else: two machines
     * may have agreed on a key, and a firewall between the device and the programs.
     *
     * @param peerPort a port on which the peer's node listens
     */
    boolean probe(TunnelPeer peer, int peerPort) {
        try (var socket = new Socket()) {
            socket.setReuseAddress(true);
            // It leaves nothing behind that would be in the next trial's way.
            socket.setSoLinger(true, 0);
            socket.bind(new InetSocketAddress(localAddress.get(), port));
            socket.connect(new InetSocketAddress(peer.address(), peerPort), PROBE_TIMEOUT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private void removeStaleRoutes(List<TunnelPeer> peers) {
        var peerAddresses = peers.stream().map(TunnelPeer::address).toList();
        var plaintextAddresses = peers.stream().filter(peer -> !peer.sendEncrypted()).map(TunnelPeer::address).toList();
        var table = tools.run("", List.of("ip", "route", "show", "table", "" + PEER_TABLE)).output();
        var deleteCommands = new ArrayList<String>();
        TABLE_ENTRY.matcher(table)
                .results()
                .forEach(route -> {
                    var address = route.group(2);
                    boolean isUnreachableRoute = route.group(1) != null;
                    if (!peerAddresses.contains(address) || (isUnreachableRoute && plaintextAddresses.contains(address))) {
                        deleteCommands.add(
                                "route del %s%s/32%s table %d\n"
                                        .formatted(
                                                isUnreachableRoute ? "unreachable " : "",
                                                address,
                                                isUnreachableRoute ? " metric 9999" : "",
                                                PEER_TABLE));
                    }
                });
        if (!deleteCommands.isEmpty()) {
            tools.run(String.join("", deleteCommands), List.of("ip", "-force", "-batch", "-"));
        }
    }

    /**
     * While only some nodes speak by the tunnel, answers come another way than questions go, which
     * a strict filter of sources drops.
     */
    private static void allowAsymmetricRouting(List<String> nics) {
        var devices = new ArrayList<>(nics);
        devices.add(NAME);
        try {
            boolean isStrictGlobally = hasStrictRpFilter("all");
            for (var nic : devices) {
                if (isStrictGlobally || hasStrictRpFilter(nic)) {
                    Files.writeString(rpFilterFile(nic), RP_FILTER_LOOSE);
                }
            }
        } catch (IOException e) {
            LOG.warn(
                    "cannot relax strict reverse path filtering ({}); this node may drop tunnel traffic until all nodes use the tunnel",
                    e.getMessage());
        }
    }

    private static boolean hasStrictRpFilter(String nic) throws IOException {
        return Files.readString(rpFilterFile(nic)).strip().equals(RP_FILTER_STRICT);
    }

    private static Path rpFilterFile(String nic) {
        return IPV4_CONF_DIR.resolve(nic).resolve("rp_filter");
    }

    // --- Peers --------------------------------------------------------------------------------

    /** By the peers' keys. */
    static Map<String, PeerStatus> peerStatuses(SystemTools tools) {
        var statuses = new HashMap<String, PeerStatus>();
        for (var line : tools.run("", List.of("wg", "show", NAME, "dump")).output().split("\n")) {
            // Key, shared key, endpoint, addresses, last agreement, received, sent, keepalive.
            var fields = line.split("\t");
            if (fields.length == 8) {
                statuses.put(
                        fields[0], new PeerStatus(!fields[4].equals("0"), Long.parseLong(fields[5])));
            }
        }
        return statuses;
    }

    /**
     * Forgets what WireGuard knows of a peer, and begins anew with it. A machine that boots with
     * its clock behind is refused otherwise: what it says looks like a repetition.
     */
    void resetPeer(TunnelPeer peer) {
        tools.run("", List.of("wg", "set", NAME, "peer", peer.key(), "remove"));
        tools.run(peerSections(peer), List.of("wg", "addconf", NAME, "/dev/stdin"));
    }

    /** Takes all of it away: what goes to peers goes by the wire, readable. */
    static void remove(SystemTools tools) {
        // One line takes away one of the rules that have this number.
        tools.run(
                "rule del pref %d\nroute flush table %d\nlink del %s\n"
                                .formatted(PEER_RULE_PRIORITY, PEER_TABLE, NAME)
                        + "rule del pref %d\n".formatted(BYPASS_RULE_PRIORITY).repeat(BYPASS_RULE_COUNT)
                        + "rule del pref %d\n".formatted(PROBE_RULE_AND_TABLE),
                List.of("ip", "-force", "-batch", "-"));
    }

    private void runOrThrow(String input, String... command) throws IOException {
        var result = tools.run(input, List.of(command));
        if (!result.ok()) {
            throw new IOException("%s failed: %s".formatted(command[0], oneLine(result.output())));
        }
    }

    private static String oneLine(String output) {
        return output.strip().replaceAll("\\s*\n\\s*", "; ");
    }
}
