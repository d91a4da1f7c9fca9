package dev.belay.feature.backup;

import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.job.ProgressLine;
import dev.belay.model.BackupOptions;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Serves the routes for taking, listing and removing snapshots. A snapshot is a backup with a
 * user-chosen name. The routes for listing and removing also cover ordinary backups.
 */
record SnapshotResource(
        ApiContext api,
        BackupResource backupResource,
        BackupCatalog catalog,
        BackupOwners owners,
        SnapshotRecorder recorder)
        implements Resource {
    private static final int MAX_SNAPSHOTS = 100;
    private static final Pattern NAME_PATTERN = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,59}");
    private static final Duration REMOVE_TIMEOUT = Duration.ofSeconds(15);

    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(3);

    /** A deleted VM whose backups or snapshots still exist. */
    record DeletedVm(
            VmName vm,
            String vmId,
            @WireName("deleted") Instant deletedAt,
            List<String> directories) {}

    /** The VM to which a backup belongs, under its latest name. */
    record OwnerView(VmName vm, String vmId, Optional<Instant> deleted) {}

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("listBackups", this::listBackups);
        routes.onWithPathParameter("removeBackup", this::remove);
        routes.onWithPathParameter("snapshotVm", this::takeSnapshot);
        routes.on("listDeletedVms", this::listDeletedVms);
        routes.on("findBackupOwner", this::findBackupOwner);
    }

    /**
     * Finds the VM whose backups are requested: the existing VM with this name, unless the {@code
     * vmId} parameter selects a deleted VM.
     */
    BackupOwner findOwner(VmName vm, QueryParameters query) {
        var id = query.text("vmId");
        if (id.isEmpty()) {
            VmResource.requireVm(api, vm);
            return awaitOwner(vm);
        }
        return owners.findById(id.get())
                .filter(owner -> owner.vm().equals(vm))
                .orElseThrow(() ->
                        new ProblemException(
                                Problem.Code.VM_NOT_FOUND,
                                "No VM named '%s' has had the ID '%s'."
                                        .formatted(vm, QueryParameters.toDisplayText(id.get())),
                                "List deleted VMs: GET /api/v1/backups/deleted"));
    }

    /** Blocks until the VM appears in this node's view, which may lag behind a recent creation. */
    private BackupOwner awaitOwner(VmName vm) {
        if (!HandlerGroup.pollUntil(
                CATCH_UP_TIMEOUT,
                () ->
                        owners.findByName(vm)
                                .filter(owner -> owner.deletedAt().isEmpty())
                                .isPresent())) {
            throw new ProblemException(ExceptionMapper.notResponding(new TimeoutException()));
        }
        return owners.findByName(vm).orElseThrow();
    }

    private HttpResponse listBackups(String vmName, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "vmId", "all");
        // Unusable snapshots are listed only on request, because a script may treat any listed
        // snapshot as ready.
        boolean includeUnusable = query.flag("all", false);
        var backups = catalog.list(findOwner(VmResource.parseName(vmName), query));
        return api.respondWith(
                backups.stream()
                        .filter(backup ->
                                includeUnusable || backup.state() == BackupCatalog.State.SAVED)
                        .toList());
    }

    private HttpResponse findBackupOwner(HttpRequest request) {
        var id = requiredParameter(QueryParameters.parseAndValidate(request, "vmId"), "vmId");
        return api.respondWith(
                owners.findById(id)
                        .filter(owner -> Caller.of(request).canAccess(owner.vm()))
                        .map(owner -> new OwnerView(owner.vm(), owner.id(), owner.deletedAt()))
                        .orElseThrow(() ->
                                new ProblemException(
                                        Problem.Code.VM_NOT_FOUND,
                                        "No VM has had the ID '%s'."
                                                .formatted(QueryParameters.toDisplayText(id)),
                                        "The backup may be from another cluster.")));
    }

    private HttpResponse listDeletedVms(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        return api.respondWith(
                owners.ownersWithBackups().stream()
                        .filter(owner ->
                                owner.deletedAt().isPresent() && caller.canAccess(owner.vm()))
                        .map(owner ->
                                new DeletedVm(
                                        owner.vm(),
                                        owner.id(),
                                        owner.deletedAt().orElseThrow(),
                                        owner.targetDirectories()))
                        .sorted(Comparator.comparing(DeletedVm::deletedAt).reversed())
                        .toList());
    }

    private HttpResponse takeSnapshot(String vmName, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "as");
        var snapshotName = requiredParameter(query, "as");
        var vm = VmResource.parseName(vmName);
        var owner = findOwner(vm, query);
        var progress = startSnapshot(owner, snapshotName);
        return api.tasks()
                .trackAndRespond(
                        request,
                        "Snapshot %s of %s".formatted(snapshotName, vm),
                        Optional.of(vm),
                        progress);
    }

    Source<ProgressLine, ?> startSnapshot(BackupOwner owner, String snapshotName) {
        var vm = owner.vm();
        if (!NAME_PATTERN.matcher(snapshotName).matches()) {
            throw ProblemException.invalidParameter(
                    "Invalid snapshot name '%s'. Nothing was changed."
                            .formatted(QueryParameters.toDisplayText(snapshotName)),
                    "Use 1 to 60 letters, digits, '.', '_' or '-', starting with a letter or digit.");
        }
        var targetDirectory =
                api.state(Singletons.BACKUP_PLANS)
                        .find(vm)
                        .map(plan -> plan.schedule().directory())
                        .orElse(BackupParameters.DEFAULT_SNAPSHOT_DIRECTORY);
        var backups = catalog.list(owner);
        var nonFailedBackups =
                backups.stream()
                        .filter(backup -> backup.state() != BackupCatalog.State.FAILED)
                        .toList();
        var removeCommand = "belay vm snapshots %s --remove <name>".formatted(vm);
        if (nonFailedBackups.stream().anyMatch(backup -> backup.name().equals(snapshotName))) {
            throw conflict(
                    "VM '%s' already has a snapshot '%s'.".formatted(vm, snapshotName),
                    "Choose another name, or remove it: " + removeCommand);
        }
        if (nonFailedBackups.stream().filter(BackupCatalog.BackupView::snapshot).count()
                >= MAX_SNAPSHOTS) {
            throw conflict(
                    "A VM can have at most %d snapshots.".formatted(MAX_SNAPSHOTS),
                    "Remove one: " + removeCommand);
        }
        return recorder.takeSnapshot(
                owner,
                snapshotName,
                () ->
                        backupResource.start(
                                vm, targetDirectory, 0, BackupOptions.ofSnapshot(snapshotName)));
    }

    private HttpResponse remove(String vmName, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "vmId");
        var owner = findOwner(VmResource.parseName(vmName), query);
        var backup = catalog.find(owner, RouteTable.lastSegment(request));
        return remove(owner, backup, Caller.of(request));
    }

    private HttpResponse remove(BackupOwner owner, BackupCatalog.BackupView backup, Caller caller) {
        if (!backup.snapshot()) {
            BackupResource.requireAccessToAllVms(caller);
        }
        if (!api.reader().isCaughtUp()) {
            throw conflict(
                    "This node is still catching up on the cluster log.", "Try again in a moment.");
        }
        for (var state : api.reader().vms()) {
            if (BackupParametersFactory.directoriesInUse(state)
                    .anyMatch(backup.directory()::equals)) {
                throw conflict(
                        "VM '%s' may still have to start from '%s'."
                                .formatted(state.name(), backup.name()),
                        "Start that VM once or delete it, and try again.");
            }
        }
        switch (backup.state()) {
            case SAVED -> deleteFiles(backup);
            case FAILED, MISSING -> {}
            case SAVING ->
                    throw cannotRemove(
                            backup,
                            backup.problem().orElseThrow(),
                            "Wait for its task, or cancel it: belay tasks");
            case UNAVAILABLE ->
                    throw cannotRemove(
                            backup,
                            backup.problem().orElseThrow(),
                            "Bring that server back, or remove it from the cluster.");
        }
        if (!recorder.recordRemoval(owner, backup.name(), backup.directory(), caller)) {
            throw cannotRemove(
                    backup,
                    "Its files are gone, but the cluster did not confirm the removal",
                    "Try again.");
        }
        if (!owner.damage().isEmpty()) {
            // Otherwise the removed backup would count as damaged until the next scan.
            var _ = catalog.queryServers(owner);
        }
        return Responses.json(200, backup);
    }

    private void deleteFiles(BackupCatalog.BackupView backup) {
        var reply =
                HandlerGroup.await(
                        api.servers()
                                .<ServerQueryHandler.RemovalResult>ask(
                                        backup.servers().getFirst(),
                                        replyTo ->
                                                new ServerQueryHandler.RemoveBackup(
                                                        backup.directory(), replyTo),
                                        REMOVE_TIMEOUT));
        if (reply.refusal().isPresent()) {
            throw cannotRemove(
                    backup,
                    reply.refusal().get(),
                    "Try again when no restore is using it and its storage is writable.");
        }
    }

    private static ProblemException cannotRemove(
            BackupCatalog.BackupView backup, String cause, String remedy) {
        return ProblemException.conflict(
                "Cannot remove '%s': %s".formatted(backup.name(), ReplyAwaiter.asSentence(cause)),
                remedy);
    }

    static String requiredParameter(QueryParameters query, String name) {
        return query.text(name)
                .orElseThrow(() ->
                        ProblemException.invalidParameter(
                                "The query parameter '%s' is missing. Nothing was changed."
                                        .formatted(name),
                                "For example: ?%s=before-update".formatted(name)));
    }

    static ProblemException conflict(String cause, String remedy) {
        return ProblemException.conflict(cause + VmResource.NOTHING_CHANGED, remedy);
    }
}
