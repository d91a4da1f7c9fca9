package dev.belay.qemu.replication;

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
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PairQmpTest {
    private static final ReplicaId REPLICA_ID =
            new ReplicaId(
                    new VmName("web"), new Epoch(1), new ServerName("alpha"), new Incarnation(1));

    private static final String MIGRATION_CONNECTION = "{\"type\":\"migration\"}";
    private static final String DISK_CONNECTION =
            "{\"type\":\"block-node\",\"node-name\":\"leg0R\"}";

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    /**
     * QEMU's "yank" command forcibly closes connections. It fails if one of them has closed since
     * "query-yank" listed it.
     */
    @Test
    void yankRetriesWhenConnectionClosesConcurrently() throws Exception {
        var script =
                List.of(
                        "{\"received\":{\"QMP\":{\"version\":{},\"capabilities\":[\"oob\"]}}}",
                        "{\"sent\":{\"execute\":\"qmp_capabilities\",\"id\":1,\"arguments\":{\"enable\":[\"oob\"]}}}",
                        "{\"received\":{\"return\":{},\"id\":1}}",
                        "{\"sent\":{\"exec-oob\":\"query-yank\",\"id\":2}}",
                        "{\"received\":{\"return\":[%s,%s],\"id\":2}}"
                                .formatted(MIGRATION_CONNECTION, DISK_CONNECTION),
                        yankRequest(3, MIGRATION_CONNECTION + "," + DISK_CONNECTION),
                        "{\"received\":{\"error\":{\"class\":\"DeviceNotFound\",\"desc\":\"Instance not found\"},\"id\":3}}",
                        "{\"sent\":{\"exec-oob\":\"query-yank\",\"id\":4}}",
                        "{\"received\":{\"return\":[%s],\"id\":4}}".formatted(DISK_CONNECTION),
                        yankRequest(5, DISK_CONNECTION),
                        "{\"received\":{\"return\":{},\"id\":5}}");
        try (var server = new ScriptedQmpServer(dir.resolve("qmp"), script);
                var client =
                        Await.result(
                                QmpClient.connect(
                                        dir.resolve("qmp"),
                                        Duration.ofSeconds(30),
                                        new NoOpListener(),
                                        QmpRecorder.NONE))) {
            new PairQmp(REPLICA_ID, () -> client).yank(_ -> true);

            server.completion().get(30, TimeUnit.SECONDS);
        }
    }

    private static String yankRequest(int id, String connections) {
        return "{\"sent\":{\"exec-oob\":\"yank\",\"id\":%d,\"arguments\":{\"instances\":[%s]}}}"
                .formatted(id, connections);
    }
}
