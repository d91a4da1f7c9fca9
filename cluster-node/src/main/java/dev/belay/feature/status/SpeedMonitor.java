package dev.belay.feature.status;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.liveness.LinkMeter;
import dev.belay.config.NodeSettings;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.SpeedRequirements;
import dev.belay.decision.status.SustainedConcern;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks this node against the {@link SpeedRequirements}. Voters measure the cluster log's disk,
 * and servers measure their links to the other nodes.
 */
public final class SpeedMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(SpeedMonitor.class);

    private static final Duration INTERVAL = Duration.ofSeconds(20);

    /** Applies while a concern is about to be raised or cleared. */
    private static final Duration SHORT_INTERVAL = Duration.ofSeconds(4);

    private static final Duration ROUND_TRIP_TIMEOUT = Duration.ofSeconds(3);
    private static final int ATTEMPTS = 3;

    /** In a larger cluster, the healthy links take turns. */
    private static final int PEERS_PER_ROUND = 2;

    private static final long RETRY_DELAY_MILLIS = 50;

    private final NodeDirectory directory;
    private final SpeedRequirements requirements;
    private final LinkMeter meter;
    private final Supplier<Optional<Duration>> fsyncLatency;
    private final LongSupplier trafficRate;
    private volatile Map<String, SustainedConcern> statesByCheck = Map.of();
    private int nextPeer;

    SpeedMonitor(
            NodeDirectory directory,
            Duration electionTimeout,
            LinkMeter meter,
            Supplier<Optional<Duration>> fsyncLatency,
            LongSupplier trafficRate) {
        this.directory = directory;
        this.requirements = new SpeedRequirements(directory.self(), electionTimeout);
        this.meter = meter;
        this.fsyncLatency = fsyncLatency;
        this.trafficRate = trafficRate;
    }

    public static SpeedMonitor of(NodeSettings settings, ClusterReader reader) {
        Supplier<List<String>> addresses =
                () ->
                        Stream.concat(
                                        Stream.of(settings.self().address()),
                                        reader
                                                .state(Singletons.LINKS)
                                                .addressesOf(settings.self().name())
                                                .stream())
                                .toList();
        return new SpeedMonitor(
                settings.nodeDirectory(),
                settings.duration("journal.election-timeout-min"),
                LinkMeter.onPort(settings.livenessPorts().node()),
                new FsyncProbe(settings.dataDir().resolve("journal"))::measure,
                new InterfaceTraffic(addresses)::rateSinceLastCall);
    }

    /** Returns the measuring task, which the caller starts. */
    public PeriodicTask createTask() {
        return new PeriodicTask(
                "speed",
                "measure the network and the cluster log's disk",
                SHORT_INTERVAL,
                () ->
                        statesByCheck.values().stream().anyMatch(SustainedConcern::isChanging)
                                ? SHORT_INTERVAL
                                : INTERVAL,
                this::measure);
    }

    /** Returns the requirements that are not met. Thread-safe. */
    public List<Concern> concerns() {
        return statesByCheck.values().stream().flatMap(state -> state.raised().stream()).toList();
    }

    void measure() {
        var newStates = new TreeMap<String, SustainedConcern>();
        listChecks()
                .forEach((name, check) -> {
                    var before = statesByCheck.getOrDefault(name, SustainedConcern.NONE);
                    var after = before.after(check.apply(before));
                    newStates.put(name, after);
                    logChange(before.raised(), after.raised());
                });
        statesByCheck = newStates;
    }

    private Map<String, Function<SustainedConcern, Optional<Concern>>> listChecks() {
        var checks = new TreeMap<String, Function<SustainedConcern, Optional<Concern>>>();
        var self = directory.node(directory.self()).orElseThrow();
        if (self.voter()) {
            checks.put("fsync", state -> bestAttempt(() -> checkFsync(state)));
        }
        if (self.role() != Role.SERVER) {
            return checks;
        }
        boolean isLinkBusy = trafficRate.getAsLong() >= SpeedRequirements.MIN_BANDWIDTH;
        var peers = new ArrayList<>(directory.nodes());
        // Start after this node, so that the servers do not all measure the same peer.
        Collections.rotate(peers, -peers.indexOf(self));
        peers.remove(self);
        Collections.rotate(peers, -nextPeer);
        nextPeer += PEERS_PER_ROUND;
        for (var peer : peers) {
            Predicate<SustainedConcern> isDue =
                    state ->
                            peers.indexOf(peer) < PEERS_PER_ROUND
                                    || state.isChanging()
                                    || state.raised().isPresent();
            checks.put(
                    "latency/" + peer.name(),
                    state ->
                            isDue.test(state)
                                    ? bestAttempt(() -> checkRoundTrip(peer, state))
                                    : Optional.empty());
            if (peer.role() == Role.SERVER) {
                checks.put(
                        "bandwidth/" + peer.name(),
                        state ->
                                isDue.test(state)
                                        ? checkBandwidth(peer, state, isLinkBusy)
                                        : Optional.empty());
            }
        }
        return checks;
    }

    private Optional<Concern> checkFsync(SustainedConcern state) {
        return fsyncLatency.get().flatMap(time -> requirements.checkFsync(time, state.margin()));
    }

    private Optional<Concern> checkRoundTrip(Node peer, SustainedConcern state) {
        return meter.roundTrip(peer.address(), ROUND_TRIP_TIMEOUT)
                // A node that does not respond at all has a concern of its own.
                .filter(time -> time.compareTo(ROUND_TRIP_TIMEOUT) < 0)
                .flatMap(time ->
                        peer.role() == Role.SERVER
                                ? requirements.checkServerRoundTrip(
                                        peer.name(), time, state.margin())
                                : requirements.checkWitnessRoundTrip(
                                        peer.name(), time, state.margin()));
    }

    private Optional<Concern> checkBandwidth(
            Node peer, SustainedConcern state, boolean isLinkBusy) {
        if (isLinkBusy && state.raised().isEmpty()) {
            // The probe would get only what this server's own traffic leaves over.
            return Optional.empty();
        }
        long sufficient = (long) (SpeedRequirements.MIN_BANDWIDTH * state.margin());
        return meter.bandwidth(peer.address(), sufficient)
                .flatMap(rate -> requirements.checkBandwidth(peer.name(), rate, state.margin()));
    }

    /** Repeats a failed check, because a lost packet or a busy CPU can delay a single attempt. */
    private static Optional<Concern> bestAttempt(Supplier<Optional<Concern>> check) {
        var finding = check.get();
        for (int attempt = 1;
                attempt < ATTEMPTS && finding.isPresent() && Await.sleepMillis(RETRY_DELAY_MILLIS);
                attempt++) {
            finding = check.get();
        }
        return finding;
    }

    private static void logChange(Optional<Concern> before, Optional<Concern> after) {
        if (before.isEmpty()) {
            after.ifPresent(concern -> LOG.warn("{}. {}", concern.title(), concern.explanation()));
        } else if (after.isEmpty()) {
            LOG.info("No longer observed: {}", before.get().title());
        }
    }
}
