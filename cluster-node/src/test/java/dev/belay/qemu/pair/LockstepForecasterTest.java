package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.qemu.migration.CopyForecast;
import dev.belay.replica.LockstepForecast;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LockstepForecasterTest {
    private static LockstepForecast forecast(double writeRate, int maxThrottle, long diskBytes) {
        return new LockstepForecaster(
                        new LockstepForecast.Request(
                                new VmName("db"), new ServerName("bravo"), "10.0.0.2", diskBytes),
                        1_000_000_000,
                        new CopyForecast(writeRate, 125e6, maxThrottle),
                        Duration.ofMillis(400),
                        Optional.empty())
                .forecast();
    }

    @Test
    void idleGuestNeedsOnePass() {
        assertThat(forecast(0, 99, 0).summary())
                .contains(
                        "the link carries 125 MB/s to server bravo",
                        "takes about 10 s.",
                        "up to 50 ms")
                .doesNotContain("slow the guest", "of its speed");
    }

    @Test
    void busyGuestIsWarnedOfThrottleAndPacing() {
        assertThat(forecast(312.5e6, 99, 0).summary())
                .contains(
                        "writes 313 MB/s",
                        "about 29 s",
                        "down by 90%",
                        "up to 450 ms",
                        "28% of its speed");
    }

    @Test
    void includesDisksThatMustBeCopied() {
        assertThat(forecast(0, 99, 8_000_000_000_000L).summary())
                .contains("takes at most 18 hours");
    }

    @Test
    void predictsADecline() {
        var forecast = forecast(312.5e6, 0, 0);
        assertThat(forecast.entrySeconds()).isEmpty();
        assertThat(forecast.summary()).contains("be declined");
    }
}
