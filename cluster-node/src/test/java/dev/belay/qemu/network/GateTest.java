package dev.belay.qemu.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.os.BootClock;
import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** On this machine's kernel. Needs root. */
@Tag("network")
@Timeout(300)
@Tag("smoke")
class GateTest {
    private static final String TABLE = "belay_gate_test";
    private static final List<String> TAPS = List.of("blytest-gate");

    private final Gate gate = new Gate(TABLE, Duration.ofMillis(250));

    @BeforeEach
    void guard() {
        Taps.create(TAPS);
        gate.guard(TAPS, false);
    }

    @AfterEach
    void remove() {
        gate.destroy();
        Taps.delete(TAPS);
    }

    private boolean opens() {
        gate.openNow(TAPS, BootClock.nanos() + Duration.ofSeconds(30).toNanos());
        var set =
                Tool.run(
                        Duration.ofSeconds(30),
                        List.of("nft", "list", "set", "netdev", TABLE, "open"));
        assertThat(set.ok()).as(set.output()).isTrue();
        return set.output().contains(TAPS.getFirst());
    }

    @Test
    void aTapThatIsClosedUntilTheNextGrantOpensWithIt() {
        assertThat(opens()).isTrue();
        gate.closeUntilGrant(TAPS);
        assertThat(opens()).isTrue();
    }

    /** A half of a pair that lost the other: to pause it must not give it its output back. */
    @Test
    void aMuteTapStaysMuteWhenItsServerStoodStill() {
        gate.mute(TAPS);
        gate.closeUntilGrant(TAPS);
        assertThatThrownBy(this::opens).hasMessageContaining("Timed out opening");
        gate.unmute(TAPS);
        assertThat(opens()).isTrue();
    }
}
