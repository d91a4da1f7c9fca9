package dev.belay.qemu.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.spec.NicSpec;
import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests how tap devices are attached to bridges. The tests use this machine's kernel and require
 * root.
 */
@Tag("network")
@Timeout(300)
class TapsTest {
    private static final String TAP = "blytest-tap";
    private static final String BRIDGE = "testbly-br1";
    private static final String OTHER_BRIDGE = "testbly-br2";

    @BeforeEach
    void createDevices() {
        deleteDevices();
        Taps.create(List.of(TAP));
        Taps.createBridge(BRIDGE);
        Taps.createBridge(OTHER_BRIDGE);
    }

    @AfterEach
    void deleteDevices() {
        Taps.delete(List.of(TAP, BRIDGE, OTHER_BRIDGE));
    }

    @Test
    void attachIsIdempotentAndCanSwitchBridges() throws IOException {
        for (var bridge : List.of(BRIDGE, BRIDGE, OTHER_BRIDGE)) {
            Taps.attach(TAP, bridge);
            assertThat(tapAttributeFile("master").toRealPath()).endsWithRaw(Path.of(bridge));
            assertThat(Integer.decode(Files.readString(tapAttributeFile("flags")).strip()) & 1)
                    .as("interface is up")
                    .isEqualTo(1);
        }
    }

    /**
     * A bridge takes the lowest MAC address of its ports. Changing the bridge's address would
     * disrupt the server's own connections.
     */
    @Test
    void attachingOrDetachingTapKeepsBridgeMacAddress() throws IOException {
        var nic = "blytest-nic";
        var result =
                Tool.run(
                        Duration.ofSeconds(30),
                        List.of(
                                "ip",
                                "link",
                                "add",
                                nic,
                                "address",
                                "fc:00:00:00:00:01",
                                "type",
                                "veth",
                                "peer",
                                "name",
                                "blytest-peer"));
        assertThat(result.isSuccess()).as(result.output()).isTrue();
        try {
            Taps.attach(nic, BRIDGE);
            Taps.attach(TAP, BRIDGE);
            var macAddressFile = Path.of("/sys/class/net", BRIDGE, "address");
            assertThat(Files.readString(macAddressFile)).startsWith("fc:00:00:00:00:01");
            Taps.attach(TAP, OTHER_BRIDGE);
            assertThat(Files.readString(macAddressFile)).startsWith("fc:00:00:00:00:01");
        } finally {
            Taps.delete(List.of(nic));
        }
    }

    @Test
    void deletesOnlyListedDevicesAndIgnoresMissingDevices() {
        Taps.delete(List.of("blytest-none", TAP));
        assertThat(Taps.exists(TAP)).isFalse();
        assertThat(Taps.exists(BRIDGE)).isTrue();
    }

    @Test
    void attachFailsWhenTargetIsMissingOrNotABridge() {
        assertThatThrownBy(() -> Taps.attach(TAP, "blytest-none"))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("attached to bridge blytest-none");
        assertThatThrownBy(() -> Taps.attach(TAP, "lo"))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("kernel rejected");
    }

    @Test
    void repairReattachesTapToItsBridge() throws IOException {
        var nics = List.of(new NicSpec(BRIDGE, "52:54:00:00:00:01", Optional.empty()));
        Taps.attach(TAP, BRIDGE);
        ip("link", "set", TAP, "nomaster");

        assertThat(GuestNics.repair(List.of(TAP), nics)).isEmpty();
        assertThat(tapAttributeFile("master").toRealPath()).endsWithRaw(Path.of(BRIDGE));

        Taps.delete(List.of(BRIDGE));
        assertThat(GuestNics.repair(List.of(TAP), nics).orElseThrow())
                .contains(BRIDGE + " no longer exists");
    }

    /**
     * A bridge uses the smallest MTU of its ports, so another port can lower the bridge's MTU
     * temporarily. Lowering the tap's MTU to match would make that reduction permanent.
     */
    @Test
    void repairRaisesTapMtuButNeverLowersIt() throws IOException {
        Taps.attach(TAP, BRIDGE);
        for (int mtu : List.of(9000, 1400)) {
            ip("link", "set", BRIDGE, "mtu", Integer.toString(mtu));
            assertThat(
                            GuestNics.repair(
                                    List.of(TAP),
                                    List.of(
                                            new NicSpec(
                                                    BRIDGE,
                                                    "52:54:00:00:00:01",
                                                    Optional.empty()))))
                    .isEmpty();
            assertThat(Files.readString(tapAttributeFile("mtu")).strip()).isEqualTo("9000");
        }
    }

    private static void ip(String... args) {
        var command = Stream.concat(Stream.of("ip"), Stream.of(args)).toList();
        var result = Tool.run(Duration.ofSeconds(30), command);
        assertThat(result.isSuccess()).as(result.output()).isTrue();
    }

    private static Path tapAttributeFile(String attribute) {
        return Path.of("/sys/class/net", TAP, attribute);
    }
}
