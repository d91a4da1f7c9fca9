package dev.belay.adoption;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.TpmSlots;
import dev.belay.qemu.libvirt.DomainDefinition;
import dev.belay.qemu.libvirt.LockedDomain;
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

/**
 * Hands a stopped VM back to libvirt on this server, undoing its adoption by Belay. Mirrored disks
 * are copied to new files, because libvirt's original files are outdated. {@link #run} blocks.
 */
public record ReleaseDomainJob(LibvirtJobContext context, Vm vm) {
    private static final Path LIBVIRT_IMAGES_DIR = Path.of("/var/lib/libvirt/images");
    private static final DateTimeFormatter TIMESTAMP_FORMAT =
            DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").withZone(ZoneOffset.UTC);

    /** Releases the VM and returns a message for the user. */
    public String run() throws IOException {
        var name = vm.spec().name();
        var uuid = vm.spec().adopted().orElseThrow().uuid();
        var newFiles = new LinkedHashMap<String, Path>();
        try (var domain = LockedDomain.lock(uuid)) {
            var latestSpec = specWithLatestDisks();
            Virsh.local().requireSupportedVersion(false);
            domain.define(vm.spec());
            var definition = Virsh.local().definition(uuid);
            requireDisksNotEdited(definition);
            String xml;
            Path definitionFile;
            try {
                new DiskTransfer(context)
                        .runInBulkQueue(latestSpec, () -> copyToLibvirt(latestSpec, newFiles));
                xml = definition.xmlWithReplacedPaths(newFiles);
                definitionFile = domain.saveDefinition("released", xml);
                requireVmUnchanged();
            } catch (IOException | RuntimeException e) {
                newFiles.values().forEach(file -> file.toFile().delete());
                throw e;
            }
            context.progress().disableCancellation();
            try {
                var finalState = context.requestSender().apply(name, new VmInput.Delete(false));
                if (finalState instanceof VmState.Absent absent
                        && absent.lastEpoch().isAfter(vm.epoch())) {
                    throw LibvirtJobContext.refusal(
                            "The VM ran again while it was being released; belay vm disks lists its newest data.");
                }
                context.awaitAdoptionState(uuid, false);
                domain.releaseToLibvirt(xml);
            } catch (IOException | RuntimeException e) {
                throw new IOException(
                        "%s If belay vm list still shows the VM, release it again. Otherwise finish with: virsh define %s"
                                .formatted(e.getMessage(), definitionFile),
                        e);
            }
        }
        return "%s is back in libvirt on %s, and is no longer protected."
                        .formatted(name, context.localServer())
                + (newFiles.isEmpty()
                        ? ""
                        : " Its newest data is in %s. Once it works, delete its original files and Belay's copies (belay vm disks). Its snapshots and backups remain, but only belay vm restore can use them."
                                .formatted(
                                        newFiles.values().stream()
                                                .map(Path::toString)
                                                .collect(joining(", "))));
    }

    /**
     * Throws if the user has changed a mirrored disk's path or format in the domain XML. This job
     * finds each disk by its original path and points it to a new file. An edited disk could be
     * missed, and the VM would then boot from outdated data.
     */
    private void requireDisksNotEdited(DomainDefinition definition) {
        var originalDisks = DomainDefinition.of(vm.spec()).disks();
        for (int index : vm.spec().mirroredDiskIndexes()) {
            var original = originalDisks.get(index);
            if (definition.disks().stream()
                    .noneMatch(disk ->
                            disk.path().equals(original.path())
                                    && disk.format().equals(original.format()))) {
                throw LibvirtJobContext.refusal(
                        "The definition on %s no longer has the %s disk %s. Undo that edit first."
                                .formatted(
                                        context.localServer(),
                                        original.format(),
                                        DiskTransfer.pathOf(original)));
            }
        }
    }

    /**
     * Returns a specification in which each disk points to its latest data. If the VM has never
     * started, that data is in the initial image.
     */
    private VmSpec specWithLatestDisks() throws IOException {
        var spec = vm.spec();
        if (!spec.isMirrored() || vm.upToDateServers().isEmpty()) {
            for (var disk : spec.disks()) {
                if (!Files.exists(DiskTransfer.pathOf(disk))) {
                    throw LibvirtJobContext.refusal(
                            "%s is not on %s. Run this on the server that has it."
                                    .formatted(DiskTransfer.pathOf(disk), context.localServer()));
                }
            }
            return spec;
        }
        if (!vm.upToDateServers().contains(context.localServer())) {
            throw LibvirtJobContext.refusal(
                    "%s has no up-to-date copy of the disks. Run this on %s."
                            .formatted(
                                    context.localServer(),
                                    vm.upToDateServers().stream()
                                            .map(ServerName::value)
                                            .collect(joining(" or "))));
        }
        var files =
                new DiskCopyFiles(context.staging().settings())
                        .prepareOfflineFiles(spec, vm.diskHistoryFor(context.localServer()));
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk ->
                                Optional.ofNullable(files.get(disk))
                                        .map(file ->
                                                disk.withPath(file.toString()).withFormat("raw"))
                                        .orElse(disk))
                        .toList());
    }

    /**
     * Copies the mirrored disks to new files for libvirt.
     *
     * @param newFiles receives each new file, keyed by the path that it replaces
     */
    private void copyToLibvirt(VmSpec latestSpec, Map<String, Path> newFiles) throws IOException {
        var transfer = new DiskTransfer(context);
        var originalDisks = DomainDefinition.of(latestSpec).disks();
        var timestamp = TIMESTAMP_FORMAT.format(Instant.now());
        for (int index : latestSpec.mirroredDiskIndexes()) {
            var disk = latestSpec.disks().get(index);
            var originalFile = DiskTransfer.pathOf(originalDisks.get(index));
            var format = originalDisks.get(index).format();
            var originalDirectory = originalFile.resolveSibling("");
            var directory =
                    Files.isDirectory(originalDirectory) && !originalFile.startsWith("/dev")
                            ? originalDirectory
                            : Files.createDirectories(LIBVIRT_IMAGES_DIR);
            var copy =
                    directory.resolve(
                            "%s-%s-%s.%s"
                                    .formatted(latestSpec.name(), disk.name(), timestamp, format));
            if (Files.exists(copy)) {
                throw LibvirtJobContext.refusal(copy + " already exists. Try again.");
            }
            requireVmUnchanged();
            transfer.requireFreeSpace(List.of(disk), directory);
            newFiles.put(originalFile.toString(), copy);
            transfer.copyDisk(latestSpec, index, copy, format);
            if (disk.isTpm()) {
                restoreTpm(copy, originalFile, timestamp);
                Files.delete(copy);
                newFiles.remove(originalFile.toString());
            }
        }
    }

    /**
     * Moves the outdated TPM state aside first, because the restored state must be at the same
     * path.
     */
    private static void restoreTpm(Path tpmDisk, Path stateFile, String timestamp)
            throws IOException {
        var state =
                TpmSlots.load(Files.readAllBytes(tpmDisk))
                        .orElseThrow(() ->
                                LibvirtJobContext.refusal(
                                        "The TPM's saved state is empty. Restore the VM from a backup."));
        if (Files.exists(stateFile)) {
            Files.move(stateFile, Path.of(stateFile + ".before-" + timestamp));
        }
        DurableFile.writeSecret(stateFile, state);
    }

    private void requireVmUnchanged() {
        var lookup = Await.result(context.api().entities().lookUp(vm.spec().name()));
        if (!(lookup.upToDate()
                && lookup.state() instanceof VmState.Stopped stopped
                && stopped.vm().epoch().equals(vm.epoch())
                && stopped.spec().equals(vm.spec()))) {
            throw LibvirtJobContext.refusal(
                    "The VM was started or changed meanwhile, or the cluster has no quorum. Stop it, and try again.");
        }
    }
}
