package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The options for waiting until a VM reaches the requested state. Without {@code --wait}, all
 * methods immediately return {@code initialResponse}, the API's response to the command itself.
 */
final class WaitOptions {
    static final Set<String> STOPPED_STATES = Set.of("Stopped");

    private static final int DEFAULT_TIMEOUT_SECONDS = 120;

    @Option(names = "--wait", description = "Wait for completion and print progress to stderr")
    boolean wait;

    @Option(
            names = "--timeout",
            paramLabel = "<seconds>",
            converter = Durations.SecondsConverter.class,
            description =
                    "Maximum time to wait. Default: "
                            + DEFAULT_TIMEOUT_SECONDS
                            + ", extended to cover copying disks or memory, and the guest's shutdown timeout")
    @Nullable Integer timeoutSeconds;

    private int defaultTimeoutSeconds = DEFAULT_TIMEOUT_SECONDS;

    Response awaitStopped(Session session, String vmName, Response initialResponse)
            throws InterruptedException {
        return awaitStateAfterShutdown(STOPPED_STATES, session, vmName, initialResponse);
    }

    /**
     * The default timeout exceeds the VM's shutdown timeout, to leave time for killing a guest that
     * does not shut down.
     */
    Response awaitStateAfterShutdown(
            Set<String> states, Session session, String vmName, Response initialResponse)
            throws InterruptedException {
        defaultTimeoutSeconds =
                Math.max(
                        DEFAULT_TIMEOUT_SECONDS,
                        initialResponse.body().path("shutdownSeconds").asInt(0) + 30);
        return awaitState(states, session, vmName, initialResponse);
    }

    Response awaitState(
            Set<String> states, Session session, String vmName, Response initialResponse)
            throws InterruptedException {
        return awaitState(states, _ -> true, session, vmName, initialResponse);
    }

    Response awaitState(
            Set<String> states,
            Predicate<Response> condition,
            Session session,
            String vmName,
            Response initialResponse)
            throws InterruptedException {
        return wait
                ? new VmProgress(
                                session,
                                vmName,
                                new WaitLimit(timeoutSeconds, defaultTimeoutSeconds))
                        .awaitState(states, condition)
                : initialResponse;
    }
}
