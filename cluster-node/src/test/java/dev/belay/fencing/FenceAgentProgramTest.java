package dev.belay.fencing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.config.FenceAgentSettings;
import dev.belay.model.ServerName;
import dev.belay.server.FenceAgent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Programs of the fence-agents kind: what they are told, and what counts as off. */
class FenceAgentProgramTest {
    private static final ServerName ALPHA = new ServerName("alpha");

    @TempDir
    @SuppressWarnings("NullAway.Init")
    Path folder;

    @Test
    void anAgentThatSwitchesOffAndThenSeesOffIsBelieved() throws Exception {
        var result =
                run("case $action in off) exit 0;; status) exit 2;; esac", Duration.ofSeconds(60));

        assertThat(result.off()).isTrue();
        assertThat(Files.readString(folder.resolve("told")))
                .contains("ip=10.0.0.9\n", "username=admin\n", "action=off\n", "action=status\n");
    }

    @Test
    void anAgentThatSaysOffWhileTheServerIsOnIsNotBelieved() throws Exception {
        var result = run("exit 0", Duration.ofSeconds(60));

        assertThat(result.off()).isFalse();
        assertThat(result.detail()).contains("accepted 'off'", "'status'", "status 0");
    }

    /** A shell that cannot read it ends so, whatever it is asked. */
    @Test
    void aBrokenProgramIsNotBelieved() throws Exception {
        var result = run("echo 'Syntax error' >&2; exit 2", Duration.ofSeconds(60));

        assertThat(result.off()).isFalse();
        assertThat(result.detail()).contains("rejected", "Syntax error");
    }

    @Test
    void anAgentThatFailsSaysWhy() throws Exception {
        var result = run("echo 'Login failed' >&2; exit 1", Duration.ofSeconds(60));

        assertThat(result.off()).isFalse();
        assertThat(result.detail()).contains("status 1", "Login failed");
    }

    @Test
    void aServerThatIsOffAfterAllIsBelievedToBe() throws Exception {
        var result =
                run(
                        "case $action in off) echo 'Timed out'; exit 1;; status) exit 2;; esac",
                        Duration.ofSeconds(60));

        assertThat(result.off()).isTrue();
        assertThat(result.detail()).contains("confirmed", "Timed out");
    }

    @Test
    void anAgentThatCutsOnlyStorageIsNotBelieved() throws Exception {
        var agents =
                agent(
                        script("fence_san", AgentScript.with("on", "off", "status")).toString(),
                        Duration.ofSeconds(60));

        var result = agents.off(ALPHA).get(30, TimeUnit.SECONDS);

        assertThat(result.off()).isFalse();
        assertThat(result.detail()).contains("fence_san", "no 'reboot'");
    }

    /** What it says decides whether it is believed (safety.md 15), however soon it has ended. */
    @RepeatedTest(20)
    void whatAnAgentSaidIsHeardAfterItHasEnded() throws Exception {
        var call =
                FenceAgentCall.make(
                        new ProcessBuilder("echo", "words"),
                        Map.of(),
                        "metadata",
                        Duration.ofSeconds(60));

        assertThat(call.words().get(1, TimeUnit.MINUTES)).isEqualTo("words");
    }

    @Test
    void anAgentThatCutsThePowerIsBelieved() throws Exception {
        var agents =
                agent(
                        script("fence_pdu", AgentScript.with("on", "off", "reboot")).toString(),
                        Duration.ofSeconds(60));

        assertThat(agents.off(ALPHA).get(30, TimeUnit.SECONDS).off()).isTrue();
    }

    /** Its status reads back the message that its off has left, whoever has read that. */
    @Test
    void anAgentThatOnlyLeavesAMessageIsNotEvenCalled() throws Exception {
        var agents =
                agent(
                        script("fence_sbd", AgentScript.with("on", "off", "status", "reboot"))
                                .toString(),
                        Duration.ofSeconds(60));

        var result = agents.off(ALPHA).get(30, TimeUnit.SECONDS);

        assertThat(result.off()).isFalse();
        assertThat(result.detail()).contains("fence_sbd", "only leaves a message");
        assertThat(folder.resolve("told")).doesNotExist();
    }

    @Test
    void anAgentThatHangsIsKilled() throws Exception {
        var result = run("sleep 600", Duration.ofSeconds(1));

        assertThat(result.off()).isFalse();
        assertThat(result.detail()).contains("'off' timed out");
    }

    @Test
    void anAgentThatIsCalledOffIsKilledBeforeItActs() throws Exception {
        var script = script("echo $$ >\"%s\"; exec sleep 600".formatted(folder.resolve("pid")));
        var result = agent(script.toString(), Duration.ofSeconds(600)).off(ALPHA);
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() -> Files.exists(folder.resolve("pid")) && !pid().isEmpty());
        var process = ProcessHandle.of(Long.parseLong(pid())).orElseThrow();

        result.cancel(true);

        process.onExit().get(30, TimeUnit.SECONDS);
        assertThat(process.isAlive()).isFalse();
    }

    private String pid() throws IOException {
        return Files.readString(folder.resolve("pid")).strip();
    }

    @Test
    void aMissingProgramIsNamed() throws Exception {
        var result =
                agent("/no/such/fence_agent", Duration.ofSeconds(1))
                        .off(ALPHA)
                        .toCompletableFuture()
                        .get(30, TimeUnit.SECONDS);

        assertThat(result.off()).isFalse();
        assertThat(result.detail()).contains("/no/such/fence_agent", "could not be run");
    }

    @Test
    void onlyConfiguredServersHaveOne() {
        var agents = agent("/bin/true", Duration.ofSeconds(1));

        assertThat(agents.handles(ALPHA)).isTrue();
        assertThat(agents.handles(new ServerName("bravo"))).isFalse();
    }

    private FenceAgent.Result run(String body, Duration timeout) throws Exception {
        return agent(script(body).toString(), timeout)
                .off(ALPHA)
                .toCompletableFuture()
                .get(30, TimeUnit.SECONDS);
    }

    private Path script(String body) throws IOException {
        return script("test-agent", body);
    }

    private Path script(String name, String body) throws IOException {
        return AgentScript.in(folder, name, body);
    }

    private static FenceAgentProgram agent(String program, Duration timeout) {
        return new FenceAgentProgram(
                Map.of(
                        ALPHA,
                        new FenceAgentSettings(
                                program, timeout, Map.of("ip", "10.0.0.9", "username", "admin"))),
                new FenceAgentMetadata(),
                new FenceAgentLock());
    }
}
