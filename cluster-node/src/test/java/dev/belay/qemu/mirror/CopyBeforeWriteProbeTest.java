package dev.belay.qemu.mirror;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.qemu.BareQemu;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * During a backup, QEMU copies each old block before the guest overwrites it. The backup job does
 * not report a failed copy, so {@link CopyBeforeWriteProbe} must detect the failure. This test
 * needs the BELAY_* environment variables.
 */
@Tag("lockstep")
class CopyBeforeWriteProbeTest {
    private static final int MIB = 1 << 20;
    private static final int DISK_BYTES = 16 * MIB;
    private static final int OFFSET_NEAR_END = 15 * MIB;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void detectsFailedCopyBeforeWrite(boolean injectError) throws IOException {
        try (var qemu = new BareQemu(dir, "-S")) {
            var qmp = qemu.qmp();
            assertThat(CopyBeforeWriteProbe.isSupported(qmp)).isTrue();
            addFileBlockNode(qmp, "source");
            addFileBlockNode(qmp, "target");
            addErrorInjector(qmp, injectError);
            addThrottle(qmp);
            qmp.run("blockdev-backup", backupJobArgs());
            // This write forces a copy of the old block long before the job reaches that block.
            write(qmp, "cbw-filter", OFFSET_NEAR_END);
            await().atMost(TIMEOUT)
                    .until(() -> backupJob(qmp).path("status").asString().equals("pending"));
            assertThat(backupJob(qmp).has("error")).isFalse();
            assertThat(new CopyBeforeWriteProbe(qmp, "cbw-filter").isSnapshotIntact())
                    .isEqualTo(!injectError);
            assertThat(qmp.blockNodes()).doesNotContainKey("probe");
        }
    }

    private static ObjectNode backupJobArgs() {
        var args =
                QmpClient.arguments()
                        .put("job-id", "copy")
                        .put("device", "source")
                        .put("target", "throttled")
                        .put("sync", "full")
                        .put("filter-node-name", "cbw-filter")
                        .put("on-cbw-error", "break-snapshot")
                        .put("auto-finalize", false)
                        .put("auto-dismiss", false);
        // Use one worker, so that the job reaches the end of the disk only after the test has
        // written there.
        args.putObject("x-perf").put("max-workers", 1);
        return args;
    }

    private static JsonNode backupJob(PairQmp qmp) throws IOException {
        return Objects.requireNonNull(qmp.blockJobs().get("copy"));
    }

    private void addFileBlockNode(PairQmp qmp, String name) throws IOException {
        var bytes = new byte[DISK_BYTES];
        Arrays.fill(bytes, (byte) name.charAt(0));
        qmp.run(
                "blockdev-add",
                blockNodeOptions("file", name)
                        .put("filename", Files.write(dir.resolve(name), bytes).toString()));
    }

    private static void addErrorInjector(PairQmp qmp, boolean injectError) {
        var blkdebugOptions = blockNodeOptions("blkdebug", "errors").put("image", "target");
        if (injectError) {
            blkdebugOptions
                    .putArray("inject-error")
                    .addObject()
                    .put("event", "none")
                    .put("iotype", "write")
                    .put("sector", OFFSET_NEAR_END / 512)
                    .put("once", true);
        }
        qmp.run("blockdev-add", blkdebugOptions);
    }

    /** Slows down the job, which would otherwise finish before the test writes anything. */
    private static void addThrottle(PairQmp qmp) {
        var group = QmpClient.arguments().put("qom-type", "throttle-group").put("id", "slow");
        group.putObject("limits").put("bps-write", DISK_BYTES / 2);
        qmp.run("object-add", group);
        qmp.run(
                "blockdev-add",
                blockNodeOptions("throttle", "throttled")
                        .put("throttle-group", "slow")
                        .put("file", "errors"));
    }

    private static ObjectNode blockNodeOptions(String driver, String name) {
        return QmpClient.arguments().put("driver", driver).put("node-name", name);
    }

    private static void write(PairQmp qmp, String blockNodeName, int offset) {
        qmp.run(
                "human-monitor-command",
                QmpClient.arguments()
                        .put(
                                "command-line",
                                "qemu-io %s \"write %d 64k\"".formatted(blockNodeName, offset)));
    }
}
