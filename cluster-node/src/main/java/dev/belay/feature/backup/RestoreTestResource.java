package dev.belay.feature.backup;

import dev.belay.cluster.version.ClusterFeature;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /vms/{name}/restore-tests}. */
record RestoreTestResource(ApiContext api, SnapshotResource snapshots) implements Resource {
    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("listRestoreTests", this::list);
        routes.onWithPathParameter("testRestore", this::test);
    }

    private HttpResponse list(String name, HttpRequest request) {
        var owner =
                snapshots.findOwner(
                        VmResource.parseName(name), QueryParameters.parseAndValidate(request));
        return api.respondWith(snapshots.owners().restoreTestsOf(owner.vm()).all().reversed());
    }

    private HttpResponse test(String name, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "from");
        var vm = VmResource.parseName(name);
        var owner = snapshots.findOwner(vm, query);
        requireIsolatedBoots(api);
        var backups = snapshots.catalog().list(owner);
        var newest = backups.stream().filter(backup -> !backup.snapshot()).findFirst();
        var backup =
                query.text("from")
                        .map(text -> BackupCatalog.requireSingleMatch(vm, backups, text))
                        .or(() -> newest)
                        .orElseThrow(() ->
                                SnapshotResource.conflict(
                                        "VM '%s' has no backup on a server that is up."
                                                .formatted(vm),
                                        "Back it up, or name a snapshot: belay vm backups " + vm));
        var progress =
                new RestoreTester(api.reader(), api.entities(), api.servers())
                        .start(
                                owner,
                                VmResource.requireVm(api, vm).spec(),
                                backup,
                                backups.stream()
                                        .filter(other -> other.series().equals(backup.series()))
                                        .findFirst()
                                        .equals(Optional.of(backup)));
        return api.tasks()
                .trackAndRespond(
                        request, "Restore test of " + backup.name(), Optional.of(vm), progress);
    }

    static void requireIsolatedBoots(ApiContext api) {
        if (!api.reader().supports(ClusterFeature.ISOLATED_BOOTS)) {
            throw SnapshotResource.conflict(
                    "This needs the cluster's update to be final.", "See: belay update --help");
        }
    }
}
