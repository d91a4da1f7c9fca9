package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WindowsTimeTest {
    /** "VMT" is an arbitrary zone name. POSIX offsets are positive west of Greenwich. */
    @ParameterizedTest
    @CsvSource({
        "America/New_York, 2026-01-15T00:00:00Z, TZ=VMT+5:00",
        "America/New_York, 2026-07-15T00:00:00Z, TZ=VMT+4:00",
        "Asia/Kathmandu, 2026-01-15T00:00:00Z, TZ=VMT-5:45"
    })
    void passesCurrentZoneOffsetToQemu(String zone, Instant now, String expected) {
        var spec = VmSpec.of(new VmName("dc"), 64);

        assertThat(QemuCommand.environment(spec, now)).isEmpty();
        assertThat(
                        QemuCommand.environment(
                                spec.withHardware(
                                        Hardware.UNSPECIFIED.withTimeZone(Optional.of(zone))),
                                now))
                .containsExactly(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "LINUX, -1, true",
        "LINUX, 18000, false",
        "WINDOWS, 60, false",
        "WINDOWS, 18000, true"
    })
    void correctsClockIfGuestIsBehindOrWindowsGuestIsFarAhead(
            GuestOs guestOs, int secondsAhead, boolean needsCorrection) {
        assertThat(
                        GuestClock.shouldSetClock(
                                guestOs, Instant.EPOCH.plusSeconds(secondsAhead), Instant.EPOCH))
                .isEqualTo(needsCorrection);
    }
}
