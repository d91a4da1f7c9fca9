package dev.belay.foreign.libvirt;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.disk.TpmSlots;
import dev.belay.qemu.libvirt.Definition;
import dev.belay.qemu.libvirt.Domain;
import dev.belay.qemu.libvirt.Virsh;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/** Gives a stopped VM back to this server's libvirt, with its newest data in new files. Blocks. */
public record Release(Job job, Vm vm) {
    private static final Path IMAGES = Path.of("/var/lib/libvirt/images");
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").withZone(ZoneOffset.UTC);

    public String run() throws IOException {
        var name = vm.spec().name();
        var uuid = vm.spec().adopted().orElseThrow().uuid();
        var written = new LinkedHashMap<String, Path>();
        try (var domain = Domain.lock(uuid)) {
            var newest = newest();
            Virsh.local().version(false);
            domain.define(vm.spec());
            var definition = Virsh.local().definition(uuid);
            requireSameDisks(definition);
            String xml;
            Path saved;
            try {
                new DiskTransfer(job).queued(newest, () -> copyOut(newest, written));
                xml = definition.withFiles(written);
                saved = domain.save("released", xml);
                requireUnchanged();
            } catch (IOException | RuntimeException e) {
                written.values().forEach(file -> file.toFile().delete());
                throw e;
            }
            job.progress().ignoreCancel();
            try {
                var left = job.request().apply(name, new VmInput.Delete(false));
                if (left instanceof VmState.Absent absent && absent.last().isAfter(vm.epoch())) {
                    throw Job.refusal(
                            "The VM ran again at the last moment; belay vm disks lists its newest data.");
                }
                job.awaitView(uuid, false);
                domain.handBack(xml);
            } catch (IOException | RuntimeException e) {
                throw new IOException(
                        "%s If belay vm list still shows the VM, release it again. Otherwise finish with: virsh define %s"
                                .formatted(e.getMessage(), saved),
                        e);
            }
        }
        return "%s is back in libvirt on %s, and is no longer protected."
                        .formatted(name, job.server())
                + (written.isEmpty()
                        ? ""
                        : " Its newest data is in %s. Once it works, delete its original files and Belay's copies (belay vm disks). Its snapshots and backups remain, but only belay vm restore can use them."
                                .formatted(
                                        written.values().stream()
                                                .map(Path::toString)
                                                .collect(Collectors.joining(", "))));
    }

    /**
     * An edited path would not be replaced, and the VM would boot from its data before the
     * adoption.
     */
    private void requireSameDisks(Definition edited) {
        var originals = Definition.of(vm.spec()).disks();
        for (int k : vm.spec().mirroredDisks()) {
            var old = originals.get(k);
            if (edited.disks().stream()
                    .noneMatch(disk ->
                            disk.path().equals(old.path()) && disk.format().equals(old.format()))) {
                throw Job.refusal(
                        "The definition on %s no longer has the %s disk %s. Undo that edit first."
                                .formatted(job.server(), old.format(), DiskTransfer.file(old)));
            }
        }
    }

    /**
     * Returns the VM with the path of each disk's newest data. Before a first start, that is its
     * image.
     */
    private VmSpec newest() throws IOException {
        var spec = vm.spec();
        if (!spec.isMirrored() || vm.legs().isEmpty()) {
            for (var disk : spec.disks()) {
                if (!Files.exists(DiskTransfer.file(disk))) {
                    throw Job.refusal(
                            "%s is not on %s. Run this on the server that has it."
                                    .formatted(DiskTransfer.file(disk), job.server()));
                }
            }
            return spec;
        }
        if (!vm.legs().contains(job.server())) {
            throw Job.refusal(
                    "%s has no up-to-date copy of the disks. Run this on %s."
                            .formatted(
                                    job.server(),
                                    vm.legs().stream()
                                            .map(ServerName::value)
                                            .collect(Collectors.joining(" or "))));
        }
        var files = new LegFiles(job.staging().settings()).atRest(spec, vm.past().told());
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk ->
                                Optional.ofNullable(files.get(disk.name()))
                                        .map(file ->
                                                disk.withPath(file.toString()).withFormat("raw"))
                                        .orElse(disk))
                        .toList());
    }

    /**
     * @param written receives each new file, by the path that it replaces
     */
    private void copyOut(VmSpec newest, Map<String, Path> written) throws IOException {
        var transfer = new DiskTransfer(job);
        var originals = Definition.of(newest).disks();
        var time = TIME.format(Instant.now());
        for (int k : newest.mirroredDisks()) {
            var disk = newest.disks().get(k);
            var original = DiskTransfer.file(originals.get(k));
            var format = originals.get(k).format();
            var beside = original.resolveSibling("");
            var directory =
                    Files.isDirectory(beside) && !original.startsWith("/dev")
                            ? beside
                            : Files.createDirectories(IMAGES);
            var copy =
                    directory.resolve(
                            "%s-%s-%s.%s".formatted(newest.name(), disk.name(), time, format));
            if (Files.exists(copy)) {
                throw Job.refusal(copy + " already exists. Try again.");
            }
            requireUnchanged();
            transfer.requireSpace(List.of(disk), directory);
            written.put(original.toString(), copy);
            transfer.copy(newest, k, copy, format);
            if (disk.isTpm()) {
                restoreTpm(copy, original, time);
                Files.delete(copy);
                written.remove(original.toString());
            }
        }
    }

    /** libvirt looks for the state in a fixed place, so the old one is renamed. */
    private static void restoreTpm(Path disk, Path file, String time) throws IOException {
        var state =
                TpmSlots.load(Files.readAllBytes(disk))
                        .orElseThrow(() ->
                                Job.refusal(
                                        "The TPM's saved state is empty. Restore the VM from a backup."));
        if (Files.exists(file)) {
            Files.move(file, Path.of(file + ".before-" + time));
        }
        DurableFile.writeSecret(file, state);
    }

    private void requireUnchanged() {
        var shown = Waiting.reply(job.api().entities().show(vm.spec().name()));
        if (!(shown.current()
                && shown.state() instanceof VmState.Stopped now
                && now.vm().epoch().equals(vm.epoch())
                && now.vm().spec().equals(vm.spec()))) {
            throw Job.refusal(
                    "The VM was started or changed meanwhile, or the cluster has no quorum. Stop it, and try again.");
        }
    }
}
