package dev.belay.foreign.libvirt;

import dev.belay.decision.VmInput;
import dev.belay.model.DiskSpec;
import dev.belay.model.NicSpec;
import dev.belay.model.VmSpec;
import dev.belay.qemu.libvirt.Claim;
import dev.belay.qemu.libvirt.Definition;
import dev.belay.qemu.libvirt.Domain;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.qemu.replica.LibvirtGuest;
import java.io.IOException;
import java.util.Optional;

/** Takes over what was edited in this server's libvirt. Blocks. */
public record Redefinition(Job job, VmSpec now) {
    public String run() throws IOException {
        var adopted = now.adopted().orElseThrow();
        try (var domain = Domain.lock(adopted.uuid())) {
            var virsh = Virsh.local();
            var definition = virsh.definition(adopted.uuid());
            if (Claim.of(adopted.uuid())
                            .flatMap(claim -> claim.edit(job.server().value()))
                            .isEmpty()
                    && definition.name().equals(adopted.domain())) {
                throw Job.refusal(
                        "The definition was not edited on %s. Run this on the server where you edited it."
                                .formatted(job.server()));
            }
            if (!definition.name().equals(adopted.domain())) {
                throw Job.refusal(
                        "An adopted VM cannot be renamed. Restore its name with virsh domrename.");
            }
            var next =
                    merged(
                            DiskTransfer.withFlashBytes(
                                    definition.spec(now.name(), virsh::network),
                                    adopted.flashBytes()));
            job.refuseConflicts().accept(next);
            job.requireFit(DiskTransfer.withEmptyCopies(next));
            if (LibvirtGuest.exists(job.staging().settings().runDir(), now.name())) {
                throw Job.refusal("The VM was started meanwhile. Stop it, and try again.");
            }
            TrialStart.run(domain, next, AdoptedVms.trialTpm(job.staging()));
            job.progress().ignoreCancel();
            var _ = job.request().apply(now.name(), new VmInput.Change(next, Optional.of(now)));
            if (next.adopted().equals(now.adopted())) {
                // Only the file's spelling differed, so the periodic sync sees nothing to do.
                domain.redefine(next);
            }
            return "%s now has the definition from %s on all servers."
                    .formatted(now.name(), job.server());
        }
    }

    /** Keeps Belay's own settings and disks. */
    private VmSpec merged(VmSpec edited) {
        var nics =
                edited.nics().stream()
                        .map(nic ->
                                nic.withAddress(
                                        now.nics().stream()
                                                .filter(old -> old.mac().equals(nic.mac()))
                                                .findFirst()
                                                .flatMap(NicSpec::address)))
                        .toList();
        // A revert changes the generation ID, but not the definition.
        var id =
                edited.hardware()
                        .generationId()
                        .map(given -> now.hardware().generationId().orElse(given));
        return edited.withUnseenOf(now)
                .withPlacement(now.placement())
                .withShutdown(now.shutdown())
                .withNics(nics)
                .withHardware(edited.hardware().withGenerationId(id))
                .withDisks(edited.disks().stream().map(this::disk).toList());
    }

    /** A disk is known by libvirt's path, since its device name changes with its bus. */
    private DiskSpec disk(DiskSpec edited) {
        int k =
                Definition.of(now).disks().stream()
                        .map(DiskSpec::path)
                        .toList()
                        .indexOf(edited.path());
        if (k >= 0 && DiskTransfer.isMirrored(now.disks().get(k))) {
            var old = now.disks().get(k);
            return new DiskSpec(
                    old.name(),
                    old.kind(),
                    old.path(),
                    old.format(),
                    old.sizeMiB(),
                    false,
                    edited.bus());
        }
        if (edited.isInternal() || (DiskTransfer.mirrorsGuestDisks(now) && k < 0)) {
            throw Job.refusal(
                    "Belay has no copy of %s. To add it, release the VM on this server and adopt it again."
                            .formatted(DiskTransfer.file(edited)));
        }
        return new DiskTransfer(job).planned(edited, false);
    }
}
