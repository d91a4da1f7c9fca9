package dev.belay.qemu.network;

import dev.belay.cluster.NodeDirectory;
import dev.belay.decision.Component;
import dev.belay.decision.server.LinkHistory;
import dev.belay.model.ServerName;
import dev.belay.server.Sensor;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Measures packet loss and delay on the TCP connections to each other server. */
public final class LinkSpeedSensor implements Sensor {
    private static final Logger log = LoggerFactory.getLogger(LinkSpeedSensor.class);

    private final NodeDirectory nodes;
    private final Map<ServerName, LinkHistory> histories = new HashMap<>();
    private Map<Long, TcpCounters> previous = Map.of();
    private boolean hasWarned;

    public LinkSpeedSensor(NodeDirectory nodes) {
        this.nodes = nodes;
    }

    @Override
    public String name() {
        return "link-speed";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofSeconds(1);
    }

    @Override
    public List<Component> poll() {
        var traffic = trafficSinceLastPoll();
        var active = traffic.stream().map(TcpCounters::remote).collect(Collectors.toSet());
        var components = new ArrayList<Component>();
        for (var peer : nodes.servers()) {
            if (!peer.name().equals(nodes.self())) {
                var addresses =
                        traffic.isEmpty() ? List.<InetAddress>of() : resolve(peer.address());
                var sample =
                        Collections.disjoint(active, addresses)
                                ? LinkHistory.Sample.IDLE
                                : sample(traffic, addresses);
                log.trace("link to {}: {}", peer.name(), sample);
                var history = histories.getOrDefault(peer.name(), LinkHistory.EMPTY).with(sample);
                histories.put(peer.name(), history);
                components.addAll(history.components(peer.name()));
            }
        }
        return components;
    }

    private List<TcpCounters> trafficSinceLastPoll() {
        var traffic = new ArrayList<TcpCounters>();
        try {
            var current = TcpCounters.readAll();
            current.forEach((id, counters) -> {
                var earlier = previous.get(id);
                if (earlier != null
                        && !counters.equals(earlier)
                        && !counters.local().equals(counters.remote())) {
                    traffic.add(counters.since(earlier));
                }
            });
            previous = current;
        } catch (IOException e) {
            if (!hasWarned) {
                hasWarned = true;
                log.warn("Slow links cannot be detected: {}", e.getMessage());
            }
        }
        return traffic;
    }

    private static List<InetAddress> resolve(String host) {
        try {
            return List.of(InetAddress.getAllByName(host));
        } catch (UnknownHostException _) {
            return List.of();
        }
    }

    private static LinkHistory.Sample sample(List<TcpCounters> traffic, List<InetAddress> peer) {
        var withPeer = traffic.stream().filter(tcp -> peer.contains(tcp.remote())).toList();
        var localAddresses = withPeer.stream().map(TcpCounters::local).collect(Collectors.toSet());
        // A connection that delivers nothing is idle or broken, which says nothing about speed.
        var delivering = withPeer.stream().filter(tcp -> tcp.acknowledgedBytes() > 0).toList();
        int medianRoundTripMicros =
                delivering.stream()
                        .mapToInt(TcpCounters::roundTripMicros)
                        .sorted()
                        .skip(delivering.size() / 2)
                        .findFirst()
                        .orElse(0);
        return new LinkHistory.Sample(
                delivering.stream().mapToLong(TcpCounters::sentPackets).sum(),
                delivering.stream().mapToLong(TcpCounters::lostPackets).sum(),
                medianRoundTripMicros / 1000,
                withPeer.stream().mapToLong(TcpCounters::bytes).sum(),
                traffic.stream()
                        .filter(tcp -> localAddresses.contains(tcp.local()))
                        .mapToLong(TcpCounters::bytes)
                        .sum());
    }
}
