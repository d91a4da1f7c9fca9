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
import java.util.concurrent.CopyOnWriteArrayList;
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
 * <p>The failover bridge contains only the guests' taps and the tunnel. No loop can form, because
 * the tunnel is that bridge's only path to the network. This holds even if the uplink recovers, a
 * port is added to the original bridge, a node process dies, or firewall rules are flushed.
 *
 * <p>The administrator's configuration is not changed. All state is kept in the kernel: a restarted
 * node finds the active failovers by inspecting the devices.
 */
public final class KernelUplinks implements Uplinks, AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(KernelUplinks.class);
    private static final Duration NETLINK_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The device alias of a tunnel identifies its failover by bridge, borrower, lender and tunnel
     * ID.
     */
    private static final String ALIAS_FORMAT = "belay-detour %s %s %s %d";

    private static final Pattern ALIAS_PATTERN =
            Pattern.compile(
                    "belay-detour (\\S+) ([a-z][a-z0-9-]{0,39}) ([a-z][a-z0-9-]{0,39}) ([0-9]{1,8})");
    private static final Path BRIDGE_NETFILTER_SYSCTL =
            Path.of("/proc/sys/net/bridge/bridge-nf-call-iptables");

    /**
     * The configuration of uplink failover.
     *
     * @param uplinks each bridge's uplink; detected automatically for unlisted bridges
     * @param gateways each bridge's gateway; detected automatically for unlisted bridges
     * @param addressLookup returns a server's address on the cluster network
     * @param port the UDP port of all tunnels
     */
    public record Settings(
            TapNames deviceNames,
            ServerName self,
            Map<String, String> uplinks,
            Map<String, String> gateways,
            Function<ServerName, String> addressLookup,
            int port,
            boolean failoverAllowed) {}

    private final Settings settings;
    private final Runnable announceGuests;
    private final ExecutorService executor;
    private final LinkMonitor linkMonitor;
    private final GatewayMonitor gatewayMonitor;
    private volatile BridgeView cachedView;
    private volatile boolean firewallChecked;
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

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
                new GatewayMonitor(settings.gateways(), () -> cachedView, this::onGatewaysChanged);
        this.cachedView = buildView(List.of());
        gatewayMonitor.start(threadFactory);
        this.linkMonitor =
                new LinkMonitor(
                        threadFactory,
                        links -> {
                            cachedView = buildView(links);
                            listeners.forEach(Runnable::run);
                        });
    }

    private void onGatewaysChanged() {
        cachedView = buildView(cachedView.links());
        listeners.forEach(Runnable::run);
    }

    /**
     * Builds a snapshot of the bridges and their uplinks. Call this in the server's network
     * namespace; elsewhere, the link to the cluster network is not found.
     */
    private BridgeView buildView(List<Link> links) {
        return new BridgeView(
                links,
                settings.deviceNames(),
                settings.uplinks(),
                links.isEmpty() ? Optional.empty() : findClusterLink(links),
                settings.failoverAllowed(),
                gatewayMonitor.reachability());
    }

    private Optional<Link> findClusterLink(List<Link> links) {
        try {
            var localAddress = InetAddress.getByName(clusterAddress(settings.self()));
            var indexesWithAddress =
                    NetworkInterface.networkInterfaces()
                            .filter(device -> device.inetAddresses().anyMatch(localAddress::equals))
                            .map(NetworkInterface::getIndex)
                            .toList();
            return BridgeView.findClusterLink(links, indexesWithAddress);
        } catch (IOException e) {
            log.debug("Could not find the cluster network interface", e);
            return Optional.empty();
        }
    }

    private String clusterAddress(ServerName server) {
        return settings.addressLookup().apply(server);
    }

    @Override
    public Set<String> bridges() {
        return cachedView.bridgeNames();
    }

    @Override
    public Uplink inspect(String bridge) {
        return cachedView.uplink(bridge);
    }

    @Override
    public void addChangeListener(Runnable listener) {
        listeners.add(listener);
    }

    private interface LinkTask<T> {
        T run(BridgeView freshView, LinkEditor editor) throws IOException;
    }

    private interface LinkChange {
        void apply(BridgeView freshView, LinkEditor editor) throws IOException;
    }

    /**
     * Queues a task that runs with a fresh view, because the cached view may lag behind the kernel.
     */
    private <T> CompletionStage<T> submit(LinkTask<T> task) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try (var editor = LinkEditor.open(NETLINK_TIMEOUT)) {
                        return task.run(readFreshView(), editor);
                    } catch (IOException e) {
                        throw new HypervisorException(
                                "Could not reroute VM traffic: " + e.getMessage(), true);
                    }
                },
                executor);
    }

    private BridgeView readFreshView() throws IOException {
        return buildView(LinkTable.read(NETLINK_TIMEOUT));
    }

    private CompletionStage<Void> submitChange(LinkChange change) {
        return submit(
                        (freshView, editor) -> {
                            change.apply(freshView, editor);
                            return editor.changeCount();
                        })
                .thenAccept(_ -> {});
    }

    /**
     * Queues a change. If it modifies any device, the guests then announce their new location,
     * because the switches would otherwise keep using the old path for minutes.
     */
    private CompletionStage<Void> submitAndAnnounce(LinkChange change) {
        return submit(
                        (freshView, editor) -> {
                            change.apply(freshView, editor);
                            if (editor.changeCount() > 0) {
                                announceGuests.run();
                            }
                            return editor.changeCount();
                        })
                .thenAccept(_ -> {});
    }

    /**
     * Returns the failovers that are recorded in the tunnels' aliases, and deletes any incomplete
     * tunnel.
     */
    @Override
    public CompletionStage<List<UplinkFailover>> existingFailovers() {
        return submit((freshView, editor) -> {
            var failovers = new ArrayList<UplinkFailover>();
            for (var link : freshView.links()) {
                if (link.kind().equals("vxlan")
                        && link.name().startsWith(settings.deviceNames().prefix())) {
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
                failover.bridge(),
                failover.uplinkBorrower(),
                failover.uplinkLender(),
                failover.tunnelId());
    }

    @Override
    public CompletionStage<Void> prepareReroute(UplinkFailover failover) {
        return submitChange(
                (freshView, editor) -> ensureFailoverBridge(freshView, editor, failover));
    }

    @Override
    public CompletionStage<Void> rerouteGuests(UplinkFailover failover) {
        return submitAndAnnounce((freshView, editor) -> {
            int bridgeIndex = ensureFailoverBridge(freshView, editor, failover);
            for (var tap : freshView.taps(failover.bridge())) {
                editor.attach(tap.name(), bridgeIndex);
            }
        });
    }

    /**
     * Creates the failover bridge and its tunnel if they are missing, and returns the bridge's
     * index.
     */
    private int ensureFailoverBridge(
            BridgeView freshView, LinkEditor editor, UplinkFailover failover) throws IOException {
        var bridge = requireFailoverCapableBridge(freshView, failover.bridge());
        var failoverBridgeName = settings.deviceNames().failoverBridge(failover.bridge());
        if (freshView.link(failoverBridgeName).isEmpty()) {
            editor.createBridge(
                    failoverBridgeName, Taps.portMacAddress(failoverBridgeName), bridge.mtu());
            editor.bringUp(failoverBridgeName);
        }
        int bridgeIndex =
                freshView
                        .link(failoverBridgeName)
                        .or(() -> findCreatedLink(failoverBridgeName))
                        .map(Link::index)
                        .orElseThrow();
        var tunnelName = settings.deviceNames().uplinkBorrowerTunnel(failover.bridge());
        var existingTunnel = freshView.link(tunnelName);
        if (existingTunnel.filter(link -> belongsTo(link, failover)).isEmpty()) {
            createTunnel(
                    editor,
                    existingTunnel,
                    tunnelName,
                    bridgeIndex,
                    bridge.mtu(),
                    failover,
                    failover.uplinkLender());
        }
        return bridgeIndex;
    }

    private Optional<Link> findCreatedLink(String name) {
        try {
            return readFreshView().link(name);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public CompletionStage<Void> restoreGuestRoute(String bridge) {
        return submitAndAnnounce((freshView, editor) -> {
            var failoverBridgeName = settings.deviceNames().failoverBridge(bridge);
            var originalBridge = freshView.link(bridge);
            if (originalBridge.isPresent()) {
                for (var tap : freshView.taps(failoverBridgeName)) {
                    editor.attach(tap.name(), originalBridge.get().index());
                }
            }
            for (var device :
                    List.of(
                            settings.deviceNames().uplinkBorrowerTunnel(bridge),
                            failoverBridgeName)) {
                var link = freshView.link(device);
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
    public CompletionStage<Void> lendUplink(UplinkFailover failover) {
        return submitChange((freshView, editor) -> {
            var bridge = requireFailoverCapableBridge(freshView, failover.bridge());
            var tunnelName =
                    settings.deviceNames()
                            .uplinkLenderTunnel(failover.bridge(), failover.uplinkBorrower());
            var existingTunnel = freshView.link(tunnelName);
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
                        failover.uplinkBorrower());
            }
        });
    }

    @Override
    public CompletionStage<Void> stopLendingUplink(UplinkFailover failover) {
        return submitChange((freshView, editor) -> {
            var tunnel =
                    freshView.link(
                            settings.deviceNames()
                                    .uplinkLenderTunnel(
                                            failover.bridge(), failover.uplinkBorrower()));
            if (tunnel.filter(link -> belongsTo(link, failover)).isPresent()) {
                editor.delete(tunnel.get());
            }
        });
    }

    private static Link requireFailoverCapableBridge(BridgeView freshView, String bridge) {
        return freshView
                .link(bridge)
                .filter(Link::isBridge)
                .filter(_ -> freshView.uplink(bridge).failoverBlocker().isEmpty())
                .orElseThrow(() ->
                        new HypervisorException(
                                "Uplink failover is not possible: "
                                        + freshView
                                                .uplink(bridge)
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
                Taps.portMacAddress(name),
                mtu,
                failover.tunnelId(),
                InetAddress.getByName(clusterAddress(settings.self())),
                InetAddress.getByName(clusterAddress(peer)),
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
