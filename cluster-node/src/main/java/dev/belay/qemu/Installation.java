package dev.belay.qemu;

import dev.belay.model.CpuLevel;
import dev.belay.model.Firmware;
import dev.belay.model.RunRight;
import dev.belay.os.Tool;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.replica.GuestCpu;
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

/** What is installed on this server, and what is missing. Blocks. */
public final class Installation {
    private static final int MAJOR = 11;
    private static final int MINOR = 1;
    private static final String QEMU = "QEMU";
    private static final String INSTALL =
            "Install QEMU %d.%d or newer (Debian 13: from trixie-backports)."
                    .formatted(MAJOR, MINOR);
    private static final Duration LIMIT = Duration.ofSeconds(10);
    private static final Pattern VERSION = Pattern.compile("version (\\d+)\\.(\\d+)[^ \\n]*");

    private static final Pattern WHOLE_VERSION = Pattern.compile("version (\\d+\\.\\d+\\.\\d+)");

    private final QemuSettings settings;
    private final String machine;

    /** What each build says of its machine types. */
    private final ConcurrentMap<QemuBuild, String> machines;

    private final ConcurrentMap<QemuBuild, Tool.Result> versions;

    private final ConcurrentMap<Platform, GuestCpu> cpus;
    private final ConcurrentMap<Map.Entry<Platform, String>, List<String>> models;
    private final ConcurrentMap<QemuBuild, Boolean> sandboxes;
    private final UsableAccelerator accelerator;

    /** What a guest's CPU depends on and can change while the node runs, as by modprobe. */
    record Platform(QemuBuild build, boolean hasKvm) {}

    public Installation(QemuSettings settings) {
        this.settings = settings;
        this.accelerator = new UsableAccelerator(settings);
        this.machine = settings.machine();
        this.machines = new ConcurrentHashMap<>();
        this.versions = new ConcurrentHashMap<>();
        this.cpus = new ConcurrentHashMap<>();
        this.models = new ConcurrentHashMap<>();
        this.sandboxes = new ConcurrentHashMap<>();
    }

    private Installation(Installation original, String machine) {
        this.settings = original.settings;
        this.accelerator = original.accelerator;
        this.machine = machine;
        this.machines = original.machines;
        this.versions = original.versions;
        this.cpus = original.cpus;
        this.models = original.models;
        this.sandboxes = original.sandboxes;
    }

    /** Returns this QEMU with a running VM's machine type. Both share their cached probes. */
    Installation withMachineType(String type) {
        return new Installation(this, type);
    }

    /** Quick. */
    Platform platform(QemuBuild build) {
        return new Platform(build, settings.prefersKvm() && KvmCheck.deviceOpens());
    }

    /** The settings for QEMU's command line: without KVM or its sandbox if those do not work. */
    QemuSettings guestSettings() {
        var usable = accelerator.settings(build());
        return sandboxes.computeIfAbsent(build(), _ -> hasSandbox())
                ? usable
                : QemuSettingsBuilder.builder(usable)
                        .confinement(new ConfinementSettings(false, List.of()))
                        .build();
    }

    /** The watchdog's seccomp filter applies even to a QEMU that was built without its own. */
    private boolean hasSandbox() {
        var result =
                Tool.run(
                        LIMIT,
                        List.of(settings.system().toString(), "-sandbox", "on", "--version"));
        return result.ok() || !result.output().contains("sandbox");
    }

    Optional<String> kvmFailure() {
        return accelerator.kvmFailure(build());
    }

    GuestCpu cpu() {
        return cpus.computeIfAbsent(
                platform(build()),
                _ -> GuestCpu.of(guestSettings()).withCapabilities(guestSettings()));
    }

    /** Returns why a VM with this CPU of its own cannot run here. Asks QEMU once per model. */
    Optional<String> cpuProblem(String name) {
        var level = CpuLevel.named(name);
        if (level.isPresent()) {
            return cpu().identity().level().filter(own -> own.compareTo(level.get()) >= 0).isEmpty()
                    ? Optional.of(
                            "This server's CPU does not support %s. Stop the VM and set a lower level, or cpu: none."
                                    .formatted(name))
                    : Optional.empty();
        }
        try {
            var missing =
                    models.computeIfAbsent(
                            Map.entry(platform(build()), name), _ -> missingFeatures(name));
            return Optional.of(
                            "This server lacks features of the CPU model %s: %s. Use an older model, or cpu: auto."
                                    .formatted(name, String.join(", ", missing)))
                    .filter(_ -> !missing.isEmpty());
        } catch (HypervisorException e) {
            return Optional.of(
                    "%s. Use cpu: auto, or a model from qemu-system-x86_64 -cpu help."
                            .formatted(e.getMessage()));
        }
    }

    private List<String> missingFeatures(String model) {
        return GuestCpu.of(QemuSettingsBuilder.builder(guestSettings()).cpu(model).build())
                .identity()
                .missing();
    }

    /** Servers are compared by {@link #cpu}, but each QEMU falls back to emulation by itself. */
    void refuseOtherAccelerator(RunRight right, PairQmp qemu) {
        var used = qemu.run("query-accelerators").path("enabled").asText();
        if (!used.equals(cpu().accelerator())) {
            throw new HypervisorException(
                    "%s is running with accelerator %s on %s, which now uses %s, so the two instances would not match. Stop and start the VM."
                            .formatted(right.vm(), used, right.server(), cpu().accelerator()),
                    false);
        }
    }

    /** Where its programs are, and how replicas run in it. */
    QemuSettings settings() {
        return settings;
    }

    /**
     * Something that a server needs and does not have.
     *
     * @param part which one, in a word
     * @param fact what is so, in a sentence
     * @param remedy what to do, in a sentence
     */
    public record Lack(String part, String fact, String remedy) {
        private String inWords() {
            return fact + " " + remedy;
        }
    }

    List<String> problems() {
        return lacks().stream().map(Lack::inWords).toList();
    }

    public List<Lack> lacks() {
        var problems = new ArrayList<Lack>();
        checkVersion(settings.system(), problems);
        checkVersion(settings.storageDaemon(), problems);
        checkVersion(settings.img(), problems);
        if (!Files.isExecutable(settings.leash())) {
            problems.add(
                    new Lack(
                            "leash",
                            "The watchdog (belay-leash) is missing: no executable at "
                                    + settings.leash()
                                    + ".",
                            "Set belay.qemu.leash to its path. In a source checkout, run belay node --help to build it."));
        }
        var found = Tool.run(LIMIT, List.of("ip", "-V"));
        if (!found.ok()) {
            problems.add(
                    new Lack(
                            "ip",
                            "The ip command is missing. It is required to create tap devices for VMs.",
                            "Install the iproute2 package."));
        }
        Gate.problem().ifPresent(fact -> problems.add(new Lack("nft", fact, Gate.REMEDY)));
        problems.addAll(folderProblems());
        return List.copyOf(problems);
    }

    /** Whether the programs are there; nothing is run. */
    boolean isComplete() {
        return Stream.of(
                        settings.system(),
                        settings.storageDaemon(),
                        settings.img(),
                        settings.leash())
                .allMatch(Files::isExecutable);
    }

    private List<Lack> folderProblems() {
        var problems = new ArrayList<Lack>();
        for (var folder : List.of(settings.runDir(), settings.disksDir())) {
            var existing = folder;
            while (existing.getParent() != null && !Files.exists(existing)) {
                existing = existing.getParent();
            }
            if (!Files.isDirectory(existing) || !Files.isWritable(existing)) {
                problems.add(
                        new Lack(
                                "folder",
                                "The directory " + folder + " is not writable by this node.",
                                "Run the node as root and check that the file system is writable."));
            }
        }
        return problems;
    }

    private void checkVersion(Path program, List<Lack> problems) {
        if (!Files.isExecutable(program)) {
            problems.add(
                    new Lack(
                            QEMU,
                            "QEMU is missing: no executable at " + program + ".",
                            "Install QEMU "
                                    + MAJOR
                                    + "."
                                    + MINOR
                                    + " or newer (qemu-system-x86 and qemu-utils; Debian 13: from trixie-backports)."));
            return;
        }
        var result = askVersion(program);
        var version = VERSION.matcher(result.output());
        if (!result.ok() || !version.find()) {
            problems.add(
                    new Lack(
                            QEMU,
                            program
                                    + " --version did not report a version: "
                                    + result.complaint()
                                    + ".",
                            INSTALL));
            return;
        }
        var major = Integer.parseInt(version.group(1));
        var minor = Integer.parseInt(version.group(2));
        if (major < MAJOR || (major == MAJOR && minor < MINOR)) {
            problems.add(
                    new Lack(
                            QEMU,
                            program + " is " + version.group() + ", which is too old.",
                            INSTALL));
        }
    }

    /** As it tells it by QMP too: {@code 11.1.3}. Asked again only when it is replaced. */
    public String version() {
        var known = versions.get(build());
        var result = known == null ? askVersion(settings.system()) : known;
        var told = WHOLE_VERSION.matcher(result.output());
        if (!result.ok() || !told.find()) {
            throw new HypervisorException(
                    settings.system()
                            + " --version did not report a version: "
                            + result.complaint(),
                    true);
        }
        return told.group(1);
    }

    /** Whether VMs were seen to run in lockstep with all that is here now; tries nothing out. */
    public boolean isProven() {
        // A node that found KVM broken has proved emulation instead.
        return Stream.of(settings.accel().split(":"))
                .map(settings::withAccel)
                .filter(one -> !one.prefersKvm() || KvmCheck.deviceOpens())
                .anyMatch(one ->
                        new LockstepProof(
                                        one,
                                        build(),
                                        version(),
                                        machineType(Firmware.BIOS),
                                        GuestCpu.of(one))
                                .isProven());
    }

    private Tool.Result askVersion(Path program) {
        var result = Tool.run(LIMIT, List.of(program.toString(), "--version"));
        if (result.ok()) {
            QemuBuild.of(program).ifPresent(build -> versions.put(build, result));
        }
        return result;
    }

    private QemuBuild build() {
        return QemuBuild.of(settings.system())
                .orElseThrow(() ->
                        new HypervisorException(
                                "QEMU is missing: no executable at " + settings.system() + ".",
                                true));
    }

    /**
     * The versioned machine type behind a short name such as {@code pc}: replicas on servers with
     * different QEMUs must be the same machine.
     */
    String machineType(Firmware firmware) {
        var system = settings.system();
        var wished = machine(machine, firmware);
        var all =
                machines.computeIfAbsent(
                        build(),
                        _ -> {
                            var result =
                                    Tool.run(LIMIT, List.of(system.toString(), "-machine", "help"));
                            if (!result.ok()) {
                                throw new HypervisorException(
                                        system
                                                + " could not list its machine types: "
                                                + result.complaint(),
                                        true);
                            }
                            return result.output();
                        });
        return resolve(wished, all)
                .orElseThrow(() ->
                        new HypervisorException(
                                system
                                        + " does not support machine type '"
                                        + wished
                                        + "'. List the supported types with '"
                                        + system
                                        + " -machine help'.",
                                true));
    }

    /** UEFI was tried on the newer chipset alone: of that it gets what is as old as configured. */
    public static String machine(String configured, Firmware firmware) {
        return switch (firmware) {
            case BIOS -> configured;
            case UEFI, UEFI_SECURE ->
                    configured.equals("pc") ? "q35" : configured.replace("i440fx", "q35");
        };
    }

    public static Optional<String> resolve(String machine, String help) {
        var alias =
                Pattern.compile(
                                "^" + Pattern.quote(machine) + " .*\\(alias of ([^)]+)\\)",
                                Pattern.MULTILINE)
                        .matcher(help);
        if (alias.find()) {
            return Optional.of(alias.group(1));
        }
        return Pattern.compile("^" + Pattern.quote(machine) + " ", Pattern.MULTILINE)
                        .matcher(help)
                        .find()
                ? Optional.of(machine)
                : Optional.empty();
    }
}
