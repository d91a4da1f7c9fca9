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
 * Checks this node's fence agents shortly after startup and then hourly. A fence agent is an
 * external program that powers off a failed server.
 *
 * <p>Many fence devices allow only one login at a time. The agents are therefore checked
 * sequentially, each node has its own time slot within the hour, and power-off commands take
 * priority.
 */
public final class FenceAgentMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(FenceAgentMonitor.class);

    /**
     * Gives the node time to join the cluster first. Each check starts a Python interpreter, which
     * would slow down the join.
     */
    private static final Duration INITIAL_DELAY = Duration.ofSeconds(10);

    /**
     * This delay is multiplied by the node's index, so that nodes do not run their first checks at
     * the same time.
     */
    private static final Duration STAGGER_DELAY = Duration.ofSeconds(30);

    private static final Duration PERIOD = Duration.ofHours(1);

    private final ServerName self;
    private final Map<ServerName, FenceAgentSettings> agents;
    private final FenceAgentCheck agentCheck;
    private final FenceAgentLock lock;
    private final FenceAgentProgram agentProgram;
    private final Predicate<ServerName> isResponding;
    private final FenceAgentReport reportFile;
    private final PeriodicTask task;

    /** The latest error of each server's agent, or "" if the agent works. */
    private final Map<String, String> errorsByServer = new ConcurrentHashMap<>();

    public FenceAgentMonitor(
            NodeDirectory nodeDirectory,
            Map<ServerName, FenceAgentSettings> agents,
            FenceAgentCheck agentCheck,
            FenceAgentLock lock,
            FenceAgentProgram agentProgram,
            Predicate<ServerName> isResponding,
            FenceAgentReport reportFile) {
        this.self = nodeDirectory.self();
        this.agents = Map.copyOf(agents);
        this.agentCheck = agentCheck;
        this.lock = lock;
        this.agentProgram = agentProgram;
        this.isResponding = isResponding;
        this.reportFile = reportFile;
        int nodeIndex = nodeDirectory.nodes().indexOf(nodeDirectory.selfNode());
        this.task =
                new PeriodicTask(
                        "fence-agents",
                        "check the fence agents",
                        INITIAL_DELAY.plus(STAGGER_DELAY.multipliedBy(nodeIndex)),
                        delayUntilSlot(nodeIndex, nodeDirectory.nodes().size()),
                        this::checkAll);
    }

    public void start() {
        reportFile.delete();
        if (!agents.isEmpty()) {
            task.start();
        }
    }

    private static Supplier<Duration> delayUntilSlot(int nodeIndex, int nodeCount) {
        long offsetMillis = PERIOD.toMillis() * nodeIndex / nodeCount;
        return () ->
                Duration.ofMillis(
                        1
                                + Math.floorMod(
                                        offsetMillis - System.currentTimeMillis(),
                                        PERIOD.toMillis()));
    }

    /**
     * Checks the agents of the other servers. The local server's agent is skipped, because a node
     * never powers itself off and often cannot reach its own fence device. A power-off command
     * preempts a running check by interrupting this thread.
     */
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
        reportFile.write(errorsByServer);
    }

    private void check(ServerName server, FenceAgentSettings agent) throws InterruptedException {
        boolean wasResponding = isResponding.test(server);
        var result = agentCheck.test(agent, agent.timeout());
        if (!result.wasTested()) {
            return;
        }
        boolean targetsWrongMachine =
                result.reportsPoweredOff() && wasResponding && isResponding.test(server);
        agentProgram.setAgentTargetsWrongMachine(server, targetsWrongMachine);
        var error =
                targetsWrongMachine
                        ? agent.program()
                                + " reports the server as off although it is responding, so the agent's options point to the wrong machine"
                        : result.error().orElse("");
        var previousError =
                Optional.ofNullable(errorsByServer.put(server.value(), error)).orElse("");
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

    public Optional<String> lastError(ServerName server) {
        return Optional.ofNullable(errorsByServer.get(server.value()))
                .filter(error -> !error.isEmpty());
    }

    @Override
    public void close() {
        task.close();
    }
}
