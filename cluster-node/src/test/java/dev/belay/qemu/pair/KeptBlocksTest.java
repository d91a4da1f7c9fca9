package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.qemu.BareQemu;
import dev.belay.qemu.qmp.QmpClient;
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

/** With QEMU's own copy-before-write, which hides such an error. Needs the BELAY_* variables. */
@Tag("lockstep")
class KeptBlocksTest {
    private static final int MIB = 1 << 20;
    private static final int SIZE = 16 * MIB;
    private static final int LATE = 15 * MIB;
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aBlockThatWasNotKeptIsFound(boolean fails) throws IOException {
        try (var qemu = new BareQemu(dir, "-S")) {
            var qmp = qemu.qmp();
            assertThat(KeptBlocks.canTell(qmp)).isTrue();
            addFile(qmp, "source");
            addFile(qmp, "target");
            addErrors(qmp, fails);
            addLimit(qmp);
            qmp.run("blockdev-backup", copy());
            // What is there has to be copied first, long before its turn.
            write(qmp, "kept", LATE);
            await().atMost(PATIENCE)
                    .until(() -> job(qmp).path("status").asText().equals("pending"));
            assertThat(job(qmp).has("error")).isFalse();
            assertThat(new KeptBlocks(qmp, "kept").areWhole()).isEqualTo(!fails);
            assertThat(qmp.nodes()).doesNotContainKey("probe");
        }
    }

    private static ObjectNode copy() {
        var copy =
                QmpClient.arguments()
                        .put("job-id", "copy")
                        .put("device", "source")
                        .put("target", "slowed")
                        .put("sync", "full")
                        .put("filter-node-name", "kept")
                        .put("on-cbw-error", "break-snapshot")
                        .put("auto-finalize", false)
                        .put("auto-dismiss", false);
        // With more workers the copy would have begun with all of so small a disk at once.
        copy.putObject("x-perf").put("max-workers", 1);
        return copy;
    }

    private static JsonNode job(PairQmp qmp) throws IOException {
        return Objects.requireNonNull(qmp.jobs().get("copy"));
    }

    private void addFile(PairQmp qmp, String name) throws IOException {
        var bytes = new byte[SIZE];
        Arrays.fill(bytes, (byte) name.charAt(0));
        qmp.run(
                "blockdev-add",
                node("file", name)
                        .put("filename", Files.write(dir.resolve(name), bytes).toString()));
    }

    private static void addErrors(PairQmp qmp, boolean fails) {
        var errors = node("blkdebug", "errors").put("image", "target");
        if (fails) {
            errors.putArray("inject-error")
                    .addObject()
                    .put("event", "none")
                    .put("iotype", "write")
                    .put("sector", LATE / 512)
                    .put("once", true);
        }
        qmp.run("blockdev-add", errors);
    }

    /** Or the copy would be over before anything is written. */
    private static void addLimit(PairQmp qmp) {
        var group = QmpClient.arguments().put("qom-type", "throttle-group").put("id", "slow");
        group.putObject("limits").put("bps-write", SIZE / 2);
        qmp.run("object-add", group);
        qmp.run(
                "blockdev-add",
                node("throttle", "slowed").put("throttle-group", "slow").put("file", "errors"));
    }

    private static ObjectNode node(String driver, String name) {
        return QmpClient.arguments().put("driver", driver).put("node-name", name);
    }

    private static void write(PairQmp qmp, String node, int at) {
        qmp.run(
                "human-monitor-command",
                QmpClient.arguments()
                        .put("command-line", "qemu-io %s \"write %d 64k\"".formatted(node, at)));
    }
}
