package dev.belay.qemu.uplink;

import dev.belay.decision.server.Detour;
import dev.belay.decision.server.Uplink;
import dev.belay.model.ServerName;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.LinkChanges;
import dev.belay.qemu.network.LinkTable;
import dev.belay.qemu.network.LinkWatch;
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
 * Uplinks on Linux bridges. The guests of a bridge whose uplink is dead move, with their taps, into
 * a bridge of Belay's own, which has nothing but them and a tunnel (VXLAN) to the other server. So
 * no frame ever has two ways: what comes back, joins or is plugged in at the bridge of the
 * administrator makes no loop, nor does the death of a node's process or of a firewall's rules. And
 * nothing of the administrator's is changed.
 *
 * <pre>
 *   this server                                the other one
 *   tap, tap in bly…d == bly…t - - - - - - - - bly…l in br0 == eth0 -- switch -- clients
 *               br0 == eth0 (dead)
 * </pre>
 *
 * <p>The kernel is the record: the devices tell a later process of the node what there is.
 */
public final class KernelUplinks implements Uplinks, AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(KernelUplinks.class);
    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final String ALIAS = "belay-detour %s %s %s %d";
    private static final Pattern WRITTEN =
            Pattern.compile(
                    "belay-detour (\\S+) ([a-z][a-z0-9-]{0,39}) ([a-z][a-z0-9-]{0,39}) ([0-9]{1,8})");
    private static final Path FIREWALLED = Path.of("/proc/sys/net/bridge/bridge-nf-call-iptables");

    /**
     * @param uplinks which port leads to the clients, by bridge; others are found
     * @param gateways of bridges; others are found
     * @param address on the cluster network
     * @param port UDP, of all tunnels
     * @param allowed guests may be led around
     */
    public record Settings(
            TapNames names,
            ServerName self,
            Map<String, String> uplinks,
            Map<String, String> gateways,
            Function<ServerName, String> address,
            int port,
            boolean allowed) {}

    private final Settings settings;
    private final Runnable announce;
    private final ExecutorService turns;
    private final LinkWatch watch;
    private final GatewayWatch gateways;
    private volatile BridgeView view;
    private volatile boolean warned;
    private volatile Runnable listener = () -> {};

    /**
     * @param announce has all guests here tell the switches where they are
     * @param threads of this server's network namespace; platform threads, as the kernel may keep
     *     them waiting
     */
    public KernelUplinks(Settings settings, Runnable announce, ThreadFactory threads) {
        this.settings = settings;
        this.announce = announce;
        this.turns = Executors.newSingleThreadExecutor(threads);
        this.gateways = new GatewayWatch(settings.gateways(), () -> view, this::gatewaysChanged);
        this.view = view(List.of());
        gateways.start(threads);
        this.watch =
                new LinkWatch(
                        threads,
                        links -> {
                            view = view(links);
                            listener.run();
                        });
    }

    private void gatewaysChanged() {
        view = view(view.links());
        listener.run();
    }

    /** Only threads of the namespace find the cluster's address. */
    private BridgeView view(List<Link> links) {
        return new BridgeView(
                links,
                settings.names(),
                settings.uplinks(),
                links.isEmpty() ? Optional.empty() : clusterDevice(links),
                settings.allowed(),
                gateways.answers());
    }

    private Optional<Link> clusterDevice(List<Link> links) {
        try {
            var own = InetAddress.getByName(address(settings.self()));
            var owners =
                    NetworkInterface.networkInterfaces()
                            .filter(device -> device.inetAddresses().anyMatch(own::equals))
                            .map(NetworkInterface::getIndex)
                            .toList();
            return BridgeView.cluster(links, owners);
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
    public Uplink look(String bridge) {
        return view.uplink(bridge);
    }

    @Override
    public void onNews(Runnable newListener) {
        listener = newListener;
    }

    private interface Work<T> {
        T run(BridgeView now, LinkChanges kernel) throws IOException;
    }

    private interface Step {
        void take(BridgeView now, LinkChanges kernel) throws IOException;
    }

    /** In turn, with what the kernel has by then: news of it may be on their way. */
    private <T> CompletionStage<T> inTurn(Work<T> work) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try (var kernel = LinkChanges.open(LIMIT)) {
                        return work.run(now(), kernel);
                    } catch (IOException e) {
                        throw new HypervisorException(
                                "Could not reroute VM traffic: " + e.getMessage(), true);
                    }
                },
                turns);
    }

    private BridgeView now() throws IOException {
        return view(LinkTable.read(LIMIT));
    }

    private CompletionStage<Void> change(Step step) {
        return inTurn(
                        (now, kernel) -> {
                            step.take(now, kernel);
                            return kernel.made();
                        })
                .thenAccept(_ -> {});
    }

    /** Guests that have moved tell the switches, which else send them nothing for minutes. */
    private CompletionStage<Void> move(Step step) {
        return inTurn(
                        (now, kernel) -> {
                            step.take(now, kernel);
                            if (kernel.made() > 0) {
                                announce.run();
                            }
                            return kernel.made();
                        })
                .thenAccept(_ -> {});
    }

    @Override
    public CompletionStage<List<Detour>> left() {
        return inTurn((now, kernel) -> {
            var left = new ArrayList<Detour>();
            for (var link : now.links()) {
                if (link.kind().equals("vxlan")
                        && link.name().startsWith(settings.names().prefix())) {
                    var detour = detour(link);
                    if (detour.isPresent()) {
                        left.add(detour.get());
                    } else {
                        kernel.delete(link);
                    }
                }
            }
            return List.copyOf(left);
        });
    }

    private static Optional<Detour> detour(Link end) {
        var words = WRITTEN.matcher(end.alias());
        return words.matches()
                ? Optional.of(
                        new Detour(
                                words.group(1),
                                new ServerName(words.group(2)),
                                new ServerName(words.group(3)),
                                Integer.parseInt(words.group(4))))
                : Optional.empty();
    }

    private static String alias(Detour detour) {
        return ALIAS.formatted(detour.bridge(), detour.from(), detour.through(), detour.number());
    }

    @Override
    public CompletionStage<Void> prepare(Detour detour) {
        return change((now, kernel) -> way(now, kernel, detour));
    }

    @Override
    public CompletionStage<Void> lead(Detour detour) {
        return move((now, kernel) -> {
            int around = way(now, kernel, detour);
            for (var tap : now.taps(detour.bridge())) {
                kernel.join(tap.name(), around);
            }
        });
    }

    /** Makes what is missing of the guests' bridge and its tunnel, and returns its index. */
    private int way(BridgeView now, LinkChanges kernel, Detour detour) throws IOException {
        var bridge = required(now, detour.bridge());
        var around = settings.names().detour(detour.bridge());
        if (now.link(around).isEmpty()) {
            kernel.makeBridge(around, Taps.address(around), bridge.mtu());
            kernel.switchOn(around);
        }
        int index = now.link(around).or(() -> made(around)).map(Link::index).orElseThrow();
        var tunnel = settings.names().tunnel(detour.bridge());
        var old = now.link(tunnel);
        if (old.filter(end -> isFor(end, detour)).isEmpty()) {
            makeEnd(kernel, old, tunnel, index, bridge.mtu(), detour, detour.through());
        }
        return index;
    }

    private Optional<Link> made(String name) {
        try {
            return now().link(name);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public CompletionStage<Void> leadBack(String bridge) {
        return move((now, kernel) -> {
            var around = settings.names().detour(bridge);
            var own = now.link(bridge);
            if (own.isPresent()) {
                for (var tap : now.taps(around)) {
                    kernel.join(tap.name(), own.get().index());
                }
            }
            for (var device : List.of(settings.names().tunnel(bridge), around)) {
                var link = now.link(device);
                if (link.isPresent()) {
                    kernel.delete(link.get());
                }
            }
        });
    }

    @Override
    public CompletionStage<Void> lend(Detour detour) {
        return change((now, kernel) -> {
            var bridge = required(now, detour.bridge());
            var end = settings.names().lent(detour.bridge(), detour.from());
            var old = now.link(end);
            if (old.filter(link -> isFor(link, detour) && link.master() == bridge.index())
                    .isEmpty()) {
                makeEnd(kernel, old, end, bridge.index(), bridge.mtu(), detour, detour.from());
            }
        });
    }

    @Override
    public CompletionStage<Void> endLoan(Detour detour) {
        return change((now, kernel) -> {
            var end = now.link(settings.names().lent(detour.bridge(), detour.from()));
            if (end.filter(link -> isFor(link, detour)).isPresent()) {
                kernel.delete(end.get());
            }
        });
    }

    private static Link required(BridgeView now, String bridge) {
        return now.link(bridge)
                .filter(Link::isBridge)
                .filter(_ -> now.uplink(bridge).obstacle().isEmpty())
                .orElseThrow(() ->
                        new HypervisorException(
                                "Uplink failover is not possible: "
                                        + now.uplink(bridge).obstacle().orElse("no bridge"),
                                true));
    }

    /** What says for whom it is comes last: without it the end is not whole. */
    private void makeEnd(
            LinkChanges kernel,
            Optional<Link> old,
            String name,
            int bridge,
            int mtu,
            Detour detour,
            ServerName to)
            throws IOException {
        warnOfFirewall();
        if (old.isPresent()) {
            kernel.delete(old.get());
        }
        kernel.makeTunnel(
                name,
                Taps.address(name),
                mtu,
                detour.number(),
                InetAddress.getByName(address(settings.self())),
                InetAddress.getByName(address(to)),
                settings.port());
        kernel.join(name, bridge);
        kernel.handOnMulticast(name);
        kernel.describe(name, alias(detour));
    }

    private static boolean isFor(Link end, Detour detour) {
        return end.alias().equals(alias(detour));
    }

    /** Once is enough. */
    private void warnOfFirewall() {
        if (warned) {
            return;
        }
        warned = true;
        try {
            if (Files.exists(FIREWALLED) && Files.readString(FIREWALLED).strip().equals("1")) {
                log.warn(
                        "iptables filters bridged traffic on this server (bridge-nf-call-iptables, as used by Docker). Make sure the FORWARD rules allow VM traffic on all bridges");
            }
        } catch (IOException e) {
            log.debug("Could not determine whether iptables filters bridged traffic", e);
        }
    }

    /** Leaves all as it is: the next process of the node goes on with it. */
    @Override
    public void close() {
        watch.close();
        gateways.close();
        turns.shutdown();
    }
}
