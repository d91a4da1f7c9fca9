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
    private static final int STATUS_OFF = 2;

    /**
     * The names of all standard agents begin so, and they know the action {@code metadata}. Another
     * program might take it for an order, and is asked only about a server that is off.
     */
    private static final String STANDARD_NAME = "fence_";

    /** Metadata is only printed. An own program that does not know the word may hang. */
    private static final Duration SHORT_LOOK = Duration.ofSeconds(5);

    private final Map<ServerName, FenceAgentSettings> agents;
    private final FenceAgentMetadata metadata;
    private final FenceAgentLock turns;

    /** Servers whose agents say "off" of them while they answer: those name another machine. */
    private final Set<ServerName> misdirected = ConcurrentHashMap.newKeySet();

    public FenceAgentProgram(
            Map<ServerName, FenceAgentSettings> agents,
            FenceAgentMetadata metadata,
            FenceAgentLock turns) {
        this.agents = Map.copyOf(agents);
        this.metadata = metadata;
        this.turns = turns;
    }

    static boolean isStandard(String program) {
        return program.startsWith(STANDARD_NAME, program.lastIndexOf('/') + 1);
    }

    @Override
    public boolean handles(ServerName server) {
        return agents.containsKey(server);
    }

    @Override
    public CompletableFuture<Result> off(ServerName server) {
        var agent = agents.get(server);
        if (agent == null) {
            return CompletableFuture.completedFuture(
                    new Result(false, "no fence agent is configured for " + server));
        }
        if (misdirected.contains(server)) {
            return CompletableFuture.completedFuture(
                    new Result(false, agent.program() + " is configured for the wrong machine"));
        }
        turns.beginOrder();
        var result = new CompletableFuture<Result>();
        var thread =
                Thread.ofVirtual()
                        .name("fence-" + server)
                        .start(() -> {
                            try {
                                result.complete(offThenStatus(agent));
                            } finally {
                                turns.endOrder();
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
    void isMisdirected(ServerName server, boolean is) {
        if (is) {
            misdirected.add(server);
        } else {
            misdirected.remove(server);
        }
    }

    private Result offThenStatus(FenceAgentSettings agent) {
        var program = agent.program();
        var known = metadata.knownRefusal(program);
        if (known.isPresent()) {
            return new Result(false, known.get());
        }
        try {
            var off = call(agent, "off");
            if (off.answered(STATUS_OFF)) {
                // No agent answers an order so. Shells and Python do, when a program is broken, and
                // the same answer to the next call would be taken for "off".
                return new Result(
                        false, "%s rejected the command: %s".formatted(program, off.told()));
            }
            // Also after a failure: it may have taken longer than the agent waited.
            var status = call(agent, "status");
            if (!status.answered(STATUS_OFF)) {
                return new Result(
                        false,
                        "%s %s, then %s"
                                .formatted(
                                        program,
                                        off.answered(0)
                                                ? "accepted 'off'"
                                                : "failed: " + off.told(),
                                        status.told()));
            }
            var refusal = metadata.refusal(program, SHORT_LOOK);
            if (refusal.isPresent()) {
                return new Result(false, refusal.get());
            }
            return new Result(
                    true,
                    off.answered(0)
                            ? program + " powered the server off and confirmed it"
                            : "%s confirmed that the server is off after %s"
                                    .formatted(program, off.told()));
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

    static FenceAgentCall call(FenceAgentSettings agent, String action, Duration limit)
            throws IOException, InterruptedException {
        return FenceAgentCall.make(
                new ProcessBuilder(agent.program()).redirectErrorStream(true),
                agent.options(),
                action,
                limit);
    }
}
