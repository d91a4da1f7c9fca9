package dev.belay.feature.backup;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.ServerFiles;
import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.BackupOwner;
import dev.belay.decision.backup.CompleteDiskCopies;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.vm.lifecycle.PendingChanges;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.BackupPins;
import dev.belay.feature.vm.ServerJobs;
import dev.belay.feature.vm.SharedDiskRestore;
import dev.belay.feature.vm.StorageChoice;
import dev.belay.feature.vm.VmResource;
import dev.belay.feature.vm.VmRestorer;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.http.TaskRegistry;
import dev.belay.job.ProgressLine;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.ServerQueryHandler;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;
import tools.jackson.databind.node.ObjectNode;

/**
 * Reverts, clones and restores VMs from their snapshots and backups. A {@link BackupOwner} is the
 * VM that a snapshot or backup was taken of. That VM may have been deleted since.
 */
record RestoreResource(ApiContext api, SnapshotResource snapshotResource, BackupHistory history)
        implements Resource {
    /** The action to run on a backup once a server has verified it. */
    private interface RestoreAction {
        Source<ProgressLine, ?> run(
                ServerName server, ObjectNode specification, long restoredBytes);
    }

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("revertVm", this::revert);
        routes.onWithPathParameter("undoRevert", this::undoRevert);
        routes.onWithPathParameter("cloneVm", this::cloneVm);
        routes.onWithPathParameter("restoreVm", this::restore);
    }

    private HttpResponse revert(String name, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "to", StorageChoice.PARAMETER);
        var backupName = SnapshotResource.requiredParameter(query, "to");
        var vm = VmResource.parseName(name);
        var owner = snapshotResource.findOwner(vm, query);
        requireNoPendingChange(VmResource.requireVm(api, vm));
        return respondWithTask(
                request,
                "Revert %s to %s".formatted(vm, displayName(owner, backupName)),
                vm,
                verifyAndApply(
                        owner,
                        backupName,
                        revertAction(owner, storageChoice(query, request), request)));
    }

    private RestoreAction revertAction(
            BackupOwner owner, StorageChoice storage, HttpRequest request) {
        var vm = owner.vm();
        return (server, spec, restoredBytes) -> {
            // The backup may have one of the VM's former names.
            spec.put("name", vm.value());
            var sharedDisks = new SharedDiskRestore(api, spec, storage, vm.value());
            VmRestorer.requireUnchangedPathsIfAdopted(requireSameVm(owner).spec(), sharedDisks);
            // The servers check the space for any disks that stay mirrored.
            long mirroredBytes = sharedDisks.isNeeded() ? 0 : restoredBytes;
            return sharedDisks.runBetweenDiskJobs(
                    server,
                    vm,
                    () ->
                            successResult(
                                    vm,
                                    restorer(request)
                                            .revert(requireSameVm(owner), spec, mirroredBytes)));
        };
    }

    private VmState.Present requireSameVm(BackupOwner owner) {
        var vm = owner.vm();
        var vmState = VmResource.requireVm(api, vm);
        requireNoPendingChange(vmState);
        if (!history.owners().findByName(vm).orElseThrow().vmIds().equals(owner.vmIds())) {
            throw SnapshotResource.conflict(
                    "VM '%s' was replaced while its backup was being verified.".formatted(vm),
                    "List its snapshots: belay vm snapshots " + vm);
        }
        return vmState;
    }

    /** Other storage may belong to other users. */
    private static StorageChoice storageChoice(QueryParameters query, HttpRequest request) {
        var choice = StorageChoice.of(query);
        if (!choice.equals(StorageChoice.DEFAULT)) {
            BackupResource.requireAccessToAllVms(Caller.of(request));
        }
        return choice;
    }

    private HttpResponse undoRevert(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var vm = VmResource.parseName(name);
        var vmState = VmResource.requireVm(api, vm);
        var view = restorer(request).undoRevert(vmState.vm(), history.vmBeforeRevert(vm));
        return Responses.json(202, view);
    }

    private HttpResponse cloneVm(String name, HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(request, "as", "from", StorageChoice.PARAMETER);
        var vm = VmResource.parseName(name);
        var cloneName = requireUnusedName(SnapshotResource.requiredParameter(query, "as"), request);
        var storage = storageChoice(query, request);
        var backupName = query.text("from");
        var owner = snapshotResource.findOwner(vm, query);
        var action = vmCreationAction(owner, cloneName, storage, request);
        return respondWithTask(
                request,
                "Clone %s as %s".formatted(vm, cloneName),
                vm,
                backupName.isPresent()
                        ? verifyAndApply(owner, backupName.get(), action)
                        : checkStorageFirst(
                                vm,
                                cloneName,
                                storage,
                                () -> snapshotAndApply(owner, cloneName, action)));
    }

    /** Refuses unusable storage before a snapshot is taken for it. */
    private Source<ProgressLine, ?> checkStorageFirst(
            VmName vm,
            VmName cloneName,
            StorageChoice storage,
            Supplier<Source<ProgressLine, ?>> next) {
        var state = VmResource.requireVm(api, vm);
        var spec =
                BackupParametersFactory.specForRestore(state.spec(), "")
                        .put("name", cloneName.value());
        var restore = new SharedDiskRestore(api, spec, storage, vm.value());
        var copies = CompleteDiskCopies.of(state, api.reader().view());
        return copies.isEmpty() ? next.get() : restore.check(copies.getFirst().server(), next);
    }

    private Source<ProgressLine, ?> snapshotAndApply(
            BackupOwner owner, VmName cloneName, RestoreAction action) {
        var progress =
                snapshotResource.startSnapshot(
                        owner, "clone-%s-%d".formatted(cloneName, Instant.now().getEpochSecond()));
        return TaskRegistry.chain(
                progress,
                finalLine ->
                        verifyAndApply(
                                new ServerName(finalLine.server()),
                                finalLine.backupDirectory(),
                                action));
    }

    private HttpResponse restore(String name, HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(
                        request, "vmId", "from", "as", StorageChoice.PARAMETER);
        var vm = VmResource.parseName(name);
        var backupName = SnapshotResource.requiredParameter(query, "from");
        var restoredName = requireUnusedName(query.text("as").orElse(name), request);
        var storage = storageChoice(query, request);
        var owner = snapshotResource.findOwner(vm, query);
        var action = vmCreationAction(owner, restoredName, storage, request);
        return respondWithTask(
                request,
                "Restore " + restoredName,
                restoredName,
                verifyAndApply(owner, backupName, action));
    }

    private VmName requireUnusedName(String text, HttpRequest request) {
        var name = VmResource.parseName(text);
        BackupResource.requireAccessToAllVms(Caller.of(request));
        if (api.reader().vms().stream().anyMatch(existing -> existing.name().equals(name))) {
            throw new ProblemException(
                    Problem.Code.NAME_TAKEN,
                    "A VM named '%s' already exists. Nothing was changed.".formatted(name),
                    "Choose another name.");
        }
        return name;
    }

    private RestoreAction vmCreationAction(
            BackupOwner owner, VmName name, StorageChoice storage, HttpRequest request) {
        var original = owner.vm();
        var bootFiles =
                owner.spec().kernelBoot().stream()
                        .flatMap(boot -> Stream.of(boot.kernel(), boot.initrd()));
        var knownFiles = Stream.concat(owner.spec().files(), bootFiles).toList();
        return (server, spec, _) -> {
            var filesWarning = new ServerFiles(spec, knownFiles::contains).warning();
            // The backup may have one of the VM's former names.
            if (!name.equals(original) || !name.value().equals(spec.path("name").asString(""))) {
                BackupDirectory.renameVmInSpec(spec, name.value(), name.equals(original));
            }
            return new SharedDiskRestore(api, spec, storage, original.value())
                    .run(
                            server,
                            () ->
                                    successResult(
                                            name,
                                            Stream.of(restorer(request).create(spec), filesWarning)
                                                    .flatMap(Optional::stream)
                                                    .reduce((first, second) ->
                                                            first + " " + second)));
        };
    }

    private Source<ProgressLine, ?> verifyAndApply(
            BackupOwner owner, String backupName, RestoreAction action) {
        var backup = snapshotResource.catalog().find(owner, backupName);
        requireUsable(owner, backup);
        return verifyAndApply(backup.servers().getFirst(), backup.directory(), action);
    }

    static void requireUsable(BackupOwner owner, BackupCatalog.BackupView backup) {
        if (backup.problem().isPresent()) {
            throw SnapshotResource.conflict(
                    "'%s' %s: %s"
                            .formatted(
                                    backup.name(),
                                    backup.servers().isEmpty() ? "cannot be used" : "is damaged",
                                    ReplyAwaiter.asSentence(backup.problem().get())),
                    "Choose another one: belay vm backups " + owner.vm());
        }
    }

    private Source<ProgressLine, ?> verifyAndApply(
            ServerName server, String directory, RestoreAction action) {
        return new BackupPins(api)
                .pinWhileStreaming(
                        directory,
                        () ->
                                TaskRegistry.chain(
                                        startVerification(server, directory),
                                        finalLine ->
                                                applyToVerifiedBackup(action, server, finalLine)));
    }

    private Source<ProgressLine, ?> startVerification(ServerName server, String directory) {
        return new ServerJobs(api.servers())
                .start(server, replyTo -> new ServerQueryHandler.VerifyBackup(directory, replyTo));
    }

    private static Source<ProgressLine, ?> applyToVerifiedBackup(
            RestoreAction action, ServerName server, ProgressLine finalLine) {
        var fields = finalLine.result();
        return action.run(
                server,
                fields.withObjectProperty("specification"),
                fields.path("restoredBytes").asLong(0));
    }

    private VmRestorer restorer(HttpRequest request) {
        return new VmRestorer(api, Caller.of(request));
    }

    private HttpResponse respondWithTask(
            HttpRequest request, String title, VmName vm, Source<ProgressLine, ?> progress) {
        return api.tasks().trackAndRespond(request, title, Optional.of(vm), progress);
    }

    private static Source<ProgressLine, ?> successResult(VmName vm, Optional<String> warning) {
        return Source.single(
                ProgressLine.succeeded(Map.of("name", vm.value())).withWarning(warning));
    }

    private static void requireNoPendingChange(VmState.Present state) {
        PendingChanges.conflictReason(state.vm())
                .ifPresent(reason -> {
                    throw SnapshotResource.conflict(
                            reason + ".",
                            "To discard them: belay vm change %s --discard-pending"
                                    .formatted(state.name()));
                });
    }

    /** The web console names a snapshot or backup by its directory. */
    private static String displayName(BackupOwner owner, String reference) {
        return owner.snapshots().stream()
                .filter(snapshot -> snapshot.directory().equals(reference))
                .map(SnapshotRecord::name)
                .findFirst()
                .orElse(
                        QueryParameters.toDisplayText(
                                reference.substring(reference.lastIndexOf('/') + 1)));
    }
}
