package dev.belay.system;

import static dev.belay.system.DiskCopiesDriver.BLOCK_BYTES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Corrupts sectors below the file system and makes them unreadable (safety rule 48). */
@Tag("disks")
class DecayingDiskTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("decay", options -> options.withBadSectors(true));

    private static ClusterDriver cluster;
    private static DiskCopiesDriver vm;
    private static int sizeMiB = 32;

    private DiskCopiesDriver.Block block;
    private Instant began;

    @BeforeAll
    static void createVm() throws IOException {
        cluster = new ClusterDriver(LAB.lab());
        vm = DiskCopiesDriver.create(cluster, "old", "COMPONENT");
    }

    @BeforeEach
    void writeBlock() throws IOException {
        vm.awaitProtected();
        block = vm.writeBlock();
        began = Instant.now();
    }

    @Test
    void rewritesSectorThatTheGuestCouldNotRead() throws IOException {
        var server = vm.primary();
        var bootId = vm.guest().bootId();
        vm.on(server).makeUnreadable(block.offset(), BLOCK_BYTES);

        assertThat(vm.guestReads(block)).isTrue();

        vm.awaitIncident(began, server, "unreadable");
        vm.awaitProtected();
        vm.assertIntactEverywhere(block);
        assertThat(vm.guest().bootId()).isEqualTo(bootId);
    }

    @Test
    void verificationRewritesUnreadableSectorsOnBothServers() throws IOException {
        var other = vm.writeBlock();
        vm.on(vm.primary()).makeUnreadable(block.offset(), BLOCK_BYTES);
        vm.on(vm.peer()).makeUnreadable(other.offset(), BLOCK_BYTES);

        assertThat(cluster.belay("vm verify old"))
                .contains(
                        "4096 bytes were unreadable on alpha",
                        "4096 bytes were unreadable on bravo");

        vm.assertIntactEverywhere(block);
        vm.assertIntactEverywhere(other);
    }

    @Test
    void resyncRewritesUnreadableSectorOfItsSource() throws IOException {
        long offset = writeUnusedBlock(30);
        vm.stop();
        vm.on("alpha").makeUnreadable(offset, BLOCK_BYTES);
        // An edit makes the VM start on alpha, and the resync read the whole disk.
        vm.on("bravo").edit(0, 1);

        vm.start();

        vm.awaitProtected();
        vm.awaitIncident(began, "alpha", "unreadable, and were rewritten.*Check the guest's files");
        assertThat(vm.on("alpha").read(offset, 2)).asString().isEqualTo("y\n");
    }

    @Test
    void resyncLetsOperatorGiveUpSectorThatOnlyItsSourceHad() throws IOException {
        var peer = vm.peer();
        cluster.lab().cutPower(peer);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.vm("old").path("secondary").isNull());
        vm.on(vm.primary()).makeUnreadable(writeUnusedBlock(29), BLOCK_BYTES);
        cluster.lab().start(peer);
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);

        var remedy = Pattern.compile("dd if=.* conv=notrunc");
        var command =
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(
                                () ->
                                        remedy.matcher(
                                                        cluster.vm("old")
                                                                .path("explanation")
                                                                .asString())
                                                .results()
                                                .findFirst(),
                                Optional::isPresent);
        Script.run(command.orElseThrow().group().split(" "));

        vm.awaitProtected();
        vm.assertIntactEverywhere(block);
    }

    @Test
    void resyncSavesWhatDecayedWhileTheVmWasStopped() throws IOException {
        long offset = writeUnusedBlock(28);
        vm.stop();
        // A resync after growth reads the whole disk, so the test does not depend on the write's
        // age.
        cluster.belay("vm change old --disk data=%dM".formatted(++sizeMiB));
        vm.on("alpha").corrupt(offset, 512);

        vm.start();

        assertOtherVersionIsSaved("alpha", offset);
    }

    @Test
    void resyncAfterGrowthSavesWhatDecayedButNotWhatTheGuestWrote() throws IOException {
        long offset = writeUnusedBlock(27);
        vm.stop();
        vm.start();
        vm.awaitProtected();
        vm.on(vm.primary()).corrupt(offset, 512);

        new MirroredVmDriver(cluster, vm.name(), vm.guest())
                .assertUninterrupted(() -> {
                    try {
                        cluster.belay("vm change old --disk data=%dM".formatted(++sizeMiB));
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                    assertOtherVersionIsSaved(vm.primary(), offset);
                });
    }

    @Test
    void resyncAfterCrashSavesWhatItOverwritesWithoutAlert() throws IOException {
        long offset = writeUnusedBlock(26);
        var crashed = vm.primary();
        var survivor = vm.peer();
        var kept = vm.kept(survivor, "overwritten");
        long epoch = cluster.epoch(vm.name());
        vm.on(survivor).corrupt(offset, 512);
        // The chunk has just been written, so the resync compares it.
        vm.guest()
                .runShell(
                        "yes | dd of=/dev/vda bs=4096 count=1 seek=%d conv=fsync"
                                .formatted(offset / 4096 + 1));

        cluster.lab().cutPower(crashed);
        cluster.awaitNewerEpoch(vm.name(), epoch, vm.guest());
        cluster.lab().start(crashed);
        vm.awaitProtected();

        var saved = vm.on(survivor).file().resolveSibling("last-resync");
        assertThat(Files.readAllLines(saved.resolve("data.ranges"))).contains(offset + " 512");
        assertThat(
                        new String(
                                Files.readAllBytes(saved.resolve("data.raw")),
                                (int) offset,
                                512,
                                UTF_8))
                .isEqualTo("y\n".repeat(256));
        assertThat(vm.kept(survivor, "overwritten")).isEqualTo(kept);
    }

    private void assertOtherVersionIsSaved(String decayed, long offset) {
        vm.awaitIncident(
                began,
                cluster.otherServer(decayed),
                "where the guest had not written.* 512 bytes that differed");
        vm.awaitProtected();
        assertThat(vm.kept(decayed, "overwritten"))
                .anySatisfy(kept -> {
                    assertThat(kept.resolve("data.ranges")).hasContent(offset + " 512");
                    assertThat(Files.readString(kept.resolve("data.raw")).substring((int) offset))
                            .isEqualTo("y\n".repeat(256));
                });
    }

    /** Writes beyond what the guest's file system uses, and returns the offset. */
    private static long writeUnusedBlock(long mebibyte) throws IOException {
        vm.guest()
                .runShell(
                        "yes | dd of=/dev/vda bs=4096 count=1 seek=%d conv=fsync"
                                .formatted(mebibyte * 256));
        return mebibyte << 20;
    }

    @Test
    void operatorChoosesTheMirrorWhenCopiesDiffer(@TempDir Path backups) throws IOException {
        var server = vm.primary();
        vm.on(server).corrupt(block.offset(), 512);

        assertThat(vm.failing("vm verify old --no-repair"))
                .contains("differ in at least 512 bytes", "--copy-on " + vm.peer());
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.overview().contains("The disk copies of old differ"));
        assertThat(vm.failing("vm move old " + vm.peer())).contains("--copy-on");
        assertThat(cluster.belay("vm backup old --to " + backups))
                .contains("the VM's disk copies differ");

        assertThat(cluster.belay("vm verify old --copy-on " + vm.peer()))
                .contains("Repaired from the copy on " + vm.peer());

        vm.assertIntactEverywhere(block);
        assertThat(vm.status().path("differingBytes").asLong()).isZero();
        vm.awaitIncident(began, server, "512 bytes that differed");
    }

    @Test
    void repairFromTheWrongCopyCanBeUndone() throws IOException {
        var server = vm.primary();
        var earlier = vm.kept(server, "overwritten");
        vm.on(server).corrupt(block.offset(), 512);

        assertThat(cluster.belay("vm verify old")).contains("Repaired from the copy on " + server);

        vm.awaitProtected();
        assertThat(vm.guestReads(block)).isFalse();
        var saved =
                vm.kept(server, "overwritten").stream()
                        .filter(kept -> !earlier.contains(kept))
                        .findFirst()
                        .orElseThrow();
        var note = Files.readString(saved.resolve("README"));
        vm.stop();
        Script.run(
                "sh",
                "-ec",
                "cd \"$0\"\n" + note.substring(note.indexOf("while read")).replace("DISK", "data"),
                saved.toString());
        cluster.belay("vm start old --copy-on " + server + " --yes");
        vm.awaitProtected();
        vm.assertIntactEverywhere(block);
    }

    @Test
    void reportsSectorThatNeitherServerCanRead() throws IOException {
        cluster.lab()
                .servers()
                .forEach(server -> vm.on(server).makeUnreadable(block.offset(), BLOCK_BYTES));

        assertThat(vm.failing("vm verify old"))
                .contains("4096 bytes are unreadable on both servers");

        vm.awaitIncident(began, vm.primary(), "Restore the affected data from a backup");
        vm.guest()
                .runShell(
                        "dd if=/dev/zero of=%s bs=4096 count=1 conv=notrunc,fsync"
                                .formatted(block.file()));
        assertThat(cluster.belay("vm verify old")).contains("are identical");
    }
}
