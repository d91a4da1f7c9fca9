package dev.belay.feature.drill;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.NodeDirectory;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.DrillStart;
import dev.belay.entity.Reply;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.http.Handlers;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import dev.belay.server.DrillActor;
import dev.belay.server.DrillActor.Consent;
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
 * Begins drills, and watches what becomes of them. If this node dies meanwhile, only the comparison
 * is lost: the cut ends by itself, and the journal has the failovers.
 */
public final class DrillRunner implements Drills {
    private static final Logger LOG = LoggerFactory.getLogger(DrillRunner.class);

    /** The cluster's first version whose servers can be cut off. */
    static final int SINCE = 2;

    /** A node that was cut off often ends, and needs so long at most to join anew. */
    private static final Duration BACK_WITHIN = Duration.ofMinutes(3);

    /** Asks that part of a server which cuts it off. */
    public interface Servers {
        CompletionStage<Consent> ask(
                ServerName server, Function<ActorRef<Consent>, DrillActor.Message> question);

        void tell(ServerName server, DrillActor.Message order);
    }

    private final ClusterReader reader;
    private final NodeDirectory directory;
    private final Servers servers;
    private final Predicate<ServerName> hasFenceAgent;

    private final Clock clock;
    private final Map<ServerName, Watched> last = new ConcurrentHashMap<>();

    private record Watched(Drill drill, TimeMark began) {
        private boolean isAfter(Duration time) {
            return began.isOlderThan(time);
        }
    }

    DrillRunner(
            ClusterReader reader,
            NodeDirectory directory,
            Servers servers,
            Predicate<ServerName> hasFenceAgent,
            Clock clock) {
        this.reader = reader;
        this.directory = directory;
        this.servers = servers;
        this.hasFenceAgent = hasFenceAgent;

        this.clock = clock;
    }

    @Override
    public Optional<Drill> lastDrill(ServerName server) {
        return Optional.ofNullable(last.get(server)).map(Watched::drill);
    }

    /** The drills that this node has watched to their end. */
    List<Drill> over() {
        return last.values().stream()
                .map(Watched::drill)
                .filter(drill -> drill.stage().isOver())
                .toList();
    }

    @Override
    public CompletionStage<Reply<Drill>> beginDrill(ServerName server, boolean mayBeOff) {
return Handlers.start(() -> {
// Something may have happened while they were asked.
var refusal = refusal(server, mayBeOff).or(() -> agreed(server)).or(() -> refusal(server, mayBeOff));
return refusal.isPresent() ? Reply.conflict(refusal.get()) : new Reply.Done<>(cutOff(server));
});
}

    /** Why this server cannot be cut off now, as far as this node knows; empty: it can. */
    Optional<String> refusal(ServerName server, boolean mayBeOff) {
        return DrillStart.refusal(
                server,
                directory.self(),
                reader.versionRefusal(SINCE),
                !mayBeOff && hasFenceAgent.test(server),
                ClusterObserver.by(reader),
                clock.instant());
    }

    /**
     * Has the server get ready, and then asks all others, in this order (see {@link DrillActor}).
     * One that never joined has no drill, and one that is lost has forbidden this one.
     */
    private Optional<String> agreed(ServerName server) {
        var agreed = consent(server, DrillActor.GetReady::new);
        for (var other : reader.nodes()) {
            if (other.role().equals("server")
                    && other.reachable()
                    && !other.name().equals(server)) {
                agreed =
                        agreed.or(() -> consent(other.name(), DrillActor.AskFree::new));
            }
        }
        return agreed;
    }

    private Optional<String> consent(
            ServerName server, Function<ActorRef<Consent>, DrillActor.Message> question) {
try { return Handlers.await(servers.ask(server, question)).refusal(); } catch (RuntimeException _) { return Optional.of(server + " is not responding"); }
}

    private Drill cutOff(ServerName server) {
        var seen = ClusterObserver.by(reader);
        var drill =
                Drill.begin(
                        DrillStart.forecast(server, seen, clock.instant()),
                        seen.vms(),
                        clock.instant());
        LOG.warn("drill started: isolating {}", server);
        servers.tell(server, new DrillActor.CutOff());
        last.put(server, new Watched(drill, TimeMark.now()));

        return drill;
    }

    void look() {
        last.replaceAll((server, watched) -> {
            if (watched.drill().stage().isOver()) {
                return watched;
            }
            var drill =
                    watched.drill()
                            .look(
                                    ClusterObserver.by(reader),
                                    watched.isAfter(DrillActor.LENGTH),
                                    watched.isAfter(DrillActor.LENGTH.plus(BACK_WITHIN)));
            if (drill.stage() != watched.drill().stage()) {
                LOG.info("drill on {}: {}", server, drill.sentence());
            }
            return new Watched(drill, watched.began());
        });
    }

    List<ServerName> inProgress() {
        return last.entrySet().stream()
                .filter(entry -> !entry.getValue().drill().stage().isOver())
                .map(Map.Entry::getKey)
                .toList();
    }
}
