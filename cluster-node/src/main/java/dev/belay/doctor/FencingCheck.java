package dev.belay.doctor;

import dev.belay.config.FenceAgentSettings;
import dev.belay.fencing.FenceAgentCheck;
import dev.belay.fencing.FenceAgentReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Checks the other servers' fence agents. A fence agent is a program that powers off a failed
 * server. If the local node is running, this check uses the node's latest test results. Otherwise
 * it queries the agents, without changing any power state.
 */
final class FencingCheck implements Check {
    private static final String SUBJECT = "fencing";

    /** Slightly less than the overall timeout of {@code belay doctor}. */
    private static final Duration TOTAL_TIMEOUT = Duration.ofSeconds(6);

    private final Map<String, FenceAgentSettings> agents;
    private final FenceAgentReport savedTestResults;
    private final BooleanSupplier isNodeRunning;

    /** Creates a check of the given agents, keyed by the server that they power off. */
    FencingCheck(
            Map<String, FenceAgentSettings> agents,
            FenceAgentReport savedTestResults,
            BooleanSupplier isNodeRunning) {
        this.agents = new TreeMap<>(agents);
        this.savedTestResults = savedTestResults;
        this.isNodeRunning = isNodeRunning;
    }

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        if (agents.isEmpty()) {
            return List.of();
        }
        if (!isNodeRunning.getAsBoolean()) {
            return evaluate(testAgents());
        }
        return savedTestResults
                .read()
                .map(FencingCheck::evaluate)
                .orElseGet(() ->
                        List.of(
                                Finding.unknown(
                                        SUBJECT,
                                        "The local node has not tested the fence agents yet.",
                                        "Try again in a few minutes.")));
    }

    /** Tests the agents sequentially, because many fence devices allow only one login at a time. */
    private Map<String, String> testAgents() {
        var agentCheck = new FenceAgentCheck();
        var errorsByServer = new TreeMap<String, String>();
        long deadlineNanos = System.nanoTime() + TOTAL_TIMEOUT.toNanos();
        for (var agent : agents.entrySet()) {
            var remainingTime = Duration.ofNanos(deadlineNanos - System.nanoTime());
            if (!remainingTime.isPositive()) {
                break;
            }
            try {
                var result = agentCheck.test(agent.getValue(), remainingTime);
                if (result.wasTested()) {
                    errorsByServer.put(agent.getKey(), result.error().orElse(""));
                }
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                break;
            }
        }
        return errorsByServer;
    }

    /** Converts test results into findings. An empty error means that the server's agent works. */
    static List<Finding> evaluate(Map<String, String> errorsByServer) {
        var findings = new ArrayList<Finding>();
        var serversWithWorkingAgent = new ArrayList<String>();
        errorsByServer.forEach((server, error) -> {
            if (error.isEmpty()) {
                serversWithWorkingAgent.add(server);
            } else {
                findings.add(
                        Finding.degraded(
                                SUBJECT + " of " + server,
                                "The fence agent does not work from this node: %s."
                                        .formatted(error),
                                "Fix belay.fencing.agents.%s. Until then, failover from that server waits for its lease to expire."
                                        .formatted(server)));
            }
        });
        if (!serversWithWorkingAgent.isEmpty()) {
            findings.add(
                    Finding.good(
                            SUBJECT,
                            "Fence agents are responding for: %s."
                                    .formatted(String.join(", ", serversWithWorkingAgent))));
        }
        return findings;
    }
}
