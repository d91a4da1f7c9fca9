package dev.belay.adoption;

import dev.belay.decision.VmInput;
import dev.belay.importer.VmMapping;
import dev.belay.input.FieldReader;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Directories;
import dev.belay.os.Tool;
import dev.belay.qemu.TrialTpm;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.libvirt.DomainDefinition;
import dev.belay.qemu.libvirt.LibvirtHook;
import dev.belay.qemu.libvirt.LockedDomain;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.qemu.storage.SharedDiskInspector;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * Adopts a libvirt domain that is defined on this server and is shut off. Afterward, libvirt
 * launches the VM as before, but Belay decides where and when it runs. The domain's disk files are
 * not modified. If Belay has retained disk copies from an earlier adoption, the VM can use those
 * instead.
 */
public record AdoptDomainJob(LibvirtJobContext context, AdoptDomainJob.Request request) {
    public record Request(
            String domain,
            Optional<VmName> name,
            boolean mirror,
            Optional<String> diskChoice,
            boolean dryRun) {}

    /**
     * Blocks until the domain is adopted or the dry run has passed, and returns a message for the
     * user.
     */
    public String run() throws IOException {
        var virsh = Virsh.local();
        virsh.requireSupportedVersion(false);
        if (!virsh.domainNames().contains(request.domain())) {
            throw LibvirtJobContext.refusal(
                    "libvirt on %s has no VM named '%s'. Run this on the server that has it; virsh list --all shows the names."
                            .formatted(
                                    context.localServer(),
                                    FieldReader.toDisplayText(request.domain())));
        }
        var definition = virsh.definition(request.domain());
        try (var lockedDomain = LockedDomain.lock(definition.uuid())) {
            var domainSpec = toValidatedSpec(virsh, definition);
            var retainedDisks =
                    new AdoptionDiskSelector(context, request.diskChoice())
                            .resolve(lockedDomain, domainSpec);
            var transfer = new DiskTransfer(context);
            var spec = transfer.planDisks(domainSpec, request.mirror(), retainedDisks);
            context.conflictCheck().accept(spec);
            context.requireEligibleServers(DiskTransfer.withoutMirroredDiskPaths(spec));
            warnAboutLocalDisks(spec);
            warnAboutUnmirroredDisks(spec);
            warnAboutHooksAndHugePages(virsh, definition);
            if (retainedDisks.isEmpty()) {
                transfer.requireFreeSpace(spec.disks(), context.staging().settings().disksDir());
                requireLoadableTpm(spec);
            } else if (spec.mirroredDiskIndexes().size()
                    != retainedDisks.get().originals().size()) {
                throw retainedDisks.get().diskMismatchError();
            }
            if (request.dryRun()) {
                return "%s can be adopted as %s at level %s. Nothing was changed."
                        .formatted(request.domain(), spec.name(), levelName(spec));
            }
            adopt(lockedDomain, spec, transfer, retainedDisks);
            boolean isMirrored = DiskTransfer.mirrorsGuestDisks(spec);
            context.warn(
                    "libvirt's own backups and snapshots do not work on an adopted VM. "
                            + (spec.runsOnXen()
                                    ? "Back it up on the storage or in the guest."
                                    : "Use belay vm backup."));
            return "%1$s is adopted at level %2$s and is stopped.%3$s Start it with: belay vm start %1$s"
                    .formatted(
                            spec.name(),
                            levelName(spec),
                            isMirrored
                                    ? " Belay uses copies of its disks; the original files are no longer updated."
                                    : "");
        }
    }

    private VmSpec toValidatedSpec(Virsh virsh, DomainDefinition definition) {
        var existingSpec = AdoptedVms.specsByUuid(context.api().reader()).get(definition.uuid());
        if (existingSpec != null) {
            throw LibvirtJobContext.refusal(
                    "This VM is already adopted as '%s'.".formatted(existingSpec.name()));
        }
        var name =
                request.name()
                        .or(() -> VmMapping.closestValidName(definition.name()))
                        .orElseThrow(() ->
                                LibvirtJobContext.refusal("Choose a name for the VM with --name."));
        if (context.hasVm(name)) {
            throw LibvirtJobContext.refusal(
                    "Belay already has a VM named '%s'. Choose another name with --name."
                            .formatted(name));
        }
        var spec = definition.toSpec(name, virsh::networkXml);
        requireShutOffWithoutSnapshots(virsh);
        if (spec.hardware().hasTpm()) {
            virsh.requireSupportedVersion(true);
        }
        if (request.mirror() && spec.runsOnXen()) {
            throw LibvirtJobContext.refusal(
                    "The disks of a Xen guest cannot be mirrored. Move them to shared storage, and omit --mirror.");
        }
        return spec;
    }

    private void requireLoadableTpm(VmSpec spec) throws IOException {
        for (var disk : spec.disks()) {
            if (disk.isTpm()) {
                TrialTpm.requireLoadable(
                        context.staging().settings(), spec, DiskTransfer.pathOf(disk));
            }
        }
    }

    private void warnAboutHooksAndHugePages(Virsh virsh, DomainDefinition definition) {
        for (var hook : new LibvirtHook(virsh).thirdPartyHooks()) {
            context.warn(
                    "libvirt also runs the hook %s for Belay's trial starts, even while the VM runs on another server. If it claims a route or volume, make it exit when its input contains trial=\"yes\". See docs/libvirt.md."
                            .formatted(hook));
        }
        if (definition.usesHugePages()) {
            context.warn(
                    "The VM uses huge pages, which Belay does not check. Reserve enough on each server, or it cannot fail over.");
        }
    }

    private void warnAboutUnmirroredDisks(VmSpec spec) {
        for (var disk : spec.disks()) {
            if (request.mirror() && disk.readOnly()) {
                context.warn(
                        "Disk '%s' is read-only and is not mirrored, so the VM gets level restart. Each server needs %s."
                                .formatted(disk.name(), DiskTransfer.pathOf(disk)));
            }
        }
    }

    /**
     * Warns if a disk that should be on shared storage is on a local file system. Another server
     * could have an outdated file at the same path, and no check would detect that.
     */
    private void warnAboutLocalDisks(VmSpec spec) throws IOException {
        for (int index : DiskFiles.writableSharedDiskIndexes(spec)) {
            var disk = spec.disks().get(index);
            if (disk.isOn(DiskLocation.BlockDevice.class)) {
                context.warn(
                        "Disk '%s' is a block device without reservations, so a failover waits for a fence agent or for belay server confirm-off."
                                .formatted(disk.name()));
                continue;
            }
            SharedDiskInspector.findMountHazard(context.staging().settings(), disk)
                    .map(hazard -> hazard + " Until then, the VM is not protected.")
                    .ifPresent(context::warn);
            var file = DiskTransfer.pathOf(disk);
            var fileSystemType = Files.getFileStore(file).type();
            if (Set.of("ext4", "xfs", "btrfs", "zfs").contains(fileSystemType)) {
                context.warn(
                        "%s is on a local file system (%s). Use --mirror unless the other servers mount the same file, or a failover would boot from different data."
                                .formatted(file, fileSystemType));
            }
        }
    }

    private void requireShutOffWithoutSnapshots(Virsh virsh) {
        refuseIfDomainIn(
                virsh.statusXml(request.domain()).isEmpty() ? List.of() : List.of(request.domain()),
                "The VM is running. Shut it down first: virsh shutdown ");
        refuseIfDomainIn(
                virsh.domainNames("--with-managed-save"),
                "The VM has saved memory. Start it and shut it down, or discard that state: virsh managedsave-remove ");
        if (virsh.driver() == AdoptedDomain.Driver.QEMU) {
            refuseIfDomainIn(
                    virsh.domainNames("--with-snapshot"),
                    "The VM has libvirt snapshots. Delete them with virsh snapshot-delete; to list them: virsh snapshot-list ");
        }
    }

    private void refuseIfDomainIn(List<String> domains, String messagePrefix) {
        if (domains.contains(request.domain())) {
            throw LibvirtJobContext.refusal(
                    messagePrefix + Tool.shellQuote(request.domain()) + ".");
        }
    }

    /**
     * Claims the domain, checks with a trial start that libvirt can launch it, and creates the VM
     * in the cluster.
     */
    private void adopt(
            LockedDomain lockedDomain,
            VmSpec spec,
            DiskTransfer transfer,
            Optional<RetainedDisks> retainedDisks)
            throws IOException {
        var stagingDirectory = context.staging().reserveDirectory();
        boolean vmMayExist = false;
        try {
            lockedDomain.claim(spec, false);
            TrialStart.run(lockedDomain, spec, AdoptedVms.trialTpmLauncher(context.staging()));
            // Check again, because someone may have started the domain before Belay's libvirt hook
            // began to block manual starts.
            requireShutOffWithoutSnapshots(Virsh.local());
            var createRequest =
                    retainedDisks.isPresent()
                            ? retainedDisks.get().vmCreationRequest(spec)
                            : new VmInput.Create(
                                    transfer.copyToStaging(spec, stagingDirectory), false);
            context.progress().disableCancellation();
            vmMayExist = true;
            var _ = context.requestSender().apply(spec.name(), createRequest);
            context.awaitAdoptionState(spec.adopted().orElseThrow().uuid(), true);
        } finally {
            context.staging().releaseDirectory(stagingDirectory);
            // Clean up only if the create request was never sent. Otherwise the VM may exist
            // despite the failure, so any cleanup is left to periodic background tasks.
            if (!vmMayExist) {
                Directories.delete(stagingDirectory);
                lockedDomain.unclaimAndRemove();
            }
        }
    }

    private static String levelName(VmSpec spec) {
        return spec.level().name().toLowerCase(Locale.ROOT);
    }
}
