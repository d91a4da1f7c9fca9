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
    private static final Duration INITIAL_DELAY = Duration.ofSeconds(10);

    /** Nodes that start together ask one after the other, too. */
    private static final Duration STAGGER_DELAY = Duration.ofSeconds(30);

    private static final Duration PERIOD = Duration.ofHours(1);

    private final ServerName self;
    private final Map<ServerName, FenceAgentSettings> agents;
    private final FenceAgentCheck agentCheck;
    private final FenceAgentLock lock;
    private final FenceAgentProgram agentProgram;
    private final Predicate<ServerName> isResponding;
    private final FenceAgentReport report;
    private final PeriodicTask task;

    /** Why an agent is of no use, by its server; an empty text: it works. */
    private final Map<String, String> errorsByServer = new ConcurrentHashMap<>();

    /**
     * @param agentProgram hears which agents are about another machine
     * @param isResponding whether a server answers this node now
     */
    public FenceAgentMonitor(
            NodeDirectory nodes,
            Map<ServerName, FenceAgentSettings> agents,
            FenceAgentCheck agentCheck,
            FenceAgentLock lock,
            FenceAgentProgram agentProgram,
            Predicate<ServerName> isResponding,
            FenceAgentReport report) {
        this.self = nodes.self();
        this.agents = Map.copyOf(agents);
        this.agentCheck = agentCheck;
        this.lock = lock;
        this.agentProgram = agentProgram;
        this.isResponding = isResponding;
        this.report = report;
        int nodeIndex = nodes.nodes().indexOf(nodes.selfNode());
        this.task =
                new PeriodicTask(
                        "fence-agents",
                        "check the fence agents",
                        INITIAL_DELAY.plus(STAGGER_DELAY.multipliedBy(nodeIndex)),
                        delayUntilSlot(nodeIndex, nodes.nodes().size()),
                        this::checkAll);
    }

    public void start() {
        report.delete();
        if (!agents.isEmpty()) {
            task.start();
        }
    }

    private static Supplier<Duration> delayUntilSlot(int nodeIndex, int nodeCount) {
        long offsetMillis = PERIOD.toMillis() * nodeIndex / nodeCount;
        return () ->
                Duration.ofMillis(
                        1 + Math.floorMod(offsetMillis - System.currentTimeMillis(), PERIOD.toMillis()));
    }

    /** A node never switches off its own server, and often cannot reach the device for that. */
    void checkAll() throws InterruptedException {
        for (var agent : agents.entrySet()) {
            if (!agent.getKey().equals(self) && lock.tryBeginCheck()) {
                try {
                    check(agent.getKey(), agent.getValue());
                } catch (InterruptedException e) {
                    if (!lock.wasPreempted()) {
                        throw e;
                    }
                } finally {
                    lock.endCheck();
                }
            }
        }
        report.write(errorsByServer);
    }

    private void check(ServerName server, FenceAgentSettings agent) throws InterruptedException {
        boolean wasResponding = isResponding.test(server);
        var result = agentCheck.test(agent, agent.timeout());
        if (!result.wasTested()) {
            return;
        }
        boolean targetsWrongMachine = result.reportsOff() && wasResponding && isResponding.test(server);
        agentProgram.setAgentTargetsWrongMachine(server, targetsWrongMachine);
        var error =
                targetsWrongMachine
                        ? agent.program()
                                + " reports the server as off although it is responding, so the agent's options point to the wrong machine"
                        : result.error().orElse("");
        var previousError = Optional.ofNullable(errorsByServer.put(server.value(), error)).orElse("");
        if (error.equals(previousError)) {
            return;
        }
        if (error.isEmpty()) {
            LOG.info("fence agent for {} is working now", server);
        } else {
            LOG.error(
                    "fence agent for {} does not work from this node: {}. Failover from that server will wait for its lease to expire",
                    server,
                    error);
        }
    }

    /** Why the fence agent of a server would fail, by the last look at it. */
    public Optional<String> lastError(ServerName server) {
        return Optional.ofNullable(errorsByServer.get(server.value())).filter(error -> !error.isEmpty());
    }

    @Override
    public void close() {
        task.close();
    }
}
