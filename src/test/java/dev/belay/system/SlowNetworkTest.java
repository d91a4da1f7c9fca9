package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Checks syncs and the status in a cluster whose network or disks are slower than required. */
@Tag("disks")
// A slow disk keeps its server from receiving mirrors for a while, so that test runs last.
@TestMethodOrder(MethodOrderer.MethodName.class)
class SlowNetworkTest {
    private static final int IMAGE_MIB = 24;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    @RegisterExtension static final LabExtension LAB = new LabExtension("slownet");

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @AfterEach
    void repair() {
        lab.repairAll();
        lab.awaitReady(ClusterDriver.TIMEOUT);
        for (var vm : lab.get("/api/v1/vms").orElseThrow()) {
            cluster.deleteVm(vm.path("name").asString());
        }
    }

    @Test
    void syncsFinishOnCongestedLinkWhileOtherVmsStayProtected() throws IOException {
        var image = writeRandomImage();
        var mirrored = MirroredVmDriver.create(cluster, "mir");
        var movingGuest = cluster.createVm("mover", TestVm.Disk.NONE);
        try (var twin = LockstepVmDriver.create(lab);
                var client = LockstepVmDriver.connectClient(twin.address())) {
            var earlierFailures = pairFailures();
            var whileProtected =
                    await().atMost(ClusterDriver.TIMEOUT)
                            .pollInterval(POLL_INTERVAL)
                            .failFast(() -> {
                                assertThat(pairFailures()).isEqualTo(earlierFailures);
                            });
            lab.injectFault("bravo", ComponentFault.LINK_CONGESTED);
            client.resetLongestWait();

            mirrored.assertUninterrupted(() -> {
                var startedAt = TimeMark.now();
                createVm("one", image, twin.primary());
                createVm("two", image, twin.primary());
                whileProtected.until(() -> isProtected("one") && isProtected("two"));
                System.out.printf("Synced in %s: %s%n", startedAt.elapsed(), client.stats());
            });

            var target = cluster.otherServer(cluster.serverOf("mover"));
            lab.post("/api/v1/vms/mover/move?to=" + target);
            whileProtected.until(() -> cluster.serverOf("mover").equals(target));
            cluster.awaitReachable(movingGuest);
            System.out.printf("Migrated: %s%n", client.stats());

            whileProtected.until(() -> concernIdsOn("witness").contains("bandwidth/alpha/bravo"));
            assertThat(List.of("mir", LockstepVmDriver.VM)).allMatch(this::isProtected);
            twin.assertNoClientErrors();
        }
    }

    @Test
    void resyncFinishesOnCongestedLink() throws IOException {
        var polling = await().atMost(ClusterDriver.TIMEOUT).pollInterval(POLL_INTERVAL);
        var image = writeRandomImage();
        createVm("damaged", image, "alpha");
        polling.until(() -> isProtected("damaged"));
        var mirror =
                lab.disksDirectory(cluster.vm("damaged").path("secondary").asString())
                        .resolve("legs/damaged/root.raw");
        Files.write(
                mirror,
                new byte[IMAGE_MIB << 19],
                StandardOpenOption.WRITE,
                StandardOpenOption.SYNC);
        lab.injectFault("bravo", ComponentFault.LINK_CONGESTED);

        RawApi.call(lab, "POST", "/api/v1/vms/damaged/verify", "");

        polling.ignoreExceptions()
                .until(() -> Files.mismatch(image, mirror) < 0 && isProtected("damaged"));
    }

    @Test
    void warnsAboutDistantWitnessAndSlowLogDiskUntilRepaired() throws IOException {
        var polling = await().atMost(ClusterDriver.TIMEOUT).pollInterval(POLL_INTERVAL);
        var expected = List.of("latency/witness", "log-disk/bravo");
        assertThat(concernIdsOn("alpha")).doesNotContainAnyElementsOf(expected);
        // The lab can slow down only the VMs' disk, so the probe is redirected there.
        var link =
                Files.createSymbolicLink(
                        lab.dataDirectory("bravo").resolve("link"),
                        lab.disksDirectory("bravo").resolve(".fsync-probe"));
        Files.move(
                link, link.resolveSibling("journal/fsync-probe"), StandardCopyOption.ATOMIC_MOVE);

        lab.injectFault("bravo", ComponentFault.DISK_SLOW);
        lab.injectFault("witness", ComponentFault.LINK_DISTANT);
        for (var node : lab.nodes()) {
            polling.ignoreExceptions().until(() -> concernIdsOn(node).containsAll(expected));
        }

        lab.repairAll();
        polling.until(() -> concernIdsOn("alpha").stream().noneMatch(expected::contains));
    }

    private Path writeRandomImage() throws IOException {
        var data = new byte[IMAGE_MIB << 20];
        new Random(1).nextBytes(data);
        return Files.write(
                Files.createDirectories(lab.sharedDirectory()).resolve("random.raw"), data);
    }

    private void createVm(String name, Path image, String server) {
        var spec =
                """
                {"name": "%s", "memoryMiB": 64, "placement": {"prefer": ["%s"]},
                 "disks": [{"name": "root", "kind": "mirrored", "image": "%s"}]}
                """
                        .formatted(name, server, image);
        var response = RawApi.call(lab, "POST", "/api/v1/vms", spec);
        assertThat(response.status()).as("%s", response).isLessThan(300);
    }

    private boolean isProtected(String vm) {
        return lab.get("/api/v1/vms/" + vm)
                .filter(view -> view.path("protection").asString().equals("PROTECTED"))
                .isPresent();
    }

    /** Returns the events of all aborted syncs and dropped mirrors or secondaries. */
    private List<String> pairFailures() {
        return lab.get("/api/v1/events?from=1&max=1000").orElseThrow().findValues("event").stream()
                .filter(event ->
                        switch (event.path("type").asString()) {
                            case "PairEnded", "MirrorEnded", "PairLost" -> true;
                            // A successful migration also ends with this event.
                            case "SoloGranted" -> !event.toString().contains("mover");
                            default -> false;
                        })
                .map(Object::toString)
                .toList();
    }

    private List<String> concernIdsOn(String node) {
        return RawApi.call(lab.apiUri(node), "GET", "/api/v1/concerns", "")
                .body()
                .findValuesAsString("id");
    }
}
