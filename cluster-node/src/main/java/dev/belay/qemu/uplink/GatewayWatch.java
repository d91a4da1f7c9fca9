package dev.belay.qemu.uplink;

import dev.belay.os.Waiting;
import dev.belay.qemu.network.Arp;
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
 * Notices an uplink that has a carrier and leads nowhere: a switch that hangs, or has lost its own
 * way. The gateway is asked again and again, from the uplink itself.
 */
final class GatewayWatch implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(GatewayWatch.class);
    private static final Duration LOOK = Duration.ofMillis(500);

    /** Looks, not time: a server that stood still has not asked. */
    private static final int SILENT = 4;

    /** Of the kernel's table of routes, in hexadecimal and this machine's byte order. */
    private static final Path ROUTES = Path.of("/proc/thread-self/net/route");

    private static final String ANYWHERE = "00000000";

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
    GatewayWatch(
            Map<String, String> gateways,
            Supplier<BridgeView> view,
            Runnable news,
            ThreadFactory threads) {
        this.gateways = gateways;
        this.view = view;
        this.news = news;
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
        while (!closed && Waiting.millis(LOOK.toMillis())) {
            var now = view.get();
            for (var bridge : now.bridges()) {
                try {
                    look(now, bridge);
                } catch (IOException e) {
                    // No answer to a question that was not asked.
                    log.debug("Could not probe the gateway of {}", bridge, e);
                }
            }
            var heard = new HashMap<String, Boolean>();
            unanswered.forEach((bridge, looks) -> heard.put(bridge, looks < SILENT));
            if (!heard.equals(answers)) {
                answers = Map.copyOf(heard);
                news.run();
            }
        }
    }

    private void look(BridgeView now, String bridge) throws IOException {
        var gateway = gateway(bridge);
        var uplink = now.link(bridge).flatMap(now::port).filter(Link::carrier);
        if (gateway.isEmpty() || uplink.isEmpty()) {
            unanswered.remove(bridge);
        } else if (Arp.answers(uplink.get(), gateway.get(), LOOK)) {
            unanswered.put(bridge, 0);
        } else {
            unanswered.computeIfPresent(bridge, (_, looks) -> Math.min(looks + 1, SILENT));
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
