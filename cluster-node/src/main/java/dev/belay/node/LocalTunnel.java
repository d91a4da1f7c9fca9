package dev.belay.node;

import dev.belay.config.HostAddress;
import dev.belay.config.NodeSettings;
import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.tunnel.SystemTools;
import dev.belay.tunnel.Tunnel;
import dev.belay.tunnel.TunnelAddressCheck;
import dev.belay.tunnel.TunnelFirewall;
import dev.belay.tunnel.TunnelKey;
import dev.belay.tunnel.TunnelPeer;
import dev.belay.tunnel.TunnelPlan;
import dev.belay.tunnel.WireGuard;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.slf4j.LoggerFactory;

/** Sets up this node's end of the WireGuard tunnel that encrypts cluster traffic. */
public final class LocalTunnel {
    /** The tunnel's subdirectory within the data directory. */
    public static final String DIRECTORY = "tunnel";

    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);

    /** Detecting WireGuard can be slow, because it may load the kernel module. */
    private static final Duration DETECTION_TIMEOUT = Duration.ofSeconds(30);

    private LocalTunnel() {}

    /**
     * Starts the tunnel and blocks until it is up or has failed, so that the node sends no cluster
     * traffic before then.
     */
    static Tunnel start(NodeSettings settings, OptionalInt addedLinkMtu) {
        var lastResolvedAddress = new AtomicReference<>(settings.self().address());
        Supplier<String> localAddress =
                () ->
                        lastResolvedAddress.updateAndGet(previous ->
                                resolveHost(settings.self().address()).orElse(previous));
        var tunnel =
                new Tunnel(
                        new Tunnel.Settings(
                                settings.dataDir().resolve(DIRECTORY),
                                localAddress,
                                settings.intValue("tunnel.port"),
                                settings.livenessPorts().node(),
                                settings.intValue("cluster.join-port"),
                                findWireGuardGo(settings.stringValue("tunnel.program"))),
                        LocalTunnel::runCommand,
                        new TunnelFirewall(
                                LocalTunnel::runCommand, firewallPorts(settings, localAddress)));
        // An operator may have changed addresses in the node list while this node was stopped.
        updatePeers(
                settings,
                peers ->
                        peers.stream()
                                .map(peer ->
                                        HostAddress.ipv4Of(settings.nodeDirectory(), peer.name())
                                                .map(peer::withAddress)
                                                .orElse(peer))
                                .toList());
        tunnel.setAddedLinkMtu(addedLinkMtu);
        tunnel.start();
        if (HostAddress.isIpv4(settings.self().address())) {
            TunnelAddressCheck.run(LocalTunnel::runCommand, settings.self().address());
        }
        new PeriodicTask("tunnel", "maintain the tunnel", tunnel::poll).start();
        return tunnel;
    }

    /**
     * Resolves a host name, because WireGuard accepts only IP addresses. Returns empty on failure.
     */
    public static Optional<String> resolveHost(String host) {
        try {
            return Optional.of(
                    InetAddress.getByName(HostAddress.withoutBrackets(host)).getHostAddress());
        } catch (UnknownHostException _) {
            return Optional.empty();
        }
    }

    /** Changes the saved peers before the tunnel starts. A failure is only logged. */
    public static void updatePeers(NodeSettings settings, UnaryOperator<List<TunnelPeer>> change) {
        try {
            var plan = TunnelPlan.read(peersFile(settings));
            var peers = change.apply(plan.peers());
            if (!peers.equals(plan.peers())) {
                new TunnelPlan(plan.version(), peers, plan.portsClosed())
                        .write(peersFile(settings));
            }
        } catch (IOException e) {
            LoggerFactory.getLogger(LocalTunnel.class)
                    .warn("cannot update the tunnel peer list: {}", e.getMessage());
        }
    }

    public static boolean isInUse(NodeSettings settings) throws IOException {
        var plan = TunnelPlan.read(peersFile(settings));
        return plan.portsClosed() || !plan.peers().isEmpty();
    }

    /**
     * Returns a proof of the statement that no third party can forge, or empty if the peer has no
     * key.
     */
    public static Optional<String> proofFor(
            NodeSettings settings, ServerName peer, String statement) throws IOException {
        var known =
                TunnelPlan.read(peersFile(settings)).peers().stream()
                        .filter(each -> each.name().equals(peer.value()))
                        .findFirst();
        return known.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        TunnelKey.loadOrCreate(peersFile(settings).resolveSibling("key"))
                                .proofFor(known.get().key(), statement));
    }

    private static Path peersFile(NodeSettings settings) {
        return settings.dataDir().resolve(DIRECTORY).resolve("peers");
    }

    private static String findWireGuardGo(String configuredPath) {
        return QemuSettings.findProgram(configuredPath, "wireguard-go").toString();
    }

    public static SystemTools.Result runCommand(String input, List<String> command) {
        return run(COMMAND_TIMEOUT, input, command);
    }

    private static SystemTools.Result run(Duration timeout, String input, List<String> command) {
        var result = Tool.run(timeout, input, command);
        return new SystemTools.Result(result.isSuccess(), result.output());
    }

    public static WireGuard detectWireGuard(String configuredPath) {
        return WireGuard.detect(
                (input, command) -> run(DETECTION_TIMEOUT, input, command),
                findWireGuardGo(configuredPath));
    }

    /**
     * Collects the port numbers that {@link TunnelFirewall} needs. {@code detour.port} carries
     * guest traffic through another server after an uplink fails.
     */
    private static TunnelFirewall.Ports firewallPorts(
            NodeSettings settings, Supplier<String> localAddress) {
        return new TunnelFirewall.Ports(
                localAddress,
                new TreeSet<>(
                        List.of(
                                settings.intValue("cluster.port"),
                                settings.intValue("journal.port"),
                                settings.livenessPorts().node(),
                                settings.livenessPorts().watchdogs())),
                settings.intValue("detour.port"),
                new TreeSet<>(
                        List.of(
                                settings.intValue("cluster.join-port"),
                                settings.httpEndpoint().port())));
    }
}
