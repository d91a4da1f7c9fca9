package dev.belay.feature.backup;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.backup.BackupDirectory;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.feature.vm.VmResource;
import dev.belay.feature.vm.VmRestorer;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Json;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.http.Tasks;
import dev.belay.input.Progress;
import dev.belay.model.BackupOptions;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerDesk;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** Takes snapshots, which are named backups, and lists, removes, reverts to and clones both. */
record SnapshotResource(ApiContext api, BackupResource backups, BackupCatalog catalog)
        implements Resource {
    private static final int MAX_SNAPSHOTS = 100;
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,59}");
    private static final Duration REMOVE_TIMEOUT = Duration.ofSeconds(15);

    @Override
    public void register(RouteTable routes) {
        routes.onNamed("listBackups", this::list);
        routes.onNamed("removeBackup", this::remove);
        routes.onNamed("snapshotVm", this::snapshot);
        routes.onNamed("revertVm", this::revert);
        routes.onNamed("cloneVm", this::cloneVm);
    }

    private CompletionStage<HttpResponse> list(String name, HttpRequest request) {
        Query.of(request);
        var vm = VmResource.name(name);
        return VmResource.finder(api)
                .apply(vm)
                .thenCompose(_ -> catalog.of(vm))
                .thenCompose(api::show);
    }

    private CompletionStage<HttpResponse> snapshot(String name, HttpRequest request) {
        var label = required(Query.of(request, "as"), "as");
        var vm = VmResource.name(name);
        return take(vm, label)
                .thenApply(lines ->
                        api.tasks()
                                .answer(
                                        request,
                                        "Snapshot %s of %s".formatted(label, vm),
                                        Optional.of(vm),
                                        lines));
    }

    private CompletionStage<Source<ByteString, ?>> take(VmName vm, String label) {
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
        return catalog.of(vm)
                .thenCompose(all -> {
                    var hint = "belay vm snapshots %s --remove <name>".formatted(vm);
                    if (all.stream().anyMatch(backup -> backup.name().equals(label))) {
                        throw conflict(
                                "VM '%s' already has a snapshot '%s'.".formatted(vm, label),
                                "Choose another name, or remove it: " + hint);
                    }
                    if (all.stream().filter(BackupCatalog.BackupView::snapshot).count()
                            >= MAX_SNAPSHOTS) {
                        throw conflict(
                                "A VM can have at most %d snapshots.".formatted(MAX_SNAPSHOTS),
                                "Remove one: " + hint);
                    }
                    return backups.start(vm, to, 0, BackupOptions.ofSnapshot(label));
                })
                .thenApply(GuestStreams::listening);
    }

    private CompletionStage<HttpResponse> remove(String name, HttpRequest request) {
        Query.of(request);
        return catalog.find(VmResource.name(name), RouteTable.lastSegment(request))
                .thenCompose(backup -> {
                    if (!backup.snapshot()) {
                        BackupResource.mustBeForAllVms(Caller.of(request));
                    }
                    if (!api.reader().isCurrent()
                            || BackupOrders.needed(api.reader()).contains(backup.folder())) {
                        throw conflict(
                                "A VM may still have to start from '%s'.".formatted(backup.name()),
                                "Start the reverted or cloned VM once, and try again.");
                    }
                    return api.servers()
                            .<ServerDesk.DiskRemoved>ask(
                                    backup.servers().getFirst(),
                                    replyTo ->
                                            new ServerDesk.RemoveBackup(backup.folder(), replyTo),
                                    REMOVE_TIMEOUT)
                            .thenApply(answer -> {
                                answer.refusal()
                                        .ifPresent(why -> {
                                            throw new ProblemException(
                                                    Problem.Code.CONFLICT,
                                                    "Cannot remove '%s': %s"
                                                            .formatted(
                                                                    backup.name(),
                                                                    Carrier.sentence(why)),
                                                    "Check that its storage is writable, and try again.");
                                        });
                                return Answers.json(200, backup);
                            });
                });
    }

    private CompletionStage<HttpResponse> revert(String name, HttpRequest request) {
        var to = required(Query.of(request, "to"), "to");
        var vm = VmResource.name(name);
        var restorer = new VmRestorer(api, Caller.of(request));
        return verify(vm, to)
                .thenApply(lines ->
                        api.tasks()
                                .answer(
                                        request,
                                        "Revert %s to %s".formatted(vm, Query.shown(to)),
                                        Optional.of(vm),
                                        Tasks.then(
                                                lines,
                                                verified ->
                                                        revert(restorer, vm, fields(verified)))));
    }

    private CompletionStage<Source<ByteString, ?>> revert(
            VmRestorer restorer, VmName vm, JsonNode verified) {
        var spec = verified.withObjectProperty("specification");
        long bytes = verified.path("restoredBytes").asLong();
        return VmResource.finder(api)
                .apply(vm)
                .thenCompose(now -> restorer.revert(now, spec, bytes))
                .thenApply(_ -> done(vm));
    }

    private CompletionStage<HttpResponse> cloneVm(String name, HttpRequest request) {
        var query = Query.of(request, "as", "from");
        var vm = VmResource.name(name);
        var copy = VmResource.name(required(query, "as"));
        BackupResource.mustBeForAllVms(Caller.of(request));
        if (api.reader().vms().stream().anyMatch(other -> other.vm().spec().name().equals(copy))) {
            throw new ProblemException(
                    Problem.Code.NAME_TAKEN,
                    "A VM named '%s' already exists. Nothing was changed.".formatted(copy),
                    "Choose another name.");
        }
        var restorer = new VmRestorer(api, Caller.of(request));
        var source =
                query.text("from")
                        .map(from -> restorer.requireIdle(vm).thenCompose(_ -> verify(vm, from)))
                        .orElseGet(() ->
                                take(
                                                vm,
                                                "clone-%s-%d"
                                                        .formatted(
                                                                copy,
                                                                Instant.now().getEpochSecond()))
                                        .thenApply(lines ->
                                                Tasks.then(
                                                        lines,
                                                        saved ->
                                                                verify(
                                                                        new ServerName(
                                                                                saved.server()),
                                                                        saved.folder()))));
        // A backup that began during verification could prune the source, unless that is a new
        // snapshot.
        Supplier<CompletionStage<?>> stillIdle =
                () ->
                        query.text("from").isPresent()
                                ? restorer.requireIdle(vm)
                                : CompletableFuture.completedFuture(vm);
        return source.thenApply(lines ->
                api.tasks()
                        .answer(
                                request,
                                "Clone %s as %s".formatted(vm, copy),
                                Optional.of(vm),
                                Tasks.then(
                                        lines,
                                        verified ->
                                                stillIdle
                                                        .get()
                                                        .thenCompose(_ ->
                                                                create(
                                                                        restorer,
                                                                        copy,
                                                                        fields(verified))))));
    }

    private CompletionStage<Source<ByteString, ?>> create(
            VmRestorer restorer, VmName copy, JsonNode verified) {
        var spec = verified.withObjectProperty("specification");
        BackupDirectory.rename(spec, copy.value(), false);
        return restorer.create(spec).thenApply(_ -> done(copy));
    }

    private CompletionStage<Source<ByteString, ?>> verify(VmName vm, String name) {
        return catalog.find(vm, name)
                .thenCompose(backup -> {
                    backup.problem()
                            .ifPresent(why -> {
                                throw conflict(
                                        "'%s' is damaged: %s.".formatted(backup.name(), why),
                                        "Choose another one: belay vm backups " + vm);
                            });
                    return verify(backup.servers().getFirst(), backup.folder());
                });
    }

    private CompletionStage<Source<ByteString, ?>> verify(ServerName server, String folder) {
        return api.servers()
                .open(server, replyTo -> new ServerDesk.VerifyBackup(folder, replyTo))
                .thenApply(opened ->
                        Carrier.done(opened, Carrier.conflict(VmResource.UNCHANGED, "Try again."))
                                .listening());
    }

    private static JsonNode fields(Progress verified) {
        try {
            return Json.MAPPER.readTree(verified.text());
        } catch (JsonProcessingException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Source<ByteString, ?> done(VmName vm) {
        return Source.single(Tasks.line(Map.of("done", true, "name", vm.value())));
    }

    private static String required(Query query, String name) {
        return query.text(name)
                .orElseThrow(() ->
                        new ProblemException(
                                Problem.Code.INVALID_PARAMETER,
                                "The query parameter '%s' is missing. Nothing was changed."
                                        .formatted(name),
                                "For example: ?%s=before-update".formatted(name)));
    }

    private static ProblemException conflict(String cause, String remedy) {
        return new ProblemException(Problem.Code.CONFLICT, cause + VmResource.UNCHANGED, remedy);
    }
}
