package dev.belay.qemu.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.NicSpec;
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

/** On this machine's kernel. Needs root. */
@Tag("network")
@Timeout(300)
class TapsTest {
    private static final String TAP = "blytest-tap";
    private static final String ONE = "testbly-br1";
    private static final String OTHER = "testbly-br2";

    @BeforeEach
    void makeThem() {
        removeThem();
        Taps.create(List.of(TAP));
        Taps.makeBridge(ONE);
        Taps.makeBridge(OTHER);
    }

    @AfterEach
    void removeThem() {
        Taps.delete(List.of(TAP, ONE, OTHER));
    }

    @Test
    void aTapJoinsABridgeStaysInItAndChangesToAnother() throws IOException {
        for (var bridge : List.of(ONE, ONE, OTHER)) {
            Taps.join(TAP, bridge);
            assertThat(device("master").toRealPath()).endsWithRaw(Path.of(bridge));
            assertThat(Integer.decode(Files.readString(device("flags")).strip()) & 1)
                    .as("up")
                    .isEqualTo(1);
        }
    }

    /** A bridge takes the lowest address of its ports, and the server's own connections need it. */
    @Test
    void aTapThatJoinsOrLeavesDoesNotChangeTheAddressOfTheBridge() throws IOException {
        var card = "blytest-card";
        var made =
                Tool.run(
                        Duration.ofSeconds(30),
                        List.of(
                                "ip",
                                "link",
                                "add",
                                card,
                                "address",
                                "fc:00:00:00:00:01",
                                "type",
                                "veth",
                                "peer",
                                "name",
                                "blytest-far"));
        assertThat(made.ok()).as(made.output()).isTrue();
        try {
            Taps.join(card, ONE);
            Taps.join(TAP, ONE);
            var address = Path.of("/sys/class/net", ONE, "address");
            assertThat(Files.readString(address)).startsWith("fc:00:00:00:00:01");
            Taps.join(TAP, OTHER);
            assertThat(Files.readString(address)).startsWith("fc:00:00:00:00:01");
        } finally {
            Taps.delete(List.of(card));
        }
    }

    @Test
    void whatIsThereIsDeletedAndNothingElse() {
        Taps.delete(List.of("blytest-none", TAP));
        assertThat(Taps.exists(TAP)).isFalse();
        assertThat(Taps.exists(ONE)).isTrue();
    }

    @Test
    void whatIsNoBridgeIsNamed() {
        assertThatThrownBy(() -> Taps.join(TAP, "blytest-none"))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("attached to bridge blytest-none");
        assertThatThrownBy(() -> Taps.join(TAP, "lo"))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("kernel rejected");
    }

    @Test
    void aGuestsCardIsPutBackIntoItsBridge() throws IOException {
        var cards = List.of(new NicSpec(ONE, "52:54:00:00:00:01", Optional.empty()));
        Taps.join(TAP, ONE);
        ip("link", "set", TAP, "nomaster");

        assertThat(GuestCards.mend(List.of(TAP), cards)).isEmpty();
        assertThat(device("master").toRealPath()).endsWithRaw(Path.of(ONE));

        Taps.delete(List.of(ONE));
        assertThat(GuestCards.mend(List.of(TAP), cards).orElseThrow())
                .contains(ONE + " no longer exists");
    }

    /** Or the smallest of its ports would hold a bridge down. */
    @Test
    void aGuestsCardFollowsTheMtuOfItsBridgeUpAndNotDown() throws IOException {
        Taps.join(TAP, ONE);
        for (int mtu : List.of(9000, 1400)) {
            ip("link", "set", ONE, "mtu", Integer.toString(mtu));
            assertThat(
                            GuestCards.mend(
                                    List.of(TAP),
                                    List.of(
                                            new NicSpec(
                                                    ONE, "52:54:00:00:00:01", Optional.empty()))))
                    .isEmpty();
            assertThat(Files.readString(device("mtu")).strip()).isEqualTo("9000");
        }
    }

    private static void ip(String... words) {
        var command = Stream.concat(Stream.of("ip"), Stream.of(words)).toList();
        var result = Tool.run(Duration.ofSeconds(30), command);
        assertThat(result.ok()).as(result.output()).isTrue();
    }

    private static Path device(String what) {
        return Path.of("/sys/class/net", TAP, what);
    }
}
