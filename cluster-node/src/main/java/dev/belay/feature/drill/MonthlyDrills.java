package dev.belay.feature.drill;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.DrillSchedule;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlan.Course;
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
 * Looks each second whether a server's monthly drill is due and this node is the one to begin it.
 * And tells the journal what came of all drills that this node has watched.
 */
final class MonthlyDrills {
    private static final Logger LOG = LoggerFactory.getLogger(MonthlyDrills.class);
    private static final Duration ANSWER = Duration.ofSeconds(20);

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final BooleanSupplier isUpdating;
    private final ServerName self;
    private final DrillRunner drills;
    private final Clock clock;

    /** Of the thread only: when the newest drill began of which the journal knows the end. */
    private final Map<ServerName, Instant> told = new HashMap<>();

    MonthlyDrills(
            ClusterReader reader,
            EntityRequests entities,
            BooleanSupplier isUpdating,
            ServerName self,
            DrillRunner drills,
            Clock clock) {
        this.reader = reader;
        this.entities = entities;
        this.isUpdating = isUpdating;
        this.self = self;
        this.drills = drills;
        this.clock = clock;
    }

    void look() throws InterruptedException {
        for (var drill : drills.over()) {
            if (!drill.startedAt().equals(told.get(drill.server())) && isTold(drill)) {
                told.put(drill.server(), drill.startedAt());
            }
        }
        var plan = reader.state(Singletons.DRILLS);
        if (!plan.isTime(clock.instant())) {
            return;
        }
        var seen = ClusterObserver.by(reader);
        var turn = DrillSchedule.of(plan, seen, isUpdating.getAsBoolean(), self, clock.instant());
        if (turn.isPresent()) {
            begin(turn.get(), plan, seen);
        }
    }

    private void begin(ServerName server, DrillPlan plan, ObservedCluster seen)
            throws InterruptedException {
        boolean mayBeOff = plan.monthly().filter(DrillPlan.TimeOfDay::mayBeOff).isPresent();
        if (drills.refusal(server, mayBeOff).isPresent() && plan.mayWait(clock.instant())) {
            return;
        }
        var servers =
                seen.nodes().stream()
                        .filter(ObservedNode::isServer)
                        .map(ObservedNode::name)
                        .toList();
        // From here on no other node begins it, also if this one dies.
        if (!isStored(new DrillPlanInput.BeginDrill(server, servers))) {
            return;
        }
        var begun = answer(drills.beginDrill(server, mayBeOff));
        if (begun.isPresent() && begun.get() instanceof Reply.Refused<Drill>(var _, var why)) {
            LOG.warn("scheduled drill on {} skipped: {}", server, why);
            var _ = isStored(new DrillPlanInput.TellDrill(server, Course.REFUSED, why));
        }
    }

    private boolean isTold(Drill drill) throws InterruptedException {
        return isStored(
                new DrillPlanInput.TellDrill(
                        drill.server(),
                        // A server that stays away is told of anyway.
                        drill.wentAsForecast() ? Course.AS_FORECAST : Course.OTHERWISE,
                        drill.sentence()));
    }

    private boolean isStored(DrillPlanInput input) throws InterruptedException {
        return answer(entities.request(Singletons.DRILLS, input, Optional.empty()))
                .filter(Reply.Done.class::isInstance)
                .isPresent();
    }

    /** Empty: there was none in time. */
    private static <T> Optional<T> answer(CompletionStage<T> asked) throws InterruptedException {
        try {
            return Optional.of(
                    asked.toCompletableFuture().get(ANSWER.toMillis(), TimeUnit.MILLISECONDS));
        } catch (ExecutionException | TimeoutException e) {
            LOG.info("no response to drill request: {}", e.toString());
            return Optional.empty();
        }
    }
}
