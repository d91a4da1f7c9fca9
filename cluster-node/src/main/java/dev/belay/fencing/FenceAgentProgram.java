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
 * Powers off servers by running external programs that follow the ClusterLabs fence agent
 * convention. A server counts as powered off only if the {@code off} action was run and the {@code
 * status} action then exited with code 2 (safety rule 15).
 */
public final class FenceAgentProgram implements FenceAgent {
    private static final int EXIT_POWERED_OFF = 2;

    /**
     * The name prefix of standard agents, which all support the {@code metadata} action. A custom
     * script might ignore the action argument and always cut the power. A program without this
     * prefix is therefore asked for its metadata only after the server is off.
     */
    private static final String STANDARD_PREFIX = "fence_";

    /**
     * Printing metadata is quick. The timeout is short because a custom program without the {@code
     * metadata} action may hang.
     */
    private static final Duration METADATA_TIMEOUT = Duration.ofSeconds(5);

    private final Map<ServerName, FenceAgentSettings> agents;

    /** Rejects programs whose metadata shows that they are unsuitable for power fencing. */
    private final FenceAgentMetadata metadataCheck;

    private final FenceAgentLock lock;

    /**
     * The servers that were known to be running when their agent reported "off". Such an agent
     * controls the wrong machine.
     */
    private final Set<ServerName> serversWithMisconfiguredAgent = ConcurrentHashMap.newKeySet();

    public FenceAgentProgram(
            Map<ServerName, FenceAgentSettings> agents,
            FenceAgentMetadata metadataCheck,
            FenceAgentLock lock) {
        this.agents = Map.copyOf(agents);
        this.metadataCheck = metadataCheck;
        this.lock = lock;
    }

    static boolean isStandardAgent(String program) {
        return program.startsWith(STANDARD_PREFIX, program.lastIndexOf('/') + 1);
    }

    @Override
    public boolean isConfiguredFor(ServerName server) {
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

    void setAgentTargetsWrongMachine(ServerName server, boolean targetsWrongMachine) {
        if (targetsWrongMachine) {
            serversWithMisconfiguredAgent.add(server);
        } else {
            serversWithMisconfiguredAgent.remove(server);
        }
    }

    private Result powerOffAndConfirm(FenceAgentSettings agent) {
        var program = agent.program();
        var cachedRejection = metadataCheck.cachedRejectionReason(program);
        if (cachedRejection.isPresent()) {
            return new Result(false, cachedRejection.get());
        }
        try {
            var offCall = call(agent, "off");
            if (offCall.hasExitStatus(EXIT_POWERED_OFF)) {
                // A working agent never exits with 2 for "off", but a broken shell or Python script
                // does. Such a script would also exit with 2 for "status", which would be misread
                // as "powered off".
                return new Result(
                        false,
                        "%s rejected the command: %s".formatted(program, offCall.describe()));
            }
            // Query the status even if "off" failed. The server may have powered off after the
            // agent timed out.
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
            var rejection = metadataCheck.rejectionReason(program, METADATA_TIMEOUT);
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
