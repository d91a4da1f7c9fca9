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
    private static final Path CARDS = Path.of("/sys/class/net");
    private static final Path FILTERS = Path.of("/proc/sys/net/ipv4/conf");

    /** What encryption adds to a packet, at most. */
    private static final int ADDED = 80;

    private static final int USUAL_MTU = 1500;
    private static final int SMALLEST_MTU = 1280;

    /** Seconds; so each side soon has a key, and knows when the other one is back. */
    private static final int KEEPALIVE = 5;

    /** Before the main table's rule, and before those that people usually make. */
    private static final int TRIAL = 7352;

    private static final int BY_WIRE = 7353;
    private static final int BY_WIRE_RULES = 5;

    /**
     * Container fencing bypasses the tunnel, which may end with the fenced container. Its messages
     * are signed.
     */
    private static final int POWER_PORT = 7399;

    /** The last one of Belay's rules. */
    static final int BY_TABLE = 7354;

    private static final int TABLE = 7354;
    private static final int TRIAL_MILLIS = 500;

    private static final Pattern ROUTE =
            Pattern.compile("(?m)^(\\S+) (via \\S+ )?dev (\\S+) .*?src (\\S+)");

    /** Where packets from a certain address go. */
    private static final Pattern WAY = Pattern.compile("(?m)^(\\S+) from \\S+ .*?\\bdev (\\S+)");

    /** systemd-networkd removes all rules and routes that are neither its own nor the kernel's. */
    private static final String KEPT = "protocol kernel";

    private static final Pattern KNOWN = Pattern.compile("(?m)^(unreachable )?(\\d\\S+)");

    /** Sources are checked strictly: what comes another way than answers go is dropped. */
    private static final String STRICT = "1";

    private static final String LOOSE = "2";

    /**
     * What WireGuard knows of a peer.
     *
     * @param hasKey whether both have agreed on a session's key
     * @param heard bytes that came from it
     */
    record Contact(boolean hasKey, long heard) {}

    private final SystemTools tools;
    private final int port;
    private final int joinPort;
    private final String program;
    private final Supplier<String> own;
    private List<Cable> cables = List.of();
    private int appliedMtu;

    /**
     * @param joinPort TCP: who joins has no tunnel yet, and may have the address of a node
     * @param program what does WireGuard's work where the kernel has none
     * @param own this node's address
     */
    TunnelDevice(SystemTools tools, int port, int joinPort, String program, Supplier<String> own) {
        this.tools = tools;
        this.port = port;
        this.joinPort = joinPort;
        this.program = program;
        this.own = own;
    }

    boolean isThere() {
        return Files.exists(CARDS.resolve(NAME));
    }

    /** Makes or changes all of it, so that it is as planned. */
    void make(TunnelKey key, List<TunnelPeer> peers) throws IOException {
        if (!isThere()) {
            add();
        }
        guard(peers);
        var wires = wires(peers);
        cables = List.copyOf(wires.values());
        int mtu = mtu();
        appliedMtu = mtu;
        must(settings(key, peers), "wg", "syncconf", NAME, "/dev/stdin");
        // What comes in by a device without an address is dropped where sources are checked at all.
        must(
                "address replace %s/32 dev %s\nlink set dev %s mtu %d up\n"
                        .formatted(own.get(), NAME, NAME, Math.max(SMALLEST_MTU, mtu)),
                "ip",
                "-batch",
                "-");
        allowOtherWays(wires.values().stream().map(Cable::card).distinct().toList());
        leadBy(peers, wires, Math.max(SMALLEST_MTU, mtu));
    }

    private int mtu() {
        return cables.stream().mapToInt(Cable::mtu).min().orElse(USUAL_MTU) - ADDED;
    }

    /** Whether the MTU of an underlying NIC has changed since {@link #make}. */
    boolean hasStaleMtu() {
        return mtu() != appliedMtu;
    }

    private void add() throws IOException {
        var kernel = tools.run("", List.of("ip", "link", "add", NAME, "type", "wireguard"));
        if (kernel.ok() || isThere()) {
            return;
        }
        // A session of its own: no terminal ends it with the node. And nothing may come before it,
        // as nothing comes before a kernel.
        var process =
                tools.run(
                        "",
                        List.of(
                                "setsid",
                                "sh",
                                "-c",
                                "echo -19 >/proc/self/autogroup; renice -n -20 -p $$; exec \"$0\" \"$1\"",
                                program,
                                NAME));
        if (!process.ok() || !isThere()) {
            throw new IOException(
                    "the kernel does not support WireGuard (%s), and %s failed: %s"
                            .formatted(oneLine(kernel.text()), program, oneLine(process.text())));
        }
        LOG.warn(
                "kernel does not support WireGuard; encrypting cluster traffic with {}, which takes several times as much CPU time",
                program);
    }

    private String settings(TunnelKey key, List<TunnelPeer> peers) {
        return "[Interface]\nPrivateKey = %s\nListenPort = %d\n".formatted(key.inSecret(), port)
                + peers.stream().map(this::settings).collect(Collectors.joining());
    }

    private String settings(TunnelPeer peer) {
        // By its next key it may agree on a session already, but not send anything.
        return settings(peer, peer.key(), "AllowedIPs = %s/32\n".formatted(peer.address()))
                + peer.next().map(next -> settings(peer, next, "")).orElse("");
    }

    private String settings(TunnelPeer peer, String key, String allowed) {
        return """
        [Peer]
        PublicKey = %s
        Endpoint = %s:%d
        PersistentKeepalive = %d
        %s\
        """
                .formatted(key, peer.address(), port, KEEPALIVE, allowed);
    }

    // --- Ways ---------------------------------------------------------------------------------

    /** How the wire leads to a peer. */
    private record Cable(String via, String card, String source) {
        int mtu() {
            try {
                return Integer.parseInt(
                        Files.readString(CARDS.resolve(card).resolve("mtu")).strip());
            } catch (IOException | NumberFormatException e) {
                return USUAL_MTU;
            }
        }
    }

    /** By address; without those to which no way leads now. */
    private Map<String, Cable> wires(List<TunnelPeer> peers) {
        var wires = new HashMap<String, Cable>();
        var questions =
                peers.stream()
                        .map(peer ->
                                "route get %s ipproto 17 sport %d dport %d\n"
                                        .formatted(peer.address(), port, port))
                        .collect(Collectors.joining());
        var said = tools.run(questions, List.of("ip", "-force", "-o", "-batch", "-")).text();
        ROUTE.matcher(said)
                .results()
                .filter(route -> !route.group(3).equals(NAME))
                .forEach(route ->
                        wires.put(
                                route.group(1),
                                new Cable(
                                        Optional.ofNullable(route.group(2)).orElse(""),
                                        route.group(3),
                                        route.group(4))));
        return wires;
    }

    /**
     * Before the device is up: whom this node speaks to encrypted gets nothing readable from then
     * on. Otherwise its kernel would refuse by the wire what has just come by the tunnel, and the
     * same holds should the device vanish.
     */
    private void guard(List<TunnelPeer> peers) throws IOException {
        addRules(
                "pref %d ipproto 6 sport %d lookup %d".formatted(TRIAL, port, TRIAL),
                "pref %d ipproto 17 sport %d dport %d lookup main".formatted(BY_WIRE, port, port),
                "pref %d ipproto 6 sport %d lookup main".formatted(BY_WIRE, joinPort),
                "pref %d ipproto 6 dport %d lookup main".formatted(BY_WIRE, joinPort),
                "pref %d ipproto 6 sport %d lookup main".formatted(BY_WIRE, POWER_PORT),
                "pref %d ipproto 6 dport %d lookup main".formatted(BY_WIRE, POWER_PORT));
        must(
                peers.stream()
                        .filter(TunnelPeer::speaks)
                        .map(peer ->
                                "route replace unreachable %s/32 metric 9999 table %d %s\n"
                                        .formatted(peer.address(), TABLE, KEPT))
                        .collect(Collectors.joining()),
                "ip",
                "-batch",
                "-");
        addRules("pref %d lookup %d".formatted(BY_TABLE, TABLE));
    }

    private void leadBy(List<TunnelPeer> peers, Map<String, Cable> wires, int mtu)
            throws IOException {
        var routes = new StringBuilder();
        var source = own.get();
        for (var peer : peers) {
            routes.append(
                    "route replace %s/32 dev %s src %s table %d %s\n"
                            .formatted(peer.address(), NAME, source, TRIAL, KEPT));
            var wire = Optional.ofNullable(wires.get(peer.address()));
            if (peer.speaks()) {
                routes.append(
                        "route replace %s/32 dev %s src %s table %d %s\n"
                                .formatted(peer.address(), NAME, source, TABLE, KEPT));
            } else if (wire.isPresent()) {
                // Smaller packets already: what is under way when the way changes must fit into the
                // tunnel, or it is lost and sent again 0.2 s later.
                routes.append(
                        "route replace %s/32 %sdev %s src %s mtu %d table %d %s\n"
                                .formatted(
                                        peer.address(),
                                        wire.get().via(),
                                        wire.get().card(),
                                        wire.get().source(),
                                        mtu,
                                        TABLE,
                                        KEPT));
            }
        }
        must(routes.toString(), "ip", "-batch", "-");
        forgetOthers(peers);
    }

    /**
     * It is an error that a rule is there already, and a rule that is taken away for a moment would
     * let something out readable.
     */
    private void addRules(String... rules) {
        tools.run(
                Stream.of(rules)
                        .map(rule -> "rule add %s %s\n".formatted(rule, KEPT))
                        .collect(Collectors.joining()),
                List.of("ip", "-force", "-batch", "-"));
    }

    /**
     * Those to whom packets go elsewhere than by the device, as the kernel says: all packets to
     * whom this node speaks encrypted, and those of the trial to others. Somebody has taken away a
     * rule, a route or the device, or a rule of this server's own comes before Belay's.
     */
    List<TunnelPeer> strays(List<TunnelPeer> peers) {
        var source = own.get();
        var questions =
                peers.stream()
                        .map(peer ->
                                "route get %s from %s ipproto 6%s\n"
                                        .formatted(
                                                peer.address(),
                                                source,
                                                peer.speaks() ? "" : " sport " + port))
                        .collect(Collectors.joining());
        var said = tools.run(questions, List.of("ip", "-force", "-o", "-batch", "-")).text();
        var led =
                WAY.matcher(said)
                        .results()
                        .filter(way -> way.group(2).equals(NAME))
                        .map(way -> way.group(1))
                        .collect(Collectors.toSet());
        return peers.stream().filter(peer -> !led.contains(peer.address())).toList();
    }

    /**
     * Whether TCP gets through to a peer by the tunnel, whatever way it takes else: two machines
     * may have agreed on a key, and a firewall between the device and the programs.
     *
     * @param open a port on which the peer's node listens
     */
    boolean isLetThroughTo(TunnelPeer peer, int open) {
        try (var socket = new Socket()) {
            socket.setReuseAddress(true);
            // It leaves nothing behind that would be in the next trial's way.
            socket.setSoLinger(true, 0);
            socket.bind(new InetSocketAddress(own.get(), port));
            socket.connect(new InetSocketAddress(peer.address(), open), TRIAL_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private void forgetOthers(List<TunnelPeer> peers) {
        var known = peers.stream().map(TunnelPeer::address).toList();
        var plain = peers.stream().filter(peer -> !peer.speaks()).map(TunnelPeer::address).toList();
        var table = tools.run("", List.of("ip", "route", "show", "table", "" + TABLE)).text();
        var old = new ArrayList<String>();
        KNOWN.matcher(table)
                .results()
                .forEach(route -> {
                    var address = route.group(2);
                    boolean isGuard = route.group(1) != null;
                    if (!known.contains(address) || (isGuard && plain.contains(address))) {
                        old.add(
                                "route del %s%s/32%s table %d\n"
                                        .formatted(
                                                isGuard ? "unreachable " : "",
                                                address,
                                                isGuard ? " metric 9999" : "",
                                                TABLE));
                    }
                });
        if (!old.isEmpty()) {
            tools.run(String.join("", old), List.of("ip", "-force", "-batch", "-"));
        }
    }

    /**
     * While only some nodes speak by the tunnel, answers come another way than questions go, which
     * a strict filter of sources drops.
     */
    private static void allowOtherWays(List<String> cards) {
        var all = new ArrayList<>(cards);
        all.add(NAME);
        try {
            boolean isStrict = isStrict("all");
            for (var card : all) {
                if (isStrict || isStrict(card)) {
                    Files.writeString(filter(card), LOOSE);
                }
            }
        } catch (IOException e) {
            LOG.warn(
                    "cannot relax strict reverse path filtering ({}); this node may drop tunnel traffic until all nodes use the tunnel",
                    e.getMessage());
        }
    }

    private static boolean isStrict(String card) throws IOException {
        return Files.readString(filter(card)).strip().equals(STRICT);
    }

    private static Path filter(String card) {
        return FILTERS.resolve(card).resolve("rp_filter");
    }

    // --- Peers --------------------------------------------------------------------------------

    /** By the peers' keys. */
    static Map<String, Contact> contacts(SystemTools tools) {
        var contacts = new HashMap<String, Contact>();
        for (var line : tools.run("", List.of("wg", "show", NAME, "dump")).text().split("\n")) {
            // Key, shared key, endpoint, addresses, last agreement, received, sent, keepalive.
            var words = line.split("\t");
            if (words.length == 8) {
                contacts.put(
                        words[0], new Contact(!words[4].equals("0"), Long.parseLong(words[5])));
            }
        }
        return contacts;
    }

    /**
     * Forgets what WireGuard knows of a peer, and begins anew with it. A machine that boots with
     * its clock behind is refused otherwise: what it says looks like a repetition.
     */
    void meetAnew(TunnelPeer peer) {
        tools.run("", List.of("wg", "set", NAME, "peer", peer.key(), "remove"));
        tools.run(settings(peer), List.of("wg", "addconf", NAME, "/dev/stdin"));
    }

    /** Takes all of it away: what goes to peers goes by the wire, readable. */
    static void remove(SystemTools tools) {
        // One line takes away one of the rules that have this number.
        tools.run(
                "rule del pref %d\nroute flush table %d\nlink del %s\n"
                                .formatted(BY_TABLE, TABLE, NAME)
                        + "rule del pref %d\n".formatted(BY_WIRE).repeat(BY_WIRE_RULES)
                        + "rule del pref %d\n".formatted(TRIAL),
                List.of("ip", "-force", "-batch", "-"));
    }

    private void must(String input, String... command) throws IOException {
        var answer = tools.run(input, List.of(command));
        if (!answer.ok()) {
            throw new IOException("%s failed: %s".formatted(command[0], oneLine(answer.text())));
        }
    }

    private static String oneLine(String said) {
        return said.strip().replaceAll("\\s*\n\\s*", "; ");
    }
}
