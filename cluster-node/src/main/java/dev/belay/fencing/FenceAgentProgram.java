package dev.belay.fencing;

import dev.belay.config.FenceAgentSettings;
import dev.belay.model.ServerName;
import dev.belay.server.FenceAgent;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Runs programs of the standard fence-agents kind. A server counts as off only when {@code off} was
 * ordered and {@code status} then said off (exit 2), as safety.md 15 asks.
 */
public final class FenceAgentProgram implements FenceAgent {
    private static final int EXIT_POWERED_OFF = 2;

    /**
     * The names of all standard agents begin so, and they know the action {@code metadata}. Another
     * program might take it for an order, and is asked only about a server that is off.
     */
    private static final String STANDARD_PREFIX = "fence_";

    /** Metadata is only printed. An own program that does not know the word may hang. */
    private static final Duration METADATA_TIMEOUT = Duration.ofSeconds(5);

    private final Map<ServerName, FenceAgentSettings> agents;
    private final FenceAgentMetadata metadata;
    private final FenceAgentLock lock;

    /** Servers whose agents say "off" of them while they answer: those name another machine. */
    private final Set<ServerName> serversWithMisconfiguredAgent = ConcurrentHashMap.newKeySet();

    public FenceAgentProgram(
            Map<ServerName, FenceAgentSettings> agents,
            FenceAgentMetadata metadata,
            FenceAgentLock lock) {
        this.agents = Map.copyOf(agents);
        this.metadata = metadata;
        this.lock = lock;
    }

    static boolean isStandard(String program) {
        return program.startsWith(STANDARD_PREFIX, program.lastIndexOf('/') + 1);
    }

    @Override
    public boolean handles(ServerName server) {
        return agents.containsKey(server);
    }

    @Override
    public CompletableFuture<Result> powerOff(ServerName server) {
        var agent = agents.get(server);
        if (agent == null) {
            return CompletableFuture.completedFuture(
                    new Result(false, "no fence agent is configured for " + server));
        }
        if (serversWithMisconfiguredAgent.contains(server)) {
            return CompletableFuture.completedFuture(
                    new Result(false, agent.program() + " is configured for the wrong machine"));
        }
        lock.beginPowerOff();
        var result = new CompletableFuture<Result>();
        var thread =
                Thread.ofVirtual()
                        .name("fence-" + server)
                        .start(() -> {
                            try {
                                result.complete(powerOffAndConfirm(agent));
                            } finally {
                                lock.endPowerOff();
                            }
                        });
        result.whenComplete((_, _) -> {
            if (result.isCancelled()) {
                thread.interrupt();
            }
        });
        return result;
    }

    /** Whether the agent of a server is about another machine, as far as that was seen. */
    void setAgentTargetsWrongMachine(ServerName server, boolean targetsWrongMachine) {
        if (targetsWrongMachine) {
            serversWithMisconfiguredAgent.add(server);
        } else {
            serversWithMisconfiguredAgent.remove(server);
        }
    }

    private Result powerOffAndConfirm(FenceAgentSettings agent) {
        var program = agent.program();
        var cachedRejection = metadata.cachedRejectionReason(program);
        if (cachedRejection.isPresent()) {
            return new Result(false, cachedRejection.get());
        }
        try {
            var offCall = call(agent, "off");
            if (offCall.hasExitStatus(EXIT_POWERED_OFF)) {
                // No agent answers an order so. Shells and Python do, when a program is broken, and
                // the same answer to the next call would be taken for "off".
                return new Result(
                        false, "%s rejected the command: %s".formatted(program, offCall.describe()));
            }
            // Also after a failure: it may have taken longer than the agent waited.
            var statusCall = call(agent, "status");
            if (!statusCall.hasExitStatus(EXIT_POWERED_OFF)) {
                return new Result(
                        false,
                        "%s %s, then %s"
                                .formatted(
                                        program,
                                        offCall.hasExitStatus(0)
                                                ? "accepted 'off'"
                                                : "failed: " + offCall.describe(),
                                        statusCall.describe()));
            }
            var rejection = metadata.rejectionReason(program, METADATA_TIMEOUT);
            if (rejection.isPresent()) {
                return new Result(false, rejection.get());
            }
            return new Result(
                    true,
                    offCall.hasExitStatus(0)
                            ? program + " powered the server off and confirmed it"
                            : "%s confirmed that the server is off after %s"
                                    .formatted(program, offCall.describe()));
        } catch (IOException e) {
            return new Result(false, "%s could not be run: %s".formatted(program, e.getMessage()));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return new Result(false, program + " was canceled");
        }
    }

    private static FenceAgentCall call(FenceAgentSettings agent, String action)
            throws IOException, InterruptedException {
        return call(agent, action, agent.timeout());
    }

    static FenceAgentCall call(FenceAgentSettings agent, String action, Duration timeout)
            throws IOException, InterruptedException {
        return FenceAgentCall.run(
                new ProcessBuilder(agent.program()).redirectErrorStream(true),
                agent.options(),
                action,
                timeout);
    }
}
