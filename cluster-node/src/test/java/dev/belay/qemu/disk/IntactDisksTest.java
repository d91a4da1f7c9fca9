package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DiskCopyStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that an outdated copy stays usable until a resync begins to write to it. */
class IntactDisksTest {
    private static final VmName VM = PreviousClusterDisksTest.VM;
    private static final VmSpec SPEC = PreviousClusterDisksTest.SPEC;

    @SuppressWarnings("NullAway.Init")
    private DiskCopyFiles copies;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    @BeforeEach
    void createCopy(@TempDir Path dir) throws IOException {
        settings = FormerVmDisksTest.settings(dir);
        copies = new DiskCopyFiles(settings);
        copies.prepareForStart(SPEC, new Epoch(1), DiskHistory.NONE);
        assertThat(status()).as("a copy that no guest has used").isEqualTo(DiskCopyStatus.MISSING);
        copies.markInUse(VM);
    }

    private DiskCopyStatus status() {
        return DiskCopyInspection.inspect(settings, VM, DiskHistory.HAS_RUN);
    }

    private void prepareSync(VmSpec spec, int epoch) throws IOException {
        copies.prepareForSync(spec, new Epoch(epoch), DiskHistory.HAS_RUN, false);
    }

    private void assertIncompleteEvenAfterNextAttempt() throws IOException {
        prepareSync(SPEC, 8);
        assertThat(status().problem().orElseThrow()).contains("incomplete");
        assertThatThrownBy(() -> copies.prepareForStart(SPEC, new Epoch(9), DiskHistory.HAS_RUN))
                .hasMessageContaining("incomplete");
    }

    @Test
    void grownDiskStaysUsableButAddedDiskIsMissing() throws IOException {
        var grown = SPEC.disks().getFirst().withSizeMiB(2);
        var added = new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", 1);
        prepareSync(SPEC.withDisks(List.of(grown, added)), 2);
        prepareSync(SPEC.withDisks(List.of(grown, added)), 3);
        assertThat(status().diskNames()).containsExactly("root");

        copies.prepareForStart(SPEC.withDisks(List.of(grown)), new Epoch(4), DiskHistory.HAS_RUN);

        assertThat(copies.paths().diskFile(VM, grown)).hasSize(2 * QemuImg.MIB);
        assertThat(copies.paths().directory(VM).toFile().list())
                .containsExactlyInAnyOrder("root.raw", "since.json");
    }

    @Test
    void copyIsIncompleteOncePrimaryErasesList() throws IOException {
        prepareSync(SPEC, 2);
        Files.write(IntactDisks.fileToExport(copies.paths(), VM).orElseThrow(), new byte[512]);
        assertIncompleteEvenAfterNextAttempt();
    }

    @Test
    void preparingSyncDoesNotMakeRolledBackCopyUsable() throws IOException {
        copies.markAllRolledBack();
        assertThat(status().problem().orElseThrow()).contains("rolled back");
        assertIncompleteEvenAfterNextAttempt();
    }

    @Test
    void ignoresCopyFromBeforeRevert() {
        assertThat(DiskCopyInspection.inspect(settings, VM, new DiskHistory(new Epoch(1), true)))
                .isEqualTo(DiskCopyStatus.MISSING);
    }
}
