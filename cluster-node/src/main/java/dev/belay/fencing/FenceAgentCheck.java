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
    private static final int ON = 0;
    private static final int OFF = 2;

    /** In the folder docker of Belay's package. */
    private static final String BELAYS = "fence-container";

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
     * @param asked whether it was
     * @param off whether it says that the server is off
     * @param trouble why it would be of no use; empty: it works, as far as that is known
     */
    public record Seen(boolean asked, boolean off, Optional<String> trouble) {
        private static final Seen NOTHING = new Seen(false, false, Optional.empty());

        private static Seen trouble(String why) {
            return new Seen(true, false, Optional.of(why));
        }
    }

    /**
     * @param limit for each call of the program
     */
    public Seen at(FenceAgentSettings agent, Duration limit) throws InterruptedException {
        var program = agent.program();
        try {
            if (!isBelays(program)) {
                if (!FenceAgentProgram.isStandard(program)) {
                    return Seen.NOTHING;
                }
                var said = metadata.ask(program, limit);
                var refusal = metadata.knownRefusal(program);
                if (refusal.isPresent()) {
                    return Seen.trouble(refusal.get());
                }
                if (said.filter(known -> known.actions().contains("status")).isEmpty()) {
                    return Seen.NOTHING;
                }
            }
            var status = FenceAgentProgram.call(agent, "status", limit);
            return status.answered(ON) || status.answered(OFF)
                    ? new Seen(true, status.answered(OFF), Optional.empty())
                    : Seen.trouble("%s: %s".formatted(program, status.told()));
        } catch (IOException e) {
            return Seen.trouble("%s could not be run: %s".formatted(program, e.getMessage()));
        }
    }

    private static boolean isBelays(String program) {
        return program.endsWith("/" + BELAYS);
    }
}
