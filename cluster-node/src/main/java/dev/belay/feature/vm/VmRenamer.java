package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.vm.lifecycle.VmRename;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.Handovers;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.feature.NodeContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Responses;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Carries out both halves of a rename, and then updates what refers to the old name. */
public record VmRenamer(VmCreationHandler handler) {
    /** Longer than a request may take, so that the node that began a rename finishes it. */
    private static final Duration TAKEOVER_DELAY = Duration.ofSeconds(30);

    private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(2);

    /** Returns the Raft leader's task that finishes the renames of a node that has failed. */
    public static PeriodicTask createTask(NodeContext node) {
        return new PeriodicTask(
                "renames",
                "finish interrupted renames",
                POLL_INTERVAL,
                () -> POLL_INTERVAL,
                () -> {
                    if (node.journal().isLeader() && node.reader().isCaughtUp()) {
                        finishOverdue(node.reader(), node.entities(), Instant.now());
                    }
                });
    }

    static void finishOverdue(ClusterReader reader, EntityRequests entities, Instant now) {
        // In this order, a VM that a listed rename has created itself still has that rename's spec.
        var specs = reader.vms().stream().collect(Collectors.toMap(Present::name, Present::spec));
        reader.unfinishedRenames()
                .forEach((oldName, renamed) -> {
                    if (renamed.at().plus(TAKEOVER_DELAY).isBefore(now)) {
                        var newName = renamed.spec().name();
                        boolean isTaken =
                                !specs.getOrDefault(newName, renamed.spec()).equals(renamed.spec());
                        var name = isTaken ? oldName : newName;
                        var request = VmRename.creation(oldName, name, renamed);
                        var audit =
                                new AuditRecord(
                                        now,
                                        "Belay",
                                        "",
                                        "",
                                        WireNames.of(VmInput.CreateWithDisks.class));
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
        requireNotBeingRenamed(handler.reader(), state.name());
        requireNotBeingRenamed(handler.reader(), newName);
        if (!state.vm().diskHistory().hasVmRun()
                && !state.vm().isStandby()
                && handler.reader().vmBeforeRevert(state.name()).isPresent()) {
            // Its old disks are the only fallback until then (safety rule 29).
            throw ProblemException.conflict(
                    "VM '%s' has not run since its revert, restore or takeover.%s"
                            .formatted(state.name(), VmResource.NOTHING_CHANGED),
                    "Start it once first: belay vm start " + state.name());
        }
        boolean handsOver = handler.reader().supports(ClusterFeature.HANDOVER);
        var renamed = VmRename.event(Instant.now(), state.vm(), newName, handsOver);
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
        if (!handsOver) {
            warnings.add(
                    "The cluster's update has not finished, so backups, snapshots and detached disks stay under the old name, and the next start copies the disks to the second server again.");
        }
        if (state.vm().diskHistory().orphanedDisks().stream()
                .anyMatch(disks -> !disks.detached())) {
            warnings.add(
                    "The disks that a revert or an earlier VM left stay under the old name, so no revert can be undone now. See: belay vm disks "
                            + state.name());
        }
        handler.reader().vms().stream()
                .filter(other -> other.vm().requestedSpec().startAfter().contains(state.name()))
                .forEach(other -> warnings.addAll(updateStartOrder(other, state.name(), newName)));
        return Responses.json(
                200, VmView.of(newName, created, handler.reader().view()).withWarnings(warnings));
    }

    /** A name that a rename still needs must not go to another VM. */
    static void requireNotBeingRenamed(ClusterReader reader, VmName name) {
        // This node may not have read the end of a rename that it has just made.
        BooleanSupplier isFree =
                () ->
                        reader.unfinishedRenames().entrySet().stream()
                                .filter(rename -> rename.getValue().handover().isPresent())
                                .noneMatch(rename ->
                                        rename.getKey().equals(name)
                                                || rename.getValue().spec().name().equals(name));
        if (!HandlerGroup.pollUntil(CATCH_UP_TIMEOUT, isFree)) {
            throw ProblemException.conflict(
                    "The name '%s' belongs to a rename that has not finished.%s"
                            .formatted(name, VmResource.NOTHING_CHANGED),
                    "Try again in a minute.");
        }
    }

    /** Creates a stopped VM with the disks of a deleted VM that had another name. */
    VmState createWithDisksOf(VmName oldName, VmState.Absent state, VmInput.HandOverDisks request) {
        var spec = request.heir();
        var renamed = VmRename.event(Instant.now(), state, request);
        var heir =
                Handovers.takeOver(
                        renamed.handover().orElseThrow(),
                        Vm.create(spec, DesiredState.STOPPED, Epoch.NONE),
                        oldName,
                        renamed.disks());
        DiskChange.rejectionReason(heir, spec)
                .ifPresent(reason -> {
                    throw new ProblemException(
                            VmResource.unsupported(
                                    ReplyAwaiter.asSentence(reason) + VmResource.NOTHING_CHANGED));
                });
        requireNotBeingRenamed(handler.reader(), oldName);
        handler.sender().send(oldName, request);
        return create(oldName, renamed);
    }

    private VmState deleteAndCreate(Present state, VmEvent.VmRenamed expected) {
        handler.sender()
                .send(
                        state.name(),
                        new VmInput.Rename(
                                expected.spec().name(),
                                state.spec(),
                                state.vm().epoch(),
                                expected.handover().isPresent()));
        return create(state.name(), expected);
    }

    private VmState create(VmName oldName, VmEvent.VmRenamed renamed) {
        var newName = renamed.spec().name();
        try {
            return handler.sender().send(newName, VmRename.creation(oldName, newName, renamed));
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
