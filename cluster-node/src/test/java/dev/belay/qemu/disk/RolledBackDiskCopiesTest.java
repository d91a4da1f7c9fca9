package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a server that was rolled back to a backup or snapshot. Its disk copies are outdated,
 * although the cluster may record them as up to date.
 */
class RolledBackDiskCopiesTest {
    private static final VmName VM = PreviousClusterDisksTest.VM;
    private static final VmSpec SPEC = PreviousClusterDisksTest.SPEC;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private DiskCopyFiles diskCopies;

    @BeforeEach
    void createOutdatedCopies() throws IOException {
        diskCopies = new DiskCopyFiles(FormerVmDisksTest.settings(dir));
        diskCopies.prepareForStart(SPEC, new Epoch(1), DiskHistory.NONE);
        diskCopies.markInUse(VM);
        diskCopies.markAllRolledBack();
    }

    @Test
    void vmStartFailsButCanBeRetriedOnAnotherServer() {
        assertThatThrownBy(
                        () -> diskCopies.prepareForStart(SPEC, new Epoch(2), DiskHistory.HAS_RUN))
                .isInstanceOfSatisfying(
                        HypervisorException.class,
                        e -> assertThat(e.isRetryableElsewhere()).isTrue())
                .hasMessageContaining("rolled back");
    }

    @Test
    void copiesAreUsableAgainAfterResync() throws IOException {
        assertThat(diskCopies.prepareForSync(SPEC, new Epoch(2), DiskHistory.HAS_RUN, false))
                .as("base epoch for an incremental sync")
                .isEmpty();
        diskCopies.markSynced(VM, new Epoch(2));
        diskCopies.prepareForStart(SPEC, new Epoch(3), DiskHistory.HAS_RUN);
    }

    /** This lets an operator start from the outdated copies if no newer ones exist. */
    @Test
    void deletingRollbackMarkerAllowsStart() throws IOException {
        Files.delete(diskCopies.paths().rollbackFile(VM));
        diskCopies.prepareForStart(SPEC, new Epoch(2), DiskHistory.HAS_RUN);
    }

    /**
     * A new VM can inherit a deleted VM's disks. The copies must remain marked as outdated, because
     * the deleted VM may have written to its disks after the server was backed up.
     */
    @Test
    void inheritingVmCannotStartFromRolledBackCopies() throws IOException {
        OpenCopy.supersede(diskCopies.paths().directory(VM));
        var spec = VmSpec.of(new VmName("new-vm"), 64).withDisks(SPEC.disks());
        var inheritance =
                new DiskHistory.Inheritance(
                        VM, List.of(new DiskHistory.EpochRange(Epoch.NONE, new Epoch(1))));
        var history =
                new DiskHistory(
                        Epoch.NONE,
                        true,
                        List.of(),
                        List.of(),
                        List.of(),
                        Optional.of(inheritance));
        assertThatThrownBy(() -> diskCopies.prepareForStart(spec, new Epoch(5), history))
                .hasMessageContaining("rolled back");
    }
}
