package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.ReplicaId;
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
    /** Records any damage or its end in the cluster log, and omits the servers that cannot tell. */
    Map<ServerName, CopyCheck> inspect(Vm vm, Collection<ServerName> responsive) {
        var checks = new HashMap<ServerName, CopyCheck>();
        if (vm.spec().isMirrored()) {
            new VmQueries(reader, servers)
                    .inspectCopies(
                            vm, vm.upToDateServers().stream().filter(responsive::contains).toList())
                    .forEach((server, status) ->
                            checkOf(vm, status).ifPresent(check -> checks.put(server, check)));
        }
        checks.forEach((server, check) -> recordIfDamageChanged(vm, server, check));
        return checks;
    }

    /** Reports in the name of the last replica there, so that whatever a real one reports wins. */
    private void recordIfDamageChanged(Vm vm, ServerName server, CopyCheck check) {
        var health = vm.copyHealth();
        var host = reader.view().server(server);
        var recorded = health.checkOn(server).verdict();
        // A disk that was only unmounted is back. A suspicion must stay on record until a sync.
        boolean hasChanged =
                check.verdict().isLost() ? recorded == CopyVerdict.SOUND : recorded.isLost();
        if (hasChanged
                && host.isPresent()
                && !hasStartedSince(vm)
                && reader.supports(ClusterFeature.COPY_CHECKS)) {
            var last = health.copyOn(server);
            var replica =
                    new ReplicaId(
                            vm.spec().name(),
                            last.map(CopyHealth.Copy::epoch).orElse(vm.epoch()),
                            server,
                            host.get().incarnation());
            long sequence = last.map(CopyHealth.Copy::sequence).orElse(0L) + 1;
            var _ =
                    CopyComparer.send(
                            entities,
                            replica.vm(),
                            new VmInput.CopyChecked(replica, sequence, check));
        }
    }

    /** A sync may have begun during the inspection, and its target then looks incomplete. */
    private boolean hasStartedSince(Vm vm) {
        return reader.vms().stream()
                .anyMatch(state ->
                        state.name().equals(vm.spec().name())
                                && state.vm().epoch().isAfter(vm.epoch()));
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

    /** Also tells the operator about each suspect copy. */
    public Map<ServerName, CopyCheck> inspectForBackup(Vm vm) {
        var checks = inspect(vm, servers.reachableServers());
        checks.forEach((server, check) -> {
            if (check.verdict() == CopyVerdict.SUSPECT
                    && reader.supports(ClusterFeature.COPY_CHECKS)) {
                var description =
                        "A backup found the copy suspect: %s. The VM's next start prefers a sound copy."
                                .formatted(check.reason());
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
