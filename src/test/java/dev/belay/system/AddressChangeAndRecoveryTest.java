package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Changes the addresses of an encrypted cluster made by {@code belay init}, and then recovers it.
 */
@Tag("join")
class AddressChangeAndRecoveryTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "readdress", options -> options.withJoining(true).withEncryption(true));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);
    private final OfflineCommands commands = new OfflineCommands(lab);

    @Test
    void vmSurvivesNewAddressesRecoveryAndFailoverToNewServer() throws IOException {
        var guest = cluster.createVm("mir", TestVm.Disk.MIRRORED);
        awaitEvents("MirrorReached", 1);
        assertThat(guest.appendLineToDisk("first")).contains(1L);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> lab.nodes().stream().allMatch(this::isActiveVoter));

        changeAllAddresses();
        awaitEvents("NodeAddressChanged", 3);
        awaitEvents("MirrorReached", 2);
        cluster.awaitReachable(guest);
        assertThat(guest.appendLineToDisk("second")).contains(2L);

        // Without its mirror, the guest keeps running when quorum is lost.
        var survivor = cluster.serverOf("mir");
        long soloCount = countEvents("SoloReached");
        lab.cutPower(cluster.otherServer(survivor));
        awaitEvents("SoloReached", soloCount + 1);
        cluster.createVm("paused", TestVm.Disk.SHARED);
        lab.cutPower("witness");
        lab.crashWithoutRestart(survivor);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> lab.unpausedQemuProcesses("paused").isEmpty());
        assertThat(guest.appendLineToDisk("third")).contains(3L);
        commands.recover(survivor, "mir", "paused");

        lab.start("witness");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> Files.exists(lab.dataDirectory("witness").resolve("given-up")));
        lab.cutPower("witness");
        long mirrorCount = countEvents("MirrorReached");
        var newServers = List.of(lab.addServer(), lab.addServer());
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> newServers.stream().allMatch(this::isActiveVoter));
        lab.awaitReady(ClusterDriver.TIMEOUT);
        lab.post("/api/v1/vms/mir/start");
        awaitEvents("MirrorReached", mirrorCount + 1);
        lab.cutPower(survivor);
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(3);
    }

    private void changeAllAddresses() throws IOException {
        lab.nodes().reversed().forEach(lab::cutPower);
        var stateFile = lab.directory().resolve("lab.json");
        var arguments = new StringBuilder("set-address --yes");
        for (var node : lab.nodes()) {
            var oldAddress = lab.clusterAddress(node);
            var newAddress = oldAddress.replaceFirst("\\d+$", "1$0");
            Files.writeString(
                    stateFile,
                    Files.readString(stateFile).replace(oldAddress + '"', newAddress + '"'));
            arguments.append(" %s=%s".formatted(node, newAddress));
        }
        for (var node : lab.nodes()) {
            lab.start(node);
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() ->
                            lab.lastLogLines(node, 200)
                                    .toString()
                                    .contains("belay cluster set-address"));
            lab.killProcesses(node);
            commands.run(node, 0, arguments.toString());
        }
        lab.nodes().forEach(lab::start);
        lab.awaitReady(ClusterDriver.TIMEOUT);
    }

    /** A voter writes its own freshness counter only once it is in the Raft configuration. */
    private boolean isActiveVoter(String node) {
        try (var files = Files.walk(lab.dataDirectory(node).resolve("journal"), 2)) {
            var names = files.map(file -> file.toFile().getName()).toList();
            return names.contains("voters-ages") && !names.contains("begins-anew");
        } catch (IOException | UncheckedIOException _) {
            return false;
        }
    }

    private void awaitEvents(String type, long count) {
        await().atMost(ClusterDriver.TIMEOUT).until(() -> countEvents(type) >= count);
    }

    private long countEvents(String type) {
        return lab.get("/api/v1/events?from=1&max=1000").stream()
                .flatMap(events -> events.findValuesAsString("type").stream())
                .filter(type::equals)
                .count();
    }
}
