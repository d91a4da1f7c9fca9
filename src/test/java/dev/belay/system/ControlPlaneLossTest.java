package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** What decides dies, one part at a time, and then everything at once. */
@Tag("failover")
class ControlPlaneLossTest {
    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    /** Longer than a lease, and than whoever waits it out. */
    private static final Duration WIRE_IS_CUT = Duration.ofSeconds(6);

    private final Cluster cluster = new Cluster(LAB.lab());

    /** The witness votes and is the arbiter of every VM. */
    @Test
    void nothingHappensToAVmWhenTheWitnessAndArbiterDies() {
        var guest = cluster.create("calm", TestVm.Disk.EPHEMERAL);
        var epoch = cluster.epoch("calm");
        var bootId = guest.bootId();

        cluster.lab().kill("witness");
        awaitWrites("after the witness died");
        assertThat(guest.bootId()).isEqualTo(bootId);
        assertThat(cluster.epoch("calm")).isEqualTo(epoch);

        // The decider has moved: it still answers QEMU's death.
        ProcessHandle.of(cluster.lab().qemus("calm").getFirst().pid())
                .orElseThrow()
                .destroyForcibly();
        cluster.awaitNewer("calm", epoch, guest);
        cluster.lab().start("witness");
        cluster.lab().awaitReady(Cluster.PATIENCE);
        cluster.delete("calm");
    }

    @Test
    void aVmOutlivesTheJournalsLeader() {
        var guest = cluster.create("led", TestVm.Disk.EPHEMERAL);
        var epoch = cluster.epoch("led");
        var bootId = guest.bootId();
        var leader = cluster.journalLeader();
        boolean hit = leader.equals(cluster.server("led"));

        cluster.lab().kill(leader);
        if (hit) {
            cluster.awaitNewer("led", epoch, guest);
        } else {
            awaitWrites("after the journal's leader died");
            assertThat(guest.bootId())
                    .as("boot of a VM that did not run on the leader")
                    .isEqualTo(bootId);
        }
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> !cluster.journalLeader().equals(leader));
        cluster.assertOneCopy("led");
        cluster.lab().start(leader);
        cluster.lab().awaitReady(Cluster.PATIENCE);
        cluster.delete("led");
    }

    /** The one that does not lead has its lease renewed by way of the witness. */
    @Test
    void aWireThatIsCutToTheJournalsLeaderCostsNoVm() {
        var vms = List.of("here", "there");
        for (var vm : vms) {
            cluster.lab().vm(TestVm.of(vm).withoutGuest());
            cluster.awaitRunning(vm);
        }
        assertThat(cluster.server("here")).isNotEqualTo(cluster.server("there"));
        letAServerLead();
        var running = qemus(vms);

        cluster.lab().cut("alpha", "bravo", Lab.Direction.BOTH);
        await().during(WIRE_IS_CUT)
                .atMost(Cluster.PATIENCE)
                .untilAsserted(() -> assertThat(qemus(vms)).isEqualTo(running));
        cluster.lab().heal("alpha");
        cluster.lab().awaitReady(Cluster.PATIENCE);
        assertThat(qemus(vms)).isEqualTo(running);
        vms.forEach(cluster::delete);
    }

    /** A busy witness may lead again as soon as it is back: then the same once more. */
    private void letAServerLead() {
        await().atMost(Cluster.PATIENCE.multipliedBy(3))
                .until(() -> {
                    cluster.lab().kill("witness");
                    await().atMost(Cluster.PATIENCE)
                            .ignoreExceptions()
                            .until(() -> cluster.lab().servers().contains(cluster.journalLeader()));
                    cluster.lab().start("witness");
                    cluster.lab().awaitReady(Cluster.PATIENCE);
                    return cluster.lab().servers().contains(cluster.journalLeader());
                });
    }

    private Map<String, List<Lab.Qemu>> qemus(List<String> vms) {
        return vms.stream().collect(Collectors.toMap(vm -> vm, cluster.lab()::qemus));
    }

    @Test
    void vmsStartByThemselvesAfterTheWholeClusterWasOff() {
        var guest = cluster.create("phoenix", TestVm.Disk.SHARED);
        assertThat(guest.append("before the power cut")).contains(1L);
        var epoch = cluster.epoch("phoenix");

        cluster.lab().nodes().forEach(cluster.lab()::kill);
        assertThat(cluster.lab().serversRunning("phoenix")).isEmpty();
        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(Cluster.PATIENCE);

        cluster.awaitNewer("phoenix", epoch, guest);
        assertThat(guest.lines()).isEqualTo(1);
        cluster.assertOneCopy("phoenix");
        cluster.delete("phoenix");
    }

    /** As with a UPS. The last server's guest would be killed if the others were gone before it. */
    @Test
    void machinesThatShutDownTogetherKeepTheirVotesForTheLastGuest() {
        var guest = cluster.create("last", TestVm.Disk.SHARED);
        var server = cluster.server("last");
        long before = ends(server);

        CompletableFuture.allOf(
                        cluster.lab().nodes().stream()
                                .map(node ->
                                        CompletableFuture.runAsync(
                                                () -> cluster.lab().shutDown(node),
                                                Thread::startVirtualThread))
                                .toArray(CompletableFuture[]::new))
                .join();

        assertThat(ends(server)).as("goodbyes in order").isEqualTo(before + 1);
        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(Cluster.PATIENCE);
        cluster.awaitAnswer(guest);
        cluster.delete("last");
    }

    /** How often all that ran there had ended, and a majority knew it, before the node went. */
    private long ends(String server) {
        try (var lines = Files.lines(cluster.lab().log(server))) {
            return lines.filter(line -> line.contains("no VMs are left")).count();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A decision goes through: a VM that no server can take is created, and removed again. */
    private void awaitWrites(String when) {
        await(when)
                .atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() ->
                        Api.call(cluster.lab(), "POST", "/api/v1/vms?start=false", spec("probe"))
                                        .status()
                                == 201);
        Api.call(cluster.lab(), "DELETE", "/api/v1/vms/probe", "");
    }

    static String spec(String name) {
        return """
        {"name": "%s", "cpus": 1, "memoryMiB": 64, "disks": [{"name": "root", "kind": "ephemeral", "sizeMiB": 8}]}
        """
                .formatted(name);
    }

    /** On that server, or nowhere. */
    static String spec(String name, String server) {
        return spec(name)
                .replace("\"cpus\"", "\"placement\": {\"only\": [\"" + server + "\"]}, \"cpus\"");
    }
}
