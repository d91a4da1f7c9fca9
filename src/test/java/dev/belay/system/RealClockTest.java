package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.programs.CommandClient;
import dev.belay.programs.DatabaseReader;
import dev.belay.programs.DebianGuest;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Checks that Belay corrects a guest's clock through the QEMU guest agent. The clock falls behind
 * because migration and lockstep replication pause the guest. The Debian guest runs no NTP service.
 */
@Tag("guests")
class RealClockTest {
    private static final String VM = "clock";
    private static final String VM_PATH = "/api/v1/vms/" + VM;
    private static final String DRIFT_WARNING = "guest clock has lost";

    /**
     * Copying the disk and memory to another server takes longer for Debian than for the minimal
     * test guest.
     */
    private static final Duration COPY_TIMEOUT = Duration.ofMinutes(5);

    private static final Duration TOLERANCE = Duration.ofSeconds(1);

    @RegisterExtension static final LabExtension LAB = new LabExtension(VM);

    @Test
    void correctsDriftWithGuestAgentAndWarnsWithoutIt() throws IOException {
        var cluster = new ClusterDriver(LAB.lab());
        var guest = DebianGuest.create(LAB.lab(), VM, System.err::println);
        await().atMost(COPY_TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("protection").asString().equals("PROTECTED"));

        awaitAccurateClock(guest);

        // Set the clock back, because a migration alone is too short to cause noticeable drift.
        var target = cluster.otherServer(cluster.serverOf(VM));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> {
                    CommandClient.forRootCommand(guest, "date --set='1 minute ago'")
                            .sendAndCheckReply(1);
                    return absoluteClockOffset(guest).compareTo(TOLERANCE) > 0;
                });
        LAB.lab().post(VM_PATH + "/move?to=" + target);
        await().atMost(COPY_TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.serverOf(VM).equals(target));
        awaitAccurateClock(guest);

        LAB.lab().post(VM_PATH + "/protect?level=system");
        LAB.lab().awaitLockstep(VM, COPY_TIMEOUT);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> {
                    // Each new connection causes a checkpoint.
                    var _ = absoluteClockOffset(guest);
                    return cluster.vm(VM).at("/lockstep/pausedMillis").asLong()
                            > 3 * TOLERANCE.toMillis();
                });
        awaitAccurateClock(guest);

        CommandClient.forRootCommand(guest, "systemctl stop qemu-guest-agent").sendAndCheckReply(1);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    assertThat(vmExplanation(cluster)).contains(DRIFT_WARNING);
                    assertThat(absoluteClockOffset(guest)).isGreaterThan(TOLERANCE);
                });

        CommandClient.forRootCommand(guest, "systemctl start qemu-guest-agent")
                .sendAndCheckReply(1);
        awaitAccurateClock(guest);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(vmExplanation(cluster))
                                .contains("lockstep")
                                .doesNotContain(DRIFT_WARNING));
    }

    private static String vmExplanation(ClusterDriver cluster) {
        return cluster.vm(VM).path("explanation").asString();
    }

    private static void awaitAccurateClock(DebianGuest guest) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(absoluteClockOffset(guest)).isLessThan(TOLERANCE));
    }

    private static Duration absoluteClockOffset(DebianGuest guest) throws IOException {
        try (var database = new DatabaseReader(guest)) {
            return database.clockLag().abs();
        }
    }
}
