package dev.belay.decision.vm.state;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.DesiredState;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a new specification does to the disks whose bytes Belay keeps. A disk is known by its name:
 * one that is taken away and comes back goes on with what it held, and the VM starts only where the
 * newest bytes of all its disks are.
 */
public final class DiskChange {
    private final Vm vm;
    private final VmSpec newSpec;
    private final List<String> newDiskNames;
    private final List<String> unwrittenDiskNames;
    private final List<OrphanedDisks> orphanedDisks;

    /**
     * The servers with the newest bytes of all disks. Empty: any server will do, as there are no
     * bytes yet.
     */
    private Optional<Set<ServerName>> upToDateServers;

    private Optional<String> rejectionReason = Optional.empty();

    private DiskChange(Vm vm, VmSpec newSpec) {
        this.vm = vm;
        this.newSpec = newSpec;
        newDiskNames = new ArrayList<>(vm.diskHistory().newDiskNames());
        unwrittenDiskNames = findUnwrittenDisks(vm);
        orphanedDisks = new ArrayList<>(vm.diskHistory().orphanedDisks());
        upToDateServers = Optional.of(vm.upToDateServers()).filter(servers -> !servers.isEmpty() && retainsPersistentDisk());
        for (var disk : mirroredDisks(vm.spec())) {
            findMirroredDisk(newSpec, disk.name()).ifPresentOrElse(newDisk -> validateModification(disk, newDisk), () -> detach(disk));
        }
        for (var disk : mirroredDisks(newSpec)) {
            if (findMirroredDisk(vm.spec(), disk.name()).isEmpty()) {
                attach(disk);
            }
        }
    }

    /**
     * The VM with its new specification. No rule is checked here, as this is part of the VM's
     * history.
     */
    static Vm apply(Vm vm, VmSpec newSpec) {
        var change = new DiskChange(vm, newSpec);
        return vm.withSpecAndDisks(
                newSpec, change.upToDateServers.orElse(Set.of()), vm.diskHistory().withDisks(change.newDiskNames, change.orphanedDisks));
    }

    /** Why the disks cannot become these, in a sentence. */
    public static Optional<String> validate(Vm vm, VmSpec newSpec) {
        var change = new DiskChange(vm, newSpec);
        return change.rejectionReason.or(change::placementConflict);
    }

    /** A new VM as if it had the disks of an earlier one. */
    public static Vm withDisksOf(Vm vm, OrphanedDisks orphaned, Optional<VmName> from) {
        return vm.withSpecAndDisks(
                vm.spec().withDisks(orphaned.disks()),
                orphaned.upToDateServers(),
                from.map(previousOwner -> vm.diskHistory().inheritingFrom(previousOwner, orphaned))
                        .orElseGet(() -> vm.diskHistory().inheriting(orphaned)));
    }

    /** Disowns all existing disk copies, so that the next start makes new ones (safety.md 29). */
    static Vm revert(Vm vm) {
        var diskHistory = new DiskHistory(vm.epoch(), false).withDisks(List.of(), orphanedDisksAfterDeletion(vm));
        return vm.withSpecAndDisks(vm.intent().revert().orElseThrow().spec(), Set.of(), diskHistory)
                .withDesiredState(DesiredState.STOPPED, false);
    }

    /** What is left when the VM is deleted, the latest first. */
    public static List<OrphanedDisks> orphanedDisksAfterDeletion(Vm vm) {
        var disks =
                mirroredDisks(vm.spec()).stream()
                        .filter(disk -> !findUnwrittenDisks(vm).contains(disk.name()))
                        .toList();
        // Without any start the other VM's disks are still under its name. A start that failed may
        // have taken them over; whoever asks for them looks where the files are.
        boolean isInheritancePending =
                vm.diskHistory().inheritance().isPresent() && !vm.epoch().isAfter(vm.diskHistory().predecessorEpoch());
        return disks.isEmpty() || vm.upToDateServers().isEmpty() || isInheritancePending
                ? vm.diskHistory().orphanedDisks()
                : Stream.concat(
                                Stream.of(
                                        new OrphanedDisks(
                                                disks,
                                                vm.upToDateServers(),
                                                vm.diskHistory().ownedEpochs(vm.epoch()),
                                                false)),
                                vm.diskHistory().orphanedDisks().stream())
                        .toList();
    }

    /**
     * New disks that no guest can have written to. Where all are new, nothing but a run with them
     * tells where the newest bytes are, also one whose start was never answered.
     */
    private static List<String> findUnwrittenDisks(Vm vm) {
        var newDiskNames = vm.diskHistory().newDiskNames();
        boolean mayHaveRun =
                !vm.upToDateServers().isEmpty()
                        && vm.spec().disks().stream().noneMatch(disk -> disk.kind() == DiskKind.LOCAL)
                        && mirroredDisks(vm.spec()).stream().allMatch(disk -> newDiskNames.contains(disk.name()));
        return mayHaveRun ? List.of() : newDiskNames;
    }

    private static List<DiskSpec> mirroredDisks(VmSpec spec) {
        return spec.mirroredDiskIndexes().stream().map(spec.disks()::get).toList();
    }

    private static Optional<DiskSpec> findMirroredDisk(VmSpec spec, String name) {
        return mirroredDisks(spec).stream().filter(disk -> disk.name().equals(name)).findFirst();
    }

    /** Whether a disk stays that may have bytes, or is a file on one server. */
    private boolean retainsPersistentDisk() {
        return newSpec.disks().stream()
                .anyMatch(disk ->
                        disk.kind() == DiskKind.MIRRORED
                                ? findMirroredDisk(vm.spec(), disk.name()).isPresent()
                                : disk.kind() == DiskKind.LOCAL
                                        && vm.spec().disks().stream()
                                                .filter(oldDisk -> oldDisk.kind() == DiskKind.LOCAL)
                                                .anyMatch(oldDisk -> oldDisk.path().equals(disk.path())));
    }

    private void detach(DiskSpec disk) {
        newDiskNames.remove(disk.name());
        if (!unwrittenDiskNames.contains(disk.name()) && !vm.upToDateServers().isEmpty()) {
            orphanedDisks.addFirst(new OrphanedDisks(List.of(disk), vm.upToDateServers(), vm.diskHistory().ownedEpochs(vm.epoch()), true));
        }
    }

    private void attach(DiskSpec disk) {
        var detachedDisk =
                orphanedDisks.stream()
                        .filter(orphaned -> orphaned.detached() && vm.diskHistory().owns(orphaned.lastEpoch()))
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
            // This disk cannot get another name.
            newDiskNames.add(disk.name());
            return;
        }
        if (commonServers.isEmpty()) {
            reject(
                    "Disk '%s' was removed when its up-to-date copy was on %s, but the other disks are now on %s. Give the new disk a different name"
                            .formatted(
                                    disk.name(),
                                    joinNames(detachedDisk.get().upToDateServers()),
                                    joinNames(upToDateServers.orElse(Set.of()))));
        }
        upToDateServers = Optional.of(commonServers);
    }

    private void validateModification(DiskSpec oldDisk, DiskSpec newDisk) {
        if (vm.upToDateServers().isEmpty() || unwrittenDiskNames.contains(newDisk.name())) {
            return;
        }
        if (newDisk.sizeMiB() < oldDisk.sizeMiB()) {
            reject(
                    "Disk '%s' is %d MiB and contains data, so it cannot be shrunk"
                            .formatted(oldDisk.name(), oldDisk.sizeMiB()));
        }
        if (newDisk.path().isPresent() && !newDisk.path().equals(oldDisk.path())) {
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

    /** Why the VM would wait for ever: it may not run where the newest bytes of its disks are. */
    private Optional<String> placementConflict() {
        return upToDateServers.filter(servers ->
                        !servers.isEmpty() && servers.stream().noneMatch(newSpec.placement()::allows))
                .map(servers ->
                        "The VM's up-to-date disks are on %s, which placement.only excludes"
                                .formatted(joinNames(servers)));
    }

    private static String joinNames(Set<ServerName> servers) {
        return servers.stream()
                .map(ServerName::value)
                .sorted()
                .collect(Collectors.joining(" and "));
    }
}
