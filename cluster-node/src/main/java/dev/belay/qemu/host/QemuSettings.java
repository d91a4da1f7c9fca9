package dev.belay.qemu.host;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Where things are and how replicas run.
 *
 * @param qemuBinary {@code qemu-system-x86_64}
 * @param storageDaemon {@code qemu-storage-daemon}
 * @param qemuImg {@code qemu-img}
 * @param watchdog {@code belay-leash}
 * @param accel {@code kvm}, {@code tcg}, or several in order of preference with ':' between them
 * @param machine {@code pc} for the newest of that kind, or a versioned type
 * @param cpu empty: QEMU's default
 * @param runDir sockets and manifests; survives the node's JVM, not the server's boot. Short: a
 *     socket's path has at most 107 bytes
 * @param disksDir the VMs' own disks: legs and overlays
 * @param serverName tells two nodes on one kernel apart in names of taps and nft tables
 * @param nbdAddress where storage daemons listen
 * @param livenessPort there too, of the port that all leashes share; 0: none
 * @param killBudget how long before its deadline a leash acts
 * @param timeout how long a start may wait for any one program
 * @param pairs how VMs in lockstep run
 */
@RecordBuilder
public record QemuSettings(
        Path qemuBinary,
        Path storageDaemon,
        Path qemuImg,
        Path watchdog,
        String accel,
        String machine,
        String cpu,
        Path runDir,
        Path disksDir,
        String serverName,
        String nbdAddress,
        int livenessPort,
        Duration killBudget,
        Duration timeout,
        PairSettings pairs,
        ConfinementSettings confinement) {

    public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(15);

    public QemuSettings {
        runDir = runDir.toAbsolutePath().normalize();
        disksDir = disksDir.toAbsolutePath().normalize();
    }

    /** The same, but for a QEMU that lies elsewhere; its programs have the same names there. */
    public QemuSettings withProgramsIn(Path directory) {
        return QemuSettingsBuilder.builder(this)
                .qemuBinary(directory.resolve(qemuBinary.getFileName()))
                .storageDaemon(directory.resolve(storageDaemon.getFileName()))
                .qemuImg(directory.resolve(qemuImg.getFileName()))
                .build();
    }

    public QemuSettings withAccel(String newAccel) {
        return QemuSettingsBuilder.builder(this).accel(newAccel).build();
    }

    /** The library that is built from {@code seek.c}. VMs also run without it. */
    public Path seekLibrary() {
        return watchdog.resolveSibling("belay-seek.so");
    }

    /** The TPM emulator next to QEMU, or else the one on the PATH. */
    public Path swtpm() {
        var bundled = qemuBinary.resolveSibling("swtpm");
        return Files.isExecutable(bundled) ? bundled : findProgram("", "swtpm");
    }

    public boolean prefersKvm() {
        return accel.startsWith("kvm");
    }

    public UefiFiles uefi() {
        return new UefiFiles(qemuBinary);
    }

    /** The configured program, or the one of that name on the PATH when none is configured. */
    public static Path findProgram(String configured, String name) {
        if (!configured.isBlank()) {
            return Path.of(configured).toAbsolutePath();
        }
        var path = System.getenv("PATH");
        for (var directory : (path == null ? "/usr/bin" : path).split(":")) {
            var candidate = Path.of(directory, name);
            if (!directory.isBlank() && Files.isExecutable(candidate)) {
                return candidate.toAbsolutePath();
            }
        }
        // Where a package would put it, so that the complaint names a sensible place.
        return Path.of("/usr/bin", name);
    }
}
