package dev.belay.foreign.libvirt;

import dev.belay.decision.VmInput;
import dev.belay.foreign.Mapping;
import dev.belay.input.Fields;
import dev.belay.model.Adopted;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Directories;
import dev.belay.os.Tool;
import dev.belay.qemu.TrialTpm;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.libvirt.Definition;
import dev.belay.qemu.libvirt.Domain;
import dev.belay.qemu.libvirt.Hook;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.libvirt.Virsh;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * Takes a shut-off domain of this server's libvirt under Belay's control. Its own files are only
 * read. Blocks.
 */
public record Adoption(Job job, Adoption.Request request) {
    public record Request(
            String domain,
            Optional<VmName> name,
            boolean mirror,
            Optional<String> disks,
            boolean dryRun) {}

    public String run() throws IOException {
        var virsh = Virsh.local();
        virsh.version(false);
        if (!virsh.domains().contains(request.domain())) {
            throw Job.refusal(
                    "libvirt on %s has no VM named '%s'. Run this on the server that has it; virsh list --all shows the names."
                            .formatted(job.server(), Fields.shown(request.domain())));
        }
        var definition = virsh.definition(request.domain());
        try (var domain = Domain.lock(definition.uuid())) {
            var described = describe(virsh, definition);
            var earlier = new DiskChoice(job, request.disks()).resolve(domain, described);
            var disks = new DiskTransfer(job);
            var spec = disks.planned(described, request.mirror(), earlier);
            job.refuseConflicts().accept(spec);
            job.requireFit(DiskTransfer.withEmptyCopies(spec));
            warnOfLocalDisks(spec);
            warnOfTrialLimits(virsh, definition);
            if (earlier.isEmpty()) {
                disks.requireSpace(spec.disks(), job.staging().settings().disksDir());
                requireLoadableTpm(spec);
            } else if (spec.mirroredDisks().size() != earlier.get().originals().size()) {
                throw earlier.get().otherDisks();
            }
            if (request.dryRun()) {
                return "%s can be adopted as %s at level %s. Nothing was changed."
                        .formatted(request.domain(), spec.name(), level(spec));
            }
            adopt(domain, spec, disks, earlier);
            boolean isMirrored = DiskTransfer.mirrorsGuestDisks(spec);
            job.warn(
                    "libvirt's own backups and snapshots do not work on an adopted VM. "
                            + (isMirrored
                                    ? "Use belay vm backup."
                                    : "Back it up on the storage or in the guest."));
            return "%1$s is adopted at level %2$s and is stopped.%3$s Start it with: belay vm start %1$s"
                    .formatted(
                            spec.name(),
                            level(spec),
                            isMirrored
                                    ? " Belay uses copies of its disks; the original files are no longer updated."
                                    : "");
        }
    }

    private VmSpec describe(Virsh virsh, Definition definition) {
        var known = AdoptedVms.byUuid(job.api().reader()).get(definition.uuid());
        if (known != null) {
            throw Job.refusal("This VM is already adopted as '%s'.".formatted(known.name()));
        }
        var name =
                request.name()
                        .or(() -> Mapping.nameFor(definition.name()))
                        .orElseThrow(() -> Job.refusal("Choose a name for the VM with --name."));
        if (job.hasVm(name)) {
            throw Job.refusal(
                    "Belay already has a VM named '%s'. Choose another name with --name."
                            .formatted(name));
        }
        var spec = definition.spec(name, virsh::network);
        requireAtRest(virsh);
        if (spec.hardware().hasTpm()) {
            virsh.version(true);
        }
        if (request.mirror() && spec.runsOnXen()) {
            throw Job.refusal(
                    "The disks of a Xen guest cannot be mirrored. Move them to shared storage, and omit --mirror.");
        }
        return spec;
    }

    private void requireLoadableTpm(VmSpec spec) throws IOException {
        for (var disk : spec.disks()) {
            if (disk.isTpm()) {
                TrialTpm.requireLoads(job.staging().settings(), spec, DiskTransfer.file(disk));
            }
        }
    }

    private void warnOfTrialLimits(Virsh virsh, Definition definition) {
        for (var hook : new Hook(virsh).others()) {
            job.warn(
                    "libvirt also runs the hook %s for Belay's trial starts, even while the VM runs on another server. If it claims a route or volume, make it exit when its input contains trial=\"yes\". See docs/libvirt.md."
                            .formatted(hook));
        }
        if (definition.usesHugePages()) {
            job.warn(
                    "The VM uses huge pages, which Belay does not check. Reserve enough on each server, or it cannot fail over.");
        }
    }

    /** Another server may have an old file at the same path, which passes all checks. */
    private void warnOfLocalDisks(VmSpec spec) throws IOException {
        for (int k : DiskFiles.shared(spec)) {
            var file = DiskTransfer.file(spec.disks().get(k));
            var type = Files.getFileStore(file).type();
            if (Set.of("ext4", "xfs", "btrfs", "zfs").contains(type)) {
                job.warn(
                        "%s is on a local file system (%s). Unless the other servers mount this very file, a failover would boot other data; use --mirror then."
                                .formatted(file, type));
            }
        }
    }

    private void requireAtRest(Virsh virsh) {
        refuseIfListed(
                virsh.status(request.domain()).isEmpty() ? List.of() : List.of(request.domain()),
                "The VM is running. Shut it down first: virsh shutdown ");
        refuseIfListed(
                virsh.domains("--with-managed-save"),
                "The VM has saved memory. Start it and shut it down, or discard that state: virsh managedsave-remove ");
        if (virsh.driver() == Adopted.Driver.QEMU) {
            refuseIfListed(
                    virsh.domains("--with-snapshot"),
                    "The VM has libvirt snapshots. Delete them with virsh snapshot-delete; to list them: virsh snapshot-list ");
        }
    }

    private void refuseIfListed(List<String> domains, String why) {
        if (domains.contains(request.domain())) {
            throw Job.refusal(why + Tool.word(request.domain()) + ".");
        }
    }

    private void adopt(
            Domain domain, VmSpec spec, DiskTransfer disks, Optional<EarlierDisks> earlier)
            throws IOException {
        var directory = job.staging().reserve();
        boolean mayExist = false;
        try {
            domain.claim(spec, false);
            TrialStart.run(domain, spec, AdoptedVms.trialTpm(job.staging()));
            // Somebody may have started it before the hook took effect.
            requireAtRest(Virsh.local());
            var creation =
                    earlier.isPresent()
                            ? earlier.get().create(spec)
                            : new VmInput.Create(disks.copyIn(spec, directory), false);
            job.progress().ignoreCancel();
            mayExist = true;
            var _ = job.request().apply(spec.name(), creation);
            job.awaitView(spec.adopted().orElseThrow().uuid(), true);
        } finally {
            job.staging().release(directory);
            // Otherwise the periodic tasks clean up, once it is known whether the VM exists.
            if (!mayExist) {
                Directories.delete(directory);
                domain.abandon();
            }
        }
    }

    private static String level(VmSpec spec) {
        return spec.level().name().toLowerCase(Locale.ROOT);
    }
}
