package dev.belay.tunnel;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;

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
import java.util.OptionalInt;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Configures the WireGuard device {@code belay0} and its routes. This state lives in the kernel and
 * outlives the node process, and configuring it is idempotent.
 *
 * <p>WireGuard's own packets use the underlying network directly. Other packets to a peer follow a
 * dedicated routing table, which sends them either directly or through the tunnel.
 */
final class TunnelDevice {
    static final String NAME = "belay0";

    private static final Logger LOG = LoggerFactory.getLogger(TunnelDevice.class);
    private static final Path NICS_DIR = Path.of("/sys/class/net");

    private static final int MAX_OVERHEAD_BYTES = 80;

    private static final int DEFAULT_MTU = 1500;
    private static final int MIN_MTU = 1280;

    /** Keepalives establish a session promptly and show when a peer becomes reachable again. */
    private static final int KEEPALIVE_SECONDS = 5;

    /**
     * The rule priority and the routing table number for {@link #probe} connections. Belay's rules
     * precede the main table's rule and typical user-defined rules.
     */
    private static final int PROBE_PRIORITY_AND_TABLE = 7352;

    private static final int BYPASS_RULE_PRIORITY = 7353;
    private static final int BYPASS_RULE_COUNT = 5;

    /**
     * The port for requests to fence a containerized node. These signed requests bypass the tunnel,
     * because the tunnel may go down with that container.
     */
    private static final int CONTAINER_FENCING_PORT = 7399;

    /** The priority of the last of Belay's routing rules. */
    static final int PEER_RULE_PRIORITY = 7354;

    private static final int PEER_TABLE = 7354;
    private static final int PROBE_TIMEOUT_MILLIS = 500;

    private static final Pattern ROUTE =
            Pattern.compile("(?m)^(\\S+) (via \\S+ )?dev (\\S+) .*?src (\\S+)");

    /** Matches the output of {@code ip route get} with a source address. */
    private static final Pattern ROUTE_FROM_SOURCE =
            Pattern.compile("(?m)^(\\S+) from \\S+ .*?\\bdev (\\S+)");

    /**
     * Marks Belay's rules and routes as created by the kernel. Otherwise systemd-networkd would
     * delete them.
     */
    private static final String KERNEL_PROTOCOL = "protocol kernel";

    private static final Pattern TABLE_ENTRY = Pattern.compile("(?m)^(unreachable )?(\\d\\S+)");

    /**
     * WireGuard's state for one peer.
     *
     * @param hasHandshake whether a session key has been negotiated
     */
    record PeerStatus(boolean hasHandshake, long receivedBytes) {}

    private final SystemTools tools;
    private final int wireGuardPort;
    private final int joinPort;
    private final String userspaceProgram;
    private final Supplier<String> localAddress;
    private List<DirectRoute> appliedDirectRoutes = List.of();
    private int appliedMtu;

    /** The smallest MTU of the added cluster links; empty if there is only the main link. */
    private OptionalInt addedLinkMtu = OptionalInt.empty();

    /**
     * Creates the object without changing any kernel state.
     *
     * @param joinPort a TCP port that bypasses the tunnel, because a joining machine has no tunnel
     *     yet and may reuse a node's address
     * @param userspaceProgram the WireGuard implementation to use if the kernel has none
     */
    TunnelDevice(
            SystemTools tools,
            int wireGuardPort,
            int joinPort,
            String userspaceProgram,
            Supplier<String> localAddress) {
        this.tools = tools;
        this.wireGuardPort = wireGuardPort;
        this.joinPort = joinPort;
        this.userspaceProgram = userspaceProgram;
        this.localAddress = localAddress;
    }

    boolean exists() {
        return Files.exists(NICS_DIR.resolve(NAME));
    }

    /** Creates or updates the device, rules and routes for the given peers. */
    void configure(TunnelKey key, List<TunnelPeer> peers) throws IOException {
        if (!exists()) {
            createDevice();
        }
        installRulesAndBlockPlaintext(peers);
        var directRoutes = findDirectRoutes(peers);
        appliedDirectRoutes = List.copyOf(directRoutes.values());
        int mtu = tunnelMtu();
        appliedMtu = mtu;
        runOrThrow(wireGuardConfig(key, peers), "wg", "syncconf", NAME, "/dev/stdin");
        // The device needs an address. Without one, even loose reverse path filtering drops its
        // incoming packets.
        runOrThrow(
                "address replace %s/32 dev %s\nlink set dev %s mtu %d up\n"
                        .formatted(localAddress.get(), NAME, NAME, Math.max(MIN_MTU, mtu)),
                "ip",
                "-batch",
                "-");
        allowAsymmetricRouting(
                directRoutes.values().stream().map(DirectRoute::nic).distinct().toList());
        installRoutes(peers, directRoutes, Math.max(MIN_MTU, mtu));
    }

    private int tunnelMtu() {
        int mainMtu =
                appliedDirectRoutes.stream().mapToInt(DirectRoute::mtu).min().orElse(DEFAULT_MTU);
        return Math.min(mainMtu, addedLinkMtu.orElse(mainMtu)) - MAX_OVERHEAD_BYTES;
    }

    /**
     * Returns whether the value has changed, in which case {@link #configure} must be called again.
     */
    boolean updateAddedLinkMtu(OptionalInt mtu) {
        boolean hasChanged = !mtu.equals(addedLinkMtu);
        addedLinkMtu = mtu;
        return hasChanged;
    }

    /** Returns true if the MTU of an underlying NIC has changed since {@link #configure}. */
    boolean hasStaleMtu() {
        return tunnelMtu() != appliedMtu;
    }

    private void createDevice() throws IOException {
        var kernelResult = tools.run("", List.of("ip", "link", "add", NAME, "type", "wireguard"));
        if (kernelResult.ok() || exists()) {
            return;
        }
        // Use setsid, so that a terminal signal sent to Belay does not also kill the WireGuard
        // process. Give that process the highest scheduling priority, because it does the work of a
        // kernel driver.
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
                            .formatted(
                                    oneLine(kernelResult.output()),
                                    userspaceProgram,
                                    oneLine(userspaceResult.output())));
        }
        LOG.warn(
                "kernel does not support WireGuard; encrypting cluster traffic with {}, which takes several times as much CPU time",
                userspaceProgram);
    }

    private String wireGuardConfig(TunnelKey key, List<TunnelPeer> peers) {
        return "[Interface]\nPrivateKey = %s\nListenPort = %d\n"
                        .formatted(key.privateKey(), wireGuardPort)
                + peers.stream().map(this::peerSections).collect(joining());
    }

    private String peerSections(TunnelPeer peer) {
        // During key rotation, the peer's next key has no AllowedIPs, so it can complete a
        // handshake but cannot carry traffic yet.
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
                .formatted(key, peer.address(), wireGuardPort, KEEPALIVE_SECONDS, allowedIps);
    }

    /** The route to a peer over the underlying network. */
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

    /** Returns the direct routes by peer address, omitting peers that currently have none. */
    private Map<String, DirectRoute> findDirectRoutes(List<TunnelPeer> peers) {
        var directRoutes = new HashMap<String, DirectRoute>();
        // The join port always uses the main link.
        var queries =
                peers.stream()
                        .map(peer ->
                                "route get %s ipproto 6 dport %d\n"
                                        .formatted(peer.address(), joinPort))
                        .collect(joining());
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
     * Adds the routing rules, and a fallback "unreachable" route for each peer that requires
     * encryption. Such a peer then never gets plaintext, even if the device disappears.
     *
     * <p>Call this method before bringing the device up. Otherwise the kernel could send plaintext
     * error replies to packets that arrive through the tunnel.
     */
    private void installRulesAndBlockPlaintext(List<TunnelPeer> peers) throws IOException {
        addRules(
                "pref %d ipproto 6 sport %d lookup %d"
                        .formatted(
                                PROBE_PRIORITY_AND_TABLE, wireGuardPort, PROBE_PRIORITY_AND_TABLE),
                "pref %d ipproto 17 sport %d dport %d lookup main"
                        .formatted(BYPASS_RULE_PRIORITY, wireGuardPort, wireGuardPort),
                "pref %d ipproto 6 sport %d lookup main".formatted(BYPASS_RULE_PRIORITY, joinPort),
                "pref %d ipproto 6 dport %d lookup main".formatted(BYPASS_RULE_PRIORITY, joinPort),
                "pref %d ipproto 6 sport %d lookup main"
                        .formatted(BYPASS_RULE_PRIORITY, CONTAINER_FENCING_PORT),
                "pref %d ipproto 6 dport %d lookup main"
                        .formatted(BYPASS_RULE_PRIORITY, CONTAINER_FENCING_PORT));
        runOrThrow(
                peers.stream()
                        .filter(TunnelPeer::requiresEncryption)
                        .map(peer ->
                                "route replace unreachable %s/32 metric 9999 table %d %s\n"
                                        .formatted(peer.address(), PEER_TABLE, KERNEL_PROTOCOL))
                        .collect(joining()),
                "ip",
                "-batch",
                "-");
        addRules("pref %d lookup %d".formatted(PEER_RULE_PRIORITY, PEER_TABLE));
    }

    private void installRoutes(
            List<TunnelPeer> peers, Map<String, DirectRoute> directRoutes, int mtu)
            throws IOException {
        var routes = new StringBuilder();
        var source = localAddress.get();
        for (var peer : peers) {
            routes.append(
                    "route replace %s/32 dev %s src %s table %d %s\n"
                            .formatted(
                                    peer.address(),
                                    NAME,
                                    source,
                                    PROBE_PRIORITY_AND_TABLE,
                                    KERNEL_PROTOCOL));
            var directRoute = Optional.ofNullable(directRoutes.get(peer.address()));
            if (peer.requiresEncryption()) {
                routes.append(
                        "route replace %s/32 dev %s src %s table %d %s\n"
                                .formatted(
                                        peer.address(), NAME, source, PEER_TABLE, KERNEL_PROTOCOL));
            } else if (addedLinkMtu.isPresent()) {
                // Leave the choice of a link to the next routing rule.
                routes.append(
                        "route replace throw %s/32 table %d %s\n"
                                .formatted(peer.address(), PEER_TABLE, KERNEL_PROTOCOL));
            } else if (directRoute.isPresent()) {
                // Give the direct route the tunnel's MTU too. Otherwise, larger packets that are in
                // flight when the route switches to the tunnel would be lost, and retransmitting
                // them would take 0.2 s.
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
     * Adds the rules, ignoring the error for any that already exist. Deleting and re-adding a rule
     * would briefly let plaintext out.
     */
    private void addRules(String... rules) {
        tools.run(
                Stream.of(rules)
                        .map(rule -> "rule add %s %s\n".formatted(rule, KERNEL_PROTOCOL))
                        .collect(joining()),
                List.of("ip", "-force", "-batch", "-"));
    }

    /**
     * Returns the peers whose packets should use the tunnel but are routed elsewhere. This happens
     * if a rule, route or device was deleted, or if a third-party rule precedes Belay's rules. For
     * peers that still get plaintext, only the route for probes is checked.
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
                                                peer.requiresEncryption()
                                                        ? ""
                                                        : " sport " + wireGuardPort))
                        .collect(joining());
        var output = tools.run(queries, List.of("ip", "-force", "-o", "-batch", "-")).output();
        var tunneledAddresses =
                ROUTE_FROM_SOURCE
                        .matcher(output)
                        .results()
                        .filter(route -> route.group(2).equals(NAME))
                        .map(route -> route.group(1))
                        .collect(toSet());
        return peers.stream().filter(peer -> !tunneledAddresses.contains(peer.address())).toList();
    }

    /**
     * Returns true if a TCP connection to the peer succeeds through the tunnel. A WireGuard
     * handshake alone does not prove that the tunnel works, because a firewall may drop the
     * decrypted packets.
     *
     * <p>A routing rule matches the probe's source port, so the probe uses the tunnel even if other
     * traffic does not.
     */
    boolean probe(TunnelPeer peer, int peerPort) {
        try (var socket = new Socket()) {
            socket.setReuseAddress(true);
            // Avoid TIME_WAIT, which would block the next probe from the same port.
            socket.setSoLinger(true, 0);
            socket.bind(new InetSocketAddress(localAddress.get(), wireGuardPort));
            socket.connect(new InetSocketAddress(peer.address(), peerPort), PROBE_TIMEOUT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private void removeStaleRoutes(List<TunnelPeer> peers) {
        var peerAddresses = peers.stream().map(TunnelPeer::address).toList();
        var plaintextAddresses =
                peers.stream()
                        .filter(peer -> !peer.requiresEncryption())
                        .map(TunnelPeer::address)
                        .toList();
        var table =
                tools.run("", List.of("ip", "route", "show", "table", "" + PEER_TABLE)).output();
        var deleteCommands = new ArrayList<String>();
        TABLE_ENTRY
                .matcher(table)
                .results()
                .forEach(route -> {
                    var address = route.group(2);
                    boolean isUnreachableRoute = route.group(1) != null;
                    if (!peerAddresses.contains(address)
                            || (isUnreachableRoute && plaintextAddresses.contains(address))) {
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
     * Relaxes strict reverse path filtering. While only some nodes send through the tunnel,
     * requests and replies take different routes.
     */
    private static void allowAsymmetricRouting(List<String> nics) {
        var devices = new ArrayList<>(nics);
        devices.add(NAME);
        try {
            ReversePathFilter.loosen(devices);
        } catch (IOException e) {
            LOG.warn(
                    "cannot relax strict reverse path filtering ({}); this node may drop tunnel traffic until all nodes use the tunnel",
                    e.getMessage());
        }
    }

    /** Returns each peer's status by public key. */
    static Map<String, PeerStatus> peerStatuses(SystemTools tools) {
        var statuses = new HashMap<String, PeerStatus>();
        for (var line : tools.run("", List.of("wg", "show", NAME, "dump")).output().split("\n")) {
            // Public key, preshared key, endpoint, allowed IPs, last handshake, received, sent,
            // keepalive.
            var fields = line.split("\t");
            if (fields.length == 8) {
                statuses.put(
                        fields[0],
                        new PeerStatus(!fields[4].equals("0"), Long.parseLong(fields[5])));
            }
        }
        return statuses;
    }

    /**
     * Removes and re-adds a peer to clear its state. This is needed if the peer's clock went
     * backward at a reboot, because WireGuard then rejects the peer's handshakes as replays.
     */
    void resetPeer(TunnelPeer peer) {
        tools.run("", List.of("wg", "set", NAME, "peer", peer.key(), "remove"));
        tools.run(peerSections(peer), List.of("wg", "addconf", NAME, "/dev/stdin"));
    }

    /**
     * Removes the device, rules and routes. Traffic to peers is then sent directly, in plaintext.
     */
    static void remove(SystemTools tools) {
        // Each "rule del" removes only one of the rules with that priority.
        tools.run(
                "rule del pref %d\nroute flush table %d\nlink del %s\n"
                                .formatted(PEER_RULE_PRIORITY, PEER_TABLE, NAME)
                        + "rule del pref %d\n"
                                .formatted(BYPASS_RULE_PRIORITY)
                                .repeat(BYPASS_RULE_COUNT)
                        + "rule del pref %d\n".formatted(PROBE_PRIORITY_AND_TABLE),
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
