package dev.belay.qemu;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.Directories;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.libvirt.DomainDefinition;
import dev.belay.qemu.replica.TpmEmulator;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.AccessGrants;
import dev.belay.qemu.watchdog.WatchdogStatus;
import dev.belay.replica.HypervisorException;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs the TPM emulator (swtpm) of a libvirt VM without the VM, to check that the emulator works on
 * this server. It has the same reduced privileges as in production. All methods block.
 */
public final class TrialTpm implements Closeable {
    /** A watchdog process terminates the emulator after this time, even if the node has exited. */
    private static final Duration LIFETIME = Duration.ofMinutes(4);

    private static final int SWTPM_CMD_INIT = 2;

    private final QemuSettings settings;
    private final Path directory = Files.createTempDirectory(Path.of("/run"), "belay-tpm-");
    private final Path stateDirectory = directory.resolve("state");
    private final Path watchdogSocket = directory.resolve("leash");
    private final Path logFile = directory.resolve("log");

    private TrialTpm(QemuSettings settings) throws IOException {
        this.settings = settings;
        setMode(Files.createDirectory(stateDirectory), "rwxrwxrwx");
    }

    /** Starts an emulator with empty state, and returns once it listens on the socket. */
    public static TrialTpm startListening(QemuSettings settings, VmSpec spec, Path socket)
            throws IOException {
        var command = new ArrayList<>(TpmEmulator.command(settings, spec, socket));
        // Request the VM's TPM profile. An swtpm that rejects the profile could not load the VM's
        // real state either.
        DomainDefinition.of(spec)
                .tpmProfile()
                .ifPresent(name -> command.addAll(List.of("--profile", "name=" + name)));
        var tpm = new TrialTpm(settings);
        try {
            tpm.start(command, socket);
            return tpm;
        } catch (IOException | RuntimeException e) {
            tpm.close();
            throw e;
        }
    }

    /** Throws unless the emulator can load a copy of the given state file. */
    public static void requireLoadable(QemuSettings settings, VmSpec spec, Path stateFile)
            throws IOException {
        try (var tpm = new TrialTpm(settings)) {
            setMode(
                    Files.copy(stateFile, tpm.stateDirectory.resolve("tpm2-00.permall")),
                    "rw-r--r--");
            var socket = tpm.directory.resolve("tpm.sock");
            var command = TpmEmulator.command(settings, spec, socket);
            tpm.start(command, socket);
            if (!tryInitializeTpm(socket)) {
                throw new HypervisorException(
                        "%s cannot load the TPM state in %s: %s. If swtpm 0.10 or later wrote that state, add its <profile> to the TPM's <backend> with virsh edit. Otherwise suspend BitLocker or similar, and replace the TPM."
                                .formatted(command.getFirst(), stateFile, tpm.firstLogLine()),
                        false);
            }
        }
    }

    private void start(List<String> emulatorCommand, Path socket) throws IOException {
        var command = new ArrayList<>(List.of(settings.watchdog().toString()));
        command.addAll(
                List.of(
                        "--socket",
                        watchdogSocket.toString(),
                        "--status",
                        watchdogSocket + ".status"));
        command.addAll(
                List.of("--log", logFile.toString(), "--directory", stateDirectory.toString()));
        command.addAll(
                List.of("--deadline", String.valueOf(BootClock.nanos() + LIFETIME.toNanos())));
        if (settings.confinement().enabled() && Confinement.findProblem(settings).isEmpty()) {
            var sandboxGrants = new AccessGrants(directory.resolve("grants"));
            sandboxGrants.reset(true);
            sandboxGrants.set("own", List.of(AccessGrant.socket(socket)));
            command.addAll(List.of("--confine", sandboxGrants.file().toString()));
        }
        command.add("--");
        command.addAll(emulatorCommand);
        var result = Tool.run(settings.timeout(), command);
        if (!result.isSuccess()
                || !Await.until(settings.timeout(), () -> hasExited() || isListening(socket))
                || hasExited()) {
            throw new HypervisorException(
                    "The TPM emulator %s did not start: %s. A TPM with a <profile> requires swtpm 0.10 or later on each server."
                            .formatted(
                                    emulatorCommand.getFirst(),
                                    result.isSuccess() ? firstLogLine() : result.errorMessage()),
                    true);
        }
    }

    private static boolean isListening(Path socket) {
        try (var _ = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private static boolean tryInitializeTpm(Path socket) {
        try (var channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            channel.write(ByteBuffer.allocate(2 * Integer.BYTES).putInt(0, SWTPM_CMD_INIT));
            return new DataInputStream(Channels.newInputStream(channel)).readInt() == 0;
        } catch (IOException _) {
            return false;
        }
    }

    private boolean hasExited() {
        return WatchdogStatus.read(Path.of(watchdogSocket + ".status"))
                .map(WatchdogStatus::hasExited)
                .orElse(true);
    }

    private String firstLogLine() throws IOException {
        try (var lines = Files.lines(logFile, ISO_8859_1)) {
            return lines.findFirst().orElse("no reason given").replaceFirst("\\.$", "");
        }
    }

    private static void setMode(Path path, String mode) throws IOException {
        Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
    }

    @Override
    public void close() throws IOException {
        // Clear the interrupt flag temporarily, so that the emulator is killed even if the caller
        // was canceled.
        boolean interrupted = Thread.interrupted();
        try {
            Tool.run(
                    settings.timeout(),
                    List.of(
                            settings.watchdog().toString(),
                            "--tell",
                            watchdogSocket.toString(),
                            "kill"));
            Await.until(settings.timeout(), this::hasExited);
            Directories.delete(directory);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
