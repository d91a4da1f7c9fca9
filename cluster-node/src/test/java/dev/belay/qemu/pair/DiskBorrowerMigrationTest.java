package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.NoOpListener;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.qemu.qmp.ScriptedQmpServer;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A guest that counts as migrated is never resumed on its source (safety rule 24). */
class DiskBorrowerMigrationTest {
    private static final ReplicaId SOURCE =
            new ReplicaId(
                    new VmName("web"), new Epoch(1), new ServerName("alpha"), new Incarnation(1));

    @ParameterizedTest
    @CsvSource({
        "postmigrate, completed, true",
        "finish-migrate, completed, true",
        "finish-migrate, cancelled, false",
        "running, completed, false"
    })
    void guestIsMigratedAsSoonAsQemuReportsCompletion(
            String runState, String status, boolean isMigrated, @TempDir Path dir)
            throws IOException {
        var socket = dir.resolve("qmp");
        var script =
                """
                {"received":{"QMP":{"version":{},"capabilities":["oob"]}}}
                {"sent":{"execute":"qmp_capabilities","id":1,"arguments":{"enable":["oob"]}}}
                {"received":{"return":{},"id":1}}
                {"sent":{"execute":"query-status","id":2}}
                {"received":{"return":{"status":"%s"},"id":2}}
                {"sent":{"execute":"query-migrate","id":3}}
                {"received":{"return":{"status":"%s"},"id":3}}
                {"silence":true}
                """
                        .formatted(runState, status)
                        .lines()
                        .toList();
        try (var _ = new ScriptedQmpServer(socket, script);
                var client =
                        Await.result(
                                QmpClient.connect(
                                        socket,
                                        Duration.ofSeconds(30),
                                        new NoOpListener(),
                                        QmpRecorder.NONE))) {
            assertThat(DiskBorrowerMigration.isMigrated(new PairQmp(SOURCE, () -> client)))
                    .isEqualTo(isMigrated);
        }
    }
}
