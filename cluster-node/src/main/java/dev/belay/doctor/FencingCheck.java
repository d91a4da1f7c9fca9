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
 * Whether the other servers' fence agents work. A node that runs here asks them itself, and tells;
 * otherwise they are asked now. That switches nothing.
 */
final class FencingCheck implements Check {
    private static final String SUBJECT = "fencing";

    /** The whole examination takes little longer. */
    private static final Duration TOTAL_TIMEOUT = Duration.ofSeconds(6);

    private final Map<String, FenceAgentSettings> agents;
    private final FenceAgentReport savedTestResults;
    private final BooleanSupplier isNodeRunning;

    /**
     * @param agents by the server that each switches off
     * @param isNodeRunning whether a node runs here
     */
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
        return savedTestResults.read()
                .map(FencingCheck::evaluate)
                .orElseGet(() ->
                        List.of(
                                Finding.unknown(
                                        SUBJECT,
                                        "The local node has not tested the fence agents yet.",
                                        "Try again in a few minutes.")));
    }

    /** The agents are asked one after the other, as many devices take one login at a time. */
    private Map<String, String> testAgents() {
        var agentCheck = new FenceAgentCheck();
        var errorsByServer = new TreeMap<String, String>();
        long deadlineNanos = System.nanoTime() + TOTAL_TIMEOUT.toNanos();
        for (var agent : agents.entrySet()) {
            var remaining = Duration.ofNanos(deadlineNanos - System.nanoTime());
            if (!remaining.isPositive()) {
                break;
            }
            try {
                var result = agentCheck.test(agent.getValue(), remaining);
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

    /**
     * @param errorsByServer why the agent of a server is of no use; empty: it works
     */
    static List<Finding> evaluate(Map<String, String> errorsByServer) {
        var findings = new ArrayList<Finding>();
        var serversWithWorkingAgent = new ArrayList<String>();
        errorsByServer.forEach((server, error) -> {
            if (error.isEmpty()) {
                serversWithWorkingAgent.add(server);
            } else {
                findings.add(
                        Finding.poor(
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
