package dev.belay.qemu.disk;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.ExpectedCopy;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import dev.belay.replica.DiskFile;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Damages the real files of one server's copy, and checks its verdict at each use (safety rules 46
 * and 47).
 */
class CopyAdmissionTest {
    private static final VmName VM = new VmName("web");
    private static final VmSpec SPEC = PreviousClusterDisksTest.SPEC;

    private final List<OpenCopy> opened = new ArrayList<>();
    private final List<CopyCheck> refusals = new ArrayList<>();
    private final List<String> incidents = new ArrayList<>();
    private final Path dir;
    private final QemuSettings settings;
    private final DiskCopyFiles copies;
    private final Path disk;
    private long epoch = 1;

    CopyAdmissionTest(@TempDir Path dir) {
        this.dir = dir;
        var program = Path.of("/bin/true");
        settings =
                TestSettings.builderIn(dir)
                        .qemuBinary(program)
                        .storageDaemon(program)
                        .qemuImg(program)
                        .watchdog(program)
                        .copyCounterDir(Optional.of(dir.resolve("counters")))
                        .build();
        copies =
                new DiskCopyFiles(
                        settings,
                        CopyMonitor.NONE,
                        new CopyListener() {
                            @Override
                            public void onOpened(OpenCopy copy) {
                                opened.add(copy);
                            }

                            @Override
                            public void onRefused(CopyCheck check) {
                                refusals.add(check);
                            }

                            @Override
                            public void onIncident(String description) {
                                incidents.add(description);
                            }
                        });
        disk = copies.paths().diskFile(VM, "root");
    }

    @BeforeEach
    void runVmOnce() throws IOException {
        new CopyCounters(settings).enable();
        copies.prepareForStart(SPEC, new Epoch(epoch), DiskHistory.NONE);
        copies.markInUse(VM);
        writeAndClose(1);
    }

    private void start(ExpectedCopy expected) throws IOException {
        copies.prepareForStart(SPEC, new Epoch(++epoch), DiskHistory.HAS_RUN.forServer(expected));
    }

    private void prepareSync(ExpectedCopy expected) throws IOException {
        var _ =
                copies.prepareForSync(
                        SPEC, new Epoch(++epoch), DiskHistory.HAS_RUN.forServer(expected), false);
    }

    private void writeAndClose(int value) throws IOException {
        var map = ChangeMap.of(disk);
        map.open();
        var hold = map.hold();
        try (var file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.write(value);
        }
        hold.release(true);
        var _ = opened.getLast().close();
    }

    private void truncate(long length) throws IOException {
        try (var file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.setLength(length);
        }
    }

    private void replaceDisk() throws IOException {
        Files.move(
                Files.copy(disk, dir.resolve("other")), disk, StandardCopyOption.REPLACE_EXISTING);
    }

    private Path stamp() {
        return disk.resolveSibling(DiskCopyPaths.STAMP_FILE);
    }

    private void assertRefused(ExpectedCopy expected, CopyVerdict verdict, String reason) {
        assertThatThrownBy(() -> start(expected))
                .isInstanceOfSatisfying(
                        HypervisorException.class,
                        e -> assertThat(e.isRetryableElsewhere()).isTrue())
                .hasMessageContaining(reason);
        assertThat(refusals.getLast().verdict()).isEqualTo(verdict);
    }

    private static ExpectedCopy expecting(
            long counter, Optional<String> suspicion, boolean isChosen, boolean mustBeKept) {
        return new ExpectedCopy(counter, suspicion, isChosen, mustBeKept, false, List.of());
    }

    private List<DiskFile> keptFiles() throws IOException {
        return new DiskCopyInventory(settings)
                .listAll().stream().filter(DiskFile::movedAside).toList();
    }

    @Test
    void soundCopyStartsWithHigherCounter() throws IOException {
        long counter = opened.getLast().peek().counter();
        start(expecting(counter, Optional.empty(), false, false));
        assertThat(opened.getLast().peek()).isEqualTo(CopyCheck.sound(counter + 1));
    }

    @Test
    void shortenedCopyIsRefusedAtEveryAttemptAndStaysUnchanged() throws IOException {
        truncate(4096);
        for (int attempt = 0; attempt < 2; attempt++) {
            assertRefused(
                    ExpectedCopy.UNKNOWN,
                    CopyVerdict.DAMAGED,
                    "shortened from 1048576 to 4096 bytes");
        }
        assertThat(disk).hasSize(4096);
    }

    @Test
    void shortenedCopyOfRelease040IsRefused() throws IOException {
        new CopyCounters(settings).disable();
        Files.delete(stamp());
        truncate(4096);
        assertThatThrownBy(() -> start(ExpectedCopy.UNKNOWN)).hasMessageContaining("shortened");
        assertThat(refusals).as("reports that Belay 0.4.0 could not receive").isEmpty();
        assertThat(stamp()).doesNotExist();
    }

    @Test
    void olderStampIsFoundWithoutClusterLog() throws IOException {
        var older = Files.readAllBytes(stamp());
        start(ExpectedCopy.UNKNOWN);
        writeAndClose(2);
        Files.write(stamp(), older);
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.DAMAGED, "put back to an older state");
    }

    @Test
    void olderStampIsFoundIfNodeWentBackToo() {
        assertRefused(
                expecting(99, Optional.empty(), false, false),
                CopyVerdict.DAMAGED,
                "put back to an older state");
    }

    @Test
    void garbledStampDoesNotPassForCopyOfEarlierRelease() throws IOException {
        Files.writeString(stamp(), "{\"coun");
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.DAMAGED, "its stamp is lost");
    }

    @Test
    void copyThatReturnsIsSoundAgain() throws IOException {
        var unmounted = Files.move(copies.paths().directory(VM), dir.resolve("unmounted"));
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.DAMAGED, "is missing");
        Files.move(unmounted, copies.paths().directory(VM));
        start(ExpectedCopy.UNKNOWN);
        assertThat(opened.getLast().peek().verdict()).isEqualTo(CopyVerdict.SOUND);
    }

    @Test
    void suspectCopyStartsOnlyKnowinglyAndStaysSuspect() throws IOException {
        replaceDisk();
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.SUSPECT, "replaced by another file");
        start(expecting(0, Optional.of(refusals.getLast().reason()), false, false));
        writeAndClose(2);
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.SUSPECT, "replaced by another file");
    }

    @Test
    void editOfDiskWithoutChangeMapIsFound() throws IOException {
        ChangeMap.of(disk).delete();
        for (int run = 0; run < 2; run++) {
            start(ExpectedCopy.UNKNOWN);
            editUntilChangeTimeDiffers();
            var _ = opened.getLast().close();
        }
        editUntilChangeTimeDiffers();
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.SUSPECT, "changed by another program");
    }

    private void editUntilChangeTimeDiffers() throws IOException {
        var before = Files.getAttribute(disk, "unix:ctime");
        while (Files.getAttribute(disk, "unix:ctime").equals(before)) {
            Files.write(disk, new byte[] {7}, StandardOpenOption.WRITE);
        }
    }

    @Test
    void failedFlushOutlastsRestart() throws IOException {
        start(ExpectedCopy.UNKNOWN);
        opened.getLast().markSuspect("a flush failed");
        writeAndClose(2);
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.SUSPECT, "a flush failed");
    }

    @Test
    void chosenCopyIsAcceptedOnceAndForAll() throws IOException {
        truncate(4096);
        start(expecting(99, Optional.empty(), true, false));
        writeAndClose(2);
        start(expecting(99, Optional.empty(), false, false));
        assertThat(refusals).isEmpty();
    }

    @Test
    void openCopyNoticesReplacementButKeepsItsData() throws IOException {
        start(ExpectedCopy.UNKNOWN);
        replaceDisk();
        assertThat(opened.getLast().check().orElseThrow().verdict())
                .isEqualTo(CopyVerdict.UNLINKED);
        assertThat(OpenCopy.reattach(settings, SPEC).peek().verdict())
                .as("after a node restart")
                .isEqualTo(CopyVerdict.UNLINKED);
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.DAMAGED, "replaced while it was in use");
    }

    @Test
    void deletionDoesNotHideEarlierDamageFromRestartedNode() throws IOException {
        start(ExpectedCopy.UNKNOWN);
        truncate(0);
        opened.getLast().check();
        Files.delete(disk);
        opened.getLast().check();

        assertThat(OpenCopy.reattach(settings, SPEC).peek().verdict())
                .isEqualTo(CopyVerdict.DAMAGED);
    }

    @Test
    void resyncKeepsOnlyItsLatestSectorsAndNeverTooMany() throws IOException {
        start(ExpectedCopy.UNKNOWN);
        var replica = new ReplicaId(VM, new Epoch(1), new ServerName("alpha"), new Incarnation(1));
        var kept = disk.resolveSibling("last-resync");
        SavedSectors.forResync(settings, replica, replica.server()).add("old", 0, new byte[512]);
        SavedSectors.forResync(settings, replica, replica.server()).discard();
        assertThat(kept.resolve("old.ranges"))
                .as("after a resync that saved nothing")
                .hasContent("0 512");

        var saved = SavedSectors.forResync(settings, replica, replica.server());
        var piece = new byte[1 << 20];
        for (int i = 0; i < 257; i++) {
            saved.add("root", 0, piece);
        }

        assertThat(saved.isFull()).isTrue();
        assertThat(Files.readAllLines(kept.resolve("root.ranges"))).hasSize(256);
        assertThat(kept.resolve("old.raw")).doesNotExist();
        DiskCopyPaths.removeMetadata(requireNonNull(disk.getParent()));
        assertThat(kept).doesNotExist();
    }

    @Test
    void directoryWithOnlyAnOlderFileDoesNotPassForTheOpenCopy() throws IOException {
        start(ExpectedCopy.UNKNOWN);
        assertThat(copies.isInPlace(VM, SPEC.disks().getFirst())).isTrue();

        var away = Files.move(copies.paths().directory(VM), dir.resolve("away"));
        Files.createDirectory(copies.paths().directory(VM));
        Files.copy(away.resolve("root.raw"), disk);

        assertThat(copies.isInPlace(VM, SPEC.disks().getFirst())).isFalse();
        var reattached = OpenCopy.reattach(settings, SPEC);
        assertThat(reattached.peek().verdict())
                .as("after a node restart")
                .isEqualTo(CopyVerdict.UNLINKED);
        assertThat(reattached.suspicion())
                .as("a suspicion may have gone with the stamp")
                .isPresent();
        assertThat(copies.isInPlace(VM, SPEC.disks().getFirst())).isFalse();
    }

    @Test
    void laterWriteDoesNotHideThatOpenCopyWasShortened() throws IOException {
        start(ExpectedCopy.UNKNOWN);
        truncate(0);
        var _ = opened.getLast().check();
        truncate(QemuImg.MIB);
        assertThat(opened.getLast().check().orElseThrow().verdict()).isEqualTo(CopyVerdict.DAMAGED);
        assertRefused(ExpectedCopy.UNKNOWN, CopyVerdict.DAMAGED, "was emptied");
    }

    @Test
    void syncSetsDamagedTargetAsideUntilOperatorRemovesIt() throws IOException {
        truncate(4096);
        assertThat(new DiskCopyInventory(settings).listAll())
                .map(DiskFile::complete)
                .containsExactly(false);
        prepareSync(ExpectedCopy.UNKNOWN);

        var kept = keptFiles().getFirst();
        assertThat(Files.readAllBytes(Path.of(kept.path()))).hasSize(4096).startsWith(1);
        assertThat(Files.readAllBytes(disk)).containsOnly(0);
        assertThat(incidents).singleElement().asString().contains("shortened", "set aside");

        new DiskCopyInventory(settings).remove(kept);
        assertThat(Path.of(kept.path()).getParent()).doesNotExist();
    }

    @Test
    void copyThatMayBeBetterIsSetAsideOnceWithItsLatestWrites() throws IOException {
        var takeover = new Epoch(epoch);
        var overlay =
                Files.writeString(copies.paths().activeOverlay(VM, "root", takeover), "latest");
        var _ = copies.markOverlaysUnmerged(VM, takeover, List.of("root"));

        prepareSync(expecting(0, Optional.empty(), false, true));

        var kept = Path.of(keptFiles().getFirst().path());
        assertThat(kept.resolveSibling(overlay.getFileName())).hasContent("latest");
        assertThat(DiskCopyMarkers.readMarker(kept.resolveSibling("")))
                .contains(
                        new DiskCopyMarkers.Marker(
                                DiskCopyMarkers.Marker.Kind.UNMERGED_OVERLAY,
                                takeover,
                                List.of("root")));
        assertThat(keptFiles().getFirst().complete()).isFalse();

        prepareSync(expecting(0, Optional.empty(), false, true));
        assertThat(keptFiles()).hasSize(1);
    }

    @Test
    void backupRefusesDamagedCopy() throws IOException {
        truncate(0);
        assertThatThrownBy(() -> copies.prepareOfflineFiles(SPEC, DiskHistory.HAS_RUN))
                .hasMessageContaining("was emptied");
    }
}
