package dev.belay.feature.vm;

import dev.belay.http.Caller;
import dev.belay.http.ProblemException;
import dev.belay.input.Fields;
import dev.belay.model.ClusterImage;
import dev.belay.model.KernelBoot;
import dev.belay.model.NicSpec;
import dev.belay.model.VmSpec;
import java.util.Collection;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What somebody may write into a specification whose role holds for some VMs only. A VM can read
 * the files that it names, and those of other VMs are on the same servers; and it hears who else is
 * on its bridge. Images of the cluster are for everybody.
 */
final class SpecPermissions {
    private SpecPermissions() {}

    /**
     * One of a server's things in a VM.
     *
     * @param how the guest has it. What is a disk's content to one format names other files in
     *     another, and the guest may have written that
     */
    private record HostResource(String how, String name) {}

    /**
     * @param now what the VM has already; empty: it is new
     * @param theirs all VMs for which their role holds
     * @throws ProblemException they may not have that VM so
     */
    static void check(Caller caller, VmSpec wish, Optional<VmSpec> now, Collection<VmSpec> theirs) {
        caller.mustBeFor(wish.name());
        if (caller.may().isForAllVms()) {
            return;
        }
        refuse(
                without(files(wish), now.map(SpecPermissions::files).orElse(Set.of())),
                "Files on the servers may belong to other users, so you need the operator role for all VMs to attach or change");
        refuse(
                without(
                        bridges(wish),
                        theirs.stream()
                                .flatMap(vm -> bridges(vm).stream())
                                .collect(Collectors.toSet())),
                "You need the operator role for all VMs to connect to a bridge that none of your VMs uses");
    }

    private static void refuse(Set<HostResource> more, String why) {
        if (!more.isEmpty()) {
            throw new ProblemException(
                    Caller.forbidden(
                            why
                                    + ": "
                                    + more.stream()
                                            .map(HostResource::name)
                                            .map(Fields::shown)
                                            .distinct()
                                            .sorted()
                                            .collect(Collectors.joining(", "))));
        }
    }

    private static Set<HostResource> without(Set<HostResource> wished, Set<HostResource> has) {
        var more = new HashSet<>(wished);
        more.removeAll(has);
        return more;
    }

    private static Set<HostResource> files(VmSpec spec) {
        return Stream.of(
                        spec.disks().stream()
                                .flatMap(disk ->
                                        disk.path().stream()
                                                .filter(path -> !ClusterImage.isNamed(path))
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
                                .filter(image -> !ClusterImage.isNamed(image))
                                .map(image -> new HostResource("medium", image)),
                        spec.boot().stream().flatMap(SpecPermissions::files))
                .flatMap(files -> files)
                .collect(Collectors.toSet());
    }

    private static Stream<HostResource> files(KernelBoot boot) {
        return Stream.of(
                new HostResource("kernel", boot.kernel()),
                new HostResource("initrd", boot.initrd()));
    }

    private static Set<HostResource> bridges(VmSpec spec) {
        return spec.nics().stream()
                .map(NicSpec::bridge)
                .map(bridge -> new HostResource("bridge", bridge))
                .collect(Collectors.toSet());
    }
}
