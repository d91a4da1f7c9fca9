package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskHistory.EpochRange;
import dev.belay.decision.FormerName;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A new VM can inherit the disks of a removed VM with the same name. The inherited disks must be
 * moved into the new VM's directory, even if it contains leftover files.
 */
class FormerVmDisksTest {
    private static final VmName VM = new VmName("web");

    /**
     * Three successive VMs have had this name. This is the disk history of the third, which
     * inherits the first VM's disks. The second VM failed to start.
     */
    private static final DiskHistory INHERITING_HISTORY =
            new DiskHistory(new Epoch(7), false)
                    .withInheritedDisks(
                            new OrphanedDisks(
                                    List.of(),
                                    Set.of(),
                                    List.of(new EpochRange(Epoch.NONE, new Epoch(5))),
                                    false));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private DiskCopyPaths paths;

    @SuppressWarnings("NullAway.Init")
    private DiskCopyMarkers markers;

    @BeforeEach
    void setOldDisksAside() throws IOException {
        paths = new DiskCopyPaths(settings(dir));
        markers = new DiskCopyMarkers(paths);
        markers.recordFirstEpoch(VM, new Epoch(3));
        Files.writeString(paths.diskFile(VM, "root"), "old");
        Files.move(paths.directory(VM), paths.setAsideDirectory(VM, new Epoch(7)));
    }

    static QemuSettings settings(Path dir) {
        var program = Path.of("/bin/true");
        return TestSettings.builderIn(dir)
                .qemuBinary(program)
                .storageDaemon(program)
                .qemuImg(program)
                .watchdog(program)
                .build();
    }

    private void claimDirectoryAndAssertDisksRestored() throws IOException {
        new FormerVmDisks(paths, markers, (_, _) -> {})
                .claimDirectory(VM, new Epoch(8), INHERITING_HISTORY);
        assertThat(paths.diskFile(VM, "root")).hasContent("old");
    }

    @Test
    void restoresDisksAfterPartialImageCopy() throws IOException {
        markers.recordFirstEpoch(VM, new Epoch(7));
        markers.writeMarker(VM, new Marker(Marker.Kind.UNUSED, new Epoch(7), List.of("root")));
        Files.writeString(DiskCopyPaths.partialFile(paths.diskFile(VM, "root")), "half an image");
        claimDirectoryAndAssertDisksRestored();
        assertThat(paths.root().toFile().list()).containsExactly("web");
    }

    @Test
    void restoresDisksOverEmptyDirectory() throws IOException {
        Files.createDirectory(paths.directory(VM));
        claimDirectoryAndAssertDisksRestored();
    }

    @Test
    void restoresDisksAfterInterruptedRemoval() throws IOException {
        Files.createDirectory(paths.directory(VM));
        markers.writeMarker(VM, new Marker(Marker.Kind.UNUSED, new Epoch(7), List.of("root")));
        claimDirectoryAndAssertDisksRestored();
    }

    /** Belay must never delete an administrator's file. */
    @Test
    void restoresDisksAndPreservesUnrelatedFile() throws IOException {
        Files.createDirectory(paths.directory(VM));
        Files.writeString(paths.directory(VM).resolve("notes.txt"), "admin notes");
        claimDirectoryAndAssertDisksRestored();
        assertThat(paths.root().resolve("web.before-e8/notes.txt")).hasContent("admin notes");
    }

    private static DiskHistory renamedFromWeb() {
        return new DiskHistory(new Epoch(10), true)
                .withFormerNames(
                        List.of(new FormerName(VM, new EpochRange(Epoch.NONE, new Epoch(5)), 10)));
    }

    @Test
    void renamedVmTakesItsOwnCopyAndLeavesThatOfItsSuccessor() throws IOException {
        markers.recordFirstEpoch(VM, new Epoch(7));
        Files.writeString(paths.diskFile(VM, "root"), "successor");
        var shop = new VmName("shop");
        assertThat(DiskCopyInspection.inspect(settings(dir), shop, renamedFromWeb()).firstEpoch())
                .contains(new Epoch(13));

        new FormerVmDisks(paths, markers, (_, _) -> {})
                .claimDirectory(shop, new Epoch(16), renamedFromWeb());

        assertThat(paths.diskFile(shop, "root")).hasContent("old");
        assertThat(markers.firstEpoch(shop)).contains(new Epoch(13));
        assertThat(paths.diskFile(VM, "root")).hasContent("successor");
    }

    @Test
    void moveThatCrashInterruptedIsCompleted() throws IOException {
        var shop = new VmName("shop");
        Files.move(
                paths.root().resolve("web.before-e7"),
                paths.stagingDirectory(shop, new Epoch(13), VM));

        new FormerVmDisks(paths, markers, (_, _) -> {})
                .claimDirectory(shop, new Epoch(17), renamedFromWeb());

        assertThat(paths.diskFile(shop, "root")).hasContent("old");
        assertThat(markers.firstEpoch(shop)).contains(new Epoch(13));
    }
}
