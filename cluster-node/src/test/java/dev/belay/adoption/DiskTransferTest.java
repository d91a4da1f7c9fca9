package dev.belay.adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressJob;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.TestProgram;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.TestSettings;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class DiskTransferTest {
    /**
     * Two resyncs occupy all slots of the {@code BulkQueue}, so the copy of the 8 TiB disk has to
     * wait.
     */
    @Test
    @SuppressWarnings(
            "NullAway") // The cluster dependencies are null, because copying disks does not use
    // them.
    void copyWaitsForOtherBulkWorkAndReportsBytes(@TempDir Path directory) throws IOException {
        var settings = TestSettings.builderIn(directory).build();
        TestProgram.writeScript(settings.qemuImg(), "#!/bin/sh\necho {}\n");
        var queue = new BulkQueue();
        var staging = new ImportStagingArea(settings, queue, _ -> Long.MAX_VALUE);
        var spec =
                VmSpec.of(new VmName("web"), 64)
                        .withDisks(
                                List.of(
                                        new DiskSpec(
                                                "vda",
                                                DiskKind.MIRRORED,
                                                Optional.of("/web.raw"),
                                                "raw",
                                                8 << 20)));
        var copyDirectory = directory.resolve("copies");
        var job =
                new ProgressJob(
                        "adopt",
                        runningJob ->
                                new DiskTransfer(
                                                new LibvirtJobContext(
                                                        null,
                                                        null,
                                                        null,
                                                        null,
                                                        staging,
                                                        runningJob))
                                        .copyToStaging(spec, copyDirectory));
        var progress = new ProgressChannel(job);

        try (var _ = queue.acquire(BulkQueue.Urgency.RESYNC, 0, "resyncs", _ -> {});
                var _ = queue.acquire(BulkQueue.Urgency.RESYNC, 0, "resyncs", _ -> {})) {
            assertThat(progress.read())
                    .asString(StandardCharsets.UTF_8)
                    .contains("waitingFor", "resyncs");
            assertThat(copyDirectory).doesNotExist();
        }

        var output = new StringBuilder();
        for (var line = progress.read(); line.length > 0; line = progress.read()) {
            output.append(new String(line, StandardCharsets.UTF_8));
        }
        assertThat(output).contains("\"bytes\":" + (8L << 40)).doesNotContain("error");
    }

    @Test
    @SuppressWarnings("NullAway") // A refusal uses nothing of the context.
    void mirrorIsNotSuggestedForReadOnlyDevice() {
        var transfer = new DiskTransfer(null);

        assertThatThrownBy(() -> transfer.planDisk(device(false), false))
                .hasMessageContainingAll("block device", "--mirror");
        assertThatThrownBy(() -> transfer.planDisk(device(true), true))
                .hasMessageContaining("block device")
                .hasMessageNotContaining("--mirror");
    }

    private static DiskSpec device(boolean isReadOnly) {
        return new DiskSpec("vda", DiskKind.SHARED, Optional.of("/dev/null"), "raw", 0, isReadOnly);
    }
}
