package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.programs.DebianGuest;
import dev.belay.programs.Regulars;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * PostgreSQL and nginx in lockstep, under load. Nobody who has a connection may notice that servers
 * lose their power.
 */
@Tag("guests")
class RealProgramsTest {
    private static final String VM = "programs";
    private static final int OF_EACH_KIND = 4;

    /** A new copy of its disk and memory takes longer than that of the test guest. */
    private static final Duration A_LARGE_DISK = Duration.ofMinutes(5);

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(VM, options -> options.withSettings("belay.calm.cool-down = 1s"));

    @Test
    void httpsAndADataBaseOutliveThatEachServerLosesItsPower() throws IOException {
        var cluster = new Cluster(LAB.lab());
        var guest = DebianGuest.create(LAB.lab(), VM, System.err::println);
        LAB.lab().post("/api/v1/vms/" + VM + "/protect?level=system");
        LAB.lab().awaitLockstep(VM, A_LARGE_DISK);

        try (var regulars = new Regulars(guest, OF_EACH_KIND)) {
            var first = cluster.server(VM);
            lose(first, cluster, regulars);
            LAB.lab().start(first);
            LAB.lab().awaitReady(Cluster.PATIENCE);
            LAB.lab().awaitLockstep(VM, A_LARGE_DISK);
            lose(cluster.other(first), cluster, regulars);

            var books = regulars.settle();
            assertThat(books.acknowledged()).isPositive();
            assertThat(books.areWhole()).as("%s", books).isTrue();

            // Now the data base knows only what is on its disk.
            LAB.lab().post("/api/v1/vms/" + VM + "/stop?kill=true");
            await().atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .until(() -> cluster.vm(VM).path("state").asText().equals("Stopped"));
            LAB.lab().post("/api/v1/vms/" + VM + "/start");
            guest.awaitPrograms(System.err::println);
            assertThat(regulars.settle()).isEqualTo(books);
        }
    }

    /**
     * The other server goes on, and every client has replies from there on the connection it had.
     */
    private static void lose(String server, Cluster cluster, Regulars regulars) {
        regulars.awaitReplies();
        LAB.lab().kill(server);
        regulars.awaitReplies();
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(
                        () -> assertThat(cluster.server(VM)).isEqualTo(cluster.other(server)));
        assertThat(regulars.web()).matches(Regulars.Service::isFlawless);
        assertThat(regulars.database()).matches(Regulars.Service::isFlawless);
    }
}
