package dev.belay.qemu.uplink;

import dev.belay.os.Waiting;
import dev.belay.qemu.network.Arp;
import dev.belay.qemu.network.ArpProbe;
import dev.belay.qemu.network.Link;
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
 * Detects an uplink that has a carrier but no connectivity, for example because its switch hangs.
 * It sends ARP requests for the gateway through the uplink itself.
 */
final class GatewayWatch implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(GatewayWatch.class);
    private static final Duration INTERVAL = Duration.ofMillis(500);

    /** Counts probes, not time, because a paused server sends none. */
    private static final int SILENT = 4;

    /** Of the kernel's table of routes, in hexadecimal and this machine's byte order. */
    private static final Path ROUTES = Path.of("/proc/thread-self/net/route");

    private static final String ANYWHERE = "00000000";

    interface Prober {
        ArpProbe send(Link uplink, Inet4Address gateway) throws IOException;
    }

    private final Map<String, String> gateways;
    private final Supplier<BridgeView> view;
    private final Runnable news;

    /** How many questions in a row each bridge's gateway has not answered, once it has. */
    private final Map<String, Integer> unanswered = new HashMap<>();

    private volatile Map<String, Boolean> answers = Map.of();
    private volatile boolean closed;

    /**
     * @param gateways by bridge, as configured; others are found by the default route
     * @param news run when a gateway has fallen silent, or answers again
     */
    GatewayWatch(Map<String, String> gateways, Supplier<BridgeView> view, Runnable news) {
        this.gateways = gateways;
        this.view = view;
        this.news = news;
    }

    void start(ThreadFactory threads) {
        threads.newThread(this::watch).start();
    }

    /**
     * Whether the gateway answers, by bridge. One that has none, or whose gateway never answered,
     * is not there: many do not answer to everybody.
     */
    Map<String, Boolean> answers() {
        return answers;
    }

    private void watch() {
        while (!closed && !Thread.currentThread().isInterrupted()) {
            probeAll(Arp::send, () -> Waiting.millis(INTERVAL.toMillis()));
        }
    }

    /**
     * All probes share one interval, so that neither timeouts nor further bridges delay detection.
     * TCP's backoff can double any delay for a client.
     */
    void probeAll(Prober prober, Runnable interval) {
        var now = view.get();
        var probes = new HashMap<String, ArpProbe>();
        try {
            for (var bridge : now.bridges()) {
                send(prober, now, bridge).ifPresent(probe -> probes.put(bridge, probe));
            }
            interval.run();
            probes.forEach(this::count);
            var heard = new HashMap<String, Boolean>();
            unanswered.forEach((bridge, missed) -> heard.put(bridge, missed < SILENT));
            if (!heard.equals(answers)) {
                answers = Map.copyOf(heard);
                news.run();
            }
        } finally {
            probes.values().forEach(ArpProbe::close);
        }
    }

    private Optional<ArpProbe> send(Prober prober, BridgeView now, String bridge) {
        try {
            var gateway = gateway(bridge);
            var uplink = now.link(bridge).flatMap(now::port).filter(Link::carrier);
            if (gateway.isPresent() && uplink.isPresent()) {
                return Optional.of(prober.send(uplink.get(), gateway.get()));
            }
            unanswered.remove(bridge);
        } catch (IOException e) {
            // A probe that was not sent does not count as unanswered.
            log.debug("Could not probe the gateway of {}", bridge, e);
        }
        return Optional.empty();
    }

    private void count(String bridge, ArpProbe probe) {
        try {
            if (probe.wasAnswered()) {
                unanswered.put(bridge, 0);
            } else {
                unanswered.computeIfPresent(bridge, (_, missed) -> Math.min(missed + 1, SILENT));
            }
        } catch (IOException e) {
            log.debug("Could not read the reply from the gateway of {}", bridge, e);
        }
    }

    private Optional<Inet4Address> gateway(String bridge) throws IOException {
        var configured = gateways.get(bridge);
        if (configured != null) {
            return Optional.of((Inet4Address) InetAddress.getByName(configured));
        }
        try (var routes = Files.lines(ROUTES)) {
            return routes.map(line -> line.split("\\s+"))
                    .filter(words -> words.length > 2)
                    .filter(words -> words[0].equals(bridge) && words[1].equals(ANYWHERE))
                    .map(words -> words[2])
                    .filter(gateway -> !gateway.equals(ANYWHERE))
                    .findFirst()
                    .map(GatewayWatch::address);
        }
    }

    private static Inet4Address address(String written) {
        int bytes = Integer.reverseBytes(Integer.parseUnsignedInt(written, 16));
        try {
            return (Inet4Address)
                    InetAddress.getByAddress(
                            new byte[] {
                                (byte) (bytes >> 24),
                                (byte) (bytes >> 16),
                                (byte) (bytes >> 8),
                                (byte) bytes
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
