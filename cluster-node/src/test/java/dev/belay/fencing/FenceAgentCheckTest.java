package dev.belay.fencing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.config.FenceAgentSettings;
import dev.belay.fencing.FenceAgentCheck.Result;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the health check of fence agents, which must never change a server's power state. An
 * agent's status action exits with 0 if the server is on, 2 if it is off, and 1 on error.
 */
class FenceAgentCheckTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");

    @TempDir private Path directory;

    private FenceAgentSettings fakeAgent(String name, String script) throws IOException {
        return new FenceAgentSettings(
                FakeFenceAgent.create(directory, name, script).toString(),
                TIMEOUT,
                Map.of("ip", "10.0.0.9"));
    }

    private List<String> invokedActions() throws IOException {
        return Files.readAllLines(directory.resolve("input.log")).stream()
                .filter(line -> line.startsWith("action="))
                .toList();
    }

    private static String standardAgentScript(String statusCommand) {
        return FakeFenceAgent.scriptWithActions("on", "off", "reboot", "status")
                .replace("exit 2", statusCommand);
    }

    @Test
    void invokesOnlyMetadataAndStatusActions() throws Exception {
        var agent = fakeAgent("fence_test", standardAgentScript("exit 0"));

        assertThat(new FenceAgentCheck().test(agent, TIMEOUT).error()).isEmpty();
        assertThat(invokedActions()).containsExactly("action=metadata", "action=status");
    }

    @Test
    void reportsLoginFailure() throws Exception {
        var agent = fakeAgent("fence_test", standardAgentScript("echo 'Login failed'; exit 1"));

        assertThat(new FenceAgentCheck().test(agent, TIMEOUT).error())
                .hasValueSatisfying(
                        error -> assertThat(error).contains("fence_test", "Login failed"));
    }

    @Test
    void reportsMissingAndStorageOnlyAgents() throws Exception {
        var missingAgent = new FenceAgentSettings("/no/such/fence_agent", TIMEOUT, Map.of());
        var storageAgent =
                fakeAgent("fence_san", FakeFenceAgent.scriptWithActions("on", "off", "status"));

        assertThat(new FenceAgentCheck().test(missingAgent, TIMEOUT).error())
                .hasValueSatisfying(error -> assertThat(error).contains("could not be run"));
        assertThat(new FenceAgentCheck().test(storageAgent, TIMEOUT).error())
                .hasValueSatisfying(error -> assertThat(error).contains("no 'reboot'"));
        assertThat(invokedActions()).containsOnly("action=metadata");
    }

    /** A custom program might treat any unknown action as "off". */
    @Test
    void skipsStatusCheckForCustomPrograms() throws Exception {
        assertThat(new FenceAgentCheck().test(fakeAgent("custom", "exit 0"), TIMEOUT))
                .extracting(Result::wasTested)
                .isEqualTo(false);
        assertThat(directory.resolve("input.log")).doesNotExist();

        // A program that provides no metadata may not support the other standard actions either.
        assertThat(
                        new FenceAgentCheck()
                                .test(fakeAgent("fence_custom", "exit 0"), TIMEOUT)
                                .wasTested())
                .isFalse();
        assertThat(invokedActions()).containsExactly("action=metadata");
    }

    private FenceAgentMonitor newMonitor(FenceAgentSettings agent, FenceAgentLock lock) {
        return newMonitor(agent, lock, newAgentProgram(agent, lock));
    }

    private static FenceAgentProgram newAgentProgram(
            FenceAgentSettings agent, FenceAgentLock lock) {
        return new FenceAgentProgram(
                Map.of(ALPHA, agent, BRAVO, agent), new FenceAgentMetadata(), lock);
    }

    private FenceAgentMonitor newMonitor(
            FenceAgentSettings agent, FenceAgentLock lock, FenceAgentProgram agentProgram) {
        return new FenceAgentMonitor(
                new NodeDirectory(
                        ALPHA,
                        List.of(
                                new Node(ALPHA, Role.SERVER, "10.0.0.11", 7355, true, ""),
                                new Node(BRAVO, Role.SERVER, "10.0.0.12", 7355, true, ""))),
                Map.of(ALPHA, agent, BRAVO, agent),
                new FenceAgentCheck(),
                lock,
                agentProgram,
                _ -> true,
                new FenceAgentReport(directory));
    }

    @Test
    void distrustsAgentThatReportsLiveServerAsOff() throws Exception {
        var agent = fakeAgent("fence_test", standardAgentScript("exit 2"));

        var lock = new FenceAgentLock();
        var agentProgram = newAgentProgram(agent, lock);
        newMonitor(agent, lock, agentProgram).checkAll();

        // The server is known to be running. If the agent reports it as off, the agent is querying
        // the wrong machine.
        assertThat(agentProgram.powerOff(BRAVO).get(20, TimeUnit.SECONDS).poweredOff()).isFalse();
        assertThat(invokedActions()).doesNotContain("action=off");
        assertThat(new FenceAgentReport(directory).read().orElseThrow())
                .hasEntrySatisfying("bravo", error -> assertThat(error).contains("wrong machine"))
                // A node never powers off its own server, so it does not check that server's agent.
                .doesNotContainKey("alpha");
    }

    @Test
    void powerOffPreemptsRunningCheck() throws Exception {
        var lock = new FenceAgentLock();
        var agent = fakeAgent("fence_test", standardAgentScript("exec sleep 600"));
        var checkFinished = new CompletableFuture<Boolean>();
        Thread.ofPlatform()
                .daemon()
                .start(() -> {
                    try {
                        newMonitor(agent, lock).checkAll();
                        checkFinished.complete(true);
                    } catch (InterruptedException e) {
                        checkFinished.completeExceptionally(e);
                    }
                });
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() ->
                        Files.exists(directory.resolve("input.log"))
                                && invokedActions().contains("action=status"));

        lock.beginPowerOff();

        assertThat(checkFinished.get(20, TimeUnit.SECONDS)).isTrue();
        assertThat(lock.tryBeginCheck()).isFalse();
        lock.endPowerOff();
        assertThat(lock.tryBeginCheck()).isTrue();
        assertThat(new FenceAgentReport(directory).read().orElseThrow()).isEmpty();
    }
}
