package dev.belay.feature.backup;

import dev.belay.http.Handlers;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.backup.BackupDirectory;
import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.BackupOwner;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.feature.vm.BackupPins;
import dev.belay.feature.vm.VmResource;
import dev.belay.feature.vm.VmRestorer;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.http.Tasks;
import dev.belay.job.Progress;
import dev.belay.job.ProgressLines;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.ServerDesk;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/** Reverts, clones and restores VMs from their snapshots and backups. */
record RestoreResource(ApiContext api, SnapshotResource snapshots, BackupHistory history)
        implements Resource {
    /** What is done with a backup once a server has verified it. */
    private interface Commit {
        Source<Progress, ?> run(ObjectNode specification, long restoredBytes);
    }

    @Override
    public void register(RouteTable routes) {
        routes.onNamed("revertVm", this::revert);
        routes.onNamed("undoRevert", this::undo);
        routes.onNamed("cloneVm", this::cloneVm);
        routes.onNamed("restoreVm", this::restore);
    }

    private HttpResponse revert(String name, HttpRequest request) {
        var query = Query.of(request, "to");
        var to = SnapshotResource.required(query, "to");
        var vm = VmResource.name(name);
        var owner = snapshots.owner(vm, query);
        return task(
                request,
                "Revert %s to %s".formatted(vm, Query.shown(to)),
                vm,
                use(owner, to, reverting(owner, request)));
    }

    private Commit reverting(BackupOwner owner, HttpRequest request) {
        var vm = owner.vm();
        return (spec, bytes) -> {
            var now = VmResource.find(api, vm);
            if (!history.owners().of(vm).orElseThrow().vmIds().equals(owner.vmIds())) {
                throw SnapshotResource.conflict(
                        "VM '%s' was replaced during the verification.".formatted(vm),
                        "List its snapshots: belay vm snapshots " + vm);
            }
            return done(vm, restorer(request).revert(now, spec, bytes));
        };
    }

    private HttpResponse undo(String name, HttpRequest request) {
        Query.of(request);
        var vm = VmResource.name(name);
        var now = VmResource.find(api, vm);
        var view = restorer(request).undo(now.vm(), history.beforeRevert(vm));
        return Answers.json(202, view);
    }

    private HttpResponse cloneVm(String name, HttpRequest request) {
        var query = Query.of(request, "as", "from");
        var vm = VmResource.name(name);
        var copy = unusedName(SnapshotResource.required(query, "as"), request);
        var create = creating(vm, copy, request);
        var from = query.text("from");
        var owner = snapshots.owner(vm, query);
        return task(
                request,
                "Clone %s as %s".formatted(vm, copy),
                vm,
                from.isPresent()
                        ? use(owner, from.get(), unlessPruning(vm, request, create))
                        : useNewSnapshot(owner, copy, create));
    }

    /** Until the cluster version has pins, a running backup could prune the source. */
    private Commit unlessPruning(VmName vm, HttpRequest request, Commit commit) {
        return api.reader().version() >= BackupLocks.SINCE
                ? commit
                : (spec, bytes) -> {
                    restorer(request).requireIdle(vm);
                    return commit.run(spec, bytes);
                };
    }

    private Source<Progress, ?> useNewSnapshot(BackupOwner owner, VmName copy, Commit commit) {
        var lines =
                snapshots.take(
                        owner, "clone-%s-%d".formatted(copy, Instant.now().getEpochSecond()));
        return Tasks.then(
                lines, saved -> use(new ServerName(saved.server()), saved.folder(), commit));
    }

    private HttpResponse restore(String name, HttpRequest request) {
        var query = Query.of(request, "vmId", "from", "as");
        var vm = VmResource.name(name);
        var from = SnapshotResource.required(query, "from");
        var restored = unusedName(query.text("as").orElse(name), request);
        var create = unlessPruning(vm, request, creating(vm, restored, request));
        return task(
                request,
                "Restore " + restored,
                restored,
                use(snapshots.owner(vm, query), from, create));
    }

    private VmName unusedName(String text, HttpRequest request) {
        var name = VmResource.name(text);
        BackupResource.mustBeForAllVms(Caller.of(request));
        if (api.reader().vms().stream().anyMatch(other -> other.vm().spec().name().equals(name))) {
            throw new ProblemException(
                    Problem.Code.NAME_TAKEN,
                    "A VM named '%s' already exists. Nothing was changed.".formatted(name),
                    "Choose another name.");
        }
        return name;
    }

    private Commit creating(VmName original, VmName name, HttpRequest request) {
        return (spec, _) -> {
            if (!name.equals(original)) {
                BackupDirectory.rename(spec, name.value(), false);
            }
            var warning = restorer(request).create(spec);
            return done(name, warning);
        };
    }

    private Source<Progress, ?> use(BackupOwner owner, String name, Commit commit) {
        var backup = snapshots.catalog().find(owner, name);
        if (backup.problem().isPresent()) {
            throw SnapshotResource.conflict(
                    "'%s' %s: %s"
                            .formatted(
                                    backup.name(),
                                    backup.servers().isEmpty() ? "cannot be used" : "is damaged",
                                    Carrier.sentence(backup.problem().get())),
                    "Choose another one: belay vm backups " + owner.vm());
        }
        return use(backup.servers().getFirst(), backup.folder(), commit);
    }

    private Source<Progress, ?> use(ServerName server, String folder, Commit commit) {
        return new BackupPins(api)
                .during(
                        folder,
                        () -> Tasks.then(verify(server, folder), last -> run(commit, last)));
    }

    private Source<Progress, ?> verify(ServerName server, String folder) {
        var opened =
                Handlers.await(
                        api.servers()
                                .open(
                                        server,
                                        replyTo -> new ServerDesk.VerifyBackup(folder, replyTo)));
        return ProgressLines.decode(
                Carrier.done(opened, Carrier.conflict(VmResource.UNCHANGED, "Try again.")));
    }

    private static Source<Progress, ?> run(Commit commit, Progress verified) {
        var fields = verified.result();
        return commit.run(
                fields.withObjectProperty("specification"), fields.path("restoredBytes").asLong());
    }

    private VmRestorer restorer(HttpRequest request) {
        return new VmRestorer(api, Caller.of(request));
    }

    private HttpResponse task(
            HttpRequest request, String title, VmName vm, Source<Progress, ?> lines) {
        return api.tasks().answer(request, title, Optional.of(vm), lines);
    }

    private static Source<Progress, ?> done(VmName vm, Optional<String> warning) {
        return Source.single(Progress.succeeded(Map.of("name", vm.value())).withWarning(warning));
    }
}
