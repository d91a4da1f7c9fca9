package dev.belay.decision.vm.fit;

import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Fault;
import dev.belay.model.NicSpec;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** What a new VM may not have, because another VM has it: copied specifications have it twice. */
public final class ResourceConflicts {
    private ResourceConflicts() {}

    /**
     * @param servers where its local disks can be; empty: anywhere
     */
    public record Other(VmSpec spec, Set<ServerName> servers) {
        /** Of a VM that is stopped, another one may use the disks: to mend them, say. */
        public static Other of(Present vm) {
            var all = of(vm.vm());
            return vm instanceof Stopped
                    ? new Other(all.spec().withDisks(List.of()), all.servers())
                    : all;
        }

        private static Other of(Vm vm) {
            return vm.legs().isEmpty() ? of(vm.spec()) : new Other(vm.spec(), vm.legs());
        }

        public static Other of(VmSpec spec) {
            return new Other(spec, Set.copyOf(spec.placement().only()));
        }
    }

    /**
     * @param shown names a VM, unless the user may not see it
     */
    public static List<Fault> faults(
            VmSpec spec, Collection<Other> others, Function<VmName, String> shown) {
        var servers = Set.copyOf(spec.placement().only());
        var faults = new ArrayList<Fault>();
        for (var other : others) {
            if (other.spec().name().equals(spec.name())) {
                continue;
            }
            for (int k = 0; k < spec.disks().size(); k++) {
                for (var disk : other.spec().disks()) {
                    whyNot(servers, spec.disks().get(k), other, disk)
                            .map(new At("disks[%d].path".formatted(k))::fault)
                            .ifPresent(faults::add);
                }
            }
            for (int k = 0; k < spec.nics().size(); k++) {
                var own = spec.nics().get(k);
                if (other.spec().nics().stream().anyMatch(nic -> isSame(own, nic))) {
                    faults.add(
                            new Fault(
                                    "nics[%d].mac".formatted(k),
                                    "%s already uses %s on %s, and a duplicate would disrupt both VMs' traffic. Choose another MAC address, or omit it to generate one"
                                            .formatted(
                                                    shown.apply(other.spec().name()),
                                                    own.mac(),
                                                    own.bridge())));
                }
            }
        }
        return faults;
    }

    /** A VM that runs, or is to run, and uses a disk of this one. */
    public static Optional<VmName> borrower(Vm vm, Collection<Present> vms) {
        var own = Other.of(vm);
        return vms.stream()
                .map(Other::of)
                .filter(other -> usesDiskOf(own, other))
                .map(other -> other.spec().name())
                .findFirst();
    }

    /** Tells of VMs that are stopped, and cannot start as long as this one uses their disks. */
    public static List<String> warnings(VmSpec spec, Collection<Present> vms) {
        return vms.stream()
                .filter(Stopped.class::isInstance)
                .map(vm -> Other.of(vm.vm()))
                .filter(other -> usesDiskOf(Other.of(spec), other))
                .map(other ->
                        "This VM uses a disk of the stopped VM '%s', which cannot start while the disk is in use"
                                .formatted(other.spec().name()))
                .toList();
    }

    private static boolean usesDiskOf(Other one, Other other) {
        return !other.spec().name().equals(one.spec().name())
                && one.spec().disks().stream()
                        .anyMatch(own ->
                                other.spec().disks().stream()
                                        .anyMatch(disk ->
                                                whyNot(one.servers(), own, other, disk)
                                                        .isPresent()));
    }

    private record At(String field) {
        Fault fault(String why) {
            return new Fault(field, why);
        }
    }

    /** Whether both cards have one address in one network: another bridge is another network. */
    private static boolean isSame(NicSpec own, NicSpec other) {
        return own.bridge().equals(other.bridge()) && own.mac().equalsIgnoreCase(other.mac());
    }

    private static Optional<String> whyNot(
            Set<ServerName> servers, DiskSpec own, Other other, DiskSpec disk) {
        if (!isSameFile(own, disk)
                || !(own.writesToPath() || disk.writesToPath())
                || !canMeet(servers, own, other, disk)) {
            return Optional.empty();
        }
        var name = other.spec().name();
        if (own.writesToPath() && disk.writesToPath()) {
            return Optional.of(
                    "VM '%s' already uses this disk, and two writers would corrupt it. Use another file"
                            .formatted(name));
        }
        // A mirrored disk is a copy of its image once it is made.
        if (own.kind() == DiskKind.MIRRORED || disk.kind() == DiskKind.MIRRORED) {
            return Optional.empty();
        }
        return Optional.of(
                own.writesToPath()
                        ? "VM '%s' reads this file and would see corrupt data if this VM wrote to it. Use another file or a copy"
                                .formatted(name)
                        : "VM '%s' writes to this file, so this VM would see corrupt data. Use another file or a copy"
                                .formatted(name));
    }

    private static boolean isSameFile(DiskSpec one, DiskSpec other) {
        return one.path().isPresent()
                && one.path()
                        .map(ResourceConflicts::file)
                        .equals(other.path().map(ResourceConflicts::file));
    }

    /** The segments of a path, with {@code .} and {@code ..} resolved. */
    private static List<String> file(String path) {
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
     * Whether both VMs can reach the same file: on another server the same path is another file,
     * unless the servers share it.
     */
    private static boolean canMeet(
            Set<ServerName> servers, DiskSpec own, Other other, DiskSpec disk) {
        return own.kind() == DiskKind.SHARED
                || disk.kind() == DiskKind.SHARED
                || servers.isEmpty()
                || other.servers().isEmpty()
                || !Collections.disjoint(servers, other.servers());
    }
}
