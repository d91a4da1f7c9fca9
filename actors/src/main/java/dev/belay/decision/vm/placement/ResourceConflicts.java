package dev.belay.decision.vm.placement;

import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.model.FieldError;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Detects disk files and MAC addresses that another VM already uses. Such conflicts typically arise
 * when a spec is copied.
 */
public final class ResourceConflicts {
    private ResourceConflicts() {}

    /**
     * The resources that a VM uses.
     *
     * @param servers the servers that may hold the VM's local disks; empty for any server
     */
    public record VmResources(VmSpec spec, Set<ServerName> servers) {
        /**
         * Returns the VM's resources. A stopped VM's disks are omitted, so that another VM can use
         * them, for example for a repair.
         */
        public static VmResources of(Present vm) {
            var resources = of(vm.vm());
            return vm instanceof Stopped
                    ? new VmResources(resources.spec().withDisks(List.of()), resources.servers())
                    : resources;
        }

        /** Includes what the VM will use after its pending change. */
        public static Stream<VmResources> allOf(Present vm) {
            return Stream.concat(
                    Stream.of(of(vm)),
                    vm.vm().pendingChange().stream().map(pending -> of(pending.spec())));
        }

        private static VmResources of(Vm vm) {
            return vm.upToDateServers().isEmpty()
                    ? of(vm.spec())
                    : new VmResources(vm.spec(), vm.upToDateServers());
        }

        public static VmResources of(VmSpec spec) {
            return new VmResources(spec, Set.copyOf(spec.placement().only()));
        }
    }

    /**
     * Returns the fields of the spec that conflict with other VMs.
     *
     * @param displayName formats a VM's name for a message, or hides it if the user may not see
     *     that VM
     */
    public static List<FieldError> validate(
            VmSpec spec, Collection<VmResources> others, Function<VmName, String> displayName) {
        var servers = Set.copyOf(spec.placement().only());
        var errors = new ArrayList<FieldError>();
        for (var other : others) {
            if (other.spec().name().equals(spec.name())) {
                continue;
            }
            for (int i = 0; i < spec.disks().size(); i++) {
                for (var otherDisk : other.spec().disks()) {
                    diskConflict(servers, spec.disks().get(i), other, otherDisk, displayName)
                            .map(new FieldPath("disks[%d].path".formatted(i))::error)
                            .ifPresent(errors::add);
                }
            }
            for (int i = 0; i < spec.nics().size(); i++) {
                var ownNic = spec.nics().get(i);
                if (other.spec().nics().stream()
                        .anyMatch(nic -> hasSameMacAndBridge(ownNic, nic))) {
                    errors.add(
                            new FieldError(
                                    "nics[%d].mac".formatted(i),
                                    "%s already uses %s on %s, and a duplicate would disrupt both VMs' traffic. Choose another MAC address, or omit it to generate one"
                                            .formatted(
                                                    displayName.apply(other.spec().name()),
                                                    ownNic.mac(),
                                                    ownNic.bridge())));
                }
            }
        }
        return errors.stream().distinct().toList();
    }

    /** Returns another VM that uses a disk of {@code vm}. Stopped VMs are ignored. */
    public static Optional<VmName> findVmUsingDisksOf(Vm vm, Collection<Present> vmStates) {
        var resources = VmResources.of(vm);
        return vmStates.stream()
                .map(VmResources::of)
                .filter(other -> usesDiskOf(resources, other))
                .map(other -> other.spec().name())
                .findFirst();
    }

    /** Returns a warning for each stopped VM that shares a disk with this spec. */
    public static List<String> warnings(VmSpec spec, Collection<Present> vmStates) {
        return vmStates.stream()
                .filter(Stopped.class::isInstance)
                .map(state -> VmResources.of(state.vm()))
                .filter(other -> usesDiskOf(VmResources.of(spec), other))
                .map(other ->
                        "This VM uses a disk of the stopped VM '%s', which cannot start while the disk is in use"
                                .formatted(other.spec().name()))
                .toList();
    }

    private static boolean usesDiskOf(VmResources resources, VmResources other) {
        return !other.spec().name().equals(resources.spec().name())
                && resources.spec().disks().stream()
                        .anyMatch(ownDisk ->
                                other.spec().disks().stream()
                                        .anyMatch(otherDisk ->
                                                diskConflict(
                                                                resources.servers(),
                                                                ownDisk,
                                                                other,
                                                                otherDisk,
                                                                VmName::value)
                                                        .isPresent()));
    }

    private record FieldPath(String field) {
        FieldError error(String reason) {
            return new FieldError(field, reason);
        }
    }

    /**
     * Each bridge counts as a separate network, so a MAC address may be reused on another bridge.
     */
    private static boolean hasSameMacAndBridge(NicSpec nic, NicSpec other) {
        return !nic.mac().isEmpty()
                && nic.bridge().equals(other.bridge())
                && nic.mac().equalsIgnoreCase(other.mac());
    }

    private static Optional<String> diskConflict(
            Set<ServerName> servers,
            DiskSpec ownDisk,
            VmResources other,
            DiskSpec otherDisk,
            Function<VmName, String> displayName) {
        if (!hasSamePath(ownDisk, otherDisk)
                || !(ownDisk.writesToPath() || otherDisk.writesToPath())
                || !canAccessSameFile(servers, ownDisk, other, otherDisk)) {
            return Optional.empty();
        }
        var name = displayName.apply(other.spec().name());
        if (ownDisk.writesToPath() && otherDisk.writesToPath()) {
            return Optional.of(
                    "%s already uses this disk, and two writers would corrupt it. Use another file"
                            .formatted(name));
        }
        // A mirrored disk causes no conflict, because it reads its base image only while the disk
        // is being created.
        if (ownDisk.kind() == DiskKind.MIRRORED || otherDisk.kind() == DiskKind.MIRRORED) {
            return Optional.empty();
        }
        return Optional.of(
                ownDisk.writesToPath()
                        ? "%s reads this file and would see corrupt data if this VM wrote to it. Use another file or a copy"
                                .formatted(name)
                        : "%s writes to this file, so this VM would see corrupt data. Use another file or a copy"
                                .formatted(name));
    }

    private static boolean hasSamePath(DiskSpec disk, DiskSpec other) {
        return disk.path().isPresent()
                && disk.path()
                        .map(ResourceConflicts::normalizedSegments)
                        .equals(other.path().map(ResourceConflicts::normalizedSegments));
    }

    private static List<String> normalizedSegments(String path) {
        var segments = new ArrayList<String>();
        for (var segment : path.split("/", -1)) {
            if (segment.equals("..")) {
                if (!segments.isEmpty()) {
                    segments.removeLast();
                }
            } else if (!segment.isEmpty() && !segment.equals(".")) {
                segments.add(segment);
            }
        }
        return segments;
    }

    /**
     * Returns whether equal paths can refer to the same file. That requires shared storage, or a
     * server that both VMs may use.
     */
    private static boolean canAccessSameFile(
            Set<ServerName> servers, DiskSpec ownDisk, VmResources other, DiskSpec otherDisk) {
        return ownDisk.kind() == DiskKind.SHARED
                || otherDisk.kind() == DiskKind.SHARED
                || servers.isEmpty()
                || other.servers().isEmpty()
                || !Collections.disjoint(servers, other.servers());
    }
}
