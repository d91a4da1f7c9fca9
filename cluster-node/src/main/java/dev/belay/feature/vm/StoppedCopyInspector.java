package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.ServerName;
import dev.belay.os.BootClock;
import dev.belay.replica.DiskCopyStatus;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Has the up-to-date copies of a stopped VM judged, because nothing watches them. All methods
 * block.
 */
public record StoppedCopyInspector(
        ClusterReader reader, EntityRequests entities, ServerQueries servers) {
    /** Omits the servers that cannot tell. */
    Map<ServerName, CopyCheck> inspect(Vm vm, Collection<ServerName> responsive) {
        var checks = new HashMap<ServerName, CopyCheck>();
        if (vm.spec().isMirrored()) {
            new VmQueries(reader, servers)
                    .inspectCopies(
                            vm, vm.upToDateServers().stream().filter(responsive::contains).toList())
                    .forEach((server, status) ->
                            checkOf(vm, status).ifPresent(check -> checks.put(server, check)));
        }
        return checks;
    }

    /** Inherited disks reach the VM's own directory only at its next start. */
    private static Optional<CopyCheck> checkOf(Vm vm, DiskCopyStatus status) {
        boolean lacksDisk =
                vm.diskHistory().hasVmRun()
                        && vm.diskHistory().inheritance().isEmpty()
                        && !status.diskNames().containsAll(OutdatedCopies.disksWithData(vm));
        return lacksDisk
                ? Optional.of(
                        new CopyCheck(
                                0,
                                CopyVerdict.DAMAGED,
                                status.problem().orElse("a disk is missing")))
                : status.check();
    }

    /** Also tells the operator about each copy that is not sound. */
    public Map<ServerName, CopyCheck> inspectForBackup(Vm vm) {
        var checks = inspect(vm, servers.reachableServers());
        checks.forEach((server, check) -> {
            if (check.verdict() != CopyVerdict.SOUND
                    && reader.supports(ClusterFeature.COPY_CHECKS)) {
                var description =
                        "A backup found the copy %s: %s. Starting the VM repairs it, if another copy is sound."
                                .formatted(
                                        check.verdict().isLost() ? "damaged" : "suspect",
                                        check.reason());
                var _ =
                        CopyComparer.send(
                                entities,
                                vm.spec().name(),
                                new VmInput.CopyIncident(BootClock.nanos(), server, description));
            }
        });
        return checks;
    }
}
