package dev.belay.fencing;

import dev.belay.cluster.NodeDirectory;
import dev.belay.config.FenceAgentSettings;
import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks soon after the start, and then each hour, whether this node's fence agents work. Many
 * devices take one login at a time. So agents are asked one after the other, each node has its own
 * turn in the hour, and an order to switch off goes first.
 */
public final class FenceAgentMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(FenceAgentMonitor.class);

    /** Each agent is a Python that starts, and a node that comes back has to join first. */
    private static final Duration AFTER_START = Duration.ofSeconds(10);

    /** Nodes that start together ask one after the other, too. */
    private static final Duration TURN = Duration.ofSeconds(30);

    private static final Duration PERIOD = Duration.ofHours(1);

    private final ServerName self;
    private final Map<ServerName, FenceAgentSettings> agents;
    private final FenceAgentCheck look;
    private final FenceAgentLock turns;
    private final FenceAgentProgram orders;
    private final Predicate<ServerName> answers;
    private final FenceAgentReport report;
    private final PeriodicTask task;

    /** Why an agent is of no use, by its server; an empty text: it works. */
    private final Map<String, String> troubles = new ConcurrentHashMap<>();

    /**
     * @param orders hears which agents are about another machine
     * @param answers whether a server answers this node now
     */
    public FenceAgentMonitor(
            NodeDirectory nodes,
            Map<ServerName, FenceAgentSettings> agents,
            FenceAgentCheck look,
            FenceAgentLock turns,
            FenceAgentProgram orders,
            Predicate<ServerName> answers,
            FenceAgentReport report) {
        this.self = nodes.self();
        this.agents = Map.copyOf(agents);
        this.look = look;
        this.turns = turns;
        this.orders = orders;
        this.answers = answers;
        this.report = report;
        int turn = nodes.nodes().indexOf(nodes.selfNode());
        this.task =
                new PeriodicTask(
                        "fence-agents",
                        "check the fence agents",
                        AFTER_START.plus(TURN.multipliedBy(turn)),
                        untilTurn(turn, nodes.nodes().size()),
                        this::lookAtAll);
    }

    public void start() {
        report.forget();
        if (!agents.isEmpty()) {
            task.start();
        }
    }

    private static Supplier<Duration> untilTurn(int turn, int nodes) {
        long own = PERIOD.toMillis() * turn / nodes;
        return () ->
                Duration.ofMillis(
                        1 + Math.floorMod(own - System.currentTimeMillis(), PERIOD.toMillis()));
    }

    /** A node never switches off its own server, and often cannot reach the device for that. */
    void lookAtAll() throws InterruptedException {
        for (var agent : agents.entrySet()) {
            if (!agent.getKey().equals(self) && turns.mayLook()) {
                try {
                    lookAt(agent.getKey(), agent.getValue());
                } catch (InterruptedException e) {
                    if (!turns.hasMadeWay()) {
                        throw e;
                    }
                } finally {
                    turns.looked();
                }
            }
        }
        report.write(troubles);
    }

    private void lookAt(ServerName server, FenceAgentSettings agent) throws InterruptedException {
        boolean answered = answers.test(server);
        var seen = look.at(agent, agent.timeout());
        if (!seen.asked()) {
            return;
        }
        boolean isWrongOne = seen.off() && answered && answers.test(server);
        orders.isMisdirected(server, isWrongOne);
        var trouble =
                isWrongOne
                        ? agent.program()
                                + " reports the server as off although it is responding, so the agent's options point to the wrong machine"
                        : seen.trouble().orElse("");
        var before = Optional.ofNullable(troubles.put(server.value(), trouble)).orElse("");
        if (trouble.equals(before)) {
            return;
        }
        if (trouble.isEmpty()) {
            LOG.info("fence agent for {} is working now", server);
        } else {
            LOG.error(
                    "fence agent for {} does not work from this node: {}. Failover from that server will wait for its lease to expire",
                    server,
                    trouble);
        }
    }

    /** Why the fence agent of a server would fail, by the last look at it. */
    public Optional<String> trouble(ServerName server) {
        return Optional.ofNullable(troubles.get(server.value())).filter(why -> !why.isEmpty());
    }

    @Override
    public void close() {
        task.close();
    }
}
