package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.programs.Command;
import dev.belay.programs.DatabaseReader;
import dev.belay.programs.DebianGuest;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The clock of a Debian guest that has its agent, and no time service. */
@Tag("guests")
class RealClockTest {
    private static final String VM = "clock";
    private static final String PATH = "/api/v1/vms/" + VM;
    private static final String TOLD = "guest clock has lost";

    /** A new copy of its disk and memory takes longer than that of the test guest. */
    private static final Duration A_LARGE_DISK = Duration.ofMinutes(5);

    private static final Duration RIGHT = Duration.ofSeconds(1);

    @RegisterExtension static final LabExtension LAB = new LabExtension(VM);

    @Test
    void itIsRightAfterAMoveAndInLockstepAndAnAgentThatIsGoneIsToldOf() throws IOException {
        var cluster = new Cluster(LAB.lab());
        var guest = DebianGuest.create(LAB.lab(), VM, System.err::println);
        await().atMost(A_LARGE_DISK)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("protection").asText().equals("PROTECTED"));

        awaitRight(guest);

        // A move is too short to make a clock wrong by itself.
        var other = cluster.other(cluster.server(VM));
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> {
                    Command.asRoot(guest, "date --set='1 minute ago'").ask(1);
                    return off(guest).compareTo(RIGHT) > 0;
                });
        LAB.lab().post(PATH + "/move?to=" + other);
        await().atMost(A_LARGE_DISK)
                .ignoreExceptions()
                .until(() -> cluster.server(VM).equals(other));
        awaitRight(guest);

        LAB.lab().post(PATH + "/protect?level=system");
        LAB.lab().awaitLockstep(VM, A_LARGE_DISK);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() ->
                        cluster.vm(VM).at("/lockstep/pausedMillis").asLong()
                                > 3 * RIGHT.toMillis());
        awaitRight(guest);

        Command.asRoot(guest, "systemctl stop qemu-guest-agent").ask(1);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    assertThat(explanation(cluster)).contains(TOLD);
                    assertThat(off(guest)).isGreaterThan(RIGHT);
                });

        Command.asRoot(guest, "systemctl start qemu-guest-agent").ask(1);
        awaitRight(guest);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(explanation(cluster)).contains("lockstep").doesNotContain(TOLD));
    }

    private static String explanation(Cluster cluster) {
        return cluster.vm(VM).path("explanation").asText();
    }

    private static void awaitRight(DebianGuest guest) {
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(off(guest)).isLessThan(RIGHT));
    }

    private static Duration off(DebianGuest guest) throws IOException {
        try (var database = new DatabaseReader(guest)) {
            return database.clockBehind().abs();
        }
    }
}
