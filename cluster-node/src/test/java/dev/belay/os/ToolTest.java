package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.ProcessBuilder.Redirect;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ToolTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final List<String> ENDLESS_COMMAND = List.of("tail", "-f", "/dev/null");

    @Test
    void passesInputAndEnvironmentAndMergesStdoutWithStderr() throws Exception {
        var tool = Tool.of(List.of("sh", "-c", "cat; echo $NAME >&2; exit 3"));
        var input = "ü".repeat(100_000);
        assertThat(
                        tool.withInput(input)
                                .withEnvironment(Map.of("NAME", "web"))
                                .start()
                                .awaitResult())
                .isEqualTo(new Tool.Result(3, input + "web\n"));
    }

    @Test
    void discardedStderrIsNotInOutput() throws Exception {
        var tool =
                Tool.of(List.of("sh", "-c", "echo out; echo err >&2"))
                        .withRedirects(Redirect.INHERIT, Redirect.PIPE, Redirect.DISCARD);
        assertThat(tool.start().awaitResult().output()).isEqualTo("out\n");
    }

    @Test
    void limitsOutputSizeOnlyWhenRunWithTimeout() {
        var command = List.of("head", "-c", "5000000", "/dev/zero");
        assertThat(Tool.run(TIMEOUT, command).status()).isPositive();
        assertThat(Tool.of(command).run().status()).isZero();
    }

    @Test
    void reportsTimeout() {
        assertThat(Tool.run(Duration.ofMillis(1), ENDLESS_COMMAND))
                .isEqualTo(new Tool.Result(-1, "tail timed out after 1 ms"));
    }

    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void timesOutWhenProgramDoesNotReadLargeInput() throws Exception {
        var process = Tool.of(ENDLESS_COMMAND).withInput("x".repeat(2_000_000)).start();
        assertThat(process.awaitExitOrKill(Duration.ofMillis(1), "tail"))
                .isEqualTo(new Tool.Result(-1, "tail timed out after 1 ms"));
    }

    @Test
    void reportsMissingProgram() {
        var command = List.of("/missing");
        assertThat(Tool.run(TIMEOUT, command).output()).startsWith("cannot run /missing: ");
        assertThat(Tool.of(command).run().output()).startsWith("cannot run /missing: ");
    }

    @Test
    void interruptCancelsProgramAndKeepsInterruptFlag() {
        Thread.currentThread().interrupt();
        var outputs =
                List.of(
                        Tool.run(TIMEOUT, ENDLESS_COMMAND).output(),
                        Tool.of(ENDLESS_COMMAND).run().output());
        assertThat(Thread.interrupted()).isTrue();
        assertThat(outputs).containsExactly("tail was interrupted", "it was canceled");
    }
}
