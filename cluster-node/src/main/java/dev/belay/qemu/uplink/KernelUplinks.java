package dev.belay.qemu.uplink;

import dev.belay.decision.server.Uplink;
import dev.belay.decision.server.UplinkFailover;
import dev.belay.model.ServerName;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.LinkEditor;
import dev.belay.qemu.network.LinkMonitor;
import dev.belay.qemu.network.LinkTable;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.replica.HypervisorException;
import dev.belay.server.Uplinks;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements uplink failover for Linux bridges. An uplink is the NIC that connects a bridge to the
 * client network. When it fails, this server (the borrower) sends its guests' traffic through a
 * VXLAN tunnel to another server (the lender).
 *
 * <pre>
 *   borrower                              lender
 *   taps - failover bridge == tunnel == br0 - eth0 - switch - clients
 *          br0 - eth0 (failed)
 * </pre>
 *
 * <p>The failover bridge contains only the guests' taps and the tunnel. A frame therefore never has
 * two paths, so no loop can form, even if the uplink recovers, a port is added to the original
 * bridge, a node process dies, or firewall rules are flushed. The administrator's configuration is
 * not changed. All state is kept in the kernel: a restarted node finds the active failovers by
 * inspecting the devices.
 */
public final class KernelUplinks implements Uplinks, AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(KernelUplinks.class);
    private static final Duration NETLINK_TIMEOUT = Duration.ofSeconds(5);
    private static final String ALIAS_FORMAT = "belay-detour %s %s %s %d";
    private static final Pattern ALIAS_PATTERN =
            Pattern.compile(
                    "belay-detour (\\S+) ([a-z][a-z0-9-]{0,39}) ([a-z][a-z0-9-]{0,39}) ([0-9]{1,8})");
    private static final Path BRIDGE_NETFILTER_SYSCTL =
            Path.of("/proc/sys/net/bridge/bridge-nf-call-iptables");

    /**
     * The configuration of uplink failover.
     *
     * @param uplinks the uplink port by bridge; detected for unlisted bridges
     * @param gateways the gateway by bridge; detected for unlisted bridges
     * @param address returns a server's address on the cluster network
     * @param port the UDP port of all tunnels
     */
    public record Settings(
            TapNames names,
            ServerName self,
            Map<String, String> uplinks,
            Map<String, String> gateways,
            Function<ServerName, String> address,
            int port,
            boolean failoverAllowed) {}

    private final Settings settings;
    private final Runnable announceGuests;
    private final ExecutorService executor;
    private final LinkMonitor linkMonitor;
    private final GatewayMonitor gatewayMonitor;
    private volatile BridgeView view;
    private volatile boolean firewallChecked;
    private volatile Runnable listener = () -> {};

    /**
     * Starts monitoring the uplinks.
     *
     * @param announceGuests makes all local guests announce their location to the switches
     * @param threadFactory creates threads in this server's network namespace; they must be
     *     platform threads, because they may block in the kernel
     */
    public KernelUplinks(Settings settings, Runnable announceGuests, ThreadFactory threadFactory) {
        this.settings = settings;
        this.announceGuests = announceGuests;
        this.executor = Executors.newSingleThreadExecutor(threadFactory);
        this.gatewayMonitor =
                new GatewayMonitor(settings.gateways(), () -> view, this::onGatewaysChanged);
        this.view = buildView(List.of());
        gatewayMonitor.start(threadFactory);
        this.linkMonitor =
                new LinkMonitor(
                        threadFactory,
                        links -> {
                            view = buildView(links);
                            listener.run();
                        });
    }

    private void onGatewaysChanged() {
        view = buildView(view.links());
        listener.run();
    }

    /**
     * Builds a view. The calling thread must be in the server's network namespace, or the cluster
     * device is not found.
     */
    private BridgeView buildView(List<Link> links) {
        return new BridgeView(
                links,
                settings.names(),
                settings.uplinks(),
                links.isEmpty() ? Optional.empty() : clusterDevice(links),
                settings.failoverAllowed(),
                gatewayMonitor.reachability());
    }

    private Optional<Link> clusterDevice(List<Link> links) {
        try {
            var localAddress = InetAddress.getByName(address(settings.self()));
            var ownerIndexes =
                    NetworkInterface.networkInterfaces()
                            .filter(device -> device.inetAddresses().anyMatch(localAddress::equals))
                            .map(NetworkInterface::getIndex)
                            .toList();
            return BridgeView.findClusterLink(links, ownerIndexes);
        } catch (IOException e) {
            log.debug("Could not find the cluster network interface", e);
            return Optional.empty();
        }
    }

    private String address(ServerName server) {
        return settings.address().apply(server);
    }

    @Override
    public Set<String> bridges() {
        return view.bridges();
    }

    @Override
    public Uplink inspect(String bridge) {
        return view.uplink(bridge);
    }

    @Override
    public void setChangeListener(Runnable newListener) {
        listener = newListener;
    }

    private interface LinkTask<T> {
        T run(BridgeView snapshot, LinkEditor editor) throws IOException;
    }

    private interface LinkChange {
        void apply(BridgeView snapshot, LinkEditor editor) throws IOException;
    }

    /**
     * Queues a task that runs with a fresh snapshot, because the cached view may lag behind the
     * kernel.
     */
    private <T> CompletionStage<T> submit(LinkTask<T> task) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try (var editor = LinkEditor.open(NETLINK_TIMEOUT)) {
                        return task.run(readSnapshot(), editor);
                    } catch (IOException e) {
                        throw new HypervisorException(
                                "Could not reroute VM traffic: " + e.getMessage(), true);
                    }
                },
                executor);
    }

    private BridgeView readSnapshot() throws IOException {
        return buildView(LinkTable.read(NETLINK_TIMEOUT));
    }

    private CompletionStage<Void> submitChange(LinkChange change) {
        return submit(
                        (snapshot, editor) -> {
                            change.apply(snapshot, editor);
                            return editor.changeCount();
                        })
                .thenAccept(_ -> {});
    }

    /**
     * Queues a change and then announces the guests' new location. Otherwise, the switches would
     * keep using the old path for minutes.
     */
    private CompletionStage<Void> submitAndAnnounce(LinkChange change) {
        return submit(
                        (snapshot, editor) -> {
                            change.apply(snapshot, editor);
                            if (editor.changeCount() > 0) {
                                announceGuests.run();
                            }
                            return editor.changeCount();
                        })
                .thenAccept(_ -> {});
    }

    @Override
    public CompletionStage<List<UplinkFailover>> existingFailovers() {
        return submit((snapshot, editor) -> {
            var failovers = new ArrayList<UplinkFailover>();
            for (var link : snapshot.links()) {
                if (link.kind().equals("vxlan")
                        && link.name().startsWith(settings.names().prefix())) {
                    var failover = parseFailover(link);
                    if (failover.isPresent()) {
                        failovers.add(failover.get());
                    } else {
                        editor.delete(link);
                    }
                }
            }
            return List.copyOf(failovers);
        });
    }

    private static Optional<UplinkFailover> parseFailover(Link tunnel) {
        var matcher = ALIAS_PATTERN.matcher(tunnel.alias());
        return matcher.matches()
                ? Optional.of(
                        new UplinkFailover(
                                matcher.group(1),
                                new ServerName(matcher.group(2)),
                                new ServerName(matcher.group(3)),
                                Integer.parseInt(matcher.group(4))))
                : Optional.empty();
    }

    private static String alias(UplinkFailover failover) {
        return ALIAS_FORMAT.formatted(
                failover.bridge(), failover.from(), failover.through(), failover.tunnelId());
    }

    @Override
    public CompletionStage<Void> prepare(UplinkFailover failover) {
        return submitChange((snapshot, editor) -> ensureFailoverBridge(snapshot, editor, failover));
    }

    @Override
    public CompletionStage<Void> rerouteGuests(UplinkFailover failover) {
        return submitAndAnnounce((snapshot, editor) -> {
            int bridgeIndex = ensureFailoverBridge(snapshot, editor, failover);
            for (var tap : snapshot.taps(failover.bridge())) {
                editor.attach(tap.name(), bridgeIndex);
            }
        });
    }

    /**
     * Creates the failover bridge and its tunnel if they are missing, and returns the bridge's
     * index.
     */
    private int ensureFailoverBridge(
            BridgeView snapshot, LinkEditor editor, UplinkFailover failover) throws IOException {
        var bridge = requireEligibleBridge(snapshot, failover.bridge());
        var failoverBridge = settings.names().failoverBridge(failover.bridge());
        if (snapshot.link(failoverBridge).isEmpty()) {
            editor.createBridge(failoverBridge, Taps.macAddress(failoverBridge), bridge.mtu());
            editor.bringUp(failoverBridge);
        }
        int index =
                snapshot.link(failoverBridge)
                        .or(() -> findCreatedLink(failoverBridge))
                        .map(Link::index)
                        .orElseThrow();
        var tunnel = settings.names().borrowerTunnel(failover.bridge());
        var existingTunnel = snapshot.link(tunnel);
        if (existingTunnel.filter(link -> belongsTo(link, failover)).isEmpty()) {
            createTunnel(
                    editor,
                    existingTunnel,
                    tunnel,
                    index,
                    bridge.mtu(),
                    failover,
                    failover.through());
        }
        return index;
    }

    private Optional<Link> findCreatedLink(String name) {
        try {
            return readSnapshot().link(name);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public CompletionStage<Void> restoreGuestRoute(String bridge) {
        return submitAndAnnounce((snapshot, editor) -> {
            var failoverBridge = settings.names().failoverBridge(bridge);
            var originalBridge = snapshot.link(bridge);
            if (originalBridge.isPresent()) {
                for (var tap : snapshot.taps(failoverBridge)) {
                    editor.attach(tap.name(), originalBridge.get().index());
                }
            }
            for (var device : List.of(settings.names().borrowerTunnel(bridge), failoverBridge)) {
                var link = snapshot.link(device);
                if (link.isPresent()) {
                    editor.delete(link.get());
                }
            }
        });
    }

    /**
     * Lets another server's guests use the local uplink, by adding a tunnel to the local bridge.
     */
    @Override
    public CompletionStage<Void> lend(UplinkFailover failover) {
        return submitChange((snapshot, editor) -> {
            var bridge = requireEligibleBridge(snapshot, failover.bridge());
            var tunnelName = settings.names().lenderTunnel(failover.bridge(), failover.from());
            var existingTunnel = snapshot.link(tunnelName);
            if (existingTunnel
                    .filter(link ->
                            belongsTo(link, failover) && link.masterIndex() == bridge.index())
                    .isEmpty()) {
                createTunnel(
                        editor,
                        existingTunnel,
                        tunnelName,
                        bridge.index(),
                        bridge.mtu(),
                        failover,
                        failover.from());
            }
        });
    }

    @Override
    public CompletionStage<Void> endLoan(UplinkFailover failover) {
        return submitChange((snapshot, editor) -> {
            var tunnel =
                    snapshot.link(
                            settings.names().lenderTunnel(failover.bridge(), failover.from()));
            if (tunnel.filter(link -> belongsTo(link, failover)).isPresent()) {
                editor.delete(tunnel.get());
            }
        });
    }

    private static Link requireEligibleBridge(BridgeView snapshot, String bridge) {
        return snapshot.link(bridge)
                .filter(Link::isBridge)
                .filter(_ -> snapshot.uplink(bridge).failoverBlocker().isEmpty())
                .orElseThrow(() ->
                        new HypervisorException(
                                "Uplink failover is not possible: "
                                        + snapshot.uplink(bridge)
                                                .failoverBlocker()
                                                .orElse("no bridge"),
                                true));
    }

    /**
     * Creates the local end of a tunnel. The alias is set last, so that it marks the tunnel as
     * complete.
     */
    private void createTunnel(
            LinkEditor editor,
            Optional<Link> existingTunnel,
            String name,
            int bridgeIndex,
            int mtu,
            UplinkFailover failover,
            ServerName peer)
            throws IOException {
        warnAboutFirewallOnce();
        if (existingTunnel.isPresent()) {
            editor.delete(existingTunnel.get());
        }
        editor.createTunnel(
                name,
                Taps.macAddress(name),
                mtu,
                failover.tunnelId(),
                InetAddress.getByName(address(settings.self())),
                InetAddress.getByName(address(peer)),
                settings.port());
        editor.attach(name, bridgeIndex);
        editor.forwardAllMulticast(name);
        editor.setAlias(name, alias(failover));
    }

    private static boolean belongsTo(Link tunnel, UplinkFailover failover) {
        return tunnel.alias().equals(alias(failover));
    }

    private void warnAboutFirewallOnce() {
        if (firewallChecked) {
            return;
        }
        firewallChecked = true;
        try {
            if (Files.exists(BRIDGE_NETFILTER_SYSCTL)
                    && Files.readString(BRIDGE_NETFILTER_SYSCTL).strip().equals("1")) {
                log.warn(
                        "iptables filters bridged traffic on this server (bridge-nf-call-iptables, as used by Docker). Make sure the FORWARD rules allow VM traffic on all bridges");
            }
        } catch (IOException e) {
            log.debug("Could not determine whether iptables filters bridged traffic", e);
        }
    }

    /** Stops monitoring, but leaves all devices in place for the next node process. */
    @Override
    public void close() {
        linkMonitor.close();
        gatewayMonitor.close();
        executor.shutdown();
    }
}
