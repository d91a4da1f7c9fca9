package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Verifies that a new cluster never reuses the disks of a previous cluster automatically. The new
 * cluster moves those disks aside by renaming their directory.
 */
class PreviousClusterDisksTest {
    static final VmName VM = new VmName("web");
    static final VmSpec SPEC =
            VmSpec.of(VM, 64)
                    .withDisks(
                            List.of(
                                    new DiskSpec(
                                            "root",
                                            DiskKind.MIRRORED,
                                            Optional.empty(),
                                            "raw",
                                            1)));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private DiskCopyFiles diskCopies;

    @SuppressWarnings("NullAway.Init")
    private DiskCopyPaths paths;

    @BeforeEach
    void createDisksOfPreviousCluster() throws IOException {
        diskCopies = new DiskCopyFiles(FormerVmDisksTest.settings(dir));
        paths = diskCopies.paths();
        diskCopies.prepareForStart(SPEC, new Epoch(1), DiskHistory.NONE);
        diskCopies.markInUse(VM);
        Files.writeString(paths.diskFile(VM, "root"), "old");
    }

    private Path previousClusterDirectory(int number) {
        return paths.root().resolve("web.before-this-cluster-" + number);
    }

    @Test
    void newVmWithSameNameGetsNewDisks() throws IOException {
        diskCopies.moveAllAside();
        diskCopies.prepareForStart(SPEC, new Epoch(1), DiskHistory.NONE);
        assertThat(paths.diskFile(VM, "root")).hasSize(1024 * 1024);
        assertThat(previousClusterDirectory(1).resolve("root.raw")).hasContent("old");
    }

    /**
     * {@link DiskCopyFiles#moveAllAside} runs again after a crash, and each time the cluster is
     * recreated.
     */
    @Test
    void movingDisksAsideAgainPreservesEarlierDirectories() throws IOException {
        diskCopies.moveAllAside();
        diskCopies.moveAllAside();
        assertThat(paths.root().toFile().list()).containsExactly("web.before-this-cluster-1");
        diskCopies.prepareForStart(SPEC, new Epoch(1), DiskHistory.NONE);
        diskCopies.markInUse(VM);
        diskCopies.moveAllAside();
        assertThat(previousClusterDirectory(1).resolve("root.raw")).hasContent("old");
        assertThat(previousClusterDirectory(2).resolve("root.raw")).hasSize(1024 * 1024);
    }

    /**
     * The first-epoch marker records which VM owns the disks. A new cluster numbers its epochs from
     * the start again, so a leftover marker could match an unrelated VM.
     */
    @Test
    void movingDisksAsideRemovesFirstEpochMarker() throws IOException {
        Files.move(paths.directory(VM), paths.setAsideDirectory(VM, new Epoch(7)));
        diskCopies.moveAllAside();
        assertThat(DiskCopyMarkers.firstEpoch(previousClusterDirectory(1))).isEmpty();
    }

    @Test
    void reportsPartialCopyAsIncompleteAfterMovingItAside() throws IOException {
        new DiskCopyMarkers(paths)
                .writeMarker(
                        VM, new Marker(Marker.Kind.SYNC_INCOMPLETE, new Epoch(2), List.of("root")));
        diskCopies.moveAllAside();
        assertThat(
                        new DiskCopyInventory(FormerVmDisksTest.settings(dir))
                                .previousClusterWarnings(SPEC))
                .hasSize(1)
                .first()
                .asString()
                .contains(previousClusterDirectory(1) + "/root.raw", "(incomplete)");
    }

    @Test
    void movesDisksAsideEvenIfMarkerIsUnreadable() throws IOException {
        Files.writeString(paths.notReadyMarkerFile(VM), "{");
        diskCopies.moveAllAside();
        assertThat(previousClusterDirectory(1).resolve("root.raw")).hasContent("old");
    }
}
