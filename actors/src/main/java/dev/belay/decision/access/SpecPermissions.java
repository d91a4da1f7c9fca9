package dev.belay.decision.access;

import static java.util.stream.Collectors.toSet;

import dev.belay.model.ClusterImage;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.VmSpec;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Restricts the files and bridges available to a user whose role covers only some VMs. Otherwise
 * the user could attach another VM's disk or see the traffic on any bridge. Cluster images are
 * available to all users.
 */
public final class SpecPermissions {
    private SpecPermissions() {}

    /**
     * A file or bridge on a server, as used by a VM.
     *
     * @param usage how the resource is attached, such as a disk's format, or "medium" for an ISO.
     *     Changing the usage requires permission too. Otherwise a guest could write a qcow2 header
     *     to its raw disk and name another file as the backing file. The user could then read that
     *     file by changing the disk's format to qcow2.
     */
    private record HostResource(String usage, String name) {}

    /** Why a specification is refused, and the files or bridges in question. */
    public record Denial(String reason, List<String> names) {}

    /**
     * Returns the reason why the user may not submit a spec, or empty if it is allowed.
     *
     * @param currentSpec empty for a new VM
     * @param permittedVms all VMs that the user's role applies to
     */
    public static Optional<Denial> check(
            Permissions permissions,
            VmSpec requestedSpec,
            Optional<VmSpec> currentSpec,
            Collection<VmSpec> permittedVms) {
        if (permissions.isForAllVms()) {
            return Optional.empty();
        }
        var permittedBridges =
                permittedVms.stream().flatMap(vm -> bridges(vm).stream()).collect(toSet());
        return denyIfAny(
                        difference(
                                files(requestedSpec),
                                currentSpec.map(SpecPermissions::files).orElse(Set.of())),
                        "Files on the servers may belong to other users, so you need the operator role for all VMs to attach or change")
                .or(() ->
                        denyIfAny(
                                difference(bridges(requestedSpec), permittedBridges),
                                "You need the operator role for all VMs to connect to a bridge or VLAN that none of your VMs uses"));
    }

    private static Optional<Denial> denyIfAny(Set<HostResource> resources, String reason) {
        return resources.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        new Denial(reason, resources.stream().map(HostResource::name).toList()));
    }

    private static Set<HostResource> difference(
            Set<HostResource> requested, Set<HostResource> permitted) {
        var result = new HashSet<>(requested);
        result.removeAll(permitted);
        return result;
    }

    private static Set<HostResource> files(VmSpec spec) {
        return Stream.of(
                        spec.disks().stream()
                                .flatMap(disk ->
                                        disk.path().stream()
                                                .filter(path -> !ClusterImage.isClusterImage(path))
                                                .map(path ->
                                                        new HostResource(
                                                                "%s %s %s"
                                                                        .formatted(
                                                                                disk.kind(),
                                                                                disk.format(),
                                                                                disk.readOnly()),
                                                                path))),
                        spec.cdroms().stream()
                                .flatMap(drive -> drive.image().stream())
                                .filter(image -> !ClusterImage.isClusterImage(image))
                                .map(image -> new HostResource("medium", image)),
                        spec.kernelBoot().stream().flatMap(SpecPermissions::files))
                .flatMap(files -> files)
                .collect(toSet());
    }

    private static Stream<HostResource> files(KernelBoot boot) {
        return Stream.of(
                new HostResource("kernel", boot.kernel()),
                new HostResource("initrd", boot.initrd()));
    }

    private static Set<HostResource> bridges(VmSpec spec) {
        return spec.nics().stream()
                .map(nic -> nic.bridge() + nic.vlan().map(id -> ":" + id).orElse(""))
                .map(network -> new HostResource("bridge", network))
                .collect(toSet());
    }
}
