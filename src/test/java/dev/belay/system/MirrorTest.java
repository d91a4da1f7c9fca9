package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A VM at level RESTART whose disk has a copy on the other server, without any shared storage.
 * Whatever is lost, no acknowledged line is, and the loss of the copy is not noticed.
 */
@Tag("disks")
class MirrorTest {
    private static final String VM = "copied";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private static Cluster cluster;
    private static CopiedVm copied;
    private static Guest guest;

    @BeforeAll
    static void createAVm() {
        cluster = new Cluster(LAB.lab());
        copied = CopiedVm.create(cluster, VM);
        guest = copied.guest();
    }

    @AfterEach
    void allIsProtectedAgain() {
        var lab = cluster.lab();
        for (var node : lab.nodes()) {
            lab.start(node);
            lab.heal(node);
        }
        lab.awaitReady(Cluster.PATIENCE);
        copied.awaitMirrored();
    }

    /** Then it is filled anew, and as good as before. */
    @Test
    @Tag("smoke")
    void theLossOfTheCopyIsNotNoticedAndThatOfItsServerStartsItFromTheNextCopy() {
        var holder = cluster.other(cluster.server(VM));
        copied.goesOn(() -> cluster.lab().kill(holder));
        await().atMost(Cluster.PATIENCE).until(() -> cluster.vm(VM).path("secondary").isNull());
        cluster.lab().start(holder);
        copied.awaitMirrored();
        copied.startsElsewhere(() -> cluster.lab().kill(cluster.server(VM)));
    }

    /** Its disks get there, too; then it has a new copy of them. */
    @Test
    @Tag("smoke")
    void itLeavesAServerInMaintenanceWithoutNoticing() {
        var emptied = cluster.server(VM);
        try {
            copied.goesOn(() -> {
                cluster.tell(emptied, "/maintenance");
                cluster.awaitEmpty(emptied);
            });
            assertThat(cluster.server(VM)).isEqualTo(cluster.other(emptied));
            assertThat(cluster.vm(VM).path("level").asText()).isEqualTo("RESTART");
        } finally {
            cluster.tell(emptied, "/activate");
        }
    }

    @Test
    void aServerThatIsCutOffIsReplaced() {
        var before = cluster.server(VM);
        copied.startsElsewhere(() -> cluster.lab().cut(before, Lab.Direction.BOTH));
        cluster.lab().heal(before);
    }

    @Test
    void aWireThatIsCutBetweenThemCostsTheCopyAlone() {
        var server = cluster.server(VM);
        copied.goesOn(() -> {
            cluster.lab().cut(server, cluster.other(server), Lab.Direction.BOTH);
            await().atMost(Cluster.PATIENCE).until(() -> cluster.vm(VM).path("secondary").isNull());
        });
        assertThat(cluster.server(VM)).isEqualTo(server);
    }

    @Test
    void aQemuThatDiesStartsAgainWhereItWas() {
        var before = cluster.vm(VM);
        var lines = guest.append("kept").orElseThrow();
        var qemu = cluster.lab().qemus(VM).getFirst();
        ProcessHandle.of(qemu.pid()).orElseThrow().destroyForcibly();
        cluster.awaitNewer(VM, before.path("epoch").asLong(), guest);
        assertThat(cluster.server(VM)).isEqualTo(before.path("primary").asText());
        assertThat(guest.lines()).isEqualTo(lines);
    }

    @Test
    void theNodesProcessesMayDie() {
        for (var node : cluster.lab().servers()) {
            copied.goesOn(() -> {
                cluster.lab().crash(node);
                cluster.lab().awaitReady(node, Cluster.PATIENCE);
            });
            assertThat(cluster.vm(VM).path("secondary").isNull()).isFalse();
        }
    }

    @Test
    void theLevelChangesUnderAConnection() {
        var boot = guest.bootId();
        copied.goesOn(() -> {
            copied.protect("system");
            await().atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .until(() -> cluster.vm(VM).path("state").asText().equals("Lockstep"));
            copied.protect("restart");
            copied.awaitMirrored();
        });
        assertThat(guest.bootId()).isEqualTo(boot);
    }

    @Test
    @Tag("smoke")
    void bothServersLosePower() {
        var lines = guest.append("kept").orElseThrow();
        var epoch = cluster.epoch(VM);
        cluster.lab().nodes().forEach(cluster.lab()::kill);
        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(Cluster.PATIENCE);
        cluster.awaitNewer(VM, epoch, guest);
        assertThat(guest.lines()).isEqualTo(lines);
    }

    private static void stop() {
        copied.call("/stop");
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("state").asText().equals("Stopped"));
    }

    /** Made anew from its image, it would be copied over the good one. */
    @Test
    void aCopyThatWasLostWhileItWasStoppedIsMadeFromTheOther() throws IOException {
        var lines = guest.append("kept").orElseThrow();
        stop();
        var first = cluster.lab().servers().getFirst();
        var disks = cluster.lab().disks(first);
        Files.move(disks.resolve("legs").resolve(VM), disks.resolve("lost"));
        copied.call("/start");
        cluster.awaitAnswer(guest);
        assertThat(cluster.server(VM)).isEqualTo(cluster.other(first));
        // Both have as much room, so the one without it is asked first.
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(cluster.lab().log(first))
                                .content()
                                .containsPattern(VM + " is missing from \\S+"));
        assertThat(guest.lines()).isEqualTo(lines);
    }

    @Test
    void aStoppedOneStartsFromEither() {
        var lines = guest.append("kept").orElseThrow();
        var server = cluster.server(VM);
        stop();
        cluster.lab().kill(server);
        // One that might have been told to start it has to be waited for.
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() ->
                        cluster.lab()
                                .get("/api/v1/servers/" + server)
                                .orElseThrow()
                                .path("state")
                                .asText()
                                .equals("fenced"));
        copied.call("/start");
        cluster.awaitAnswer(guest);
        assertThat(cluster.server(VM)).isEqualTo(cluster.other(server));
        assertThat(guest.lines()).isEqualTo(lines);
    }
}
