package dev.belay.qemu;

import dev.belay.model.VmSpec;
import dev.belay.os.BootClock;
import dev.belay.os.Directories;
import dev.belay.os.Tool;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.libvirt.Definition;
import dev.belay.qemu.replica.Grant;
import dev.belay.qemu.replica.Grants;
import dev.belay.qemu.replica.LeashStatus;
import dev.belay.qemu.replica.TpmEmulator;
import dev.belay.replica.HypervisorException;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Runs an adopted VM's TPM emulator without the VM, confined as at a real start. Blocks. */
public final class TrialTpm implements Closeable {
    /** The watchdog ends the emulator by then, even if the node has exited. */
    private static final Duration LIFETIME = Duration.ofMinutes(4);

    private static final int CMD_INIT = 2;

    private final QemuSettings settings;
    private final Path directory = Files.createTempDirectory(Path.of("/run"), "belay-tpm-");
    private final Path stateDirectory = directory.resolve("state");
    private final Path control = directory.resolve("leash");
    private final Path log = directory.resolve("log");

    private TrialTpm(QemuSettings settings) throws IOException {
        this.settings = settings;
        setMode(Files.createDirectory(stateDirectory), "rwxrwxrwx");
    }

    /** Starts an empty TPM for a trial start. */
    public static TrialTpm listen(QemuSettings settings, VmSpec spec, Path socket)
            throws IOException {
        var command = new ArrayList<>(TpmEmulator.command(settings, spec, socket));
        // This fails on a server whose swtpm could not load the real state.
        Definition.of(spec)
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

    /** Fails unless the emulator can load a copy of this state file. */
    public static void requireLoads(QemuSettings settings, VmSpec spec, Path state)
            throws IOException {
        try (var tpm = new TrialTpm(settings)) {
            setMode(Files.copy(state, tpm.stateDirectory.resolve("tpm2-00.permall")), "rw-r--r--");
            var socket = tpm.directory.resolve("tpm.sock");
            var command = TpmEmulator.command(settings, spec, socket);
            tpm.start(command, socket);
            if (!initializes(socket)) {
                throw new HypervisorException(
                        "%s cannot load the TPM state in %s: %s. If swtpm 0.10 or later wrote it, add its <profile> to the TPM's <backend> with virsh edit. Otherwise suspend BitLocker or similar, and replace the TPM."
                                .formatted(command.getFirst(), state, tpm.firstMessage()),
                        false);
            }
        }
    }

    private void start(List<String> emulator, Path socket) throws IOException {
        var command = new ArrayList<>(List.of(settings.leash().toString()));
        command.addAll(List.of("--socket", control.toString(), "--status", control + ".status"));
        command.addAll(List.of("--log", log.toString(), "--directory", stateDirectory.toString()));
        command.addAll(
                List.of("--deadline", String.valueOf(BootClock.nanos() + LIFETIME.toNanos())));
        if (settings.confinement().enabled() && Confinement.obstacle(settings).isEmpty()) {
            var grants = new Grants(directory.resolve("grants"));
            grants.reset(true);
            grants.set("own", List.of(Grant.socket(socket)));
            command.addAll(List.of("--confine", grants.file().toString()));
        }
        command.add("--");
        command.addAll(emulator);
        var result = Tool.run(settings.patience(), command);
        if (!result.ok()
                || !Waiting.until(settings.patience(), () -> hasExited() || accepts(socket))
                || hasExited()) {
            throw new HypervisorException(
                    "The TPM emulator %s did not start: %s. A TPM with a <profile> requires swtpm 0.10 or later on each server."
                            .formatted(
                                    emulator.getFirst(),
                                    result.ok() ? firstMessage() : result.complaint()),
                    true);
        }
    }

    private static boolean accepts(Path socket) {
        try (var _ = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private static boolean initializes(Path socket) {
        try (var channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            channel.write(ByteBuffer.allocate(2 * Integer.BYTES).putInt(0, CMD_INIT));
            return new DataInputStream(Channels.newInputStream(channel)).readInt() == 0;
        } catch (IOException _) {
            return false;
        }
    }

    private boolean hasExited() {
        return LeashStatus.read(Path.of(control + ".status")).map(LeashStatus::isOver).orElse(true);
    }

    private String firstMessage() throws IOException {
        try (var lines = Files.lines(log, StandardCharsets.ISO_8859_1)) {
            return lines.findFirst().orElse("no reason given").replaceFirst("\\.$", "");
        }
    }

    private static void setMode(Path path, String mode) throws IOException {
        Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
    }

    @Override
    public void close() throws IOException {
        // A canceled adoption must not leave the emulator running.
        boolean interrupted = Thread.interrupted();
        try {
            Tool.run(
                    settings.patience(),
                    List.of(settings.leash().toString(), "--tell", control.toString(), "kill"));
            Waiting.until(settings.patience(), this::hasExited);
            Directories.delete(directory);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
