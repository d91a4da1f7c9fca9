package dev.belay.qemu.host;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * The programs, directories and options with which this server runs VMs.
 *
 * @param qemuBinary {@code qemu-system-x86_64}
 * @param storageDaemon {@code qemu-storage-daemon}
 * @param watchdog the program {@code belay-leash}, which pauses or kills a VM's processes when the
 *     server's lease expires
 * @param accel {@code kvm}, {@code tcg}, or a colon-separated list in order of preference
 * @param machine a versioned machine type, or {@code pc} for the latest version of QEMU's PC
 *     machine type
 * @param cpu the CPU model, or empty for QEMU's default
 * @param runDir the directory for sockets and other runtime files, which survives a JVM restart but
 *     not a reboot. The path must be short, because socket paths are limited to 107 bytes.
 * @param disksDir the directory for the VMs' local disk copies and overlays
 * @param serverName keeps the names of tap devices and nftables tables unique when two nodes share
 *     a kernel
 * @param nbdAddress the address on which storage daemons listen
 * @param livenessPort a port on {@code nbdAddress}, or 0 for none. All watchdogs share it, and
 *     other nodes use it to check whether a VM's process is still running.
 * @param killBudget the time allowed for pausing or killing a process. A watchdog acts this long
 *     before the lease expires.
 * @param sharedDiskPause how long a VM with a shared disk may stay paused before it is killed
 * @param timeout how long to wait for any single program while starting a VM
 * @param copyCounterDir a directory apart from {@code disksDir} for the counters of the disk
 *     copies' stamps; empty if copies are not stamped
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
        Duration sharedDiskPause,
        Duration timeout,
        PairSettings pairs,
        ConfinementSettings confinement,
        StorageSettings storage,
        Optional<Path> copyCounterDir) {

    public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(15);

    public QemuSettings {
        runDir = runDir.toAbsolutePath().normalize();
        disksDir = disksDir.toAbsolutePath().normalize();
    }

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

    /**
     * Returns the optional library that is preloaded into QEMU to speed up its search for holes in
     * sparse files.
     */
    public Path lseekPreloadLibrary() {
        return watchdog.resolveSibling("belay-seek.so");
    }

    /** Returns the library through which QEMU reaches the storage daemon in shared memory. */
    public Path ringLibrary() {
        return watchdog.resolveSibling("belay-ring.so");
    }

    /** Returns the TPM emulator bundled with QEMU, falling back to the PATH. */
    public Path swtpm() {
        var bundled = qemuBinary.resolveSibling("swtpm");
        return Files.isExecutable(bundled) ? bundled : findProgram("", "swtpm");
    }

    public boolean prefersKvm() {
        return accel.startsWith("kvm");
    }

    public UefiFiles uefiFiles() {
        return new UefiFiles(qemuBinary);
    }

    /** Returns the configured program, or searches the PATH if none is configured. */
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
        // Fall back to the standard location so that the error message shows a sensible path.
        return Path.of("/usr/bin", name);
    }
}
