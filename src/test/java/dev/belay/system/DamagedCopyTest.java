package dev.belay.system;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.DiskCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Empties, replaces, edits and deletes the files of a mirrored disk. The good copy must always win
 * (safety rules 46 and 47). A stopped VM starts on alpha unless something speaks against it.
 */
@Tag("disks")
class DamagedCopyTest {
    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private static final AtomicInteger VM_COUNT = new AtomicInteger();

    private ClusterDriver cluster;
    private DiskCopiesDriver vm;
    private Instant began;

    @BeforeEach
    void createVm() throws IOException {
        cluster = new ClusterDriver(LAB.lab());
        vm = DiskCopiesDriver.create(cluster, "harmed" + VM_COUNT.incrementAndGet(), "RESTART");
        began = Instant.now();
    }

    @AfterEach
    void deleteVm() {
        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        cluster.deleteVm(vm.name());
    }

    @Test
    @Tag("smoke")
    void startsFromOtherCopyWhenOneWasEmptied() throws IOException {
        var block = vm.writeBlock();
        vm.stop();
        vm.on("alpha").truncate(0);

        vm.start();

        vm.awaitProtected();
        assertThat(vm.primary()).isEqualTo("bravo");
        vm.assertIntactEverywhere(block);
        vm.awaitIncident(began, "alpha", "was emptied. It was set aside");
        assertThat(vm.kept("alpha", "bad"))
                .singleElement()
                .satisfies(kept -> assertThat(kept.resolve("data.raw")).isEmptyFile());
        assertThat(cluster.overview()).contains("copy-damage/" + vm.name());

        assertThat(cluster.belay("vm verify " + vm.name())).contains("are identical");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> !cluster.overview().contains("copy-damage/" + vm.name()));
    }

    @Test
    void startsFromOtherCopyWhenOneWasRolledBack() throws IOException {
        vm.stop();
        vm.on("alpha").remember();
        vm.start();
        vm.awaitProtected();
        var block = vm.writeBlock();
        vm.stop();
        vm.on("alpha").rollBack();
        // As after a rollback of the whole server, only the cluster log knows better.
        Files.delete(
                cluster.lab()
                        .configFile("alpha")
                        .resolveSibling("data/copy-counters/" + vm.name()));

        vm.start();

        vm.awaitProtected();
        assertThat(vm.primary()).isEqualTo("bravo");
        vm.assertIntactEverywhere(block);
        vm.awaitIncident(began, "alpha", "put back to an older state. It was set aside");
    }

    @Test
    void editedCopyLosesOnEitherServerAndTheEditIsSaved() throws IOException {
        for (var server : cluster.lab().servers()) {
            var block = vm.writeBlock();
            vm.stop();
            vm.on(server).edit(block.offset(), DiskCopiesDriver.BLOCK_BYTES);
            var edited = vm.read(server, block);

            vm.start();

            vm.awaitProtected();
            var other = cluster.otherServer(server);
            assertThat(vm.primary()).isEqualTo(other);
            vm.assertIntactEverywhere(block);
            vm.awaitIncident(began, server, "overwritten. They are saved on " + other);
            assertThat(DiskCopiesDriver.readKept(vm.kept(other, "overwritten").getFirst(), block))
                    .isEqualTo(edited);
        }
    }

    @Test
    void operatorCanKeepAnEdit() throws IOException {
        var block = vm.writeBlock();
        vm.stop();
        vm.on("bravo").edit(block.offset(), DiskCopiesDriver.BLOCK_BYTES);
        var edited = vm.read("bravo", block);

        cluster.belay("vm start " + vm.name() + " --copy-on bravo --yes");

        vm.awaitProtected();
        assertThat(vm.primary()).isEqualTo("bravo");
        assertThat(vm.read("alpha", block)).isEqualTo(edited);
        assertThat(vm.guestReads(block)).isFalse();
        assertThat(cluster.belay("vm disks " + vm.name())).containsPattern("alpha .* Left by ");
    }

    /** The sound copy's server is down, and an edit must not keep the VM from running. */
    @Test
    void soundCopyIsKeptWhenVmHadToStartFromSuspectOne() throws IOException {
        var block = vm.writeBlock();
        vm.stop();
        cluster.lab().cutPower("bravo");
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        cluster.lab()
                                .get("/api/v1/servers/bravo")
                                .orElseThrow()
                                .path("state")
                                .asString()
                                .equals("fenced"));
        vm.on("alpha").edit(block.offset(), DiskCopiesDriver.BLOCK_BYTES);

        vm.start();
        cluster.awaitReachable(vm.guest());
        assertThat(cluster.overview()).contains("cannot be trusted");
        cluster.lab().start("bravo");

        vm.awaitProtected();
        vm.awaitIncident(began, "bravo", "may be better than the one in use. It was set aside");
        assertThat(vm.kept("bravo", "bad").getFirst().resolve("README"))
                .content()
                .contains("--copy-on bravo");
        vm.stop();
        Files.move(
                vm.kept("bravo", "bad").getFirst().resolve("data.raw"),
                vm.on("bravo").file(),
                StandardCopyOption.REPLACE_EXISTING);
        cluster.belay("vm start " + vm.name() + " --copy-on bravo --yes");
        vm.awaitProtected();
        vm.assertIntactEverywhere(block);
    }

    @Test
    void waitsForOperatorWhenBothCopiesAreDamaged(@TempDir Path backups) throws IOException {
        var block = vm.writeBlock();
        var backUp = "vm backup %s --keep 1 --full --to %s".formatted(vm.name(), backups);
        cluster.belay(backUp);
        vm.stop();
        vm.on("alpha").truncate(0);
        vm.on("bravo").truncate(Files.size(vm.on("bravo").file()) - 512);

        cluster.belay("vm disks " + vm.name());
        awaitVerdicts("DAMAGED", "DAMAGED");
        assertThat(vm.failing("vm start " + vm.name() + " --wait"))
                .contains(
                        "every up-to-date copy of its disks is damaged",
                        "so the VM was not started there",
                        "--copy-on");
        assertThat(cluster.overview()).contains("--copy-on");
        assertThat(cluster.lab().qemuProcesses(vm.name())).isEmpty();
        assertThat(vm.on("alpha").file()).isEmptyFile();

        cluster.belay("vm start " + vm.name() + " --copy-on bravo --yes");

        vm.awaitProtected();
        vm.assertIntactEverywhere(block);
        assertThat(cluster.overview()).contains("was started from a damaged disk copy");
        cluster.belay(backUp);
        assertThat(backups.toFile().list()).as("the trusted and the doubtful backup").hasSize(2);

        cluster.belay("vm verify " + vm.name() + " --no-repair");
        assertThat(cluster.overview())
                .as("equal copies say nothing about the data")
                .contains("was started from a damaged disk copy");
        vm.stop();
        cluster.belay("vm confirm-data " + vm.name());
        assertThat(vm.failing("vm confirm-data " + vm.name())).contains("no data to confirm");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.overview())
                                .doesNotContain("was started from a damaged disk copy"));
        cluster.belay(backUp);
        assertThat(backups.toFile().list()).hasSize(1);
    }

    @Test
    void recordedDamageOfStoppedVmEndsWhenItsDirectoryIsBack() throws IOException {
        vm.stop();
        var directory = requireNonNull(vm.on("alpha").file().getParent());
        var elsewhere = Files.move(directory, directory.resolve("../../unmounted").normalize());
        cluster.belay("vm disks " + vm.name());
        awaitVerdicts("DAMAGED", "SOUND");

        Files.move(elsewhere, directory);
        cluster.belay("vm disks " + vm.name());

        awaitVerdicts("SOUND", "SOUND");
    }

    private void awaitVerdicts(String... verdicts) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(vm.status().path("copies").findValuesAsString("verdict"))
                                .containsExactly(verdicts));
    }

    @Test
    void failoverAvoidsCopyThatWasEmptiedDuringPowerCut() throws IOException {
        var block = vm.writeBlock();
        var server = vm.primary();
        long epoch = cluster.epoch(vm.name());
        cluster.lab().nodes().forEach(cluster.lab()::cutPower);
        vm.on(server).truncate(0);

        cluster.lab().nodes().forEach(cluster.lab()::start);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);

        cluster.awaitNewerEpoch(vm.name(), epoch, vm.guest());
        vm.awaitProtected();
        vm.assertIntactEverywhere(block);
    }

    @Test
    void rebuildsCopiesThatAreDeletedOrReplacedWhileInUse() throws IOException {
        var mirrored = new MirroredVmDriver(cluster, vm.name(), vm.guest());
        var block = vm.writeBlock();
        mirrored.assertUninterrupted(
                () -> assertRebuilds(vm.peer(), DiskCopy::delete, "deleted while it was in use"));
        mirrored.assertUninterrupted(
                () -> assertRebuilds(vm.peer(), copy -> copy.truncate(0), "emptied|shortened"));
        mirrored.assertUninterrupted(() ->
                assertRebuilds(vm.primary(), DiskCopy::delete, "deleted while it was in use"));
        vm.on(vm.primary()).remember();
        mirrored.assertUninterrupted(
                () -> assertRebuilds(vm.primary(), DiskCopy::rollBack, "while it was in use"));
        vm.assertIntactEverywhere(block);
        assertThat(cluster.belay("vm verify " + vm.name())).contains("are identical");
    }

    private void assertRebuilds(String server, Consumer<DiskCopy> damage, String finding) {
        var since = Instant.now();
        damage.accept(vm.on(server));
        vm.awaitIncident(since, server, finding);
        vm.awaitProtected();
    }

    @Test
    void rebuildsBothCopiesFromAnOpenFile() throws IOException {
        var block = vm.writeBlock();
        var mirrored = new MirroredVmDriver(cluster, vm.name(), vm.guest());
        // Each server checks its files at its own time, so either may report first.
        for (int round = 0; round < 3; round++) {
            mirrored.assertUninterrupted(() ->
                    assertRebuilds(
                            vm.primary(),
                            copy -> {
                                vm.on(vm.peer()).delete();
                                copy.delete();
                            },
                            "deleted while it was in use"));
            vm.assertIntactEverywhere(block);
        }
    }

    /** Its QEMU opens the disk by its path at each sync, where it would find the older file. */
    @Test
    void fastPathVmKeepsItsDataWhenBothFilesAreReplacedOrDeleted() throws IOException {
        cluster.deleteVm(vm.name());
        vm = DiskCopiesDriver.createWith(cluster, "direct", "{'disks': [{'fastPath': true}]}");
        var mirrored = new MirroredVmDriver(cluster, vm.name(), vm.guest());
        for (var damage : List.<Consumer<DiskCopy>>of(DiskCopy::rollBack, DiskCopy::delete)) {
            for (boolean isPrimaryFirst : List.of(true, false)) {
                cluster.lab().servers().forEach(server -> vm.on(server).remember());
                var block = vm.writeBlock();
                var first = isPrimaryFirst ? vm.primary() : vm.peer();
                var second = cluster.otherServer(first);
                mirrored.assertUninterrupted(() ->
                        assertRebuilds(
                                second,
                                copy -> {
                                    damage.accept(vm.on(first));
                                    damage.accept(copy);
                                },
                                "while it was in use"));
                vm.assertIntactEverywhere(block);
            }
        }
    }

    @Test
    void backupOfStoppedVmReadsTheSoundCopy(@TempDir Path backups) throws IOException {
        var block = vm.writeBlock();
        vm.stop();
        vm.on("alpha").edit(block.offset(), DiskCopiesDriver.BLOCK_BYTES);

        assertThat(cluster.belay("vm disks " + vm.name())).containsPattern("alpha .* but suspect");
        var output = cluster.belay("vm backup " + vm.name() + " --to " + backups + " --json");

        assertThat(output).contains("\"server\":\"bravo\"").doesNotContain("doubtful");
        vm.awaitIncident(began, "alpha", "changed by another program");
    }
}
