package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Watches a VM until it is in a wished state, and tells each change on stderr. */
record VmProgress(Session session, String name, WaitLimit limit) {
    private static final Duration PAUSE = Duration.ofMillis(250);
    private static final Duration SIGN_OF_LIFE = Duration.ofSeconds(10);

    /**
     * @param also what must be true of the VM, too
     */
    Answer until(Set<String> states, Predicate<Answer> also) throws InterruptedException {
        var start = TimeMark.now();
        var told = "";
        var toldAt = Duration.ZERO;
        while (true) {
            var answer = session.client().find(ApiPaths.vm(name)).orElseThrow(this::deleted);
            var vm = VmStatus.of(answer.body());
            var now = vm.state();
            var explanation = (answer.current() ? "" : "(not current) ") + vm.explanation();
            // An answer that is not current may be out of date.
            if (states.contains(now) && also.test(answer) && answer.current()) {
                return answer;
            }
            var elapsed = start.elapsed();
            boolean isCopying = answer.body().hasNonNull("transfer");
            // The figures of a copy change with every poll.
            var wording = isCopying ? explanation.replaceAll("[0-9.]+", "") : explanation;
            boolean isNews = !wording.equals(told);
            if (isNews || elapsed.minus(toldAt).compareTo(SIGN_OF_LIFE) >= 0) {
                told = wording;
                toldAt = elapsed;
                var detail = isNews || isCopying ? ". " + explanation : ", still waiting";
                session.report(elapsed, name + ": " + now + detail);
            }
            if (limit.isExceeded(elapsed, isCopying)) {
                long seconds = limit.seconds();
                throw new CliException(
                        "VM '%s' did not reach state %s within %d s. Its state is %s: %s"
                                .formatted(name, wished(states), seconds, now, explanation),
                        "The request remains in effect. To check progress: belay vm show " + name);
            }
            Thread.sleep(PAUSE);
        }
    }

    /** The one of these states that people wish for by name. */
    private static String wished(Set<String> states) {
        return Stream.of("Running", "Lockstep", "Stopped")
                .filter(states::contains)
                .findFirst()
                .orElseThrow();
    }

    private CliException deleted() {
        return new CliException(
                "VM '%s' no longer exists.".formatted(name), "To see who deleted it: belay events");
    }
}
