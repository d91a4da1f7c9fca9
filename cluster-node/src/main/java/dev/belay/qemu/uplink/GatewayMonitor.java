package dev.belay.qemu.uplink;

import dev.belay.os.Await;
import dev.belay.qemu.network.ArpProbe;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.SocketArpProbe;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadFactory;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects an uplink (the NIC that connects a bridge to the client network) that has a carrier but
 * no connectivity, for example because its switch hangs. The monitor sends ARP requests for the
 * client network's gateway through the uplink itself.
 */
final class GatewayMonitor implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(GatewayMonitor.class);
    private static final Duration PROBE_INTERVAL = Duration.ofMillis(500);

    /**
     * The limit is a count instead of a timeout, so that a pause of this server is not mistaken for
     * a failure.
     */
    private static final int MAX_MISSED_PROBES = 4;

    /** Addresses in this file are hexadecimal, in native byte order. */
    private static final Path ROUTING_TABLE_FILE = Path.of("/proc/thread-self/net/route");

    private static final String UNSPECIFIED_ADDRESS = "00000000";

    interface Prober {
        ArpProbe send(Link uplink, Inet4Address gateway) throws IOException;
    }

    private final Map<String, String> configuredGateways;
    private final Supplier<BridgeView> bridgeViewSupplier;
    private final Runnable onChange;

    /**
     * Maps each bridge to its number of consecutive unanswered probes. An entry is added when the
     * gateway first replies.
     */
    private final Map<String, Integer> missedProbesByBridge = new HashMap<>();

    private volatile Map<String, Boolean> reachability = Map.of();
    private volatile boolean closed;

    /**
     * Creates a monitor.
     *
     * @param configuredGateways the configured gateways by bridge; other bridges use their default
     *     route
     * @param onChange runs when a gateway stops or starts responding
     */
    GatewayMonitor(
            Map<String, String> configuredGateways,
            Supplier<BridgeView> bridgeViewSupplier,
            Runnable onChange) {
        this.configuredGateways = configuredGateways;
        this.bridgeViewSupplier = bridgeViewSupplier;
        this.onChange = onChange;
    }

    void start(ThreadFactory threadFactory) {
        threadFactory.newThread(this::probeLoop).start();
    }

    /**
     * Maps each bridge to whether its gateway responds. Gateways that have never replied are
     * omitted, because many gateways ignore these probes and would appear to have failed.
     */
    Map<String, Boolean> reachability() {
        return reachability;
    }

    private void probeLoop() {
        while (!closed && !Thread.currentThread().isInterrupted()) {
            probeAll(SocketArpProbe::send, () -> Await.sleepMillis(PROBE_INTERVAL.toMillis()));
        }
    }

    /**
     * Probes all gateways concurrently and waits once for all replies, so that detection time does
     * not grow with the number of bridges. Fast detection matters because TCP's exponential backoff
     * can double the outage that clients see.
     */
    void probeAll(Prober prober, Runnable awaitReplies) {
        var view = bridgeViewSupplier.get();
        var probes = new HashMap<String, ArpProbe>();
        try {
            for (var bridge : view.bridgeNames()) {
                sendProbe(prober, view, bridge).ifPresent(probe -> probes.put(bridge, probe));
            }
            awaitReplies.run();
            probes.forEach(this::recordResult);
            var newReachability = new HashMap<String, Boolean>();
            missedProbesByBridge.forEach((bridge, missedCount) ->
                    newReachability.put(bridge, missedCount < MAX_MISSED_PROBES));
            if (!newReachability.equals(reachability)) {
                reachability = Map.copyOf(newReachability);
                onChange.run();
            }
        } finally {
            probes.values().forEach(ArpProbe::close);
        }
    }

    private Optional<ArpProbe> sendProbe(Prober prober, BridgeView view, String bridge) {
        try {
            var gateway = gateway(bridge);
            var uplink = view.link(bridge).flatMap(view::uplinkPort).filter(Link::hasCarrier);
            if (gateway.isPresent() && uplink.isPresent()) {
                return Optional.of(prober.send(uplink.get(), gateway.get()));
            }
            missedProbesByBridge.remove(bridge);
        } catch (IOException e) {
            // A probe that was not sent does not count as unanswered.
            log.debug("Could not probe the gateway of {}", bridge, e);
        }
        return Optional.empty();
    }

    private void recordResult(String bridge, ArpProbe probe) {
        try {
            if (probe.hasReply()) {
                missedProbesByBridge.put(bridge, 0);
            } else {
                missedProbesByBridge.computeIfPresent(
                        bridge, (_, missedCount) -> Math.min(missedCount + 1, MAX_MISSED_PROBES));
            }
        } catch (IOException e) {
            log.debug("Could not read the reply from the gateway of {}", bridge, e);
        }
    }

    private Optional<Inet4Address> gateway(String bridge) throws IOException {
        var configuredGateway = configuredGateways.get(bridge);
        if (configuredGateway != null) {
            return Optional.of((Inet4Address) InetAddress.getByName(configuredGateway));
        }
        try (var routes = Files.lines(ROUTING_TABLE_FILE)) {
            return routes.map(line -> line.split("\\s+"))
                    .filter(fields -> fields.length > 2)
                    .filter(fields ->
                            fields[0].equals(bridge) && fields[1].equals(UNSPECIFIED_ADDRESS))
                    .map(fields -> fields[2])
                    .filter(gateway -> !gateway.equals(UNSPECIFIED_ADDRESS))
                    .findFirst()
                    .map(GatewayMonitor::parseAddress);
        }
    }

    private static Inet4Address parseAddress(String hex) {
        int address = Integer.reverseBytes(Integer.parseUnsignedInt(hex, 16));
        try {
            return (Inet4Address)
                    InetAddress.getByAddress(
                            new byte[] {
                                (byte) (address >> 24),
                                (byte) (address >> 16),
                                (byte) (address >> 8),
                                (byte) address
                            });
        } catch (UnknownHostException e) {
            throw new IllegalStateException("Invalid IPv4 address length", e);
        }
    }

    @Override
    public void close() {
        closed = true;
    }
}
