package dev.belay.node;

import dev.belay.config.HostAddress;
import dev.belay.config.NodeSettings;
import dev.belay.os.PeriodicTask;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.tunnel.SystemTools;
import dev.belay.tunnel.Tunnel;
import dev.belay.tunnel.TunnelFirewall;
import dev.belay.tunnel.WireGuard;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/** This node's end of the tunnel, with what the node's configuration says. */
public final class OwnTunnel {
    /** Below the data folder. */
    public static final String FOLDER = "tunnel";

    private static final Duration LIMIT = Duration.ofSeconds(5);

    /** The first probe loads a kernel module. */
    private static final Duration PROBE_LIMIT = Duration.ofSeconds(30);

    private OwnTunnel() {}

    /** Returns when it is there, or cannot be: nothing that the node says goes before it. */
    static Tunnel start(NodeSettings settings) {
        var address = new AtomicReference<>(settings.self().address());
        // While a name cannot be looked up, the last answer holds.
        Supplier<String> own =
                () -> address.updateAndGet(last -> numeric(settings.self().address()).orElse(last));
        var tunnel =
                new Tunnel(
                        new Tunnel.Site(
                                settings.dataDir().resolve(FOLDER),
                                own,
                                settings.number("tunnel.port"),
                                settings.lifelines().node(),
                                settings.number("cluster.join-port"),
                                program(settings.text("tunnel.program"))),
                        OwnTunnel::run,
                        new TunnelFirewall(OwnTunnel::run, ports(settings, own)));
        tunnel.start();
        new PeriodicTask("tunnel", "maintain the tunnel", tunnel::watch).start();
        return tunnel;
    }

    /** WireGuard knows no names. Empty: this one is not known now. */
    public static Optional<String> numeric(String address) {
        try {
            return Optional.of(InetAddress.getByName(HostAddress.alone(address)).getHostAddress());
        } catch (UnknownHostException _) {
            return Optional.empty();
        }
    }

    private static String program(String configured) {
        return QemuSettings.program(configured, "wireguard-go").toString();
    }

    public static SystemTools.Printed run(String input, List<String> command) {
        return run(LIMIT, input, command);
    }

    private static SystemTools.Printed run(Duration limit, String input, List<String> command) {
        var result = Tool.run(limit, input, command);
        return new SystemTools.Printed(result.ok(), result.output());
    }

    /** What would encrypt here. */
    public static WireGuard wireGuard(String program) {
        return WireGuard.here(
                (input, command) -> run(PROBE_LIMIT, input, command), program(program));
    }

    private static TunnelFirewall.Ports ports(NodeSettings settings, Supplier<String> own) {
        return new TunnelFirewall.Ports(
                own,
                new TreeSet<>(
                        List.of(
                                settings.number("cluster.port"),
                                settings.number("journal.port"),
                                settings.lifelines().node(),
                                settings.lifelines().replicas())),
                settings.number("detour.port"),
                new TreeSet<>(
                        List.of(settings.number("cluster.join-port"), settings.endpoint().port())));
    }
}
