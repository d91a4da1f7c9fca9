package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.LabOptions;
import dev.belay.lab.SteadyClient;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * {@code belay update} on one node after the other, from the last release to this build and back,
 * while clients use a VM of each level. {@code PackageTest} has the same with one node and the real
 * package.
 */
@Tag("update")
class UpdateTest {
    @TempDir static Path folder;

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("updates", UpdateTest::installed);

    private final Cluster cluster = new Cluster(LAB.lab());

    private static LabOptions installed(LabOptions options) {
        try {
            Script.run(
                    "env",
                    "JAVA_HOME=" + System.getProperty("java.home"),
                    "resources/installations.sh",
                    folder.toString(),
                    "alpha",
                    "bravo",
                    "witness");
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
        return options.withProgram(List.of(folder.resolve("node").toString()))
                .withSettings("belay.calm.cool-down = 1s");
    }

    @Test
    void noGuestRebootsAndNoConnectionBreaksOnTheWayThereAndBack() throws IOException {
        cluster.finishUpdate(); // to the newest version of the last release
        var guests = new LinkedHashMap<String, Guest>();
        var boots = new LinkedHashMap<String, Optional<String>>();
        var clients = new LinkedHashMap<String, SteadyClient>();
        for (var level : List.of("restart", "component", "system")) {
            var vm =
                    TestVm.of(level)
                            .withLevel(level)
                            .withDisk(TestVm.Disk.MIRRORED)
                            .withAwait(Cluster.PATIENCE);
            var address = LAB.lab().vm(vm).address();
            guests.put(level, new Guest(address, (int) Cluster.PATIENCE.toMillis()));
            clients.put(level, new SteadyClient(address));
        }
        LAB.lab().awaitLockstep("system", Cluster.PATIENCE);
        guests.forEach((level, guest) -> boots.put(level, guest.bootId()));

        var told = new ArrayList<String>();
        for (var words : List.of(List.<String>of(), List.of("--back"))) {
            for (var node : LAB.lab().nodes()) {
                clients.values().forEach(SteadyClient::forget);
                told.add(update(node, words));
                tellWaits(node, words, clients);
            }
        }

        assertThat(told.get(0)).contains("alpha restarted with 0.4.0", "1 of 3 nodes");
        assertThat(told.get(2)).contains("All nodes have 0.4.0", "final in ten minutes");
        assertThat(told.get(5)).contains("witness restarted with 0.3.0");
        assertThat(String.join("", told)).contains("system is back in sync");
        guests.forEach((level, guest) ->
                assertThat(guest.bootId()).as("boot of %s", level).isEqualTo(boots.get(level)));
        clients.forEach((level, client) ->
                assertThat(client.seen())
                        .as("what the client of %s saw", level)
                        .matches(SteadyClient.Seen::isFlawless));
        clients.values().forEach(SteadyClient::close);
    }

    /** As its operator does it, logged in there. */
    private String update(String node, List<String> words) throws IOException {
        var machine = LAB.lab().config(node).getParent();
        var command =
                new ArrayList<>(
                        List.of(
                                "ip",
                                "netns",
                                "exec",
                                LAB.lab().namespace(node),
                                "env",
                                "PATH=" + machine + ":" + System.getenv("PATH"),
                                folder.resolve(node).resolve("belay").toString(),
                                "update",
                                "--api",
                                LAB.lab().api(node).toString()));
        command.addAll(words);
        return Script.run(command.toArray(String[]::new));
    }

    private void tellWaits(String node, List<String> words, Map<String, SteadyClient> clients) {
        clients.forEach((level, client) ->
                System.out.printf(
                        "longest wait at level %s while %s was updated %s: %d ms%n",
                        level, node, words, client.seenSoon().longest().toMillis()));
        assertThat(cluster.lab().status().isReady()).isTrue();
    }
}
