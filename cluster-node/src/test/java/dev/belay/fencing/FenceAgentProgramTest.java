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

/**
 * Tests the input that fence agent programs receive, and which results count as a confirmed
 * power-off. An agent's "status" action exits with code 2 if the server is off, and 0 if it is on.
 */
class FenceAgentProgramTest {
    private static final ServerName ALPHA = new ServerName("alpha");

    @TempDir
    @SuppressWarnings("NullAway.Init")
    Path directory;

    @Test
    void succeedsWhenStatusConfirmsPowerOff() throws Exception {
        var result =
                powerOffWithScript(
                        "case $action in off) exit 0;; status) exit 2;; esac",
                        Duration.ofSeconds(60));

        assertThat(result.poweredOff()).isTrue();
        assertThat(Files.readString(directory.resolve("input.log")))
                .contains("ip=10.0.0.9\n", "username=admin\n", "action=off\n", "action=status\n");
    }

    @Test
    void failsWhenServerIsStillOnAfterPowerOff() throws Exception {
        var result = powerOffWithScript("exit 0", Duration.ofSeconds(60));

        assertThat(result.poweredOff()).isFalse();
        assertThat(result.detail()).contains("accepted 'off'", "'status'", "status 0");
    }

    /**
     * A script with a syntax error also exits with code 2, which must not be mistaken for "off".
     */
    @Test
    void failsWhenEveryActionExitsWithCode2() throws Exception {
        var result = powerOffWithScript("echo 'Syntax error' >&2; exit 2", Duration.ofSeconds(60));

        assertThat(result.poweredOff()).isFalse();
        assertThat(result.detail()).contains("rejected", "Syntax error");
    }

    @Test
    void includesAgentOutputInFailure() throws Exception {
        var result = powerOffWithScript("echo 'Login failed' >&2; exit 1", Duration.ofSeconds(60));

        assertThat(result.poweredOff()).isFalse();
        assertThat(result.detail()).contains("status 1", "Login failed");
    }

    @Test
    void succeedsWhenOffActionFailsButStatusIsOff() throws Exception {
        var result =
                powerOffWithScript(
                        "case $action in off) echo 'Timed out'; exit 1;; status) exit 2;; esac",
                        Duration.ofSeconds(60));

        assertThat(result.poweredOff()).isTrue();
        assertThat(result.detail()).contains("confirmed", "Timed out");
    }

    /** Such an agent is assumed to cut off only storage, not power. */
    @Test
    void rejectsAgentWithoutRebootAction() throws Exception {
        var agent =
                agent(
                        writeScript(
                                        "fence_san",
                                        FakeFenceAgent.scriptWithActions("on", "off", "status"))
                                .toString(),
                        Duration.ofSeconds(60));

        var result = agent.powerOff(ALPHA).get(30, TimeUnit.SECONDS);

        assertThat(result.poweredOff()).isFalse();
        assertThat(result.detail()).contains("fence_san", "no 'reboot'");
    }

    /**
     * Belay decides from an agent's metadata output whether to trust the agent (safety rule 15), so
     * that output must never be lost.
     */
    @RepeatedTest(20)
    void capturesOutputOfAgentThatExitsImmediately() throws Exception {
        var call =
                FenceAgentCall.run(
                        new ProcessBuilder("echo", "output"),
                        Map.of(),
                        "metadata",
                        Duration.ofSeconds(60));

        assertThat(call.output().get(1, TimeUnit.MINUTES)).isEqualTo("output");
    }

    @Test
    void metadataTimeoutRejectsOnlyStandardAgent() throws Exception {
        var metadata = new FenceAgentMetadata();
        var timeout = Duration.ofMillis(50);
        var standardAgent = writeScript("fence_san", "exec sleep 600").toString();
        var customAgent = writeScript("exec sleep 600").toString();

        assertThat(metadata.rejectionReason(standardAgent, timeout).orElseThrow())
                .contains("did not print its metadata");
        assertThat(metadata.cachedRejectionReason(standardAgent)).as("the next call").isEmpty();
        assertThat(metadata.rejectionReason(customAgent, timeout)).isEmpty();
    }

    @Test
    void acceptsAgentThatCutsPower() throws Exception {
        var agent =
                agent(
                        writeScript(
                                        "fence_pdu",
                                        FakeFenceAgent.scriptWithActions("on", "off", "reboot"))
                                .toString(),
                        Duration.ofSeconds(60));

        assertThat(agent.powerOff(ALPHA).get(30, TimeUnit.SECONDS).poweredOff()).isTrue();
    }

    /**
     * The "off" action of fence_sbd only writes a message to a shared disk, and "status" reads that
     * message back. Neither proves that the server has stopped.
     */
    @Test
    void rejectsSbdAgentWithoutRunningIt() throws Exception {
        var agent =
                agent(
                        writeScript(
                                        "fence_sbd",
                                        FakeFenceAgent.scriptWithActions(
                                                "on", "off", "status", "reboot"))
                                .toString(),
                        Duration.ofSeconds(60));

        var result = agent.powerOff(ALPHA).get(30, TimeUnit.SECONDS);

        assertThat(result.poweredOff()).isFalse();
        assertThat(result.detail()).contains("fence_sbd", "only leaves a message");
        assertThat(directory.resolve("input.log")).doesNotExist();
    }

    @Test
    void killsAgentOnTimeout() throws Exception {
        var result = powerOffWithScript("sleep 600", Duration.ofSeconds(1));

        assertThat(result.poweredOff()).isFalse();
        assertThat(result.detail()).contains("'off' timed out");
    }

    @Test
    void killsAgentOnCancellation() throws Exception {
        var script =
                writeScript("echo $$ >\"%s\"; exec sleep 600".formatted(directory.resolve("pid")));
        var result = agent(script.toString(), Duration.ofSeconds(600)).powerOff(ALPHA);
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() -> Files.exists(directory.resolve("pid")) && !readPid().isEmpty());
        var process = ProcessHandle.of(Long.parseLong(readPid())).orElseThrow();

        result.cancel(true);

        process.onExit().get(30, TimeUnit.SECONDS);
        assertThat(process.isAlive()).isFalse();
    }

    private String readPid() throws IOException {
        return Files.readString(directory.resolve("pid")).strip();
    }

    @Test
    void reportsMissingProgram() throws Exception {
        var result =
                agent("/no/such/fence_agent", Duration.ofSeconds(1))
                        .powerOff(ALPHA)
                        .toCompletableFuture()
                        .get(30, TimeUnit.SECONDS);

        assertThat(result.poweredOff()).isFalse();
        assertThat(result.detail()).contains("/no/such/fence_agent", "could not be run");
    }

    @Test
    void handlesOnlyConfiguredServers() {
        var agent = agent("/bin/true", Duration.ofSeconds(1));

        assertThat(agent.isConfiguredFor(ALPHA)).isTrue();
        assertThat(agent.isConfiguredFor(new ServerName("bravo"))).isFalse();
    }

    private FenceAgent.Result powerOffWithScript(String body, Duration timeout) throws Exception {
        return agent(writeScript(body).toString(), timeout)
                .powerOff(ALPHA)
                .toCompletableFuture()
                .get(30, TimeUnit.SECONDS);
    }

    private Path writeScript(String body) throws IOException {
        return writeScript("test-agent", body);
    }

    private Path writeScript(String name, String body) throws IOException {
        return FakeFenceAgent.create(directory, name, body);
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
