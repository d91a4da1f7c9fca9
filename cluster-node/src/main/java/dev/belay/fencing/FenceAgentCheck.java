package dev.belay.fencing;

import dev.belay.config.FenceAgentSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Asks a fence agent for the {@code status} of its server, to find out before one dies whether it
 * logs in there. That switches nothing. So only programs are asked of which that is known: those
 * that say by themselves that they have this action, and Belay's own.
 */
public final class FenceAgentCheck {
    private static final int EXIT_POWERED_ON = 0;
    private static final int EXIT_POWERED_OFF = 2;

    /** In the folder docker of Belay's package. */
    private static final String BUNDLED_AGENT = "fence-container";

    private final FenceAgentMetadata metadata;

    public FenceAgentCheck() {
        this(new FenceAgentMetadata());
    }

    public FenceAgentCheck(FenceAgentMetadata metadata) {
        this.metadata = metadata;
    }

    /**
     * What an agent answered, or would answer if it is not asked.
     *
     * @param wasTested whether it was
     * @param reportsOff whether it says that the server is off
     * @param error why it would be of no use; empty: it works, as far as that is known
     */
    public record Result(boolean wasTested, boolean reportsOff, Optional<String> error) {
        private static final Result NOT_TESTED = new Result(false, false, Optional.empty());

        private static Result failure(String reason) {
            return new Result(true, false, Optional.of(reason));
        }
    }

    /**
     * @param timeout for each call of the program
     */
    public Result test(FenceAgentSettings agent, Duration timeout) throws InterruptedException {
        var program = agent.program();
        try {
            if (!isBundled(program)) {
                if (!FenceAgentProgram.isStandard(program)) {
                    return Result.NOT_TESTED;
                }
                var descriptor = metadata.fetch(program, timeout);
                var rejectionReason = metadata.cachedRejectionReason(program);
                if (rejectionReason.isPresent()) {
                    return Result.failure(rejectionReason.get());
                }
                if (descriptor.filter(agentInfo -> agentInfo.actions().contains("status")).isEmpty()) {
                    return Result.NOT_TESTED;
                }
            }
            var statusCall = FenceAgentProgram.call(agent, "status", timeout);
            return statusCall.hasExitStatus(EXIT_POWERED_ON) || statusCall.hasExitStatus(EXIT_POWERED_OFF)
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
