package dev.belay.qemu;

import static java.util.stream.Collectors.toSet;

import dev.belay.cluster.version.PeerQemuBuilds;
import dev.belay.cluster.version.QemuBuilds;
import dev.belay.decision.QemuVersions;
import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * Chooses among the QEMU builds that Belay's packages install side by side, each in an immutable
 * directory {@code qemu-BUILD}.
 *
 * <p>A lockstep secondary uses its primary's build, or else another build of the same QEMU version.
 * A VM therefore starts on the newest build that all servers have, so that any server can host its
 * secondary. A live migration upgrades the VM to the newest common build, if the versions are
 * compatible.
 *
 * <p>The "configured QEMU" is the binary that the node's settings select. If that binary is not
 * from Belay's packages, it has no build name and is used for every VM.
 */
final class QemuInstallations implements QemuBuilds {
    private static final String DIRECTORY_PREFIX = "qemu-";

    /**
     * The file that marks a directory as a QEMU build. Its modification time is the date on which
     * the build was first packaged.
     */
    private static final String MARKER_FILE = "build";

    private final QemuInstallation configuredQemu;
    private final PeerQemuBuilds peerBuilds;
    private final ReplicaRegistry replicas;
    private final Map<String, QemuInstallation> installationsByBuild = new ConcurrentHashMap<>();

    /**
     * Creates the set of installations.
     *
     * @param configuredQemu the newest QEMU supported by this Belay version
     */
    QemuInstallations(
            QemuInstallation configuredQemu, PeerQemuBuilds peerBuilds, ReplicaRegistry replicas) {
        this.configuredQemu = configuredQemu;
        this.peerBuilds = peerBuilds;
        this.replicas = replicas;
    }

    /**
     * Returns the newest QEMU that all servers have, or the configured QEMU if they have none in
     * common. This method returns quickly.
     */
    QemuInstallation forNewVm() {
        return usableBuilds().stream()
                .filter(peerBuilds::isUsableOnAllPeers)
                .findFirst()
                .flatMap(this::find)
                .orElse(configuredQemu);
    }

    /**
     * Returns the QEMU to use for a local mirror, secondary or migration target. The primary runs
     * on another server. This method blocks.
     */
    QemuInstallation forPeerOf(ReplicaId primary, PairPurpose purpose, VmSpec spec) {
        var newestCommonQemu = forNewVm();
        if (purpose == PairPurpose.MIRROR) {
            return newestCommonQemu;
        }
        var primaryBuild = peerBuilds.buildOf(primary);
        var machineType = peerBuilds.machineType(primary);
        boolean shouldUpgrade =
                purpose == PairPurpose.MIGRATION
                        && machineType.isPresent()
                        && primaryBuild
                                .filter(build -> isUpgrade(build, newestCommonQemu, spec))
                                .isPresent();
        var qemu =
                shouldUpgrade ? newestCommonQemu : requireSameBuildOrVersion(primary, primaryBuild);
        return machineType.map(qemu::withMachineType).orElse(qemu);
    }

    private boolean isUpgrade(String sourceBuild, QemuInstallation targetQemu, VmSpec spec) {
        var newestFirst = usableBuilds();
        int sourceIndex = newestFirst.indexOf(sourceBuild);
        int targetIndex =
                buildOf(targetQemu.settings().qemuBinary()).map(newestFirst::indexOf).orElse(0);
        return (sourceIndex < 0 || targetIndex < sourceIndex)
                && QemuVersions.canMigrate(
                        versionOf(sourceBuild),
                        targetQemu.version(),
                        QemuCommand.cpuOption(targetQemu.settings(), spec));
    }

    private QemuInstallation requireSameBuildOrVersion(
            ReplicaId primary, Optional<String> primaryBuild) {
        var localQemu = primaryBuild.isEmpty() ? Optional.of(forNewVm()) : find(primaryBuild.get());
        return localQemu
                .or(() ->
                        Optional.of(forNewVm())
                                .filter(qemu ->
                                        qemu.version().equals(versionOf(primaryBuild.get()))))
                .orElseThrow(() ->
                        new HypervisorException(
                                        "%s is running on QEMU %s, which is no longer installed on this server. Stop and start the VM to switch to the latest build."
                                                .formatted(primary.vm(), primaryBuild.get()),
                                        true)
                                .withGuestNeverRan());
    }

    /**
     * Returns the QEMU version and machine type of a secondary on another server. This method
     * blocks.
     */
    PeerQemu peerQemu(ReplicaId secondary, Firmware firmware) {
        var secondaryBuild = peerBuilds.buildOf(secondary);
        var localQemu = secondaryBuild.flatMap(this::find).orElseGet(this::forNewVm);
        return new PeerQemu(
                secondaryBuild.map(QemuInstallations::versionOf).orElseGet(localQemu::version),
                peerBuilds.machineType(secondary).orElseGet(() -> localQemu.machineType(firmware)));
    }

    record PeerQemu(String version, String machine) {}

    private static String versionOf(String build) {
        return build.split("-", 2)[0];
    }

    /**
     * Finds a build by name. The name may come from another server, so it is only compared with
     * existing directories and never used as a path.
     */
    private Optional<QemuInstallation> find(String build) {
        if (buildOf(configuredQemu.settings().qemuBinary()).equals(Optional.of(build))) {
            return Optional.of(configuredQemu);
        }
        return buildDirectories().stream()
                .filter(directory -> buildName(directory).equals(build))
                .findFirst()
                .map(directory ->
                        installationsByBuild.computeIfAbsent(
                                build,
                                _ ->
                                        new QemuInstallation(
                                                configuredQemu
                                                        .settings()
                                                        .withProgramsIn(
                                                                directory.resolve("bin")))));
    }

    /**
     * Returns the configured build and all older builds, newest first. Newer builds, which are left
     * behind when Belay is downgraded, are omitted.
     */
    @Override
    public List<String> usableBuilds() {
        var configuredBuild = buildOf(configuredQemu.settings().qemuBinary());
        if (configuredBuild.isEmpty()) {
            return List.of();
        }
        var directories = buildDirectories();
        var configuredBuildTime =
                directories.stream()
                        .filter(directory -> buildName(directory).equals(configuredBuild.get()))
                        .map(QemuInstallations::buildTime)
                        .findFirst();
        var builds = new ArrayList<>(List.of(configuredBuild.get()));
        directories.stream()
                .filter(directory ->
                        configuredBuildTime
                                .filter(time -> buildTime(directory).compareTo(time) < 0)
                                .isPresent())
                .sorted(Comparator.comparing(QemuInstallations::buildTime).reversed())
                .forEach(directory -> builds.add(buildName(directory)));
        return List.copyOf(builds);
    }

    @Override
    public Set<String> runningBuilds() {
        return replicas.all().stream()
                .filter(Replica::isConsideredRunning)
                .flatMap(replica -> runningBuild(replica).stream())
                .collect(toSet());
    }

    @Override
    public boolean isNeeded(String build) {
        return runningBuilds().contains(build) || peerBuilds.isRunningOnAnyPeer(build);
    }

    @Override
    public Optional<String> buildOf(VmName vm, Epoch epoch) {
        return replicas.find(vm, epoch)
                .filter(Replica::isConsideredRunning)
                .flatMap(QemuInstallations::runningBuild);
    }

    @Override
    public Optional<String> machineType(VmName vm, Epoch epoch) {
        return replicas.find(vm, epoch)
                .filter(Replica::isConsideredRunning)
                .flatMap(replica -> argumentAfter("-machine", replica))
                .map(option -> option.split(",", 2)[0]);
    }

    private static Optional<String> runningBuild(Replica replica) {
        return argumentAfter("--", replica).map(Path::of).flatMap(QemuInstallations::buildOf);
    }

    /**
     * Returns the argument that follows an option on the command line of the watchdog, which
     * launches QEMU and so has all its arguments. Returns empty for a mirror, which has no QEMU.
     */
    private static Optional<String> argumentAfter(String option, Replica replica) {
        return replica.manifest()
                .qemu()
                .map(Manifest.WatchedProcess::watchdog)
                .flatMap(watchdog ->
                        ReplicaCleaner.readCommandLine(Path.of("/proc/" + watchdog.pid())).stream()
                                .dropWhile(argument -> !argument.equals(option))
                                .skip(1)
                                .findFirst());
    }

    private static Optional<String> buildOf(Path program) {
        return Optional.ofNullable(program.getParent())
                .map(Path::getParent)
                .filter(QemuInstallations::isBuildDirectory)
                .map(QemuInstallations::buildName);
    }

    private static boolean isBuildDirectory(Path directory) {
        return String.valueOf(directory.getFileName()).startsWith(DIRECTORY_PREFIX)
                && Files.exists(directory.resolve(MARKER_FILE));
    }

    private static String buildName(Path directory) {
        return String.valueOf(directory.getFileName()).substring(DIRECTORY_PREFIX.length());
    }

    /**
     * Returns the directories of all builds, or an empty list if the configured QEMU is not from
     * Belay's packages.
     */
    private List<Path> buildDirectories() {
        var program = configuredQemu.settings().qemuBinary();
        if (buildOf(program).isEmpty()) {
            return List.of();
        }
        try (Stream<Path> entries = Files.list(program.resolve("../../..").normalize())) {
            return entries.filter(QemuInstallations::isBuildDirectory).toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns when a build was packaged. A directory that is being deleted counts as the oldest
     * build.
     */
    private static FileTime buildTime(Path directory) {
        try {
            return Files.getLastModifiedTime(directory.resolve(MARKER_FILE));
        } catch (IOException _) {
            return FileTime.fromMillis(0);
        }
    }
}
