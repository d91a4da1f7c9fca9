package dev.belay.qemu;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.NoOpListener;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;

/** Starts a real QEMU without a guest OS, and connects to its QMP control socket. */
public final class BareQemu implements AutoCloseable {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(60);
    private static final ReplicaId DUMMY_REPLICA_ID =
            new ReplicaId(
                    new VmName("web"), new Epoch(1), new ServerName("alpha"), new Incarnation(1));

    private final Process process;
    private final QmpClient client;

    public BareQemu(Path socketDir, String... arguments) throws IOException {
        var socket = socketDir.resolve("qmp");
        process =
                new ProcessBuilder(
                                Stream.concat(
                                                Stream.of(
                                                        QemuLab.pathFromEnv("BELAY_QEMU")
                                                                .toString(),
                                                        "-m",
                                                        "64",
                                                        "-nodefaults",
                                                        "-display",
                                                        "none",
                                                        "-qmp",
                                                        "unix:" + socket + ",server=on,wait=off",
                                                        "-compat",
                                                        "deprecated-input=reject"),
                                                Stream.of(arguments))
                                        .toList())
                        .inheritIO()
                        .start();
        try {
            client =
                    Await.result(
                            QmpClient.connect(
                                    socket, CONNECT_TIMEOUT, new NoOpListener(), QmpRecorder.NONE));
        } catch (RuntimeException e) {
            process.destroyForcibly();
            throw e;
        }
    }

    public PairQmp qmp() {
        return new PairQmp(DUMMY_REPLICA_ID, () -> client);
    }

    public ProcessHandle process() {
        return process.toHandle();
    }

    @Override
    public void close() {
        client.close();
        process.destroyForcibly().onExit().join();
    }
}
