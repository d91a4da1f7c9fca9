package dev.belay.feature.drill;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.NodeDirectory;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.DrillPreconditions;
import dev.belay.entity.Reply;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.http.HandlerGroup;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import dev.belay.server.DrillActor;
import dev.belay.server.DrillActor.DrillReply;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.ActorRef;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and monitors drills. A drill isolates a server temporarily, and compares the resulting
 * failovers with a forecast. If this node fails during a drill, only that comparison is lost: the
 * isolation ends automatically, and the cluster log records the failovers.
 */
public final class DrillRunner implements DrillService {
    private static final Logger LOG = LoggerFactory.getLogger(DrillRunner.class);

    /**
     * The time allowed for a node to rejoin after its isolation ends. This includes a restart,
     * because the process of an isolated node often exits.
     */
    private static final Duration REJOIN_TIMEOUT = Duration.ofMinutes(3);

    /** Sends messages to a server's {@link DrillActor}. */
    public interface DrillActorGateway {
        CompletionStage<DrillReply> ask(
                ServerName server,
                Function<ActorRef<DrillReply>, DrillActor.Message> messageFactory);

        void tell(ServerName server, DrillActor.Message command);
    }

    private final ClusterReader reader;
    private final NodeDirectory nodeDirectory;
    private final DrillActorGateway drillActors;
    private final Predicate<ServerName> hasFenceAgent;

    private final Clock clock;
    private final Map<ServerName, TrackedDrill> lastDrills = new ConcurrentHashMap<>();

    private record TrackedDrill(Drill drill, TimeMark startedAt, boolean hasRejoined) {
        TrackedDrill(Drill drill, TimeMark startedAt) {
            this(drill, startedAt, false);
        }

        boolean explainsAbsence() {
            return !drill.stage().isOver()
                    && !hasRejoined
                    && !hasElapsed(DrillActor.ISOLATION_DURATION.plus(REJOIN_TIMEOUT));
        }

        private boolean hasElapsed(Duration duration) {
            return startedAt.isOlderThan(duration);
        }
    }

    DrillRunner(
            ClusterReader reader,
            NodeDirectory nodeDirectory,
            DrillActorGateway drillActors,
            Predicate<ServerName> hasFenceAgent,
            Clock clock) {
        this.reader = reader;
        this.nodeDirectory = nodeDirectory;
        this.drillActors = drillActors;
        this.hasFenceAgent = hasFenceAgent;

        this.clock = clock;
    }

    @Override
    public Optional<Drill> lastDrill(ServerName server) {
        return Optional.ofNullable(lastDrills.get(server)).map(TrackedDrill::drill);
    }

    List<Drill> finishedDrills() {
        return lastDrills.values().stream()
                .map(TrackedDrill::drill)
                .filter(drill -> drill.stage().isOver())
                .toList();
    }

    @Override
    public CompletionStage<Reply<Drill>> beginDrill(ServerName server, boolean allowPowerOff) {
        return HandlerGroup.supplyAsync(() -> {
            // Check the preconditions twice, because the cluster may change while this node waits
            // for the servers' replies.
            var refusal =
                    refusalReason(server, allowPowerOff)
                            .or(() -> reserveAndCheckOthersIdle(server))
                            .or(() -> refusalReason(server, allowPowerOff));
            return refusal.isPresent()
                    ? Reply.conflict(refusal.get())
                    : new Reply.Done<>(isolateAndTrack(server));
        });
    }

    Optional<String> refusalReason(ServerName server, boolean allowPowerOff) {
        return DrillPreconditions.refusalReason(
                server,
                nodeDirectory.self(),
                !allowPowerOff && hasFenceAgent.test(server),
                ClusterObserver.observe(reader),
                clock.instant());
    }

    /**
     * Reserves the target server for the drill, and then checks that no other server is reserved.
     * If two drills start concurrently, at least one of them sees the other's reservation and is
     * refused. Unreachable servers are skipped: a server that never joined cannot be in a drill,
     * and a failed server already violates the preconditions.
     *
     * @return the reason for the first refusal, or empty if the drill may start
     */
    private Optional<String> reserveAndCheckOthersIdle(ServerName server) {
        var firstRefusal = askAndGetRefusal(server, DrillActor.Prepare::new);
        for (var node : reader.nodes()) {
            if (node.role().equals("server") && node.reachable() && !node.name().equals(server)) {
                firstRefusal =
                        firstRefusal.or(
                                () -> askAndGetRefusal(node.name(), DrillActor.CheckIdle::new));
            }
        }
        return firstRefusal;
    }

    private Optional<String> askAndGetRefusal(
            ServerName server, Function<ActorRef<DrillReply>, DrillActor.Message> messageFactory) {
        try {
            return HandlerGroup.await(drillActors.ask(server, messageFactory)).refusal();
        } catch (RuntimeException _) {
            return Optional.of(server + " is not responding");
        }
    }

    private Drill isolateAndTrack(ServerName server) {
        var cluster = ClusterObserver.observe(reader);
        var drill =
                Drill.start(
                        DrillPreconditions.forecast(server, cluster, clock.instant()),
                        cluster.vms(),
                        clock.instant());
        LOG.warn("drill started: isolating {}", server);
        drillActors.tell(server, new DrillActor.Isolate());
        lastDrills.put(server, new TrackedDrill(drill, TimeMark.now()));

        return drill;
    }

    void updateRunningDrills() {
        lastDrills.replaceAll((server, tracked) -> {
            if (tracked.drill().stage().isOver()) {
                return tracked;
            }
            var cluster = ClusterObserver.observe(reader);
            var drill =
                    tracked.drill()
                            .update(
                                    cluster,
                                    tracked.hasElapsed(DrillActor.ISOLATION_DURATION),
                                    tracked.hasElapsed(
                                            DrillActor.ISOLATION_DURATION
                                                    .plus(REJOIN_TIMEOUT)
                                                    .plus(tracked.drill().bootAllowance(cluster))));
            if (drill.stage() != tracked.drill().stage()) {
                LOG.info("drill on {}: {}", server, drill.summary());
            }
            boolean isBack =
                    drill.stage() != Drill.Stage.ISOLATED
                            && cluster.isCurrent()
                            && cluster.nodes().stream()
                                    .anyMatch(node ->
                                            node.name().equals(server) && !node.status().isLost());
            return new TrackedDrill(drill, tracked.startedAt(), tracked.hasRejoined() || isBack);
        });
    }

    /**
     * Returns the servers whose absence a drill explains. The drill itself may go on, to wait for
     * guests.
     */
    List<ServerName> serversInDrill() {
        return lastDrills.entrySet().stream()
                .filter(entry -> entry.getValue().explainsAbsence())
                .map(Map.Entry::getKey)
                .toList();
    }
}
