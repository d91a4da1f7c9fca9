package dev.belay.feature.importing;

import dev.belay.http.Handlers;
import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.feature.vm.VmCreator;
import dev.belay.foreign.ImportException;
import dev.belay.foreign.disk.ImportPlan;
import dev.belay.foreign.disk.Staging;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Fields;
import dev.belay.model.Placement;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.InvalidPathException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /imports}: creates VMs from another hypervisor's files on this server. */
record ImportResource(ApiContext api, Optional<Staging> staging) implements Resource {
    private static final int SINCE = 3;

    /** A share that hangs must not collect threads. */
    private static final Semaphore READERS = new Semaphore(8);

    /** Within the HTTP server's own timeout. */
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(18);

    /** What the API shows of one VM in a source. */
    record ImportedVm(JsonNode file, List<String> summary, List<String> warnings) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("importVms", this::begin);
    }

    private HttpResponse begin(HttpRequest request) {
        boolean dryRun = Query.of(request, "dryRun").flag("dryRun", false);
        var caller = Caller.of(request);
        if (!caller.may().isForAllVms()) {
            throw new ProblemException(
                    Caller.forbidden(
                            "An import reads files on the server, so it requires the operator role for all VMs"));
        }
        var wish = ImportRequest.read((HttpEntity.Strict) request.entity());
        var files =
                staging.orElseThrow(() ->
                        conflict(
                                "This node is a witness and cannot import VMs.",
                                "Send the request to the server that has the files (--api)."));
        var plan = read(files, wish);
        if (dryRun) {
            awaitBriefly(plan);
            if (!plan.isDone()) {
                throw conflict(
                        "Timed out reading the source for a preview.",
                        "Check that its storage is responding. The import itself has no time limit.");
            }
            return preview(plan.join());
        }
        var creator = new VmCreator(api, caller);
        var checked =
                Handlers.start(() -> {
                    var read = Handlers.await(plan);
                    check(read, creator, files.server());
                    return read;
                });
        var title = "Import " + Fields.shown(String.valueOf(wish.path().getFileName()));
        // If the checks take long, the job waits for them, and reports a refusal in its stream.
        awaitBriefly(checked);
        var job = ImportJob.start(checked, files, creator);
        return api.tasks().answer(request, title, Optional.empty(), job.progress());
    }

    /**
     * Waits for the plan and throws its failure, but returns when the HTTP response cannot wait any
     * longer.
     */
    private static void awaitBriefly(CompletableFuture<ImportPlan> plan) {
        Handlers.await(
                plan.thenApply(_ -> true)
                        .completeOnTimeout(false, READ_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
    }

    private void check(ImportPlan plan, VmCreator creator, ServerName self) {
        api.reader()
                .versionRefusal(SINCE)
                .ifPresent(why -> {
                    throw conflict(Carrier.sentence(why), "Finish the update first.");
                });
        var obstacles = plan.obstacles();
        if (!obstacles.isEmpty()) {
            throw unusable(
                    obstacles.stream().map(Throwable::getMessage).collect(Collectors.joining(" ")),
                    obstacles.getFirst().remedy());
        }
        if (plan.vms().stream().anyMatch(vm -> vm.disks().isEmpty())) {
            throw unusable(
                    "The source has a VM without a disk.",
                    "Save the output of --print, add a disk to it, and run belay vm create -f.");
        }
        for (var vm : api.reader().vms()) {
            var name = vm.vm().spec().name();
            if (plan.vms().stream().anyMatch(one -> one.spec().name().equals(name))) {
                throw new ProblemException(
                        Problem.Code.NAME_TAKEN,
                        "A VM named '%s' already exists. Nothing was changed.".formatted(name),
                        "Choose another name with --name.");
            }
        }
        // Only this server will have the disks at the first start.
        var here = new Placement(List.of(self), List.of(), List.of());
        try {
            creator.check(
                    plan.vms().stream()
                            .map(vm -> VmFile.parsed(plan.withEmptyDisks(vm)).withPlacement(here))
                            .toList());
        } catch (ProblemException e) {
            if (e.problem().code() == Problem.Code.NO_SERVER_FITS) {
                throw new ProblemException(
                        new Problem(
                                e.problem().code(),
                                e.problem()
                                        .detail()
                                        .replace(
                                                "any reachable server in placement.only",
                                                "this server, where it has to start first"),
                                "Correct the options, fix this server, or import on another one.",
                                e.problem().more()));
            }
            throw e;
        }
    }

    private static HttpResponse preview(ImportPlan plan) {
        var obstacles =
                plan.obstacles().stream()
                        .map(why -> why.getMessage() + " " + why.remedy())
                        .toList();
        var vms = new ArrayList<ImportedVm>();
        for (var vm : plan.vms()) {
            var warnings = new ArrayList<>(plan.warnings(vm));
            if (vms.isEmpty()) {
                warnings.addAll(obstacles);
            }
            vms.add(new ImportedVm(VmFile.of(plan.preview(vm)), vm.summary(), warnings));
        }
        return Answers.json(200, Map.of("done", true, "vms", vms));
    }

    /** Uses a thread of its own, because the source may be on storage that hangs. */
    private static CompletableFuture<ImportPlan> read(Staging files, ImportRequest wish) {
        if (!READERS.tryAcquire()) {
            throw conflict(
                    "This server is still reading other sources.",
                    "Check that their storage is responding, and try again.");
        }
        var plan = new CompletableFuture<ImportPlan>();
        Thread.ofPlatform()
                .daemon()
                .name("import-read")
                .start(() -> {
                    try {
                        plan.complete(files.read(wish.path(), wish.options(), wish.disks()));
                    } catch (ImportException e) {
                        plan.completeExceptionally(
                                unusable(String.valueOf(e.getMessage()), e.remedy()));
                    } catch (IOException | UncheckedIOException | InvalidPathException e) {
                        plan.completeExceptionally(
                                unusable(
                                        "Cannot read the source: %s."
                                                .formatted(Fields.shown(e.toString(), 300)),
                                        "Check that the node can read all of its files."));
                    } catch (RuntimeException e) {
                        plan.completeExceptionally(e);
                    } finally {
                        READERS.release();
                    }
                });
        return plan;
    }

    private static ProblemException conflict(String cause, String remedy) {
        return new ProblemException(Problem.Code.CONFLICT, cause + " Nothing was changed.", remedy);
    }

    private static ProblemException unusable(String cause, String remedy) {
        return new ProblemException(
                Problem.Code.INVALID_SOURCE, cause + " Nothing was changed.", remedy);
    }
}
