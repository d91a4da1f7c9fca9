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
final class Fencing implements Check {
    private static final String ABOUT = "fencing";

    /** The whole examination takes little longer. */
    private static final Duration ALL = Duration.ofSeconds(6);

    private final Map<String, FenceAgentSettings> agents;
    private final FenceAgentReport report;
    private final BooleanSupplier isRunning;

    /**
     * @param agents by the server that each switches off
     * @param isRunning whether a node runs here
     */
    Fencing(
            Map<String, FenceAgentSettings> agents,
            FenceAgentReport report,
            BooleanSupplier isRunning) {
        this.agents = new TreeMap<>(agents);
        this.report = report;
        this.isRunning = isRunning;
    }

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        if (agents.isEmpty()) {
            return List.of();
        }
        if (!isRunning.getAsBoolean()) {
            return judge(ask());
        }
        return report.read()
                .map(Fencing::judge)
                .orElseGet(() ->
                        List.of(
                                Finding.unknown(
                                        ABOUT,
                                        "The local node has not tested the fence agents yet.",
                                        "Try again in a few minutes.")));
    }

    /** The agents are asked one after the other, as many devices take one login at a time. */
    private Map<String, String> ask() {
        var look = new FenceAgentCheck();
        var troubles = new TreeMap<String, String>();
        long end = System.nanoTime() + ALL.toNanos();
        for (var agent : agents.entrySet()) {
            var left = Duration.ofNanos(end - System.nanoTime());
            if (!left.isPositive()) {
                break;
            }
            try {
                var seen = look.at(agent.getValue(), left);
                if (seen.asked()) {
                    troubles.put(agent.getKey(), seen.trouble().orElse(""));
                }
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                break;
            }
        }
        return troubles;
    }

    /**
     * @param troubles why the agent of a server is of no use; empty: it works
     */
    static List<Finding> judge(Map<String, String> troubles) {
        var findings = new ArrayList<Finding>();
        var well = new ArrayList<String>();
        troubles.forEach((server, trouble) -> {
            if (trouble.isEmpty()) {
                well.add(server);
            } else {
                findings.add(
                        Finding.poor(
                                ABOUT + " of " + server,
                                "The fence agent does not work from this node: %s."
                                        .formatted(trouble),
                                "Fix belay.fencing.agents.%s. Until then, failover from that server waits for its lease to expire."
                                        .formatted(server)));
            }
        });
        if (!well.isEmpty()) {
            findings.add(
                    Finding.good(
                            ABOUT,
                            "Fence agents are responding for: %s."
                                    .formatted(String.join(", ", well))));
        }
        return findings;
    }
}
