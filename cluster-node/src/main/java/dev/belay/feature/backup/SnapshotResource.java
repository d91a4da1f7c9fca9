package dev.belay.feature.backup;

import dev.belay.http.Handlers;
import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Faults;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.job.Progress;
import dev.belay.model.BackupOptions;
import dev.belay.model.VmName;
import dev.belay.server.ServerDesk;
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

/** Takes snapshots, which are named backups, and lists and removes both. */
record SnapshotResource(
        ApiContext api,
        BackupResource backups,
        BackupCatalog catalog,
        BackupOwners owners,
        SnapshotRecorder recorder)
        implements Resource {
    private static final int MAX_SNAPSHOTS = 100;
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,59}");
    private static final Duration REMOVE_TIMEOUT = Duration.ofSeconds(15);

    private static final Duration CATCH_UP = Duration.ofSeconds(3);

    /** A deleted VM that has left backups or snapshots. */
    record DeletedVm(VmName vm, String vmId, Instant deleted, List<String> directories) {}

    @Override
    public void register(RouteTable routes) {
        routes.onNamed("listBackups", this::list);
        routes.onNamed("removeBackup", this::remove);
        routes.onNamed("snapshotVm", this::snapshot);
        routes.on("listDeletedVms", this::listDeleted);
    }

    /** Finds the VM with this name, or the possibly deleted one that {@code vmId} selects. */
    BackupOwner owner(VmName vm, Query query) {
        var id = query.text("vmId");
        if (id.isEmpty()) {
            VmResource.find(api, vm);
            return existing(vm);
        }
        return owners.withId(id.get())
                .filter(owner -> owner.vm().equals(vm))
                .orElseThrow(() ->
                        new ProblemException(
                                Problem.Code.VM_NOT_FOUND,
                                "No VM named '%s' has had the ID '%s'."
                                        .formatted(vm, Query.shown(id.get())),
                                "List deleted VMs: GET /api/v1/backups/deleted"));
    }

    /** This node may not yet have read of a VM that was just created. */
    private BackupOwner existing(VmName vm) {
        if (!Handlers.until(
                CATCH_UP,
                () -> owners.of(vm).filter(owner -> owner.deleted().isEmpty()).isPresent())) {
            throw new ProblemException(Faults.notAnswering(new TimeoutException()));
        }
        return owners.of(vm).orElseThrow();
    }

    private HttpResponse list(String name, HttpRequest request) {
        var query = Query.of(request, "vmId", "all");
        // Scripts may wait for a snapshot to appear, so unusable ones are listed only on request.
        boolean all = query.flag("all", false);
        var found = catalog.of(owner(VmResource.name(name), query));
        return api.show(
                found.stream()
                        .filter(backup -> all || backup.state() == BackupCatalog.State.SAVED)
                        .toList());
    }

    private HttpResponse listDeleted(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        return api.show(
                owners.all().stream()
                        .filter(owner ->
                                owner.deleted().isPresent() && caller.mayAskFor(owner.vm()))
                        .map(owner ->
                                new DeletedVm(
                                        owner.vm(),
                                        owner.id(),
                                        owner.deleted().orElseThrow(),
                                        owner.targets()))
                        .sorted(Comparator.comparing(DeletedVm::deleted).reversed())
                        .toList());
    }

    private HttpResponse snapshot(String name, HttpRequest request) {
        var query = Query.of(request, "as");
        var label = required(query, "as");
        var vm = VmResource.name(name);
        var owner = owner(vm, query);
        var lines = take(owner, label);
        return api.tasks()
                .answer(request, "Snapshot %s of %s".formatted(label, vm), Optional.of(vm), lines);
    }

    Source<Progress, ?> take(BackupOwner owner, String label) {
        var vm = owner.vm();
        if (!NAME.matcher(label).matches()) {
            throw new ProblemException(
                    Problem.Code.INVALID_PARAMETER,
                    "Invalid snapshot name '%s'. Nothing was changed."
                            .formatted(Query.shown(label)),
                    "Use 1 to 60 letters, digits, '.', '_' or '-', starting with a letter or digit.");
        }
        api.reader()
                .versionRefusal(BackupCatalog.SINCE)
                .ifPresent(why -> {
                    throw conflict(Carrier.sentence(why), "Finish the update first.");
                });
        var to =
                api.state(Singletons.BACKUPS)
                        .of(vm)
                        .map(plan -> plan.daily().folder())
                        .orElse(BackupOrder.LOCAL_SNAPSHOTS);
        var listed = catalog.of(owner);
        var all =
                listed.stream()
                        .filter(backup -> backup.state() != BackupCatalog.State.FAILED)
                        .toList();
        var hint = "belay vm snapshots %s --remove <name>".formatted(vm);
        if (all.stream().anyMatch(backup -> backup.name().equals(label))) {
            throw conflict(
                    "VM '%s' already has a snapshot '%s'.".formatted(vm, label),
                    "Choose another name, or remove it: " + hint);
        }
        if (all.stream().filter(BackupCatalog.BackupView::snapshot).count() >= MAX_SNAPSHOTS) {
            throw conflict(
                    "A VM can have at most %d snapshots.".formatted(MAX_SNAPSHOTS),
                    "Remove one: " + hint);
        }
        return recorder.take(
                owner, label, () -> backups.start(vm, to, 0, BackupOptions.ofSnapshot(label)));
    }

    private HttpResponse remove(String name, HttpRequest request) {
        var query = Query.of(request, "vmId");
        var owner = owner(VmResource.name(name), query);
        var backup = catalog.find(owner, RouteTable.lastSegment(request));
        return remove(owner, backup, Caller.of(request));
    }

    private HttpResponse remove(BackupOwner owner, BackupCatalog.BackupView backup, Caller caller) {
        if (!backup.snapshot()) {
            BackupResource.mustBeForAllVms(caller);
        }
        if (!api.reader().isCurrent()
                || BackupOrders.needed(api.reader()).contains(backup.folder())) {
            throw conflict(
                    "A VM may still have to start from '%s'.".formatted(backup.name()),
                    "Start the reverted or cloned VM once, and try again.");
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
        if (!recorder.remove(owner, backup.name(), backup.folder(), caller)) {
            throw cannotRemove(
                    backup,
                    "Its files are gone, but the cluster did not confirm the removal",
                    "Try again.");
        }
        return Answers.json(200, backup);
    }

    private void deleteFiles(BackupCatalog.BackupView backup) {
        var answer =
                Handlers.await(
                        api.servers()
                                .<ServerDesk.DiskRemoved>ask(
                                        backup.servers().getFirst(),
                                        replyTo ->
                                                new ServerDesk.RemoveBackup(
                                                        backup.folder(), replyTo),
                                        REMOVE_TIMEOUT));
        if (answer.refusal().isPresent()) {
            throw cannotRemove(
                    backup,
                    answer.refusal().get(),
                    "Try again when no restore is using it and its storage is writable.");
        }
    }

    private static ProblemException cannotRemove(
            BackupCatalog.BackupView backup, String cause, String remedy) {
        return new ProblemException(
                Problem.Code.CONFLICT,
                "Cannot remove '%s': %s".formatted(backup.name(), Carrier.sentence(cause)),
                remedy);
    }

    static String required(Query query, String name) {
        return query.text(name)
                .orElseThrow(() ->
                        new ProblemException(
                                Problem.Code.INVALID_PARAMETER,
                                "The query parameter '%s' is missing. Nothing was changed."
                                        .formatted(name),
                                "For example: ?%s=before-update".formatted(name)));
    }

    static ProblemException conflict(String cause, String remedy) {
        return new ProblemException(Problem.Code.CONFLICT, cause + VmResource.UNCHANGED, remedy);
    }
}
