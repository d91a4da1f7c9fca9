package dev.belay.feature.drill;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.DrillSchedule;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlan.Verdict;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.entity.Reply;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.model.ServerName;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts monthly drills, which test failover by temporarily isolating a server. {@link
 * DrillSchedule} decides when a drill is due and which node starts it. This class also writes the
 * results of this node's drills to the cluster log.
 */
final class DrillScheduler {
    private static final Logger LOG = LoggerFactory.getLogger(DrillScheduler.class);
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(20);

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final BooleanSupplier isClusterUpgrading;
    private final ServerName self;
    private final DrillRunner runner;
    private final Clock clock;

    /**
     * For each server, the start time of the most recently recorded drill. Only the polling thread
     * accesses this map.
     */
    private final Map<ServerName, Instant> lastRecordedStart = new HashMap<>();

    DrillScheduler(
            ClusterReader reader,
            EntityRequests entities,
            BooleanSupplier isClusterUpgrading,
            ServerName self,
            DrillRunner runner,
            Clock clock) {
        this.reader = reader;
        this.entities = entities;
        this.isClusterUpgrading = isClusterUpgrading;
        this.self = self;
        this.runner = runner;
        this.clock = clock;
    }

    void poll() throws InterruptedException {
        for (var drill : runner.finishedDrills()) {
            if (!drill.startedAt().equals(lastRecordedStart.get(drill.server()))
                    && tryRecordResult(drill)) {
                lastRecordedStart.put(drill.server(), drill.startedAt());
            }
        }
        var plan = reader.state(Singletons.DRILL_PLAN);
        if (!plan.isWindowOpen(clock.instant())) {
            return;
        }
        var cluster = ClusterObserver.observe(reader);
        var dueServer =
                DrillSchedule.serverToIsolate(
                        plan, cluster, isClusterUpgrading.getAsBoolean(), self, clock.instant());
        if (dueServer.isPresent()) {
            beginDrill(dueServer.get(), plan, cluster);
        }
    }

    private void beginDrill(ServerName server, DrillPlan plan, ObservedCluster cluster)
            throws InterruptedException {
        boolean allowPowerOff =
                plan.schedule().filter(DrillPlan.Schedule::allowPowerOff).isPresent();
        if (runner.refusalReason(server, allowPowerOff).isPresent()
                && plan.canPostpone(clock.instant())) {
            return;
        }
        var servers =
                cluster.nodes().stream()
                        .filter(ObservedNode::isServer)
                        .map(ObservedNode::name)
                        .toList();
        // Record the drill before starting it. The record prevents other nodes from starting the
        // same drill, even if this node fails.
        if (!tryCommit(new DrillPlanInput.BeginDrill(server, servers))) {
            return;
        }
        var startReply = awaitReply(runner.beginDrill(server, allowPowerOff));
        if (startReply.isPresent()
                && startReply.get() instanceof Reply.Refused<Drill>(var _, var reason, _)) {
            LOG.warn("scheduled drill on {} skipped: {}", server, reason);
            var _ =
                    tryCommit(
                            new DrillPlanInput.RecordDrillResult(server, Verdict.REFUSED, reason));
        }
    }

    private boolean tryRecordResult(Drill drill) throws InterruptedException {
        return tryCommit(
                new DrillPlanInput.RecordDrillResult(
                        drill.server(),
                        // A server's
                        // failure to rejoin is reported separately.
                        drill.vmsMatchedForecast()
                                ? Verdict.MATCHED_FORECAST
                                : Verdict.DIFFERED_FROM_FORECAST,
                        drill.summary()));
    }

    private boolean tryCommit(DrillPlanInput input) throws InterruptedException {
        return awaitReply(entities.request(Singletons.DRILL_PLAN, input, Optional.empty()))
                .filter(Reply.Done.class::isInstance)
                .isPresent();
    }

    private static <T> Optional<T> awaitReply(CompletionStage<T> reply)
            throws InterruptedException {
        try {
            return Optional.of(
                    reply.toCompletableFuture().get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
        } catch (ExecutionException | TimeoutException e) {
            LOG.info("no response to drill request: {}", e.toString());
            return Optional.empty();
        }
    }
}
