package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.bench.ElectionStalls;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * When the Raft leader fails, the log stalls until a new leader is elected. The stall must end
 * before a server's lease expires, or the server would pause its VMs (safety rule 12).
 *
 * <p>Belay guarantees this only with default timeouts and with responsive disks and CPUs, so stalls
 * on a slow host are ignored. Run this test alone, so that other work does not slow the host down.
 */
@Tag("journal")
class ElectionStallTest {
    private static final int ROUNDS = 3;

    @Test
    void leaseOutlastsWorstStallPlusTwoRenewalIntervals() throws IOException {
        var defaults = ConfigFactory.parseResources("belay-defaults.conf").resolve();
        var leaseDuration = defaults.getDuration("belay.lease.duration");
        var renewInterval = defaults.getDuration("belay.lease.renew-interval");

        var report =
                ElectionStalls.measure(
                        ROUNDS,
                        defaults.getDuration("belay.journal.election-timeout-min"),
                        defaults.getDuration("belay.journal.election-timeout-max"));

        assertThat(report.stalls()).hasSize(2 * ROUNDS);
        var stallsOnResponsiveHost =
                report.stalls().stream().filter(ElectionStalls.Stall::isHostResponsive).toList();
        assertThat(stallsOnResponsiveHost)
                .allSatisfy(stall -> {
                    var requiredLease = stall.maxLatency().plus(renewInterval.multipliedBy(2));
                    assertThat(requiredLease)
                            .as(
                                    "%s and two renewals; voter logs:\n%s",
                                    stall, String.join("\n", report.recentLogLines()))
                            .isLessThan(leaseDuration);
                });
        assumeThat(stallsOnResponsiveHost)
                .as("stalls on a responsive host, out of %s", report.stalls())
                .extracting(ElectionStalls.Stall::fault)
                .contains(ElectionStalls.LeaderFault.values());
    }
}
