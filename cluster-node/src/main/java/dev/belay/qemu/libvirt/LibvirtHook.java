package dev.belay.qemu.libvirt;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.os.DurableFile;
import dev.belay.os.Tool;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * Installs Belay's libvirt hook, and an AppArmor rule for Belay's sockets. The hook refuses to
 * start a Belay-controlled VM without a single-use ticket from Belay.
 */
public record LibvirtHook(Virsh virsh) {
    static final String REFUSAL_MESSAGE = "Belay protects this VM";
    private static final String APPARMOR_RULE =
            "/run/belay-libvirt/*/{qemu.qmp,tpm.sock,tpm.nbd} rw,\n";
    private static final Path APPARMOR_DIR = Path.of("/etc/apparmor.d");

    public Path file() {
        return Path.of("/etc/libvirt/hooks", virsh.driverDirectoryName() + ".d", "belay");
    }

    public boolean isInstalled() {
        return Files.isExecutable(file()) && Virsh.readOrEmpty(file()).equals(script());
    }

    public List<Path> thirdPartyHooks() {
        var directory = file().resolveSibling("");
        return Stream.concat(
                        Stream.of(directory.resolveSibling(virsh.driverDirectoryName())),
                        Stream.ofNullable(directory.toFile().list())
                                .flatMap(Stream::of)
                                .sorted()
                                .map(directory::resolve))
                .filter(hook ->
                        Files.isRegularFile(hook)
                                && Files.isExecutable(hook)
                                && !hook.equals(file()))
                .toList();
    }

    void install() throws IOException {
        addAppArmorRule(APPARMOR_DIR);
        if (!isInstalled()) {
            DurableFile.write(
                    file(),
                    script().getBytes(UTF_8),
                    PosixFilePermissions.asFileAttribute(
                            PosixFilePermissions.fromString("rwxr-xr-x")));
            reloadLibvirt();
        }
    }

    static void addAppArmorRule(Path appArmorDir) throws IOException {
        var profile = Virsh.readOrEmpty(appArmorDir.resolve("abstractions/libvirt-qemu"));
        var rulesFile =
                appArmorDir.resolve(
                        profile.contains("libvirt-qemu.d")
                                ? "abstractions/libvirt-qemu.d/belay"
                                : "local/abstractions/libvirt-qemu");
        var rules = Virsh.readOrEmpty(rulesFile);
        if (!profile.isEmpty() && !rules.contains(APPARMOR_RULE)) {
            DurableFile.write(
                    rulesFile, rules + "\n# Sockets of VMs that Belay protects\n" + APPARMOR_RULE);
        }
    }

    /** Reloads libvirt, which discovers new hooks only when it starts or reloads. */
    static void reloadLibvirt() {
        for (var daemon : List.of("libvirtd", "virtqemud", "virtxend")) {
            var pid = Virsh.readOrEmpty(Path.of("/run", daemon + ".pid")).strip();
            if (pid.matches("\\d+")
                    && Virsh.readOrEmpty(Path.of("/proc", pid, "comm")).strip().equals(daemon)) {
                Tool.run(Duration.ofSeconds(10), List.of("sh", "-c", "kill -HUP " + pid));
            }
        }
    }

    private static String script() {
        try (var in = LibvirtHook.class.getResourceAsStream("hook.sh")) {
            return new String(in.readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
