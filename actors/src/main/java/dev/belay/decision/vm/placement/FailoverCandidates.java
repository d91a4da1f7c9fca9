package dev.belay.decision.vm.placement;

import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the VMs that a server may have to start after a failover, so that the server can check
 * their prerequisites in advance. Adopted VMs, which libvirt launches, are included even if the
 * server has no copy of their disks (see {@link StartReadiness}).
 */
public final class FailoverCandidates {
    /**
     * A VM that may fail over to the server.
     *
     * @param diskConflicts one message per disk file that another VM is already using
     */
    public record Candidate(VmSpec spec, List<String> diskConflicts) {
        public Candidate {
            diskConflicts = List.copyOf(diskConflicts);
        }
    }

    private FailoverCandidates() {}

    public static List<Candidate> of(ServerName server, Collection<Present> vms) {
        var writersByPath = writersByPath(server, vms);
        return vms.stream()
                .filter(state -> state.spec().placement().allows(server))
                .filter(state -> state.spec().adopted().isPresent() || mayRestartOn(server, state))
                .map(state ->
                        new Candidate(
                                specToCheck(state.vm()),
                                diskConflicts(state.spec(), writersByPath)))
                .toList();
    }

    private static boolean mayRestartOn(ServerName server, Present state) {
        return state.vm().shouldRun()
                && ServerEligibility.hasUpToDateDisks(state.vm(), server)
                && !isOn(server, ReplicaIds.current(state))
                && !(state instanceof VmState.Lockstep
                        && isOn(server, ReplicaIds.secondary(state)));
    }

    /**
     * Omits the base images that an adopted VM no longer needs. Otherwise, a server without a copy
     * of the disks would report them as missing.
     */
    private static VmSpec specToCheck(Vm vm) {
        return vm.spec().adopted().isPresent()
                ? vm.diskHistory().withoutUnneededImages(vm.spec())
                : vm.spec();
    }

    private static boolean isOn(ServerName server, Optional<ReplicaId> replicaId) {
        return replicaId.filter(replica -> replica.server().equals(server)).isPresent();
    }

    /** Maps each disk path that the given server can access to the VM that may be writing to it. */
    private static Map<String, VmName> writersByPath(ServerName server, Collection<Present> vms) {
        var writersByPath = new HashMap<String, VmName>();
        for (var state : vms) {
            var replicaId = ReplicaIds.current(state);
            if (replicaId.isPresent()) {
                writableUserSuppliedDisks(state.spec())
                        .filter(disk -> disk.kind() == DiskKind.SHARED || isOn(server, replicaId))
                        .flatMap(disk -> disk.path().stream())
                        .forEach(path -> writersByPath.putIfAbsent(path, state.name()));
            }
        }
        return writersByPath;
    }

    private static Stream<DiskSpec> writableUserSuppliedDisks(VmSpec spec) {
        return spec.disks().stream()
                .filter(disk -> !disk.kind().isCreatedByBelay() && !disk.readOnly());
    }

    private static List<String> diskConflicts(VmSpec spec, Map<String, VmName> writersByPath) {
        return writableUserSuppliedDisks(spec)
                .flatMap(disk ->
                        disk.path().stream()
                                .filter(path ->
                                        !writersByPath
                                                .getOrDefault(path, spec.name())
                                                .equals(spec.name()))
                                .map(path ->
                                        "VM '%s' is already using the file for disk '%s' (%s)."
                                                .formatted(
                                                        writersByPath.get(path),
                                                        disk.name(),
                                                        path)))
                .toList();
    }
}
