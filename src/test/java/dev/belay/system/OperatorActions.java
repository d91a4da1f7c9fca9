package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.backup.BackupDirectory;
import dev.belay.lab.TestVm;
import dev.belay.os.Directories;
import dev.belay.system.ClusterDriver.Result;
import dev.belay.system.OperatorModel.Machine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** Carries out an operator's actions with the command line, and updates the model. */
final class OperatorActions {
    static final long DATA_OFFSET = 16L << 20;

    private final ClusterDriver cluster;
    private final OperatorModel model;
    private final Path directory;
    private final Path image;
    private int counter;
    private Duration clockOffset = Duration.ZERO;

    OperatorActions(ClusterDriver cluster, OperatorModel model, Path directory) throws IOException {
        this.cluster = cluster;
        this.model = model;
        this.directory = directory;
        image = Files.write(directory.resolve("base.raw"), new byte[32 << 20]);
        Files.createDirectory(directory.resolve("files"));
        Files.createDirectory(directory.resolve("manual"));
        cluster.belay("backup target set nas " + Files.createDirectory(directory.resolve("nas")));
    }

    interface Action {
        void run(Machine vm) throws IOException;
    }

    SequencedMap<String, Action> all() {
        var actions = new LinkedHashMap<String, Action>();
        actions.put("create", _ -> create());
        actions.put("change", this::change);
        actions.put("write", this::write);
        actions.put("plug", this::plug);
        actions.put("stop", this::stop);
        actions.put("rename", this::rename);
        actions.put("snapshot", this::snapshot);
        actions.put("revert", this::revert);
        actions.put("clone", this::cloneVm);
        actions.put("back up", this::backUp);
        actions.put("restore", this::restore);
        actions.put("delete", this::delete);
        actions.put("recreate", this::recreate);
        actions.put("apply", _ -> applyUnchangedFiles());
        actions.put("apply too much", this::applyTooMuch);
        actions.put("run job", _ -> runJob());
        actions.put("clock jump", _ -> jumpClock());
        return actions;
    }

    /** Lists what a refused request must leave alone. */
    private List<String> fingerprint() {
        var lab = cluster.lab();
        return Stream.concat(
                        lab.get("/api/v1/vms")
                                .orElseThrow()
                                .valueStream()
                                .map(vm ->
                                        Stream.of(
                                                        "name",
                                                        "epoch",
                                                        "desired",
                                                        "memoryMiB",
                                                        "disks",
                                                        "pending")
                                                .map(vm::path)
                                                .toList()
                                                .toString()),
                        Stream.of(lab.get("/api/v1/backup-targets").orElseThrow().toString()))
                .toList();
    }

    private void expectRefusal(String arguments) throws IOException {
        for (var vm : model.existing) {
            awaitSettled(vm);
        }
        var before = fingerprint();
        var result = cluster.tryBelay(arguments);
        assertThat(result.exitCode()).as("%s: %s", arguments, result.output()).isOne();
        assertThat(fingerprint()).as("after the refusal of " + arguments).isEqualTo(before);
    }

    void awaitSettled(Machine vm) {
        cluster.awaitField(vm.name, "state", vm.isRunning ? "Running" : "Stopped");
        if (vm.isRunning) {
            cluster.awaitField(vm.name, "protection", "^PROTECTED");
        }
    }

    /** The disk has an image and no size, as in the manual. */
    private Path writeFile(Machine vm, Path file, String memory) throws IOException {
        return Files.writeString(
                file,
                """
                name: %s
                memoryMiB: %s
                description: "%s"
                kernel: %s
                initrd: %s
                commandLine: %s belay.shell=10 belay.ip=%s/24
                disks: [{name: data, kind: mirrored, image: %s}%s]
                nics: [{bridge: br0}%s]
                """
                        .formatted(
                                vm.name,
                                memory,
                                vm.description,
                                System.getenv("BELAY_GUEST_KERNEL"),
                                System.getenv("BELAY_GUEST_INITRD"),
                                TestVm.KERNEL_OPTIONS,
                                vm.address,
                                image,
                                IntStream.range(0, vm.addedDisks)
                                        .mapToObj(
                                                ", {name: added%d, kind: mirrored, sizeMiB: 4}"
                                                        ::formatted)
                                        .collect(Collectors.joining()),
                                ", {bridge: br0}".repeat(vm.addedNics)));
    }

    private Path fileOf(Machine vm) throws IOException {
        return writeFile(vm, directory.resolve("one.yaml"), "128");
    }

    private Path writeAllFiles() throws IOException {
        var files = directory.resolve("files");
        Directories.delete(files);
        Files.createDirectory(files);
        for (var vm : model.existing) {
            writeFile(vm, files.resolve(vm.name + ".yaml"), "128");
        }
        return files;
    }

    /** Returns the output of the real run, which the dry run must have predicted. */
    private Result apply(Path files) throws IOException {
        var dryRun = cluster.tryBelay("apply --dry-run -f " + files);
        var real = cluster.tryBelay("apply -f " + files);
        assertThat(real.exitCode()).as(real.output()).isEqualTo(dryRun.exitCode());
        Function<Result, List<String>> steps =
                result ->
                        result.output()
                                .lines()
                                .filter(line -> line.matches("(create|change|delete) .*"))
                                .toList();
        assertThat(steps.apply(real)).isEqualTo(steps.apply(dryRun));
        return real;
    }

    private String freeName(Machine keep) throws IOException {
        if (model.freeNames().isEmpty()) {
            remove(model.pick(model.existing.stream().filter(vm -> !vm.equals(keep)).toList()));
        }
        return model.pick(model.freeNames());
    }

    private Machine newMachine(String name) {
        return new Machine(
                name,
                cluster.lab()
                        .apiUri("alpha")
                        .getHost()
                        .replaceFirst("\\d+$", String.valueOf(100 + counter++ % 150)));
    }

    void create() throws IOException {
        var vm = newMachine(freeName(new Machine("", "")));
        model.existing.add(vm);
        assertThat(apply(writeAllFiles()).output()).contains("1 created, 0 changed");
        vm.isRunning = true;
        vm.hasDisks = true;
        write(vm);
    }

    private void change(Machine vm) throws IOException {
        vm.description = "change-" + counter++;
        assertThat(apply(writeAllFiles()).output()).contains("0 created, 1 changed");
    }

    private void applyUnchangedFiles() throws IOException {
        assertThat(apply(writeAllFiles()).output()).contains("0 created, 0 changed");
    }

    /** Each VM would fit on a server, but the two exceed the failover capacity. */
    private void applyTooMuch(Machine vm) throws IOException {
        start(vm);
        var other = newMachine(freeName(vm));
        var files = writeAllFiles();
        var memory = String.valueOf(cluster.node("alpha").path("memoryMiB").asInt() * 11 / 20);
        writeFile(vm, files.resolve(vm.name + ".yaml"), memory);
        writeFile(other, files.resolve(other.name + ".yaml"), memory);
        expectRefusal("apply --dry-run -f " + files);
        expectRefusal("apply -f " + files);
    }

    private void start(Machine vm) throws IOException {
        if (!vm.isRunning) {
            cluster.belay("vm start " + vm.name);
            vm.isRunning = true;
            vm.hasDisks = true;
        }
        awaitSettled(vm);
    }

    private void stop(Machine vm) throws IOException {
        if (vm.isRunning) {
            cluster.belay("vm stop --kill --wait " + vm.name);
            vm.isRunning = false;
        }
    }

    private void write(Machine vm) throws IOException {
        start(vm);
        var guest = new GuestClient(vm.address);
        cluster.awaitReachable(guest);
        vm.data = "data-" + counter++;
        assertThat(
                        guest.runShell(
                                "echo %s | dd of=/dev/vda bs=512 seek=%d conv=sync,fsync 2>/dev/null; echo $?"
                                        .formatted(vm.data, DATA_OFFSET / 512)))
                .isEqualTo("0");
    }

    private void plug(Machine vm) throws IOException {
        start(vm);
        var guest = new GuestClient(vm.address);
        cluster.awaitReachable(guest);
        var bootId = guest.bootId();
        vm.addedDisks++;
        vm.addedNics = Math.min(vm.addedNics + 1, 3);
        assertThat(apply(writeAllFiles()).output())
                .contains("0 created, 1 changed")
                .doesNotContain("next start");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        guest.runShell("ls -d /sys/block/vd* /sys/class/net/eth* | wc -l")
                                        .equals(String.valueOf(2 + vm.addedDisks + vm.addedNics))
                                && !cluster.vm(vm.name).has("adding"));
        assertThat(guest.bootId()).isEqualTo(bootId);
    }

    /** The VM has the disks of the snapshot or backup again. */
    private void takeDevices(Machine vm, Machine owner, String source) {
        vm.addedDisks = Objects.requireNonNull(owner.addedDisksBySource.get(source));
        vm.addedNics = cluster.vm(vm.name).path("nics").size() - 1;
    }

    private void rename(Machine vm) throws IOException {
        var newName = freeName(vm);
        requireDisks(vm);
        stop(vm);
        var impostor = newMachine(vm.name);
        var lastEpoch = cluster.epoch(vm.name);
        cluster.belay("vm rename %s %s".formatted(vm.name, newName));
        vm.name = newName;
        expectRefusal(
                "vm create --with-old-disks=e%d -f %s".formatted(lastEpoch, fileOf(impostor)));
    }

    private void requireDisks(Machine vm) throws IOException {
        if (!vm.hasDisks) {
            start(vm);
        }
    }

    private void snapshot(Machine vm) throws IOException {
        requireDisks(vm);
        var name = "snapshot-" + counter++;
        cluster.belay("vm snapshot %s %s --wait".formatted(vm.name, name));
        vm.dataBySnapshot.put(name, vm.data);
        vm.addedDisksBySource.put(name, vm.addedDisks);
    }

    private void revert(Machine vm) throws IOException {
        if (vm.dataBySnapshot.isEmpty()) {
            snapshot(vm);
            write(vm);
        }
        var name = model.pick(vm.dataBySnapshot.keySet());
        cluster.belay("vm revert %s %s --yes".formatted(vm.name, name));
        vm.data = Objects.requireNonNull(vm.dataBySnapshot.get(name));
        vm.hasDisks = vm.isRunning;
        takeDevices(vm, vm, name);
        applyUnchangedFiles();
    }

    private void cloneVm(Machine vm) throws IOException {
        var clone = newMachine(freeName(vm));
        if (vm.dataBySnapshot.isEmpty()) {
            snapshot(vm);
        }
        var name = model.pick(vm.dataBySnapshot.keySet());
        cluster.belay("vm clone %s %s --from %s".formatted(vm.name, clone.name, name));
        clone.data = Objects.requireNonNull(vm.dataBySnapshot.get(name));
        takeDevices(clone, vm, name);
        model.existing.add(clone);
        // The clone gets an IP address of its own.
        assertThat(apply(writeAllFiles()).output()).contains("0 created, 1 changed");
        start(clone);
    }

    private void backUp(Machine vm) throws IOException {
        requireDisks(vm);
        var target = directory.resolve("manual");
        var before = BackupDirectory.listIn(target);
        cluster.belay("vm backup %s --to %s".formatted(vm.name, target));
        var backup =
                BackupDirectory.listIn(target).stream()
                        .filter(each -> !before.contains(each))
                        .findFirst()
                        .orElseThrow();
        vm.dataByBackup.put(backup.path().toString(), vm.data);
        vm.addedDisksBySource.put(backup.path().toString(), vm.addedDisks);
    }

    private void restore(Machine vm) throws IOException {
        if (vm.dataByBackup.isEmpty()) {
            backUp(vm);
            write(vm);
        }
        var backup = model.pick(vm.dataByBackup.keySet());
        expectRefusal("vm restore " + backup + " --as " + vm.name);
        cluster.belay("vm restore %s --replace --as %s --wait".formatted(backup, vm.name));
        vm.data = Objects.requireNonNull(vm.dataByBackup.get(backup));
        vm.description = cluster.vm(vm.name).path("description").asString("");
        takeDevices(vm, vm, backup);
        vm.isRunning = true;
        vm.hasDisks = true;
        applyUnchangedFiles();
    }

    private void remove(Machine vm) throws IOException {
        requireDisks(vm);
        stop(vm);

        vm.lastEpoch = cluster.epoch(vm.name);
        cluster.deleteVm(vm.name);
        model.existing.remove(vm);
    }

    private void delete(Machine vm) throws IOException {
        remove(vm);
        if (model.existing.isEmpty()) {
            create();
        }
    }

    /** Deletes a VM, and gives its disks to a new one, whose name may be the same. */
    private void recreate(Machine vm) throws IOException {
        remove(vm);
        var oldName = vm.name;
        vm.name = model.pick(model.freeNames());

        cluster.belay(
                "vm create -f %s --with-old-disks=e%d --with-disks-of %s"
                        .formatted(fileOf(vm), vm.lastEpoch, oldName));

        model.existing.add(vm);
        vm.isRunning = true;
    }

    private JsonNode jobResults() {
        return cluster.lab().get("/api/v1/backup-jobs").orElseThrow().at("/0/vms");
    }

    /** Exists only meanwhile, so that its backups meet no other action. */
    private void runJob() throws IOException {
        for (var vm : model.existing) {
            requireDisks(vm);
        }
        cluster.belay(
                "backup job set all --target nas --all --every hour --keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0");
        awaitJob();
        cluster.belay("backup job remove all");
    }

    private void awaitJob() {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(jobResults())
                                .hasSize(model.existing.size())
                                .allSatisfy(result -> {
                                    var now = Instant.now().plus(clockOffset);
                                    assertThat(
                                                    result.hasNonNull("saved")
                                                            && !result.hasNonNull("failed"))
                                            .as("%s", result)
                                            .isTrue();
                                    assertThat(Instant.parse(result.path("next").asString()))
                                            .isBetween(now, now.plus(Duration.ofMinutes(61)));
                                }));
    }

    /** A run by a clock that was ahead must not postpone the next one. */
    private void jumpClock() throws IOException {
        for (var vm : model.existing) {
            requireDisks(vm);
        }
        setClocks(Duration.ofHours(9));
        cluster.belay(
                "backup job set all --target nas --all --every hour --keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0");
        awaitJob();
        setClocks(Duration.ZERO);
        awaitJob();
        cluster.belay("backup job remove all");
    }

    private void setClocks(Duration offset) {
        clockOffset = offset;
        cluster.lab().nodes().forEach(node -> cluster.lab().shiftClock(node, offset));
    }
}
