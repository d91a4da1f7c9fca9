package dev.belay.feature.importing;

import static java.util.stream.Collectors.joining;

import dev.belay.feature.vm.VmCreator;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.importer.ImportException;
import dev.belay.importer.disk.ImportPlan;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.input.FieldReader;
import dev.belay.model.ServerName;
import dev.belay.model.spec.Placement;
import dev.belay.os.Threads;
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
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import tools.jackson.databind.JsonNode;

/**
 * Serves {@code /imports}, which creates VMs from another hypervisor's files. These files, called
 * the source, must be accessible on this server.
 */
record ImportResource(ApiContext api, Optional<ImportStagingArea> staging) implements Resource {
    /** Limits concurrent reads, so that blocked threads cannot pile up if a network share hangs. */
    private static final Semaphore SOURCE_READ_PERMITS = new Semaphore(8);

    /**
     * How long a request waits for the source to be read. This must be shorter than the HTTP
     * server's request timeout.
     */
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(18);

    /**
     * An imported VM as the API shows it.
     *
     * @param file the VM's specification, in the format of a specification file
     */
    record ImportedVm(JsonNode file, List<String> summary, List<String> warnings) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("importVms", this::importVms);
    }

    private HttpResponse importVms(HttpRequest request) {
        boolean dryRun = QueryParameters.parseAndValidate(request, "dryRun").flag("dryRun", false);
        var caller = Caller.of(request);
        if (!caller.permissions().isForAllVms()) {
            throw new ProblemException(
                    Caller.forbidden(
                            "An import reads files on the server, so it requires the operator role for all VMs"));
        }
        var importRequest = ImportRequest.read((HttpEntity.Strict) request.entity());
        var stagingArea =
                staging.orElseThrow(() ->
                        conflict(
                                "This node is a witness and cannot import VMs.",
                                "Send the request to the server that has the files (--api)."));
        var pendingPlan = readPlanAsync(stagingArea, importRequest);
        if (dryRun) {
            awaitUpToReadTimeout(pendingPlan);
            if (!pendingPlan.isDone()) {
                throw conflict(
                        "Timed out reading the source for a preview.",
                        "Check that its storage is responding. The import itself has no time limit.");
            }
            return preview(pendingPlan.join());
        }
        var creator = new VmCreator(api, caller);
        var validatedPlan =
                pendingPlan.thenCompose(loadedPlan ->
                        HandlerGroup.supplyAsync(() -> {
                            validate(loadedPlan, creator, stagingArea.server());
                            return loadedPlan;
                        }));
        var title =
                "Import "
                        + FieldReader.toDisplayText(
                                String.valueOf(importRequest.path().getFileName()));
        // If validation fails quickly, the client gets an HTTP error. Otherwise the job waits for
        // the validation and reports any error in its progress stream.
        awaitUpToReadTimeout(validatedPlan);
        var job = ImportJob.start(validatedPlan, stagingArea, creator, importRequest.storage());
        return api.tasks().trackAndRespond(request, title, Optional.empty(), job.updates());
    }

    /**
     * Waits for the import plan, and throws if reading or validating it fails. Returns normally on
     * timeout.
     */
    private static void awaitUpToReadTimeout(CompletableFuture<ImportPlan> plan) {
        HandlerGroup.await(
                plan.thenApply(_ -> true)
                        .completeOnTimeout(false, READ_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
    }

    private void validate(ImportPlan plan, VmCreator creator, ServerName self) {
        var fatalErrors = plan.fatalErrors();
        if (!fatalErrors.isEmpty()) {
            throw invalidSource(
                    fatalErrors.stream().map(Throwable::getMessage).collect(joining(" ")),
                    fatalErrors.getFirst().remedy());
        }
        if (plan.vms().stream().anyMatch(vm -> vm.sourceDisks().isEmpty())) {
            throw invalidSource(
                    "The source has a VM without a disk.",
                    "Save the output of --print, add a disk to it, and run belay vm create -f.");
        }
        for (var vm : api.reader().vms()) {
            var name = vm.name();
            if (plan.vms().stream().anyMatch(imported -> imported.spec().name().equals(name))) {
                throw new ProblemException(
                        Problem.Code.NAME_TAKEN,
                        "A VM named '%s' already exists. Nothing was changed.".formatted(name),
                        "Choose another name with --name.");
            }
        }
        // Require that the VMs can run on this server. At their first start, no other server has
        // their disks.
        var onlyThisServer = new Placement(List.of(self), List.of(), List.of());
        try {
            creator.validate(
                    plan.vms().stream()
                            .map(vm ->
                                    ImportedSpecJson.validateAndComplete(
                                                    plan.specWithEmptyDisks(vm))
                                            .withPlacement(onlyThisServer))
                            .toList());
        } catch (ProblemException e) {
            if (e.problem().code() == Problem.Code.NO_ELIGIBLE_SERVER) {
                throw new ProblemException(
                        new Problem(
                                e.problem().code(),
                                e.problem()
                                        .detail()
                                        .replace(
                                                "any reachable server in placement.only",
                                                "this server, where its first start must take place"),
                                "Correct the options, fix this server, or import on another one.",
                                e.problem().extensions()));
            }
            throw e;
        }
    }

    private static HttpResponse preview(ImportPlan plan) {
        var fatalErrors =
                plan.fatalErrors().stream()
                        .map(error -> error.getMessage() + " " + error.remedy())
                        .toList();
        var vms = new ArrayList<ImportedVm>();
        for (var vm : plan.vms()) {
            var warnings = new ArrayList<>(plan.warnings(vm));
            if (vms.isEmpty()) {
                warnings.addAll(fatalErrors);
            }
            vms.add(new ImportedVm(ImportedSpecJson.of(plan.preview(vm)), vm.summary(), warnings));
        }
        return Responses.json(200, Map.of("done", true, "vms", vms));
    }

    /** Reads the source on a dedicated thread, because its storage may hang. */
    private static CompletableFuture<ImportPlan> readPlanAsync(
            ImportStagingArea stagingArea, ImportRequest importRequest) {
        if (!SOURCE_READ_PERMITS.tryAcquire()) {
            throw conflict(
                    "This server is still reading the files of other imports.",
                    "Check that their storage is responding, and try again.");
        }
        var plan = new CompletableFuture<ImportPlan>();
        Threads.daemon("import-read")
                .start(() -> {
                    try {
                        plan.complete(
                                stagingArea.readPlan(
                                        importRequest.path(),
                                        importRequest.options(),
                                        importRequest.disks()));
                    } catch (ImportException e) {
                        plan.completeExceptionally(
                                invalidSource(String.valueOf(e.getMessage()), e.remedy()));
                    } catch (IOException | UncheckedIOException | InvalidPathException e) {
                        plan.completeExceptionally(
                                invalidSource(
                                        "Cannot read the source: %s."
                                                .formatted(
                                                        FieldReader.toDisplayText(
                                                                e.toString(), 300)),
                                        "Check that the node can read all of its files."));
                    } catch (RuntimeException e) {
                        plan.completeExceptionally(e);
                    } finally {
                        SOURCE_READ_PERMITS.release();
                    }
                });
        return plan;
    }

    private static ProblemException conflict(String cause, String remedy) {
        return ProblemException.conflict(cause + " Nothing was changed.", remedy);
    }

    private static ProblemException invalidSource(String cause, String remedy) {
        return new ProblemException(
                Problem.Code.INVALID_SOURCE, cause + " Nothing was changed.", remedy);
    }
}
