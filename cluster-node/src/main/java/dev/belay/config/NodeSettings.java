package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.liveness.LivenessPort;
import dev.belay.cluster.version.BuildVersion;
import dev.belay.decision.server.ServerLiveness;
import dev.belay.health.BmcAccount;
import dev.belay.http.Endpoint;
import dev.belay.installed.RequiredClusterVersion;
import dev.belay.model.LeaseTerms;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.host.XenHost;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Provides typed access to a node's validated configuration. Methods that take a key expect it
 * without the leading "belay.".
 *
 * <p>In the keys, "leash" is the watchdog, "lifeline" is the liveness port, "calm" covers repeated
 * or simultaneous server failures, and "proofs" are the cached results of the lockstep self-test
 * ("preflight").
 */
public final class NodeSettings {
    private static final int MIB = 1024 * 1024;
    private static final int FIRST_VERSION_WITH_RING = 5;
    private static final String SHARD_RETRY_KEY = "pekko.cluster.sharding.retry-interval";
    private static final String GOSSIP_KEY = "pekko.cluster.gossip-interval";

    private final ConfigFile file;
    private final Config config;

    private NodeSettings(ConfigFile file) {
        this.file = file;
        this.config = file.config();
    }

    /**
     * Reads and validates a configuration file.
     *
     * @throws InvalidConfigException if the file is unreadable or invalid
     */
    public static NodeSettings load(Path file) {
        return new NodeSettings(ConfigFile.read(file));
    }

    /** Returns settings for inspecting a machine that has no configuration file yet. */
    public static NodeSettings standaloneDefaults() {
        return new NodeSettings(ConfigFile.standaloneDefaults());
    }

    /** Returns the cluster's nodes. */
    public NodeDirectory nodeDirectory() {
        return file.nodeDirectory();
    }

    /**
     * Returns this node's saved copy of the member list, or empty if the configuration lists the
     * nodes statically.
     */
    public Optional<SavedMembers> savedMembers() {
        return file.savedMembers();
    }

    /** Returns the ID that the cluster got at its latest recovery, if any. */
    public Optional<UUID> recoveryId() {
        return savedMembers().flatMap(SavedMembers::recoveryId);
    }

    /** Returns the cluster log's directory. Each recovery starts a new one. */
    public Path journalDir(Optional<UUID> recoveryId) {
        return dataDir()
                .resolve("journal")
                .resolve(recoveryId.map(id -> "recovered-" + id).orElse(""));
    }

    /** Returns the actor system's name. Pekko rejects nodes that use a different name. */
    public String actorSystemName() {
        return "belay" + recoveryId().map(id -> "-" + id).orElse("");
    }

    public Node self() {
        return nodeDirectory().selfNode();
    }

    public Path dataDir() {
        return Path.of(config.getString("belay.node.data-dir"));
    }

    /** Returns the directory of the VMs' local disks, which defaults to the data directory. */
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

    /** Returns the memory available to VMs. The default leaves 1 GiB to the host. */
    public int vmMemoryCapacityMiB() {
        int configured = config.getInt("belay.server.memory-mib");
        if (configured > 0) {
            return configured;
        }
        var os =
                (com.sun.management.OperatingSystemMXBean)
                        ManagementFactory.getOperatingSystemMXBean();
        long osMemoryMiB = os.getTotalMemorySize() / MIB;
        // On Xen, the OS reports only the memory of the control domain (dom0). If dom0 has less
        // than half of the host's memory, assume that dom0_mem fixes its size, so guests get the
        // remainder. A larger dom0 is assumed to shrink on demand, so guests can use all of the
        // host's memory.
        long usableMiB =
                XenHost.totalMemoryMiB()
                        .map(hostMiB -> osMemoryMiB < hostMiB / 2 ? hostMiB - osMemoryMiB : hostMiB)
                        .orElse(osMemoryMiB);
        return (int) Math.max(0, usableMiB - 1024);
    }

    /**
     * Returns how many VMs may start concurrently. The default is half the number of CPUs, because
     * each start needs one CPU to launch its processes and another to boot the guest.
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

    /**
     * Returns how long a server may be unresponsive before its fence agent is called, or empty if
     * this timeout is disabled.
     */
    public Optional<Duration> silenceBeforeFencing() {
        return file.optionalDuration("belay.fencing.after-silence");
    }

    /** Returns whether this node's lease settings should replace those that the cluster uses. */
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

    /**
     * Returns the window within which server failures count as simultaneous. Fencing is suspended
     * if most servers fail simultaneously.
     */
    public Duration simultaneousFailureWindow() {
        return duration("calm.freeze-window");
    }

    /**
     * Returns how long a lockstep primary and its secondary wait for each other's heartbeats. The
     * two replicas grant each other permission to run for one lease duration at a time. This
     * timeout must be much shorter, so that a lost peer is detected well before that permission
     * expires.
     */
    public Duration lockstepHeartbeatTimeout() {
        return duration("lockstep.silence");
    }

    /** Returns the heartbeat timeout for the storage daemon that mirrors a VM's disks. */
    public Duration mirrorHeartbeatTimeout() {
        return duration("mirror.silence");
    }

    public PairSettings.DelayBounds checkpointDelayBounds() {
        return new PairSettings.DelayBounds(
                duration("lockstep.checkpoint-delay-min"),
                duration("lockstep.checkpoint-delay-max"));
    }

    /**
     * Returns the configured client-facing NICs by bridge name. For a bridge without an entry, the
     * node detects the NIC.
     */
    public Map<String, String> uplinks() {
        return BridgeSettings.uplinks(config);
    }

    /**
     * Returns the configured gateways by bridge name. For a bridge without an entry, the node
     * detects the gateway.
     */
    public Map<String, String> gateways() {
        return BridgeSettings.gateways(config);
    }

    /** Returns zero if disk copies are not compared on a schedule. */
    public Duration compareInterval() {
        var key = "mirror.compare-interval";
        return DurationSetting.isOff(stringValue(key)) ? Duration.ZERO : duration(key);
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
                livenessPorts().watchdogs(),
                duration("lease.kill-budget"),
                duration("lease.shared-disk-pause"),
                QemuSettings.DEFAULT_TIMEOUT,
                PairSettings.of(
                                duration("lockstep.checkpoint-delay"),
                                checkpointDelayBounds(),
                                duration("lockstep.latency-budget"),
                                mirrorHeartbeatTimeout(),
                                lockstepHeartbeatTimeout(),
                                preflightCacheDir())
                        .withMaxThrottlePercent(intValue("qemu.max-throttle")),
                new ConfinementSettings(isEnabled("qemu.confine"), pathsHiddenFromQemu()),
                storage(),
                Optional.of(dataDir().resolve("copy-counters")));
    }

    private StorageSettings storage() {
        var user = stringValue("storage.ceph.user");
        var config = Path.of(stringValue("storage.ceph.config")).toAbsolutePath();
        var keyring = stringValue("storage.ceph.keyring");
        return new StorageSettings(
                stringValue("storage.file-locks").equals("trust"),
                config,
                user,
                keyring.isBlank()
                        ? config.resolveSibling("ceph.client.%s.keyring".formatted(user))
                        : Path.of(keyring).toAbsolutePath(),
                List.of(stringValue("storage.ceph.networks").strip().split("[,\\s]+", -1)),
                StorageSettings.DEFAULT.cephPackage(),
                duration("storage.backup-target-timeout"),
                isEnabled("storage.ring"),
                this::isUpdateFinal);
    }

    private boolean isUpdateFinal() {
        try {
            return RequiredClusterVersion.read(dataDir()).version() >= FIRST_VERSION_WITH_RING;
        } catch (IOException _) {
            return false;
        }
    }

    private List<Path> pathsHiddenFromQemu() {
        return Stream.concat(
                        Stream.of("journal", "tunnel", "endpoint.p12").map(dataDir()::resolve),
                        Stream.of(
                                        "/etc/belay",
                                        storage().cephKeyring().toString(),
                                        stringValue("http.token-file"),
                                        stringValue("http.certificate-key"))
                                .filter(path -> !path.isBlank())
                                .map(Path::of))
                .toList();
    }

    /**
     * Returns the setting that prevents VMs from starting without KVM, or empty if they can fall
     * back to emulation.
     */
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

    public BmcAccount bmc() {
        return BmcSettings.read(config);
    }

    public Optional<MailAccount> mail() {
        return MailAccount.of(config);
    }

    public Endpoint httpEndpoint() {
        return file.apiEndpoint();
    }

    /**
     * Returns the directory that records which QEMU builds passed the lockstep preflight test, or
     * empty if all builds are trusted without a test.
     */
    public Optional<Path> preflightCacheDir() {
        if (stringValue("lockstep.preflight").equals("trust")) {
            return Optional.empty();
        }
        var configured = stringValue("lockstep.proofs");
        return Optional.of(
                configured.isEmpty() ? dataDir().resolve("proofs") : Path.of(configured));
    }

    /**
     * Returns the Pekko configuration, including this node's address and roles. Pekko's large
     * reference configuration is not loaded until this call. Loading it earlier would delay the
     * first lease renewal.
     */
    public Config pekkoConfig() {
        var roles = new ArrayList<String>(List.of(self().role().name().toLowerCase(Locale.ROOT)));
        if (self().voter()) {
            roles.add("voter");
        }
        return ConfigFactory.parseMap(
                        Map.of(
                                "pekko.remote.artery.canonical.hostname",
                                self().address(),
                                "pekko.remote.artery.canonical.port",
                                self().port(),
                                "pekko.cluster.app-version",
                                BuildVersion.current().toAppVersion(),
                                SHARD_RETRY_KEY,
                                intervalForOwnRole(SHARD_RETRY_KEY),
                                GOSSIP_KEY,
                                intervalForOwnRole(GOSSIP_KEY),
                                "pekko.cluster.roles",
                                roles))
                .withFallback(
                        config.withValue(
                                "pekko.cluster.seed-nodes",
                                ConfigValueFactory.fromIterable(List.of())))
                .withFallback(ConfigFactory.defaultReference())
                .resolve();
    }

    /** A cluster has at most five voters, but its other nodes are many enough to flood them. */
    private Duration intervalForOwnRole(String key) {
        return config.getDuration(key).multipliedBy(self().voter() ? 1 : 5);
    }

    /** The prober is installed beside the watchdog. */
    public Path linkProberProgram() {
        return QemuSettings.findProgram(stringValue("qemu.leash"), "belay-leash")
                .resolveSibling("belay-links");
    }
}
