package dev.belay.qemu;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.os.Waiting;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpTap;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;

/** A real QEMU that runs its firmware and nothing else, and whoever talks to it. */
public final class BareQemu implements AutoCloseable {
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final RunRight RIGHT =
            new RunRight(
                    new VmName("web"), new Epoch(1), new ServerName("alpha"), new Incarnation(1));

    private final Process process;
    private final QmpClient client;

    /**
     * @param dir for its socket
     */
    public BareQemu(Path dir, String... arguments) throws IOException {
        var socket = dir.resolve("qmp");
        process =
                new ProcessBuilder(
                                Stream.concat(
                                                Stream.of(
                                                        QemuLab.program("BELAY_QEMU").toString(),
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
            client = Waiting.reply(QmpClient.connect(socket, PATIENCE, new Deaf(), QmpTap.NONE));
        } catch (RuntimeException e) {
            process.destroyForcibly();
            throw e;
        }
    }

    public PairQmp qmp() {
        return new PairQmp(RIGHT, () -> client);
    }

    public ProcessHandle process() {
        return process.toHandle();
    }

    @Override
    public void close() {
        client.close();
        process.destroyForcibly().onExit().join();
    }

    private static final class Deaf implements QmpListener {
        @Override
        public void onEvent(String name, JsonNode data) {
            // Nobody asks.
        }

        @Override
        public void onClose(String why) {
            // It is killed at the end.
        }
    }
}
