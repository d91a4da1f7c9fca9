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

/**
 * Tests the kernel filter that drops a guest's traffic unless a lease grant has opened its tap
 * device. These tests use the real kernel and require root.
 */
@Tag("network")
@Timeout(300)
@Tag("smoke")
class PacketFilterTest {
    private static final String TABLE = "belay_gate_test";
    private static final List<String> TAPS = List.of("blytest-gate");

    private final PacketFilter filter = new PacketFilter(TABLE, Duration.ofMillis(250));

    @BeforeEach
    void setUp() {
        Taps.create(TAPS);
        filter.install(TAPS);
    }

    @AfterEach
    void tearDown() {
        filter.destroy();
        Taps.delete(TAPS);
    }

    private boolean grantLeaseAndCheckOpen() {
        filter.allowOutputAndWait(TAPS, BootClock.nanos() + Duration.ofSeconds(30).toNanos());
        var setListing =
                Tool.run(
                        Duration.ofSeconds(30),
                        List.of("nft", "list", "set", "netdev", TABLE, "open"));
        assertThat(setListing.isSuccess()).as(setListing.output()).isTrue();
        return setListing.output().contains(TAPS.getFirst());
    }

    @Test
    void closedTapReopensWithNextLeaseGrant() {
        assertThat(grantLeaseAndCheckOpen()).isTrue();
        filter.closeUntilLeaseGranted(TAPS);
        assertThat(grantLeaseAndCheckOpen()).isTrue();
    }

    /**
     * A pause of the host closes all taps, and the next lease grant reopens them. The grant must
     * not reopen a muted tap, which stays closed until it is explicitly unmuted.
     */
    @Test
    void mutedTapStaysClosedAfterHostPauseAndNewGrant() {
        filter.mute(TAPS);
        filter.closeUntilLeaseGranted(TAPS);
        assertThatThrownBy(this::grantLeaseAndCheckOpen).hasMessageContaining("Timed out opening");
        filter.unmute(TAPS);
        assertThat(grantLeaseAndCheckOpen()).isTrue();
    }
}
