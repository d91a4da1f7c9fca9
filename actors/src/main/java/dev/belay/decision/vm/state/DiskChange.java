package dev.belay.decision.vm.state;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.DesiredState;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Computes the effect of a spec change on a VM's persistent disks. Disks are identified by name, so
 * a disk that is detached and later reattached keeps its data. The VM can start only on servers
 * where all of its disks are up to date.
 *
 * <p>The files of a detached disk or a deleted VM stay on the servers as orphaned disks, which a
 * new VM can inherit. Orphaned disks are identified by the epochs (start numbers) in which they
 * were used.
 */
public final class DiskChange {
    private final Vm vm;
    private final VmSpec newSpec;

    /** Recently added disks, which the guest may not have used yet. */
    private final List<String> newDiskNames;

    private final List<String> unwrittenDiskNames;
    private final List<OrphanedDisks> orphanedDisks;

    /**
     * The servers where all disks are up to date. The Optional is empty if the disks have no data
     * yet, in which case any server is eligible.
     */
    private Optional<Set<ServerName>> upToDateServers;

    private Optional<String> rejectionReason = Optional.empty();

    private DiskChange(Vm vm, VmSpec newSpec) {
        this.vm = vm;
        this.newSpec = newSpec;
        newDiskNames = new ArrayList<>(vm.diskHistory().newDiskNames());
        unwrittenDiskNames = findUnwrittenDisks(vm);
        orphanedDisks = new ArrayList<>(vm.diskHistory().orphanedDisks());
        upToDateServers =
                Optional.of(vm.upToDateServers())
                        .filter(servers -> !servers.isEmpty() && retainsPersistentDisk());
        for (var disk : mirroredDisks(vm.spec())) {
            findMirroredDisk(newSpec, disk.name())
                    .ifPresentOrElse(
                            updatedDisk -> validateModification(disk, updatedDisk),
                            () -> detach(disk));
        }
        for (var disk : mirroredDisks(newSpec)) {
            if (findMirroredDisk(vm.spec(), disk.name()).isEmpty()) {
                attach(disk);
            }
        }
    }

    /**
     * Returns the VM with the new spec. Does not validate the change, because this method also runs
     * during event replay.
     */
    static Vm apply(Vm vm, VmSpec newSpec) {
        var change = new DiskChange(vm, newSpec);
        return vm.withSpecAndDisks(
                newSpec,
                change.upToDateServers.orElse(Set.of()),
                vm.diskHistory()
                        .withNewAndOrphanedDisks(change.newDiskNames, change.orphanedDisks));
    }

    public static Optional<String> rejectionReason(Vm vm, VmSpec newSpec) {
        var change = new DiskChange(vm, newSpec);
        return change.rejectionReason.or(change::placementConflict);
    }

    /** Returns whether the change creates the disk, instead of reattaching one that has data. */
    public static boolean createsDisk(Vm vm, VmSpec newSpec, String name) {
        return new DiskChange(vm, newSpec).newDiskNames.contains(name);
    }

    public static Vm withInheritedDisks(
            Vm vm, OrphanedDisks orphaned, Optional<VmName> previousOwnerName) {
        return vm.withSpecAndDisks(
                vm.spec().withDisks(orphaned.disks()),
                orphaned.upToDateServers(),
                previousOwnerName
                        .map(previousOwner ->
                                vm.diskHistory().withDisksInheritedFrom(previousOwner, orphaned))
                        .orElseGet(() -> vm.diskHistory().withInheritedDisks(orphaned)));
    }

    /**
     * Applies the pending request to revert the VM's disks. The VM gives up all existing disk
     * copies, so its next start creates new disks (safety rule 29).
     */
    static Vm revert(Vm vm) {
        var diskHistory =
                new DiskHistory(vm.epoch(), false)
                        .withNewAndOrphanedDisks(List.of(), orphanedDisksAfterDeletion(vm));
        return vm.withSpecAndDisks(vm.intent().revert().orElseThrow().spec(), Set.of(), diskHistory)
                .withDesiredState(DesiredState.STOPPED, false);
    }

    /** Returns the disks that remain on the servers if the VM is deleted, latest first. */
    public static List<OrphanedDisks> orphanedDisksAfterDeletion(Vm vm) {
        var disks =
                mirroredDisks(vm.spec()).stream()
                        .filter(disk -> !findUnwrittenDisks(vm).contains(disk.name()))
                        .toList();
        // Inherited disks count as this VM's disks only after its first start attempt. Until then,
        // the files stay under the previous owner's name. After a failed start, they may be under
        // either VM's name. The next request to inherit them checks where they are.
        boolean isInheritancePending =
                vm.diskHistory().inheritance().isPresent()
                        && !vm.epoch().isAfter(vm.diskHistory().predecessorEpoch());
        return disks.isEmpty() || vm.upToDateServers().isEmpty() || isInheritancePending
                ? vm.diskHistory().orphanedDisks()
                : Stream.concat(
                                Stream.of(
                                        new OrphanedDisks(
                                                disks,
                                                vm.upToDateServers(),
                                                vm.diskHistory().ownedEpochs(vm.epoch()),
                                                false,
                                                vm.diskHistory().formerNames())),
                                vm.diskHistory().orphanedDisks().stream())
                        .toList();
    }

    /**
     * Returns the names of the new disks that the guest cannot have written to.
     *
     * <p>If all disks are new, a server can be up to date only because a start was attempted. The
     * guest may then have run, even if the start was never confirmed, so the result is empty.
     */
    private static List<String> findUnwrittenDisks(Vm vm) {
        var newDiskNames = vm.diskHistory().newDiskNames();
        boolean mayHaveRun =
                !vm.upToDateServers().isEmpty()
                        && vm.spec().disks().stream()
                                .noneMatch(disk -> disk.kind() == DiskKind.LOCAL)
                        && mirroredDisks(vm.spec()).stream()
                                .allMatch(disk -> newDiskNames.contains(disk.name()));
        return mayHaveRun ? List.of() : newDiskNames;
    }

    private static List<DiskSpec> mirroredDisks(VmSpec spec) {
        return spec.mirroredDiskIndexes().stream().map(spec.disks()::get).toList();
    }

    private static Optional<DiskSpec> findMirroredDisk(VmSpec spec, String name) {
        return mirroredDisks(spec).stream().filter(disk -> disk.name().equals(name)).findFirst();
    }

    /** Returns whether the new spec keeps at least one existing mirrored or local disk. */
    private boolean retainsPersistentDisk() {
        return newSpec.disks().stream()
                .anyMatch(disk ->
                        disk.kind() == DiskKind.MIRRORED
                                ? findMirroredDisk(vm.spec(), disk.name()).isPresent()
                                : disk.kind() == DiskKind.LOCAL
                                        && vm.spec().disks().stream()
                                                .filter(oldDisk -> oldDisk.kind() == DiskKind.LOCAL)
                                                .anyMatch(oldDisk ->
                                                        oldDisk.path().equals(disk.path())));
    }

    private void detach(DiskSpec disk) {
        newDiskNames.remove(disk.name());
        if (!unwrittenDiskNames.contains(disk.name()) && !vm.upToDateServers().isEmpty()) {
            orphanedDisks.addFirst(
                    new OrphanedDisks(
                            List.of(disk),
                            vm.upToDateServers(),
                            vm.diskHistory().ownedEpochs(vm.epoch()),
                            true,
                            vm.diskHistory().formerNames()));
        }
    }

    private void attach(DiskSpec disk) {
        var detachedDisk =
                orphanedDisks.stream()
                        .filter(orphaned ->
                                orphaned.detached()
                                        && vm.diskHistory().ownsDisksOfEpoch(orphaned.lastEpoch()))
                        .filter(orphaned -> orphaned.disks().getFirst().name().equals(disk.name()))
                        .findFirst();
        if (detachedDisk.isEmpty()) {
            newDiskNames.add(disk.name());
            return;
        }
        orphanedDisks.remove(detachedDisk.get());
        validateModification(detachedDisk.get().disks().getFirst(), disk);
        var commonServers = new HashSet<>(detachedDisk.get().upToDateServers());
        upToDateServers.ifPresent(commonServers::retainAll);
        if (commonServers.isEmpty() && disk.isTpm()) {
            // The user cannot rename the TPM disk to avoid the rejection below, so create a new TPM
            // disk.
            newDiskNames.add(disk.name());
            return;
        }
        if (detachedDisk.get().upToDateServers().isEmpty()) {
            reject(
                    "The data of disk '%s' was given up when the VM started from an outdated copy. Give the new disk a different name"
                            .formatted(disk.name()));
        } else if (commonServers.isEmpty()) {
            reject(
                    "Disk '%s' was removed when its up-to-date copy was on %s, but the other disks are now on %s. Give the new disk a different name"
                            .formatted(
                                    disk.name(),
                                    joinNames(detachedDisk.get().upToDateServers()),
                                    joinNames(upToDateServers.orElse(Set.of()))));
        }
        upToDateServers = Optional.of(commonServers);
    }

    private void validateModification(DiskSpec oldDisk, DiskSpec updatedDisk) {
        if (vm.upToDateServers().isEmpty() || unwrittenDiskNames.contains(updatedDisk.name())) {
            return;
        }
        if (updatedDisk.sizeMiB() < oldDisk.sizeMiB()) {
            reject(
                    "Disk '%s' is %d MiB and contains data, so it cannot be shrunk"
                            .formatted(oldDisk.name(), oldDisk.sizeMiB()));
        }
        if (updatedDisk.path().isPresent() && !updatedDisk.path().equals(oldDisk.path())) {
            reject(
                    "Disk '%s' contains data, so its source image cannot be changed%s. To create a new disk, use a different name; the old disk's files are kept"
                            .formatted(
                                    oldDisk.name(),
                                    oldDisk.path().map(path -> " from " + path).orElse("")));
        }
    }

    private void reject(String reason) {
        if (rejectionReason.isEmpty()) {
            rejectionReason = Optional.of(reason);
        }
    }

    /**
     * Returns an error if the placement excludes every server with up-to-date disks. Such a VM
     * could never start.
     */
    private Optional<String> placementConflict() {
        return upToDateServers
                .filter(servers ->
                        !servers.isEmpty()
                                && servers.stream().noneMatch(newSpec.placement()::allows))
                .map(servers ->
                        "The VM's up-to-date disks are on %s, which placement.only excludes"
                                .formatted(joinNames(servers)));
    }

    private static String joinNames(Set<ServerName> servers) {
        return servers.stream().map(ServerName::value).sorted().collect(joining(" and "));
    }
}
