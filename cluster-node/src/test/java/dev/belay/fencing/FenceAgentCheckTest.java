package dev.belay.fencing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.config.FenceAgentSettings;
import dev.belay.fencing.FenceAgentCheck.Seen;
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

/** Fence agents are looked at before one is needed, and nothing is switched by that. */
class FenceAgentCheckTest {
    private static final Duration LIMIT = Duration.ofSeconds(20);
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");

    @TempDir private Path folder;

    private FenceAgentSettings agent(String name, String body) throws IOException {
        return new FenceAgentSettings(
                AgentScript.in(folder, name, body).toString(), LIMIT, Map.of("ip", "10.0.0.9"));
    }

    private List<String> actions() throws IOException {
        return Files.readAllLines(folder.resolve("told")).stream()
                .filter(line -> line.startsWith("action="))
                .toList();
    }

    private static String standard(String status) {
        return AgentScript.with("on", "off", "reboot", "status").replace("exit 2", status);
    }

    @Test
    void onlyItsStatusIsAsked() throws Exception {
        var agent = agent("fence_it", standard("exit 0"));

        assertThat(new FenceAgentCheck().at(agent, LIMIT).trouble()).isEmpty();
        assertThat(actions()).containsExactly("action=metadata", "action=status");
    }

    @Test
    void anAgentThatCannotLogInIsTold() throws Exception {
        var agent = agent("fence_it", standard("echo 'Login failed'; exit 1"));

        assertThat(new FenceAgentCheck().at(agent, LIMIT).trouble())
                .hasValueSatisfying(why -> assertThat(why).contains("fence_it", "Login failed"));
    }

    @Test
    void anAgentThatIsMissingOrCutsOnlyStorageIsTold() throws Exception {
        var missing = new FenceAgentSettings("/no/such/fence_agent", LIMIT, Map.of());
        var storage = agent("fence_san", AgentScript.with("on", "off", "status"));

        assertThat(new FenceAgentCheck().at(missing, LIMIT).trouble())
                .hasValueSatisfying(why -> assertThat(why).contains("could not be run"));
        assertThat(new FenceAgentCheck().at(storage, LIMIT).trouble())
                .hasValueSatisfying(why -> assertThat(why).contains("no 'reboot'"));
        assertThat(actions()).containsOnly("action=metadata");
    }

    /** It may take every word that it does not know for "off". */
    @Test
    void aPersonsOwnProgramIsNotCalledBeforeItIsNeeded() throws Exception {
        assertThat(new FenceAgentCheck().at(agent("own", "exit 0"), LIMIT))
                .extracting(Seen::asked)
                .isEqualTo(false);
        assertThat(folder.resolve("told")).doesNotExist();

        // Who has no metadata may not know the other words either.
        assertThat(new FenceAgentCheck().at(agent("fence_own", "exit 0"), LIMIT).asked()).isFalse();
        assertThat(actions()).containsExactly("action=metadata");
    }

    private FenceAgentMonitor watch(FenceAgentSettings agent, FenceAgentLock turns) {
        return watch(agent, turns, program(agent, turns));
    }

    private static FenceAgentProgram program(FenceAgentSettings agent, FenceAgentLock turns) {
        return new FenceAgentProgram(
                Map.of(ALPHA, agent, BRAVO, agent), new FenceAgentMetadata(), turns);
    }

    private FenceAgentMonitor watch(
            FenceAgentSettings agent, FenceAgentLock turns, FenceAgentProgram orders) {
        return new FenceAgentMonitor(
                new NodeDirectory(
                        ALPHA,
                        List.of(
                                new Node(ALPHA, Role.SERVER, "10.0.0.11", 7355, true, ""),
                                new Node(BRAVO, Role.SERVER, "10.0.0.12", 7355, true, ""))),
                Map.of(ALPHA, agent, BRAVO, agent),
                new FenceAgentCheck(),
                turns,
                orders,
                _ -> true,
                new FenceAgentReport(folder));
    }

    @Test
    void anAgentThatCallsAServerOffWhichAnswersIsForAnotherOne() throws Exception {
        var agent = agent("fence_it", standard("exit 2"));

        var turns = new FenceAgentLock();
        var orders = program(agent, turns);
        watch(agent, turns, orders).lookAtAll();

        // Switching that one off would prove nothing.
        assertThat(orders.off(BRAVO).get(20, TimeUnit.SECONDS).off()).isFalse();
        assertThat(actions()).doesNotContain("action=off");
        assertThat(new FenceAgentReport(folder).read().orElseThrow())
                .hasEntrySatisfying("bravo", why -> assertThat(why).contains("wrong machine"))
                // A node never switches off its own server.
                .doesNotContainKey("alpha");
    }

    @Test
    void aLookMakesWayForAnOrder() throws Exception {
        var turns = new FenceAgentLock();
        var agent = agent("fence_it", standard("exec sleep 600"));
        var looked = new CompletableFuture<Boolean>();
        Thread.ofPlatform()
                .daemon()
                .start(() -> {
                    try {
                        watch(agent, turns).lookAtAll();
                        looked.complete(true);
                    } catch (InterruptedException e) {
                        looked.completeExceptionally(e);
                    }
                });
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() ->
                        Files.exists(folder.resolve("told"))
                                && actions().contains("action=status"));

        turns.beginOrder();

        assertThat(looked.get(20, TimeUnit.SECONDS)).isTrue();
        assertThat(turns.mayLook()).isFalse();
        turns.endOrder();
        assertThat(turns.mayLook()).isTrue();
        assertThat(new FenceAgentReport(folder).read().orElseThrow()).isEmpty();
    }
}
