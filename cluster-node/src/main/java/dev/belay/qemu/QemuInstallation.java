package dev.belay.qemu;

import dev.belay.model.ReplicaId;
import dev.belay.model.spec.CpuLevel;
import dev.belay.model.spec.Firmware;
import dev.belay.os.Tool;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.replica.GuestCpu;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.replica.HypervisorException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Probes the QEMU installation on this server for its version, machine types, guest CPU and missing
 * prerequisites. Most methods run a program and block; most results are cached per QEMU build.
 */
public final class QemuInstallation {
    private static final int MIN_MAJOR_VERSION = 11;
    private static final int MIN_MINOR_VERSION = 1;
    private static final String QEMU_COMPONENT = "QEMU";
    private static final String INSTALL_REMEDY =
            "Install QEMU %d.%d or newer (Debian 13: from trixie-backports)."
                    .formatted(MIN_MAJOR_VERSION, MIN_MINOR_VERSION);
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(10);
    private static final Pattern VERSION = Pattern.compile("version (\\d+)\\.(\\d+)[^ \\n]*");

    private static final Pattern FULL_VERSION = Pattern.compile("version (\\d+\\.\\d+\\.\\d+)");

    private final QemuSettings settings;
    private final String configuredMachineType;

    private final ConcurrentMap<QemuBuild, String> machineHelpByBuild;

    private final ConcurrentMap<QemuBuild, Tool.Result> versionOutputByBuild;

    private final ConcurrentMap<Platform, GuestCpu> cpuByPlatform;
    private final ConcurrentMap<Map.Entry<Platform, String>, List<String>> missingFeaturesByModel;
    private final ConcurrentMap<QemuBuild, Boolean> sandboxSupportByBuild;
    private final AcceleratorSelector acceleratorSelector;

    /**
     * The inputs that determine a guest's CPU. They can change while the node runs, for example
     * when QEMU is upgraded or the KVM module is loaded.
     */
    record Platform(QemuBuild build, boolean hasKvm) {}

    public QemuInstallation(QemuSettings settings) {
        this.settings = settings;
        this.acceleratorSelector = new AcceleratorSelector(settings);
        this.configuredMachineType = settings.machine();
        this.machineHelpByBuild = new ConcurrentHashMap<>();
        this.versionOutputByBuild = new ConcurrentHashMap<>();
        this.cpuByPlatform = new ConcurrentHashMap<>();
        this.missingFeaturesByModel = new ConcurrentHashMap<>();
        this.sandboxSupportByBuild = new ConcurrentHashMap<>();
    }

    private QemuInstallation(QemuInstallation original, String configuredMachineType) {
        this.settings = original.settings;
        this.acceleratorSelector = original.acceleratorSelector;
        this.configuredMachineType = configuredMachineType;
        this.machineHelpByBuild = original.machineHelpByBuild;
        this.versionOutputByBuild = original.versionOutputByBuild;
        this.cpuByPlatform = original.cpuByPlatform;
        this.missingFeaturesByModel = original.missingFeaturesByModel;
        this.sandboxSupportByBuild = original.sandboxSupportByBuild;
    }

    /** Returns a copy that uses a running VM's machine type and shares this object's caches. */
    QemuInstallation withMachineType(String type) {
        return new QemuInstallation(this, type);
    }

    /** Returns the current platform without running any program. */
    Platform platform(QemuBuild build) {
        return new Platform(build, settings.prefersKvm() && KvmCheck.canOpenDevice());
    }

    /**
     * Returns the settings for QEMU's command line. If KVM does not work and emulation is allowed,
     * they select emulation. The sandbox is disabled if QEMU was built without it.
     */
    QemuSettings effectiveSettings() {
        var usableSettings = acceleratorSelector.effectiveSettings(currentBuild());
        return sandboxSupportByBuild.computeIfAbsent(currentBuild(), _ -> isBuiltWithSandbox())
                ? usableSettings
                : QemuSettingsBuilder.builder(usableSettings)
                        .confinement(new ConfinementSettings(false, List.of()))
                        .build();
    }

    /**
     * Returns whether QEMU supports {@code -sandbox}. Even without that option, a confined QEMU
     * gets a seccomp filter from its parent process, the watchdog.
     */
    private boolean isBuiltWithSandbox() {
        var result =
                Tool.run(
                        PROBE_TIMEOUT,
                        List.of(settings.qemuBinary().toString(), "-sandbox", "on", "--version"));
        return result.isSuccess() || !result.output().contains("sandbox");
    }

    Optional<String> kvmFailure() {
        return acceleratorSelector.kvmFailure(currentBuild());
    }

    GuestCpu guestCpu() {
        return cpuByPlatform.computeIfAbsent(
                platform(currentBuild()),
                _ ->
                        GuestCpu.detect(effectiveSettings())
                                .withProbedCapabilities(effectiveSettings()));
    }

    /**
     * Returns why a VM with this CPU level (such as x86-64-v3) or CPU model cannot run here.
     * Queries QEMU once per model.
     */
    Optional<String> cpuProblem(String levelOrModel) {
        var level = CpuLevel.fromName(levelOrModel);
        if (level.isPresent()) {
            return guestCpu()
                            .identity()
                            .level()
                            .filter(hostLevel -> hostLevel.compareTo(level.get()) >= 0)
                            .isEmpty()
                    ? Optional.of(
                            "This server's CPU does not support %s. Stop the VM and set a lower level, or cpu: none."
                                    .formatted(levelOrModel))
                    : Optional.empty();
        }
        try {
            var missing =
                    missingFeaturesByModel.computeIfAbsent(
                            Map.entry(platform(currentBuild()), levelOrModel),
                            _ -> missingFeatures(levelOrModel));
            return Optional.of(
                            "This server lacks features of the CPU model %s: %s. Use an older model, or cpu: auto."
                                    .formatted(levelOrModel, String.join(", ", missing)))
                    .filter(_ -> !missing.isEmpty());
        } catch (HypervisorException e) {
            return Optional.of(
                    "%s. Use cpu: auto, or a model from qemu-system-x86_64 -cpu help."
                            .formatted(e.getMessage()));
        }
    }

    private List<String> missingFeatures(String model) {
        return GuestCpu.detect(QemuSettingsBuilder.builder(effectiveSettings()).cpu(model).build())
                .identity()
                .missingFeatures();
    }

    /**
     * Throws if the running QEMU uses a different accelerator than {@link #guestCpu} reports. The
     * two must match, because the cluster pairs servers by their reported accelerator. A mismatch
     * occurs when a QEMU process falls back to emulation.
     */
    void requireExpectedAccelerator(ReplicaId replicaId, PairQmp qmp) {
        var usedAccelerator = qmp.run("query-accelerators").path("enabled").asString("");
        if (!usedAccelerator.equals(guestCpu().accelerator())) {
            throw new HypervisorException(
                    "%s is running with accelerator %s on %s, which now uses %s, so a second instance of the VM would not match. Stop and start the VM."
                            .formatted(
                                    replicaId.vm(),
                                    usedAccelerator,
                                    replicaId.server(),
                                    guestCpu().accelerator()),
                    false);
        }
    }

    QemuSettings settings() {
        return settings;
    }

    /**
     * An unmet prerequisite for running VMs. The component is one word; the problem and the remedy
     * are full sentences.
     */
    public record MissingPrerequisite(String component, String problem, String remedy) {
        private String message() {
            return problem + " " + remedy;
        }
    }

    List<String> prerequisiteMessages() {
        return missingPrerequisites().stream().map(MissingPrerequisite::message).toList();
    }

    public List<MissingPrerequisite> missingPrerequisites() {
        var problems = new ArrayList<MissingPrerequisite>();
        checkVersion(settings.qemuBinary(), problems);
        checkVersion(settings.storageDaemon(), problems);
        checkVersion(settings.qemuImg(), problems);
        if (!Files.isExecutable(settings.watchdog())) {
            problems.add(
                    new MissingPrerequisite(
                            "leash",
                            "The watchdog (belay-leash) is missing: no executable at "
                                    + settings.watchdog()
                                    + ".",
                            "Set belay.qemu.leash to its path. In a source checkout, run belay node --help to build it."));
        }
        var ipResult = Tool.run(PROBE_TIMEOUT, List.of("ip", "-V"));
        if (!ipResult.isSuccess()) {
            problems.add(
                    new MissingPrerequisite(
                            "ip",
                            "The ip command is missing. It is required to create tap devices for VMs.",
                            "Install the iproute2 package."));
        }
        PacketFilter.unsupportedReason()
                .ifPresent(problem ->
                        problems.add(
                                new MissingPrerequisite("nft", problem, PacketFilter.SETUP_HINT)));
        problems.addAll(directoryProblems());
        return List.copyOf(problems);
    }

    boolean hasAllExecutables() {
        return Stream.of(
                        settings.qemuBinary(),
                        settings.storageDaemon(),
                        settings.qemuImg(),
                        settings.watchdog())
                .allMatch(Files::isExecutable);
    }

    private List<MissingPrerequisite> directoryProblems() {
        var problems = new ArrayList<MissingPrerequisite>();
        for (var directory : List.of(settings.runDir(), settings.disksDir())) {
            var ancestor = directory;
            while (ancestor.getParent() != null && !Files.exists(ancestor)) {
                ancestor = ancestor.getParent();
            }
            if (!Files.isDirectory(ancestor) || !Files.isWritable(ancestor)) {
                problems.add(
                        new MissingPrerequisite(
                                "folder",
                                "The directory " + directory + " is not writable by this node.",
                                "Run the node as root and check that the file system is writable."));
            }
        }
        return problems;
    }

    private void checkVersion(Path program, List<MissingPrerequisite> problems) {
        if (!Files.isExecutable(program)) {
            problems.add(
                    new MissingPrerequisite(
                            QEMU_COMPONENT,
                            "QEMU is missing: no executable at " + program + ".",
                            "Install QEMU "
                                    + MIN_MAJOR_VERSION
                                    + "."
                                    + MIN_MINOR_VERSION
                                    + " or newer (qemu-system-x86 and qemu-utils; Debian 13: from trixie-backports)."));
            return;
        }
        var result = queryVersion(program);
        var versionMatcher = VERSION.matcher(result.output());
        if (!result.isSuccess() || !versionMatcher.find()) {
            problems.add(
                    new MissingPrerequisite(
                            QEMU_COMPONENT,
                            program
                                    + " --version did not report a version: "
                                    + result.errorMessage()
                                    + ".",
                            INSTALL_REMEDY));
            return;
        }
        var major = Integer.parseInt(versionMatcher.group(1));
        var minor = Integer.parseInt(versionMatcher.group(2));
        if (major < MIN_MAJOR_VERSION
                || (major == MIN_MAJOR_VERSION && minor < MIN_MINOR_VERSION)) {
            problems.add(
                    new MissingPrerequisite(
                            QEMU_COMPONENT,
                            program + " is " + versionMatcher.group() + ", which is too old.",
                            INSTALL_REMEDY));
        }
    }

    /**
     * Returns QEMU's version in the format that QMP reports, such as {@code 11.1.3}. The result is
     * cached until the binary is replaced.
     */
    public String version() {
        var cachedResult = versionOutputByBuild.get(currentBuild());
        var result = cachedResult == null ? queryVersion(settings.qemuBinary()) : cachedResult;
        var matcher = FULL_VERSION.matcher(result.output());
        if (!result.isSuccess() || !matcher.find()) {
            throw new HypervisorException(
                    settings.qemuBinary()
                            + " --version did not report a version: "
                            + result.errorMessage(),
                    true);
        }
        return matcher.group(1);
    }

    /**
     * Returns whether an earlier lockstep self-test passed with the current installation. Does not
     * run the self-test.
     */
    public boolean isLockstepVerified() {
        // Check every configured accelerator: if KVM is broken, the self-test ran under emulation.
        return Stream.of(settings.accel().split(":"))
                .map(settings::withAccel)
                .filter(candidate -> !candidate.prefersKvm() || KvmCheck.canOpenDevice())
                .anyMatch(candidate ->
                        new LockstepSelfTest(
                                        candidate,
                                        currentBuild(),
                                        version(),
                                        machineType(Firmware.BIOS),
                                        GuestCpu.detect(candidate))
                                .hasPassed());
    }

    /** Runs one probe at a time, or the probes on a slow server make each other time out. */
    private Tool.Result queryVersion(Path program) {
        var build = QemuBuild.of(program);
        synchronized (versionOutputByBuild) {
            var result =
                    build.map(versionOutputByBuild::get)
                            .orElseGet(() ->
                                    Tool.run(
                                            PROBE_TIMEOUT,
                                            List.of(program.toString(), "--version")));
            if (result.isSuccess()) {
                build.ifPresent(key -> versionOutputByBuild.put(key, result));
            }
            return result;
        }
    }

    private QemuBuild currentBuild() {
        return QemuBuild.of(settings.qemuBinary())
                .orElseThrow(() ->
                        new HypervisorException(
                                "QEMU is missing: no executable at " + settings.qemuBinary() + ".",
                                true));
    }

    /**
     * Returns the versioned machine type behind an alias such as {@code pc}. A VM must have the
     * same machine type on every server. An alias cannot ensure that, because its meaning depends
     * on the QEMU version.
     */
    String machineType(Firmware firmware) {
        var binary = settings.qemuBinary();
        var requestedType = machineTypeForFirmware(configuredMachineType, firmware);
        var machineHelp =
                machineHelpByBuild.computeIfAbsent(
                        currentBuild(),
                        _ -> {
                            var result =
                                    Tool.run(
                                            PROBE_TIMEOUT,
                                            List.of(binary.toString(), "-machine", "help"));
                            if (!result.isSuccess()) {
                                throw new HypervisorException(
                                        binary
                                                + " could not list its machine types: "
                                                + result.errorMessage(),
                                        true);
                            }
                            return result.output();
                        });
        return resolveMachineType(requestedType, machineHelp)
                .orElseThrow(() ->
                        new HypervisorException(
                                binary
                                        + " does not support machine type '"
                                        + requestedType
                                        + "'. List the supported types with '"
                                        + binary
                                        + " -machine help'.",
                                true));
    }

    /**
     * Returns the machine type to use with the given firmware. UEFI has only been tested on the q35
     * chipset, so a UEFI VM gets the q35 equivalent of {@code configuredType}.
     */
    public static String machineTypeForFirmware(String configuredType, Firmware firmware) {
        return switch (firmware) {
            case BIOS -> configuredType;
            case UEFI, UEFI_SECURE ->
                    configuredType.equals("pc") ? "q35" : configuredType.replace("i440fx", "q35");
        };
    }

    public static Optional<String> resolveMachineType(String requestedType, String help) {
        var alias =
                Pattern.compile(
                                "^" + Pattern.quote(requestedType) + " .*\\(alias of ([^)]+)\\)",
                                Pattern.MULTILINE)
                        .matcher(help);
        if (alias.find()) {
            return Optional.of(alias.group(1));
        }
        return Pattern.compile("^" + Pattern.quote(requestedType) + " ", Pattern.MULTILINE)
                        .matcher(help)
                        .find()
                ? Optional.of(requestedType)
                : Optional.empty();
    }
}
