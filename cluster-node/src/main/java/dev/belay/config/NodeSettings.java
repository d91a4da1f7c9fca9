package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import dev.belay.cluster.BuildVersion;
import dev.belay.cluster.LivenessPort;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.decision.replica.CheckpointDelayPolicy;
import dev.belay.decision.server.ServerLiveness;
import dev.belay.http.Endpoint;
import dev.belay.model.LeaseTerms;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.XenHost;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** A node's configuration in the words of those who use it. It was checked when it was read. */
public final class NodeSettings {
    private static final int MIB = 1024 * 1024;

    private final ConfigFile file;
    private final Config config;

    private NodeSettings(ConfigFile file) {
        this.file = file;
        this.config = file.config();
    }

    /**
     * @throws InvalidConfigException no node starts with it
     */
    public static NodeSettings load(Path file) {
        return new NodeSettings(ConfigFile.read(file));
    }

    /** The defaults, of a server that is alone: for who looks at a machine without a file. */
    public static NodeSettings unconfigured() {
        return new NodeSettings(ConfigFile.unconfigured());
    }

    public NodeDirectory nodeDirectory() {
        return file.nodes();
    }

    /** What this node knew of the journal's list of nodes; empty: the configuration has it. */
    public Optional<SavedMembers> savedMembers() {
        return file.savedMembers();
    }

    public Node self() {
        return nodeDirectory().selfNode();
    }

    public Path dataDir() {
        return Path.of(config.getString("belay.node.data-dir"));
    }

    /** Where the VMs' own disks are: on another disk than the journal, if an operator says so. */
    public Path disksDir() {
        var configured = stringValue("node.disks-dir");
        return configured.isEmpty()
                ? dataDir().toAbsolutePath().normalize()
                : Path.of(configured).normalize();
    }

    public Path runDir() {
        return Path.of(config.getString("belay.node.run-dir"));
    }

    public String bootId() {
        var configured = config.getString("belay.node.boot-id");
        try {
            return configured.isEmpty()
                    ? Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip()
                    : configured;
        } catch (IOException e) {
            throw new NodeStartupException(
                    "Cannot read the boot ID from /proc/sys/kernel/random/boot_id. Set belay.node.boot-id",
                    e);
        }
    }

    public int memoryMiB() {
        int configured = config.getInt("belay.server.memory-mib");
        if (configured > 0) {
            return configured;
        }
        var os =
                (com.sun.management.OperatingSystemMXBean)
                        ManagementFactory.getOperatingSystemMXBean();
        long physicalMiB = os.getTotalMemorySize() / MIB;
        // Without dom0_mem, dom0 starts with all memory and gives it up on demand.
        long usableMiB =
                XenHost.memoryMiB().map(hostMiB -> physicalMiB < hostMiB / 2 ? hostMiB - physicalMiB : hostMiB).orElse(physicalMiB);
        return (int) Math.max(0, usableMiB - 1024);
    }

    /**
     * One for each two processors: a start takes one for its programs, and a guest that boots
     * another.
     */
    public int maxConcurrentStarts() {
        int configured = config.getInt("belay.server.starts-at-once");
        return configured > 0
                ? configured
                : Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
    }

    public Duration duration(String key) {
        return config.getDuration("belay." + key);
    }

    public String stringValue(String key) {
        return config.getString("belay." + key);
    }

    public boolean isEnabled(String key) {
        return config.getBoolean("belay." + key);
    }

    public int intValue(String key) {
        return config.getInt("belay." + key);
    }

    public Duration leaseDuration() {
        return duration("lease.duration");
    }

    public LeaseTerms leaseTerms() {
        return new LeaseTerms(
                leaseDuration(), duration("lease.renew-interval"), duration("lease.margin"));
    }

    /** Empty: silence alone does not call a fence agent. */
    public Optional<Duration> fenceAfterSilence() {
        return file.optionalDuration("belay.fencing.after-silence");
    }

    /** Whether this node's lease terms shall be the cluster's from now on. */
    public boolean shouldChangeLeaseTerms() {
        return isEnabled("lease.change-terms");
    }

    public LivenessPort.Ports livenessPorts() {
        return new LivenessPort.Ports(
                intValue("cluster.lifeline-port"), intValue("cluster.replica-lifeline-port"));
    }

    public ServerLiveness.Timeouts livenessTimeouts() {
        return new ServerLiveness.Timeouts(
                duration("membership.confirm-silent"),
                duration("membership.confirm-refused"),
                duration("membership.absent"));
    }

    /** Servers that vanish within this time of each other have vanished at once. */
    public Duration simultaneousFailureWindow() {
        return duration("calm.freeze-window");
    }

    /**
     * When one of two that run a VM in lockstep counts as silent. They live by each other's word
     * for the length of a lease, and must notice that there is none well before that is over.
     */
    public Duration lockstepHeartbeatTimeout() {
        return duration("lockstep.silence");
    }

    /** When the storage daemon with a copy of a VM's disks counts as silent. */
    public Duration mirrorHeartbeatTimeout() {
        return duration("mirror.silence");
    }

    public CheckpointDelayPolicy.Bounds checkpointBounds() {
        return new CheckpointDelayPolicy.Bounds(
                duration("lockstep.checkpoint-delay-min"),
                duration("lockstep.checkpoint-delay-max"));
    }

    /** The network card that leads to the clients, by bridge; others are found. */
    public Map<String, String> uplinks() {
        return BridgeSettings.uplinks(config);
    }

    /** The gateways that are named, by bridge; those of other bridges are found. */
    public Map<String, String> gateways() {
        return BridgeSettings.gateways(config);
    }

    public QemuSettings qemu() {
        return new QemuSettings(
                QemuSettings.findProgram(stringValue("qemu.system"), "qemu-system-x86_64"),
                QemuSettings.findProgram(stringValue("qemu.storage-daemon"), "qemu-storage-daemon"),
                QemuSettings.findProgram(stringValue("qemu.img"), "qemu-img"),
                QemuSettings.findProgram(stringValue("qemu.leash"), "belay-leash"),
                stringValue("qemu.accel"),
                stringValue("qemu.machine"),
                stringValue("qemu.cpu"),
                runDir(),
                disksDir(),
                self().name().value(),
                HostAddress.withoutBrackets(self().address()),
                livenessPorts().replicas(),
                duration("lease.kill-budget"),
                QemuSettings.DEFAULT_TIMEOUT,
                PairSettings.of(
                        duration("lockstep.checkpoint-delay"),
                        checkpointBounds(),
                        duration("lockstep.latency-budget"),
                        mirrorHeartbeatTimeout(),
                        preflightCacheDir()),
                new ConfinementSettings(isEnabled("qemu.confine"), pathsHiddenFromQemu()));
    }

    private List<Path> pathsHiddenFromQemu() {
        return Stream.concat(
                        Stream.of("journal", "tunnel", "endpoint.p12").map(dataDir()::resolve),
                        Stream.of(
                                        "/etc/belay",
                                        stringValue("http.token-file"),
                                        stringValue("http.certificate-key"))
                                .filter(path -> !path.isBlank())
                                .map(Path::of))
                .toList();
    }

    /** The setting with which no VM starts where there is no KVM; empty: it is emulated there. */
    public Optional<String> settingThatRequiresKvm() {
        if (List.of(stringValue("qemu.accel").split(":", -1)).equals(List.of("kvm"))) {
            return Optional.of("belay.qemu.accel = kvm");
        }
        return stringValue("qemu.cpu").split(",", 2)[0].strip().equals("host")
                ? Optional.of("belay.qemu.cpu = host")
                : Optional.empty();
    }

    public FenceAgents fenceAgents() {
        return file.fenceAgents();
    }

    /** How alerts go by mail; empty: they do not. */
    public Optional<MailAccount> mail() {
        return MailAccount.of(config);
    }

    public Endpoint endpoint() {
        return file.endpoint();
    }

    /** Where it is kept which QEMUs were seen to run VMs in lockstep; empty: all are trusted to. */
    public Optional<Path> preflightCacheDir() {
        if (stringValue("lockstep.preflight").equals("trust")) {
            return Optional.empty();
        }
        var configured = stringValue("lockstep.proofs");
        return Optional.of(configured.isEmpty() ? dataDir().resolve("proofs") : Path.of(configured));
    }

    /**
     * For Pekko: this node's address and roles on top of the defaults. Pekko's own defaults are
     * read only here: they are many, and a lease does not wait for them.
     */
    public Config pekkoConfig() {
        var roles =
                new java.util.ArrayList<String>(
                        List.of(self().role().name().toLowerCase(Locale.ROOT)));
        if (self().voter()) {
            roles.add("voter");
        }
        return ConfigFactory.parseMap(
                        Map.of(
                                "pekko.remote.artery.canonical.hostname", self().address(),
                                "pekko.remote.artery.canonical.port", self().port(),
                                "pekko.cluster.app-version", BuildVersion.current().toAppVersion(),
                                "pekko.cluster.roles", roles))
                .withFallback(
                        config.withValue(
                                "pekko.cluster.seed-nodes",
                                ConfigValueFactory.fromIterable(List.of())))
                .withFallback(ConfigFactory.defaultReference())
                .resolve();
    }
}
