package dev.belay.system;

import static dev.belay.system.TwoSites.awaitNewPoint;
import static dev.belay.system.TwoSites.awaitReplication;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.os.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Kills nodes of both sites during transfers and handovers: 100 times with {@code --deep}. */
@Tag("site")
class SiteKillsTest {
    private static final String VM = "web";
    private static final int KILLS_EACH = Boolean.getBoolean("belay.deep") ? 50 : 4;

    private final Random random = new Random(Long.getLong("belay.seed", 1));

    @Test
    void standbyKeepsWholePointAndVmOneOwner(@TempDir Path scratch) throws Exception {
        try (var sites = TwoSites.start()) {
            sites.link().pair();
            var vm = ChecksummedVm.create(sites.hamburg(), VM, "{}");
            sites.hamburg().belay("vm replicate web --to berlin --every 5s");
            awaitNewPoint(sites.berlin(), VM);
            killDuringTransfers(sites, vm, scratch);

            var isOver = new AtomicBoolean();
            var ranTwice =
                    CompletableFuture.supplyAsync(
                            () ->
                                    Await.until(
                                                    Duration.ofDays(1),
                                                    100,
                                                    () -> isOver.get() || runsAtBoth(sites))
                                            && !isOver.get(),
                            Thread::startVirtualThread);
            try {
                killDuringHandovers(sites, vm);
            } finally {
                isOver.set(true);
            }
            assertThat(ranTwice.join()).as("the VM ran at both sites").isFalse();
        }
    }

    private static boolean runsAtBoth(TwoSites sites) {
        // The first site is read twice, because a handover could fall between two readings.
        return Stream.of(sites.hamburg(), sites.berlin(), sites.hamburg())
                .noneMatch(site -> site.lab().qemuProcesses(VM).isEmpty());
    }

    /** The guest writes only while the link is cut, so each point has a known checksum. */
    private void killDuringTransfers(TwoSites sites, ChecksummedVm vm, Path scratch)
            throws IOException {
        var berlin = sites.berlin().lab();
        var checksums = new ArrayList<>(List.of(vm.checksum()));
        sites.link().cut();
        for (int kill = 0; kill < KILLS_EACH; kill++) {
            vm.guest()
                    .runShell(
                            "dd if=/dev/urandom of=/dev/vda bs=1M seek=%d count=3 conv=fsync"
                                    .formatted(random.nextInt(8, 29)));
            checksums.add(vm.checksum());
            var redo = sites.standbyDirectory().resolve("redo/data.raw").toFile();
            long writtenAt = redo.lastModified();
            sites.link().connect(TwoSites.DELAY, 20);
            await().atMost(ClusterDriver.TIMEOUT)
                    .pollInterval(Duration.ofMillis(20))
                    .until(() -> redo.lastModified() > writtenAt && redo.length() > 0);
            boolean _ = Await.sleepMillis(random.nextInt(1500));
            var victim = random.nextInt(3) == 0 ? sites.hamburg().lab() : berlin;
            var node = victim.equals(berlin) ? "alpha" : sites.hamburg().serverOf(VM);
            if (victim.equals(berlin) && random.nextBoolean()) {
                berlin.cutPower(node);
                berlin.start(node);
            } else {
                victim.crashNodeProcess(node);
            }
            sites.link().cut();
            victim.awaitReady(ClusterDriver.TIMEOUT);

            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() ->
                            Stream.of(sites.standbyDirectory().toFile().list())
                                    .noneMatch(name -> name.startsWith("redo-")));
            var checksum = sites.checksumOfStandby(32, scratch);
            assertThat(checksum).as("the standby after kill %d", kill).isIn(checksums);
            checksums.subList(0, checksums.indexOf(checksum)).clear();
        }
        sites.connect();
    }

    private void killDuringHandovers(TwoSites sites, ChecksummedVm vm) throws IOException {
        var owner = sites.hamburg();
        long lines = 0;
        for (int kill = 0; kill < KILLS_EACH; kill++) {
            var target = sites.otherThan(owner);
            vm.writeAtRandom(random);
            var checksum = vm.checksum();
            assertThat(vm.guest().appendLineToDisk("line")).contains(++lines);
            beginTakeover(target);
            boolean _ = Await.sleepMillis(random.nextInt(2000));
            var victim = random.nextBoolean() ? owner.lab() : target.lab();
            var node = victim.servers().get(random.nextInt(victim.servers().size()));
            if (random.nextInt(3) == 0) {
                victim.cutPower(node);
                victim.start(node);
            } else {
                victim.crashNodeProcess(node);
            }
            victim.awaitReady(ClusterDriver.TIMEOUT);

            // A takeover may give up, and then leaves the VM running at its source.
            var role =
                    awaitReplication(
                                    target,
                                    VM,
                                    view -> !view.path("role").asString().equals("TAKING_OVER"))
                            .path("role")
                            .asString();
            System.out.printf(
                    "kill %d, of %s at %s: %s%n",
                    kill, node, victim.name(), TwoSites.replication(target, VM));
            owner = role.equals("SOURCE") ? target : owner;
            awaitReplication(owner, VM, view -> view.path("role").asString().equals("SOURCE"));
            owner.awaitRunning(VM);
            owner.awaitReachable(vm.guest());
            assertThat(vm.guest().diskLineCount()).isEqualTo(lines);
            assertThat(vm.checksum()).isEqualTo(checksum);
        }
    }

    /** It is refused until the other site has its standby, and has heard from the owner. */
    private static void beginTakeover(ClusterDriver site) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> site.lab().post("/api/v1/replications/web/takeover"));
    }
}
