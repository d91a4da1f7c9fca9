package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.Fitness;
import dev.belay.server.ServerDesk;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;

/** Checks a resize or revert with the servers first, since neither can be taken back. */
record DiskPreflight(VmCreation creation) {
    private static final int SINCE = 3;

    /** Fails while a backup runs: it would be aborted, or might prune what the request needs. */
    Map<ServerName, ServerDesk.StorageTold> idle(VmName vm) {
        creation.reader()
                .versionRefusal(SINCE)
                .ifPresent(why -> {
                    throw conflict(why, "Finish the update first, or stop the VM.");
                });
        // Backups run where the copies are. A server that is down must not block a revert.
        var mustAnswer =
                creation.reader().vms().stream()
                        .map(VmState.Present::vm)
                        .filter(one -> one.spec().name().equals(vm))
                        .flatMap(one -> one.legs().stream())
                        .filter(creation.queries().servers().reachable()::contains)
                        .toList();
        var answers = creation.queries().storage(vm);
        for (var server : mustAnswer) {
            if (!answers.containsKey(server)) {
                throw conflict(
                        "Server %s is not responding, and may be backing up '%s'"
                                .formatted(server, vm),
                        "Try again in a moment.");
            }
        }
        if (answers.values().stream().anyMatch(ServerDesk.StorageTold::isSaving)) {
            throw conflict(
                    "A backup, snapshot or resize of '%s' is in progress".formatted(vm),
                    "Try again when it has finished: belay tasks");
        }
        return answers;
    }

    /** Each server with an up-to-date copy has to be able to hold the larger disks. */
    void growth(Vm vm, VmSpec needed) {
        var checks = Handlers.start(() -> creation.queries().check(needed));
        idle(needed.name());
        var answers = Handlers.await(checks);
        for (var server : vm.legs()) {
            var problems =
                    Optional.ofNullable(answers.get(server))
                            .map(Fitness::problems)
                            .orElse(List.of("It is not responding"));
            if (!problems.isEmpty()) {
                throw conflict(
                        "Cannot resize the disks on %s. %s"
                                .formatted(server, String.join(" ", problems)),
                        "Fix that, or choose a smaller size.");
            }
        }
    }

    /** The restored disks have to fit next to the old ones, and a running VM has to start again. */
    void revert(VmState.Present vm, VmSpec reverted, long restoredBytes) {
        var checks = Handlers.start(() -> creation.queries().check(reverted));
        var storage = idle(reverted.name());
        var answers = Handlers.await(checks);
        storage.forEach((server, told) -> {
            if (vm.vm().legs().contains(server)
                    && told.freeBytes().filter(free -> free < restoredBytes).isPresent()) {
                throw conflict(
                        "The restored disks need %d MiB on %s, which has less free space"
                                .formatted(restoredBytes >> 20, server),
                        "Free up space; belay vm disks lists orphaned disks.");
            }
        });
        var obstacles = new TreeSet<String>();
        for (var server : creation.reader().view().servers()) {
            var why =
                    Optional.ofNullable(answers.get(server.name()))
                            .map(fitness -> fitness.problems().stream().findFirst())
                            .orElse(Optional.of("not responding"))
                            .or(() -> Candidates.whyNoRestart(vm, server));
            if (why.isEmpty()) {
                return;
            }
            obstacles.add(server.name() + ": " + Carrier.sentence(why.get()));
        }
        throw conflict(
                "The reverted VM could not start. " + String.join(" ", obstacles),
                "Fix that on a server that has the snapshot or backup.");
    }

    private static ProblemException conflict(String cause, String remedy) {
        return new ProblemException(
                Problem.Code.CONFLICT, Carrier.sentence(cause) + VmResource.UNCHANGED, remedy);
    }
}
