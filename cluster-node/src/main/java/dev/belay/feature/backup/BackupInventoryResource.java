package dev.belay.feature.backup;

import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.model.VmName;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves the catalog of all backups, and the list of VMs without one. */
public record BackupInventoryResource(ApiContext api, BackupCatalog catalog, BackupOwners owners)
        implements Resource {
    /** The backups of one existing or deleted VM, newest first. */
    public record CatalogEntry(
            VmName vm, Optional<Instant> deleted, List<BackupCatalog.BackupView> backups) {}

    public record VmWithoutBackup(VmName vm, boolean hasBackup, boolean scheduled, String reason) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listBackupCatalog", this::listCatalog);
        routes.on("listMissingBackups", this::listMissingBackups);
        routes.on("listLatestBackups", this::listLatestBackups);
    }

    private HttpResponse listLatestBackups(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var times = new TreeMap<String, Instant>();
        for (var spec : Caller.of(request).accessibleVms(api.reader())) {
            owners.lastBackupOf(spec.name()).ifPresent(at -> times.put(spec.name().value(), at));
        }
        return api.respondWith(times);
    }

    private HttpResponse listCatalog(HttpRequest request) {
        var directory =
                QueryParameters.parseAndValidate(request, "target")
                        .text("target")
                        .map(this::directoryOf);
        var caller = Caller.of(request);
        return api.respondWith(
                owners.ownersWithBackups().stream()
                        .filter(owner ->
                                caller.canAccess(owner.vm())
                                        && directory.stream()
                                                .allMatch(owner.targetDirectories()::contains))
                        .sorted(Comparator.comparing(owner -> owner.vm().value()))
                        .map(owner ->
                                new CatalogEntry(
                                        owner.vm(), owner.deletedAt(), backupsIn(owner, directory)))
                        .filter(entry -> !entry.backups().isEmpty())
                        .toList());
    }

    private List<BackupCatalog.BackupView> backupsIn(
            BackupOwner owner, Optional<String> directory) {
        return catalog.list(owner).stream()
                .filter(backup ->
                        !backup.snapshot()
                                && directory.stream()
                                        .allMatch(
                                                String.valueOf(
                                                                Path.of(backup.directory())
                                                                        .getParent())
                                                        ::equals))
                .toList();
    }

    private String directoryOf(String target) {
        return api.state(Singletons.BACKUP_JOBS)
                .findTarget(target)
                .orElseThrow(() ->
                        ProblemException.invalidParameter(
                                "There is no backup target '%s'."
                                        .formatted(QueryParameters.toDisplayText(target)),
                                "List them: belay backup targets"))
                .directory();
    }

    private HttpResponse listMissingBackups(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        return api.respondWith(
                api.reader().vms().stream()
                        .filter(vm -> caller.canAccess(vm.name()))
                        .sorted(Comparator.comparing(vm -> vm.name().value()))
                        .map(this::describe)
                        .filter(vm -> !vm.hasBackup() || !vm.scheduled())
                        .toList());
    }

    private VmWithoutBackup describe(VmState.Present vm) {
        var unsupported = BackupParameters.unsupportedReason(vm.spec());
        boolean isScheduled =
                unsupported.isEmpty()
                        && (api.state(Singletons.BACKUP_PLANS).find(vm.name()).isPresent()
                                || api.state(Singletons.BACKUP_JOBS).jobs().stream()
                                        .anyMatch(job -> job.selects(vm.spec())));
        if (owners.findByName(vm.name()).filter(BackupOwner::hasOnlyDamagedBackups).isPresent()) {
            return new VmWithoutBackup(
                    vm.name(), false, isScheduled, "All its backups are damaged.");
        }
        var reasonIfScheduled =
                vm.vm().diskHistory().hasVmRun()
                        ? "Its first backup has not completed."
                        : "It has never run, so it has no disks yet.";
        return new VmWithoutBackup(
                vm.name(),
                owners.findByName(vm.name())
                        .filter(BackupOwner::hasBackupBesidesSnapshots)
                        .isPresent(),
                isScheduled,
                unsupported.orElse(
                        isScheduled ? reasonIfScheduled : "No job or schedule includes it."));
    }
}
