package dev.belay.adoption;

import dev.belay.decision.VmInput;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.libvirt.DomainClaim;
import dev.belay.qemu.libvirt.DomainDefinition;
import dev.belay.qemu.libvirt.LockedDomain;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.qemu.replica.LibvirtGuest;
import java.io.IOException;
import java.util.Optional;

/**
 * Updates the specification of an adopted VM (a libvirt VM that Belay manages) after the user has
 * edited its domain XML on this server. {@link #run} blocks.
 */
public record RedefineDomainJob(LibvirtJobContext context, VmSpec currentSpec) {
    public String run() throws IOException {
        var adoptedDomain = currentSpec.adopted().orElseThrow();
        try (var lockedDomain = LockedDomain.lock(adoptedDomain.uuid())) {
            var virsh = Virsh.local();
            var definition = virsh.definition(adoptedDomain.uuid());
            if (DomainClaim.read(adoptedDomain.uuid())
                            .flatMap(claim ->
                                    claim.externalEditWarning(context.localServer().value()))
                            .isEmpty()
                    && definition.name().equals(adoptedDomain.domainName())) {
                throw LibvirtJobContext.refusal(
                        "The definition was not edited on %s. Run this on the server where you edited it."
                                .formatted(context.localServer()));
            }
            if (!definition.name().equals(adoptedDomain.domainName())) {
                throw LibvirtJobContext.refusal(
                        "An adopted VM cannot be renamed. Restore its name with virsh domrename.");
            }
            var newSpec =
                    merge(
                            DiskTransfer.withUefiFlashBytes(
                                    definition.toSpec(currentSpec.name(), virsh::networkXml),
                                    adoptedDomain.flashBytes()));
            context.conflictCheck().accept(newSpec);
            context.requireEligibleServers(DiskTransfer.withoutMirroredDiskPaths(newSpec));
            if (LibvirtGuest.mayHaveDomain(
                    context.staging().settings().runDir(), currentSpec.name())) {
                throw LibvirtJobContext.refusal(
                        "The VM was started meanwhile. Stop it, and try again.");
            }
            TrialStart.run(lockedDomain, newSpec, AdoptedVms.trialTpmLauncher(context.staging()));
            context.progress().disableCancellation();
            var _ =
                    context.requestSender()
                            .apply(
                                    currentSpec.name(),
                                    new VmInput.ChangeSpec(newSpec, Optional.of(currentSpec)));
            if (newSpec.adopted().equals(currentSpec.adopted())) {
                // Only the XML formatting changed, so DomainReconciler will see no change and will
                // not rewrite the local definition.
                lockedDomain.redefine(newSpec);
            }
            return "%s now has the definition from %s on all servers."
                    .formatted(currentSpec.name(), context.localServer());
        }
    }

    /** Combines the edited definition with the settings and disks that Belay manages. */
    private VmSpec merge(VmSpec editedSpec) {
        var nics =
                editedSpec.nics().stream()
                        .map(nic ->
                                nic.withAddress(
                                        currentSpec.nics().stream()
                                                .filter(currentNic ->
                                                        currentNic.mac().equals(nic.mac()))
                                                .findFirst()
                                                .flatMap(NicSpec::address)))
                        .toList();
        // Keep the current generation ID. The ID in the XML is outdated if the VM has been reverted
        // to a snapshot.
        var generationId =
                editedSpec
                        .hardware()
                        .generationId()
                        .map(editedId -> currentSpec.hardware().generationId().orElse(editedId));
        return editedSpec
                .withManagementSettingsOf(currentSpec)
                .withPlacement(currentSpec.placement())
                .withShutdown(currentSpec.shutdown())
                .withNics(nics)
                .withHardware(editedSpec.hardware().withGenerationId(generationId))
                .withDisks(editedSpec.disks().stream().map(this::mergeDisk).toList());
    }

    /**
     * Merges a disk with the current disk that has the same libvirt path. Device names such as
     * {@code vda} cannot be used for matching, because they change when a disk moves to another
     * bus.
     */
    private DiskSpec mergeDisk(DiskSpec editedDisk) {
        int index =
                DomainDefinition.of(currentSpec).disks().stream()
                        .map(DiskSpec::path)
                        .toList()
                        .indexOf(editedDisk.path());
        if (index >= 0 && DiskTransfer.isMirrored(currentSpec.disks().get(index))) {
            var currentDisk = currentSpec.disks().get(index);
            return new DiskSpec(
                    currentDisk.name(),
                    currentDisk.kind(),
                    currentDisk.path(),
                    currentDisk.format(),
                    currentDisk.sizeMiB(),
                    false,
                    editedDisk.bus());
        }
        if (editedDisk.isFirmwareStorage()
                || (DiskTransfer.mirrorsGuestDisks(currentSpec) && index < 0)) {
            throw LibvirtJobContext.refusal(
                    "Belay has no copy of %s. To add it, release the VM on this server and adopt it again."
                            .formatted(DiskTransfer.pathOf(editedDisk)));
        }
        return new DiskTransfer(context).planDisk(editedDisk, false);
    }
}
