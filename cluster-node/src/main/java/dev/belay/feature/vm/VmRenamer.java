package dev.belay.feature.vm;

import static java.util.stream.Collectors.toSet;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.UnfinishedRenames;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.vm.lifecycle.VmRename;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.feature.NodeContext;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Responses;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Carries out both halves of a rename, and then updates what refers to the old name. */
public record VmRenamer(VmCreationHandler handler) {
    /** Longer than a request may take, so that the node that began a rename finishes it. */
    private static final Duration TAKEOVER_DELAY = Duration.ofSeconds(30);

    private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);

    /** Returns the Raft leader's task that finishes the renames of a node that has failed. */
    public static PeriodicTask createTask(NodeContext node) {
        return new PeriodicTask(
                "renames",
                "finish interrupted renames",
                POLL_INTERVAL,
                () -> POLL_INTERVAL,
                () -> {
                    if (node.journal().isLeader() && node.reader().isCaughtUp()) {
                        finishOverdue(
                                node.model().renames(),
                                node.reader(),
                                node.entities(),
                                Instant.now());
                    }
                });
    }

    static void finishOverdue(
            UnfinishedRenames renames, ClusterReader reader, EntityRequests entities, Instant now) {
        // In this order, a VM that a listed rename has created itself is not among the names.
        var takenNames = reader.vms().stream().map(Present::name).collect(toSet());
        renames.byOldName()
                .forEach((oldName, renamed) -> {
                    if (renamed.at().plus(TAKEOVER_DELAY).isBefore(now)) {
                        var newName = renamed.spec().name();
                        var name = takenNames.contains(newName) ? oldName : newName;
                        var request =
                                VmRename.creation(
                                        oldName, renamed.spec().withName(name), renamed.disks());
                        var audit =
                                new AuditRecord(
                                        now, "Belay", "", "", WireNames.of(request.getClass()));
                        Await.result(entities.request(name, request, audit));
                    }
                });
    }

    HttpResponse rename(Present state, VmName newName) {
        handler.caller().requireAccess(newName);
        if (handler.fetchConfirmedState(newName) instanceof Present) {
            throw new ProblemException(
                    Problem.Code.NAME_TAKEN,
                    "A VM named '%s' already exists.%s"
                            .formatted(newName, VmResource.NOTHING_CHANGED),
                    "Choose another name.");
        }
        var renamed = VmRename.event(Instant.now(), state.vm(), newName);
        handler.rejectCircularStartOrder(renamed.spec(), List.of());
        var created =
                handler.backupPins()
                        .withPinned(
                                List.of(
                                        state.vm()
                                                .diskHistory()
                                                .withoutUnneededImages(state.spec())),
                                () -> deleteAndCreate(state, renamed));
        var warnings = new ArrayList<>(moveSchedule(state.name(), newName));
        if (state.vm().upToDateServers().size() > 1) {
            warnings.add(
                    "Its next start copies the disks to the second server again. The old copy there then appears as an orphaned disk, which you can remove.");
        }
        state.vm().diskHistory().orphanedDisks().stream()
                .filter(OrphanedDisks::detached)
                .map(detached ->
                        "The detached disk '%s' stays under the old name, as an orphaned disk."
                                .formatted(detached.disks().getFirst().name()))
                .forEach(warnings::add);
        handler.reader().vms().stream()
                .filter(other -> other.vm().requestedSpec().startAfter().contains(state.name()))
                .forEach(other -> warnings.addAll(updateStartOrder(other, state.name(), newName)));
        return Responses.json(
                200, VmView.of(newName, created, handler.reader().view()).withWarnings(warnings));
    }

    private VmState deleteAndCreate(Present state, VmEvent.VmRenamed expected) {
        var oldName = state.name();
        var newName = expected.spec().name();
        handler.sender()
                .send(oldName, new VmInput.Rename(newName, state.spec(), state.vm().epoch()));
        try {
            return handler.sender()
                    .send(newName, VmRename.creation(oldName, expected.spec(), expected.disks()));
        } catch (ProblemException e) {
            if (e.problem().code() == Problem.Code.NAME_TAKEN) {
                throw new ProblemException(
                        Problem.Code.NAME_TAKEN,
                        "Another VM has just taken the name '%s'. VM '%s' reappears under its old name within a minute."
                                .formatted(newName, oldName),
                        "Then choose another name.");
            }
            throw e;
        }
    }

    private List<String> moveSchedule(VmName oldName, VmName newName) {
        var plan = handler.reader().state(Singletons.BACKUP_PLANS).find(oldName);
        if (plan.isEmpty()) {
            return List.of();
        }
        return warningOnFailure(
                "The backup schedule was not moved. Set it again.",
                () -> {
                    plan(
                            new BackupPlanInput.PlanBackups(
                                    newName, Optional.of(plan.get().schedule())));
                    plan(new BackupPlanInput.PlanBackups(oldName, Optional.empty()));
                });
    }

    private void plan(BackupPlanInput input) {
        var reply =
                handler.entities()
                        .request(
                                Singletons.BACKUP_PLANS,
                                input,
                                Optional.of(handler.caller().auditRecord(input)));
        ReplyAwaiter.getOrThrow(
                handler.replyAwaiter().awaitOrThrowNotResponding(reply),
                ReplyAwaiter.asConflict(""));
    }

    private List<String> updateStartOrder(Present other, VmName oldName, VmName newName) {
        var spec = other.vm().requestedSpec();
        var order =
                spec.startAfter().stream()
                        .map(vm -> vm.equals(oldName) ? newName : vm)
                        .distinct()
                        .toList();
        return warningOnFailure(
                "The start order of %s still names '%s'."
                        .formatted(handler.caller().describeVm(other.name()), oldName),
                () -> {
                    handler.caller().requireAccess(other.name());
                    handler.sender()
                            .send(
                                    other.name(),
                                    new VmInput.ChangeOrDefer(spec.withStartAfter(order), spec));
                });
    }

    private static List<String> warningOnFailure(String warning, Runnable step) {
        try {
            step.run();
            return List.of();
        } catch (ProblemException _) {
            return List.of(warning);
        }
    }
}
