package dev.belay.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.installed.RequiredClusterVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NodeSettingsTest {
    @TempDir private Path directory;

    private NodeSettings load(String extraSettings) throws IOException {
        var file = directory.resolve("node.conf");
        Files.writeString(
                file,
                """
                belay.node.name = alpha
                belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = server } ]
                %s
                """
                        .formatted(extraSettings));
        return NodeSettings.load(file);
    }

    @Test
    void defaultHeartbeatTimeoutIsBelowOneSecond() throws IOException {
        assertThat(load("").lockstepHeartbeatTimeout()).isLessThan(Duration.ofSeconds(1));
    }

    /** The setting {@code belay.lockstep.silence} is the heartbeat timeout. */
    @Test
    void limitsHeartbeatTimeoutToHalfTheLeaseDuration() throws IOException {
        assertThat(
                        load("belay.lease.duration = 6s, belay.lockstep.silence = 3s")
                                .lockstepHeartbeatTimeout())
                .isEqualTo(Duration.ofSeconds(3));
        assertThatThrownBy(() -> load("belay.lease.duration = 6s, belay.lockstep.silence = 3001ms"))
                .isInstanceOf(InvalidConfigException.class)
                .hasMessageContainingAll("belay.lockstep.silence", "3001 ms", "6000 ms");
    }

    @Test
    void maxConcurrentStartsIsConfigurableAndPositiveByDefault() throws IOException {
        assertThat(load("").maxConcurrentStarts()).isPositive();
        assertThat(load("belay.server.starts-at-once = 7").maxConcurrentStarts()).isEqualTo(7);
    }

    @Test
    void ringIsOnUnlessTurnedOff() throws IOException {
        assertThat(load("").qemu().storage().usesRing()).isTrue();
        assertThat(load("belay.storage.ring = off").qemu().storage().usesRing()).isFalse();
    }

    @Test
    void updateIsFinalOnceTheNodeHasRecordedClusterVersion5() throws IOException {
        var isFinal =
                load("belay.node.data-dir = \"%s\"".formatted(directory))
                        .qemu()
                        .storage()
                        .isUpdateFinal();
        var file = directory.resolve(RequiredClusterVersion.FILE_NAME);
        assertThat(isFinal.getAsBoolean()).isFalse();

        Files.writeString(file, new RequiredClusterVersion(4, "0.4.0").toFileContent());
        assertThat(isFinal.getAsBoolean()).isFalse();

        Files.writeString(file, new RequiredClusterVersion(5, "0.5.0").toFileContent());
        assertThat(isFinal.getAsBoolean()).isTrue();
    }

    @Test
    void readsUplinkOfEachBridge() throws IOException {
        assertThat(load("").uplinks()).isEmpty();
        assertThat(load("belay.uplinks { br0 = eth0, \"br.7\" = bond0.7 }").uplinks())
                .isEqualTo(Map.of("br0", "eth0", "br.7", "bond0.7"));
    }

    @Test
    void disksDirectoryDefaultsToDataDirectory() throws IOException {
        assertThat(load("belay.node.data-dir = /srv/node").disksDir())
                .isEqualTo(Path.of("/srv/node"));
        assertThat(load("belay.node.disks-dir = /srv/disks/").disksDir())
                .isEqualTo(Path.of("/srv/disks"));
        // A subdirectory of the data directory is allowed, because it may be a mount point.
        assertThat(load("belay.node.disks-dir = /var/lib/belay/disks").disksDir())
                .isEqualTo(Path.of("/var/lib/belay/disks"));
    }

    /** The node keeps its disk copies in the subdirectory "legs". */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "/var/lib/belay",
                "/var/lib/belay/x/..",
                "/var/lib",
                "/var/lib/belay/journal",
                "/var/lib/belay/journal/raft",
                "/var/lib/belay/legs",
                "disks"
            })
    void rejectsDisksDirectoryThatIsRelativeOrOverlapsNodeData(String disksDir) {
        assertThatThrownBy(() -> load("belay.node.disks-dir = \"" + disksDir + "\""))
                .isInstanceOf(InvalidConfigException.class)
                .hasMessageContainingAll("belay.node.disks-dir", "must be");
    }

    @Test
    void rejectsMoreThan100Nodes() {
        var nodes =
                IntStream.rangeClosed(1, 101)
                        .mapToObj(i ->
                                "{ name = node-%d, address = 10.0.0.%d, role = server, voter = %s }"
                                        .formatted(i, i, i <= 3))
                        .collect(Collectors.joining(", "));

        assertThatThrownBy(() -> load("belay.cluster.nodes = [" + nodes + "]"))
                .isInstanceOf(InvalidConfigException.class)
                .hasMessageContainingAll("at most 100 nodes", "101 are listed");
    }

    @Test
    void readsGatewayOfEachBridge() throws IOException {
        assertThat(load("belay.gateways { br0 = 192.0.2.1 }").gateways())
                .containsExactly(Map.entry("br0", "192.0.2.1"));
    }

    /** The key "silense" is misspelled on purpose. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "belay.lockstep.silence = 0ms",
                "belay.lockstep.checkpoint-delay-min = 10s",
                "belay.server.starts-at-once = -1",
                "belay.gateways.br0 = gateway.example.org",
                "belay.gateways.br0 = 192.0.2.256",
                "belay.lockstep.preflight = maybe",
                "belay.lockstep.silense = 1s",
                "belay.uplinks { br0 = ../eth0 }",
                "belay.uplinks { br0 = [eth0, eth1] }",
                "belay.uplinks { br0 = a-name-that-is-too-long }"
            })
    void rejectsInvalidSetting(String setting) {
        assertThatThrownBy(() -> load(setting)).isInstanceOf(InvalidConfigException.class);
    }
}
