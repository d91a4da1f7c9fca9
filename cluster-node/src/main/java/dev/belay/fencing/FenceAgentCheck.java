package dev.belay.fencing;

import dev.belay.config.FenceAgentSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Tests a fence agent, the external program that powers off a failed server. The test runs the
 * read-only {@code status} action, so that login problems are detected before the agent is needed.
 *
 * <p>An agent is tested only if it is bundled with Belay, or if it is a standard agent that
 * supports {@code status}. Testing a custom script is unsafe, because the script might ignore the
 * action and cut the power.
 */
public final class FenceAgentCheck {
    private static final int EXIT_POWERED_ON = 0;
    private static final int EXIT_POWERED_OFF = 2;

    /** Belay ships this agent in its {@code docker} directory. */
    private static final String BUNDLED_AGENT = "fence-container";

    private final FenceAgentMetadata metadataCache;

    public FenceAgentCheck() {
        this(new FenceAgentMetadata());
    }

    public FenceAgentCheck(FenceAgentMetadata metadataCache) {
        this.metadataCache = metadataCache;
    }

    /**
     * The result of a test.
     *
     * @param wasTested false if the agent cannot be tested safely
     * @param error why the agent is unusable, or empty if no problem was found
     */
    public record Result(boolean wasTested, boolean reportsPoweredOff, Optional<String> error) {
        private static final Result NOT_TESTED = new Result(false, false, Optional.empty());

        private static Result failure(String reason) {
            return new Result(true, false, Optional.of(reason));
        }
    }

    /**
     * Tests the agent. This method blocks. The agent may run twice, once to print its metadata and
     * once for the {@code status} action. The timeout applies to each run.
     */
    public Result test(FenceAgentSettings agent, Duration timeout) throws InterruptedException {
        var program = agent.program();
        try {
            if (!isBundled(program)) {
                if (!FenceAgentProgram.isStandardAgent(program)) {
                    return Result.NOT_TESTED;
                }
                var agentMetadata = metadataCache.fetch(program, timeout);
                var rejectionReason = metadataCache.cachedRejectionReason(program);
                if (rejectionReason.isPresent()) {
                    return Result.failure(rejectionReason.get());
                }
                if (agentMetadata.filter(info -> info.actions().contains("status")).isEmpty()) {
                    return Result.NOT_TESTED;
                }
            }
            var statusCall = FenceAgentProgram.call(agent, "status", timeout);
            return statusCall.hasExitStatus(EXIT_POWERED_ON)
                            || statusCall.hasExitStatus(EXIT_POWERED_OFF)
                    ? new Result(true, statusCall.hasExitStatus(EXIT_POWERED_OFF), Optional.empty())
                    : Result.failure("%s: %s".formatted(program, statusCall.describe()));
        } catch (IOException e) {
            return Result.failure("%s could not be run: %s".formatted(program, e.getMessage()));
        }
    }

    private static boolean isBundled(String program) {
        return program.endsWith("/" + BUNDLED_AGENT);
    }
}
