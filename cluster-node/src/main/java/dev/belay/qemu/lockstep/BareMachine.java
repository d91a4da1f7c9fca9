package dev.belay.qemu.lockstep;

import dev.belay.os.Await;
import dev.belay.os.Directories;
import dev.belay.os.Tool;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.LineRequest;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** An emulated machine without devices, whose memory {@link RepairSelfTest} reads and writes. */
final class BareMachine implements AutoCloseable, QmpListener {
    /** QEMU is killed after this time, even if the node process dies. */
    private static final Duration LIFETIME = Duration.ofSeconds(30);

    private static final String OPTIONS =
            "-machine pc -accel tcg -m 16 -nodefaults -no-user-config -display none -qtest-log none"
                    + " -qmp unix:qmp,server=on,wait=off -qtest unix:qtest,server=on,wait=off";

    private static final String TPM_OPTIONS =
            "-chardev socket,id=swtpm,path=tpm -tpmdev emulator,id=tpm0,chardev=swtpm -device tpm-tis,tpmdev=tpm0";
    private static final String TPM_PROOF = "tpm-freed";

    private final Path directory;
    private Optional<Process> tpm = Optional.empty();
    private Optional<Process> process = Optional.empty();
    private Optional<QmpClient> qmp = Optional.empty();

    BareMachine() throws IOException {
        directory = Files.createTempDirectory("belay-repairs");
    }

    void start(
            QemuSettings settings,
            Set<LockstepRepair> repairs,
            List<byte[]> flashImages,
            String... options)
            throws IOException {
        var libraries =
                repairs.stream()
                        .map(repair -> repair.library(settings).toAbsolutePath().toString())
                        .toList();
        var command = new ArrayList<String>();
        Collections.addAll(command, "timeout", "-s", "KILL", Long.toString(LIFETIME.toSeconds()));
        Collections.addAll(command, "env", "-C", directory.toString());
        command.add("BELAY_TPM_PROOF=" + TPM_PROOF);
        command.add("LD_PRELOAD=" + String.join(" ", libraries));
        command.add(settings.qemuBinary().toAbsolutePath().toString());
        Collections.addAll(command, OPTIONS.split(" ", -1));
        Collections.addAll(command, options);
        for (int index = 0; index < flashImages.size(); index++) {
            Files.write(directory.resolve("flash" + index), flashImages.get(index));
            Collections.addAll(command, "-drive", "if=pflash,format=raw,file=flash" + index);
        }
        process = Optional.of(Tool.of(command).discardingOutput().spawn());
        waitUntil(() -> Files.exists(directory.resolve("qtest")));
        qmp =
                Optional.of(
                        Await.result(
                                QmpClient.connect(
                                        directory.resolve("qmp"),
                                        LIFETIME,
                                        this,
                                        QmpRecorder.NONE)));
    }

    void startWithTpm(
            QemuSettings settings,
            Set<LockstepRepair> repairs,
            List<byte[]> flashImages,
            String... options)
            throws IOException {
        var socket = directory.resolve("tpm");
        tpm =
                Optional.of(
                        Tool.of(
                                        List.of(
                                                "timeout",
                                                "-s",
                                                "KILL",
                                                Long.toString(LIFETIME.toSeconds()),
                                                settings.swtpm().toString(),
                                                "socket",
                                                "--tpm2",
                                                "--tpmstate",
                                                "dir=" + directory,
                                                "--ctrl",
                                                "type=unixio,path=" + socket))
                                .discardingOutput()
                                .spawn());
        if (!Await.until(LIFETIME, () -> Files.exists(socket))) {
            throw new HypervisorException("swtpm did not start", false);
        }
        start(
                settings,
                repairs,
                flashImages,
                Stream.concat(Stream.of(options), Stream.of(TPM_OPTIONS.split(" ", -1)))
                        .toArray(String[]::new));
    }

    boolean hasFreedTpmBuffer() {
        return Files.exists(directory.resolve(TPM_PROOF));
    }

    String migrationUri() {
        return "unix:" + directory.resolve("migration");
    }

    void waitUntil(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            if (!process.orElseThrow().isAlive() || !Await.sleepMillis(Await.POLL_MILLIS)) {
                throw new HypervisorException("QEMU exited or timed out", false);
            }
        }
    }

    /** Runs a monitor command that prints nothing if it succeeds. */
    void monitor(String line) {
        var arguments = QmpClient.arguments().put("command-line", line);
        var error =
                Await.result(
                                qmp.orElseThrow()
                                        .execute("human-monitor-command", arguments, LIFETIME))
                        .asString("");
        if (!error.isBlank()) {
            throw new HypervisorException(line + ": " + error.strip(), false);
        }
    }

    JsonNode migration() {
        return Await.result(qmp.orElseThrow().execute("query-migrate", LIFETIME));
    }

    byte[] readAll(long bytes) throws IOException {
        monitor("pmemsave 0 %d \"memory\"".formatted(bytes));
        return Files.readAllBytes(directory.resolve("memory"));
    }

    int read(long address) {
        return Integer.decode(qtest("readb " + address));
    }

    void write(long address, int value) {
        qtest("writeb " + address + " " + value);
    }

    void write(long address, String hexBytes) {
        qtest("write " + address + " " + hexBytes.length() / 2 + " 0x" + hexBytes);
    }

    private String qtest(String command) {
        try {
            var reply = LineRequest.send(directory.resolve("qtest"), command, LIFETIME);
            if (!reply.startsWith("OK")) {
                throw new HypervisorException(command + ": " + reply, false);
            }
            return reply.substring("OK".length()).strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void onEvent(String name, JsonNode data) {
        // The test observes only memory.
    }

    @Override
    public void onClose(String reason) {
        // The next command reports this.
    }

    @Override
    public void close() throws IOException {
        qmp.ifPresent(QmpClient::close);
        Stream.concat(process.stream(), tpm.stream())
                .flatMap(Process::descendants)
                .forEach(ProcessHandle::destroyForcibly);
        Directories.delete(directory);
    }
}
