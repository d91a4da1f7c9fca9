package dev.belay.node;

import dev.belay.admin.Admin;
import dev.belay.admin.Admin.Outcome;
import dev.belay.decision.cluster.DrillPlan;
import dev.belay.decision.cluster.DrillPlan.Course;
import dev.belay.decision.cluster.DrillPlanInput;
import dev.belay.decision.overview.Drill;
import dev.belay.decision.overview.DrillTurn;
import dev.belay.decision.overview.Seen;
import dev.belay.decision.overview.SeenNode;
import dev.belay.http.SeenCluster;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks each second whether a server's monthly drill is due and this node is the one to begin it.
 * And tells the journal what came of all drills that this node has watched.
 */
final class MonthlyDrills implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MonthlyDrills.class);
    private static final Duration ANSWER = Duration.ofSeconds(20);

    private final Admin admin;
    private final ServerName self;
    private final DrillKeeper drills;
    private final Clock clock;
    private final EachSecond looks =
            new EachSecond("monthly-drills", "start a scheduled drill", this::look);

    /** Of the thread only: when the newest drill began of which the journal knows the end. */
    private final Map<ServerName, Instant> told = new HashMap<>();

    MonthlyDrills(Admin admin, ServerName self, DrillKeeper drills, Clock clock) {
        this.admin = admin;
        this.self = self;
        this.drills = drills;
        this.clock = clock;
    }

    void start() {
        looks.start();
    }

    @Override
    public void close() {
        looks.close();
    }

    void look() throws InterruptedException {
        for (var drill : drills.over()) {
            if (!drill.startedAt().equals(told.get(drill.server())) && isTold(drill)) {
                told.put(drill.server(), drill.startedAt());
            }
        }
        var plan = admin.drillPlan();
        if (!plan.isTime(clock.instant())) {
            return;
        }
        var seen = SeenCluster.by(admin);
        var turn = DrillTurn.of(plan, seen, isUpdating(), self, clock.instant());
        if (turn.isPresent()) {
            begin(turn.get(), plan, seen);
        }
    }

    private boolean isUpdating() {
        return admin.versions().nodes().stream()
                        .flatMap(node -> node.build().stream())
                        .distinct()
                        .count()
                > 1;
    }

    private void begin(ServerName server, DrillPlan plan, Seen seen) throws InterruptedException {
        boolean mayBeOff = plan.monthly().filter(DrillPlan.TimeOfDay::mayBeOff).isPresent();
        if (drills.refusal(server, mayBeOff).isPresent() && plan.mayWait(clock.instant())) {
            return;
        }
        var servers = seen.nodes().stream().filter(SeenNode::isServer).map(SeenNode::name).toList();
        // From here on no other node begins it, also if this one dies.
        if (!isStored(new DrillPlanInput.BeginDrill(server, servers))) {
            return;
        }
        var begun = answer(drills.begin(server, mayBeOff));
        if (begun.isPresent() && begun.get() instanceof Outcome.Refused<Drill>(var _, var why)) {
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
        return answer(admin.request(input, Optional.empty()))
                .filter(Outcome.Done.class::isInstance)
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
