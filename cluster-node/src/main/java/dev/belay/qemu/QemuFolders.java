package dev.belay.qemu;

import dev.belay.cluster.OtherQemus;
import dev.belay.cluster.QemuBuilds;
import dev.belay.decision.QemuVersions;
import dev.belay.model.Epoch;
import dev.belay.model.Firmware;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Remains;
import dev.belay.qemu.replica.Replica;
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
import java.util.function.IntSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The QEMUs that Belay's packages keep side by side on this server, each build in a folder {@code
 * qemu-BUILD} that never changes. A VM starts in the newest one that all servers have, so that each
 * of them can take its second copy, and that starts in the one in which the VM runs. A live
 * migration moves the VM to the newest one. A QEMU from elsewhere has no name, and is the only one
 * here.
 */
final class QemuFolders implements QemuBuilds {
    private static final String PREFIX = "qemu-";

    /** A file in the folder, which is as old as the first package that brought this build. */
    private static final String MARK = "build";

    /** Older nodes do not report machine types, and refuse to migrate to another version. */
    private static final int UPGRADES_SINCE = 4;

    private final IntSupplier clusterVersion;
    private final Installation own;
    private final OtherQemus others;
    private final KnownReplicas replicas;
    private final Map<String, Installation> found = new ConcurrentHashMap<>();

    /**
     * @param own the newest that this node's version of Belay knows
     */
    QemuFolders(
            Installation own,
            OtherQemus others,
            KnownReplicas replicas,
            IntSupplier clusterVersion) {
        this.clusterVersion = clusterVersion;
        this.own = own;
        this.others = others;
        this.replicas = replicas;
    }

    /** The QEMU for a VM that starts. Quick. */
    Installation forNew() {
        return usable().stream()
                .filter(others::areEverywhere)
                .findFirst()
                .flatMap(this::find)
                .orElse(own);
    }

    /** Returns the QEMU for a mirror, secondary or migration target of a remote VM. Blocks. */
    Installation forPeerOf(RunRight primary, PairPurpose purpose, VmSpec spec) {
        var newest = forNew();
        if (purpose == PairPurpose.MIRROR) {
            return newest;
        }
        var runs = others.of(primary);
        var machine = remoteMachineType(primary);
        boolean upgrades =
                purpose == PairPurpose.MIGRATION
                        && machine.isPresent()
                        && runs.filter(build -> isUpgrade(build, newest, spec)).isPresent();
        var qemu = upgrades ? newest : sameBuild(primary, runs);
        return machine.map(qemu::withMachineType).orElse(qemu);
    }

    private boolean isUpgrade(String from, Installation to, VmSpec spec) {
        var newestFirst = usable();
        int source = newestFirst.indexOf(from);
        int target = buildOf(to.settings().system()).map(newestFirst::indexOf).orElse(0);
        return (source < 0 || target < source)
                && QemuVersions.canMigrate(
                        version(from), to.version(), QemuCommand.cpu(to.settings(), spec));
    }

    private Optional<String> remoteMachineType(RunRight replica) {
        return clusterVersion.getAsInt() < UPGRADES_SINCE
                ? Optional.empty()
                : others.machineType(replica);
    }

    private Installation sameBuild(RunRight primary, Optional<String> runs) {
        var here = runs.isEmpty() ? Optional.of(forNew()) : find(runs.get());
        return here.or(() ->
                        Optional.of(forNew())
                                .filter(qemu -> qemu.version().equals(version(runs.get()))))
                .orElseThrow(() ->
                        new HypervisorException(
                                        "%s is running on QEMU %s, which is no longer installed on this server. Stop and start the VM to switch to the latest build."
                                                .formatted(primary.vm(), runs.get()),
                                        true)
                                .neverRan());
    }

    /**
     * Which version of QEMU, and which machine, waits on another server for a VM that runs here.
     * Blocks.
     */
    Counterpart counterpart(RunRight secondary, Firmware firmware) {
        var waits = others.of(secondary);
        var here = waits.flatMap(this::find).orElseGet(this::forNew);
        return new Counterpart(
                waits.map(QemuFolders::version).orElseGet(here::version),
                remoteMachineType(secondary).orElseGet(() -> here.machineType(firmware)));
    }

    /**
     * What another server goes on with.
     *
     * @param machine a versioned type
     */
    record Counterpart(String version, String machine) {}

    private static String version(String build) {
        return build.split("-", 2)[0];
    }

    /** Names come from other servers, too: only those of folders that are here lead to one. */
    private Optional<Installation> find(String build) {
        if (buildOf(own.settings().system()).equals(Optional.of(build))) {
            return Optional.of(own);
        }
        return folders().stream()
                .filter(folder -> name(folder).equals(build))
                .findFirst()
                .map(folder ->
                        found.computeIfAbsent(
                                build,
                                _ ->
                                        new Installation(
                                                own.settings()
                                                        .withProgramsIn(folder.resolve("bin")))));
    }

    /** A node that went back to an earlier version does without a QEMU that is newer than that. */
    @Override
    public List<String> usable() {
        var ownBuild = buildOf(own.settings().system());
        if (ownBuild.isEmpty()) {
            return List.of();
        }
        var folders = folders();
        var newest =
                folders.stream()
                        .filter(folder -> name(folder).equals(ownBuild.get()))
                        .map(QemuFolders::since)
                        .findFirst();
        var usable = new ArrayList<>(List.of(ownBuild.get()));
        folders.stream()
                .filter(folder ->
                        newest.filter(time -> since(folder).compareTo(time) < 0).isPresent())
                .sorted(Comparator.comparing(QemuFolders::since).reversed())
                .forEach(folder -> usable.add(name(folder)));
        return usable;
    }

    @Override
    public Set<String> running() {
        return replicas.all().stream()
                .filter(Replica::isThere)
                .flatMap(replica -> build(replica).stream())
                .collect(Collectors.toSet());
    }

    @Override
    public boolean isNeeded(String build) {
        return running().contains(build) || others.areRunning(build);
    }

    @Override
    public Optional<String> of(VmName vm, Epoch epoch) {
        return replicas.find(vm, epoch).filter(Replica::isThere).flatMap(QemuFolders::build);
    }

    @Override
    public Optional<String> machineType(VmName vm, Epoch epoch) {
        return replicas.find(vm, epoch)
                .filter(Replica::isThere)
                .flatMap(replica -> argumentAfter("-machine", replica))
                .map(option -> option.split(",", 2)[0]);
    }

    private static Optional<String> build(Replica replica) {
        return argumentAfter("--", replica).map(Path::of).flatMap(QemuFolders::buildOf);
    }

    /** The watchdog's arguments end with QEMU's command line. A mirror has no QEMU. */
    private static Optional<String> argumentAfter(String option, Replica replica) {
        return replica.manifest()
                .qemu()
                .map(Manifest.Leashed::leash)
                .flatMap(leash ->
                        Remains.arguments(Path.of("/proc/" + leash.pid())).stream()
                                .dropWhile(argument -> !argument.equals(option))
                                .skip(1)
                                .findFirst());
    }

    private static Optional<String> buildOf(Path program) {
        return Optional.ofNullable(program.getParent())
                .map(Path::getParent)
                .filter(QemuFolders::isOne)
                .map(QemuFolders::name);
    }

    private static boolean isOne(Path folder) {
        return String.valueOf(folder.getFileName()).startsWith(PREFIX)
                && Files.exists(folder.resolve(MARK));
    }

    private static String name(Path folder) {
        return String.valueOf(folder.getFileName()).substring(PREFIX.length());
    }

    /** None when this server's QEMU is from elsewhere. */
    private List<Path> folders() {
        var program = own.settings().system();
        if (buildOf(program).isEmpty()) {
            return List.of();
        }
        try (Stream<Path> all = Files.list(program.resolve("../../..").normalize())) {
            return all.filter(QemuFolders::isOne).toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A folder that is being deleted is as old as can be. */
    private static FileTime since(Path folder) {
        try {
            return Files.getLastModifiedTime(folder.resolve(MARK));
        } catch (IOException _) {
            return FileTime.fromMillis(0);
        }
    }
}
