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
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs {@code belay update} on one node at a time, first from the previous release to this build
 * and then back. Meanwhile, clients keep sending requests to three VMs, each named after its
 * protection level. {@code PackageTest} runs the same update on a single node with the real
 * package.
 */
@Tag("update")
class UpdateTest {
    @TempDir static Path directory;

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("updates", UpdateTest::installBelayOnEachNode);

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    private static LabOptions installBelayOnEachNode(LabOptions options) {
        return new Installations(directory)
                .install(options)
                .withSettings("belay.calm.cool-down = 1s");
    }

    @Test
    void updateAndRollbackCauseNoRebootOrBrokenConnection() throws IOException {
        cluster.finishUpdate(); // Start from the newest cluster version that the previous release
        // supports.
        var guests = new LinkedHashMap<String, GuestClient>();
        var bootIds = new LinkedHashMap<String, Optional<String>>();
        var steadyClients = new LinkedHashMap<String, SteadyClient>();
        for (var level : List.of("restart", "component", "system")) {
            var vm =
                    TestVm.of(level)
                            .withLevel(level)
                            .withDisk(TestVm.Disk.MIRRORED)
                            .withBootTimeout(ClusterDriver.TIMEOUT);
            var address = LAB.lab().createVm(vm).address();
            guests.put(level, new GuestClient(address, (int) ClusterDriver.TIMEOUT.toMillis()));
            steadyClients.put(level, new SteadyClient(address));
        }
        LAB.lab().awaitLockstep("system", ClusterDriver.TIMEOUT);
        guests.forEach((level, guest) -> bootIds.put(level, guest.bootId()));

        var outputs = new ArrayList<String>();
        for (var args : List.of(List.<String>of(), List.of("--back"))) {
            for (var node : LAB.lab().nodes()) {
                steadyClients.values().forEach(SteadyClient::resetLongestWait);
                outputs.add(updateNode(node, args));
                printWaitsAndAssertClusterReady(node, args, steadyClients);
            }
        }

        LAB.lab().awaitLockstep("system", ClusterDriver.TIMEOUT);
        assertThat(outputs.get(0)).contains("alpha restarted with 0.5.0", "1 of 3 nodes");
        assertThat(outputs.get(2)).contains("All nodes have 0.5.0", "final in ten minutes");
        assertThat(outputs.get(5)).contains("witness restarted with 0.4.0");
        assertThat(String.join("", outputs)).contains("system is back in sync");
        guests.forEach((level, guest) ->
                assertThat(guest.bootId())
                        .as("boot ID of %s", level)
                        .isEqualTo(bootIds.get(level)));
        steadyClients.forEach((level, client) ->
                assertThat(client.stats())
                        .as("client statistics of %s", level)
                        .matches(SteadyClient.Stats::isErrorFree));
        steadyClients.values().forEach(SteadyClient::close);
    }

    private String updateNode(String node, List<String> args) throws IOException {
        var words = Stream.concat(Stream.of("update"), args.stream()).toList();
        return Script.run(new Installations(directory).belay(LAB.lab(), node, words));
    }

    private void printWaitsAndAssertClusterReady(
            String node, List<String> args, Map<String, SteadyClient> steadyClients) {
        steadyClients.forEach((level, client) ->
                System.out.printf(
                        "longest wait at level %s while %s was updated %s: %d ms%n",
                        level, node, args, client.awaitMoreReplies().longestWait().toMillis()));
        assertThat(cluster.lab().status().isReady()).isTrue();
    }
}
