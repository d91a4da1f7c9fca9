package dev.belay.feature.vm;

import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.EligibilityReport;
import dev.belay.server.ServerQueryHandler;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Asks the servers whether a VM's disks can be resized, or reverted to a snapshot or backup. This
 * is checked in advance because neither operation can be canceled once it is committed.
 */
record DiskPreflight(VmCreationHandler creationHandler) {
    /**
     * Returns the storage status of each server that responds, or throws if a backup, snapshot or
     * resize may be running. A resize or revert would abort a running backup. A running backup
     * might also prune data that a revert needs.
     */
    Map<ServerName, ServerQueryHandler.StorageStatusResponse> requireNoDiskJob(VmName vm) {
        // Require a reply from each server with up-to-date disks, because backups run there.
        // Exclude unreachable servers, so that a failed server cannot block a revert.
        var requiredServers =
                creationHandler.reader().vms().stream()
                        .map(VmState.Present::vm)
                        .filter(existingVm -> existingVm.spec().name().equals(vm))
                        .flatMap(existingVm -> existingVm.upToDateServers().stream())
                        .filter(
                                creationHandler.queries().serverQueries().reachableServers()
                                        ::contains)
                        .toList();
        var statuses = creationHandler.queries().storageStatus(vm);
        for (var server : requiredServers) {
            if (!statuses.containsKey(server)) {
                throw conflict(
                        "Server %s is not responding, and may be backing up '%s'"
                                .formatted(server, vm),
                        "Try again in a moment.");
            }
        }
        if (statuses.values().stream()
                .anyMatch(ServerQueryHandler.StorageStatusResponse::hasRunningDiskJob)) {
            throw conflict(
                    "A backup, snapshot or resize of '%s' is in progress".formatted(vm),
                    "Try again when it has finished: belay tasks");
        }
        return statuses;
    }

    /** Checks that each server with an up-to-date copy can hold the larger disks. */
    void checkResize(Vm vm, VmSpec resizedSpec) {
        var pendingReports =
                HandlerGroup.supplyAsync(
                        () -> creationHandler.queries().checkEligibility(resizedSpec));
        requireNoDiskJob(resizedSpec.name());
        var reports = HandlerGroup.await(pendingReports);
        for (var server : vm.upToDateServers()) {
            var problems =
                    Optional.ofNullable(reports.get(server))
                            .map(EligibilityReport::problems)
                            .orElse(List.of("It is not responding"));
            if (!problems.isEmpty()) {
                throw conflict(
                        "Cannot resize the disks on %s. %s"
                                .formatted(server, String.join(" ", problems)),
                        "Fix that, or choose a smaller size.");
            }
        }
    }

    /** Checks that the new disks fit on each responding server with an up-to-date copy. */
    void checkAddition(Vm vm, VmSpec spec) {
        creationHandler
                .queries()
                .checkEligibility(spec)
                .forEach((server, report) -> {
                    if (vm.upToDateServers().contains(server)
                            && !report.equals(VmQueries.NO_RESPONSE)
                            && !report.problems().isEmpty()) {
                        throw conflict(
                                "Cannot add the disk on %s. %s"
                                        .formatted(server, String.join(" ", report.problems())),
                                "Fix that, or choose a smaller size.");
                    }
                });
    }

    /**
     * Checks that the restored disks fit alongside the old disks, and that some server can start
     * the reverted VM.
     */
    void checkRevert(VmState.Present state, VmSpec revertedSpec, long restoredBytes) {
        if (state.spec().isPinnedByLocalDisk()) {
            throw conflict(
                    "VM '%s' has a local disk, which cannot be reverted".formatted(state.name()),
                    "Detach it first.");
        }
        var pendingReports =
                HandlerGroup.supplyAsync(
                        () -> creationHandler.queries().checkEligibility(revertedSpec));
        var statuses = requireNoDiskJob(revertedSpec.name());
        var reports = HandlerGroup.await(pendingReports);
        statuses.forEach((server, status) -> {
            if (state.vm().upToDateServers().contains(server)
                    && status.freeBytes()
                            .filter(freeBytes -> freeBytes < restoredBytes)
                            .isPresent()) {
                throw conflict(
                        "The restored disks need %d MiB on %s, which does not have enough free space"
                                .formatted(restoredBytes >> 20, server),
                        "Free up space; belay vm disks lists orphaned disks.");
            }
        });
        requireServerForRestart(state, reports);
    }

    void requireServerForRestart(
            VmState.Present state, Map<ServerName, EligibilityReport> reports) {
        var obstacles = new TreeSet<String>();
        for (var server : creationHandler.reader().view().servers()) {
            var obstacle =
                    Optional.ofNullable(reports.get(server.name()))
                            .map(report -> report.problems().stream().findFirst())
                            .orElse(Optional.of("not responding"))
                            .or(() -> ServerEligibility.restartObstacle(state, server));
            if (obstacle.isEmpty()) {
                return;
            }
            obstacles.add(server.name() + ": " + ReplyAwaiter.asSentence(obstacle.get()));
        }
        throw conflict(
                "The reverted VM could not start. " + String.join(" ", obstacles),
                "Fix that on a server that has the snapshot or backup.");
    }

    private static ProblemException conflict(String cause, String remedy) {
        return ProblemException.conflict(
                ReplyAwaiter.asSentence(cause) + VmResource.NOTHING_CHANGED, remedy);
    }
}
