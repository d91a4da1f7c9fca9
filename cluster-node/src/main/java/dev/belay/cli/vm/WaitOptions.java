package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Whether to wait until a VM reaches the requested state, and how long. */
final class WaitOptions {
    static final Set<String> STOPPED = Set.of("Stopped");

    private static final int USUAL = 120;

    @Option(names = "--wait", description = "Wait for completion and print progress to stderr")
    boolean wait;

    @Option(
            names = "--timeout",
            paramLabel = "<seconds>",
            converter = Durations.Seconds.class,
            description =
                    "Maximum time to wait. Default: "
                            + USUAL
                            + ", extended to cover copying disks or memory, and the guest's shutdown timeout")
    @Nullable Integer seconds;

    private int defaultSeconds = USUAL;

    /**
     * Waits until the VM is stopped. If the user set no limit, that is as long as the guest may
     * take, and a while for it to be killed.
     */
    Answer untilStopped(Session session, String name, Answer answer) throws InterruptedException {
        return afterShutdown(STOPPED, session, name, answer);
    }

    Answer afterShutdown(Set<String> states, Session session, String name, Answer answer)
            throws InterruptedException {
        defaultSeconds = Math.max(USUAL, answer.body().path("shutdownSeconds").asInt() + 30);
        return until(states, session, name, answer);
    }

    Answer until(Set<String> states, Session session, String name, Answer answer)
            throws InterruptedException {
        return until(states, _ -> true, session, name, answer);
    }

    Answer until(
            Set<String> states, Predicate<Answer> also, Session session, String name, Answer answer)
            throws InterruptedException {
        return wait
                ? new VmProgress(session, name, new WaitLimit(seconds, defaultSeconds))
                        .until(states, also)
                : answer;
    }
}
