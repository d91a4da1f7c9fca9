package dev.belay.feature.importing;

import dev.belay.feature.vm.StorageChoice;
import dev.belay.feature.vm.VmCreator;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.importer.ImportException;
import dev.belay.importer.disk.ImportMonitor;
import dev.belay.importer.disk.ImportPlan;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.input.FieldReader;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Directories;
import dev.belay.os.FutureFailures;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Imports VMs from another hypervisor by copying their disks and then creating the VMs. Closing the
 * {@link ProgressJob} cancels the import, unless the VMs are already being created.
 */
final class ImportJob {
    private static final Logger LOG = LoggerFactory.getLogger(ImportJob.class);

    /**
     * How long to wait for the client to start reading the progress stream. After this time the
     * client's request has timed out, so the import is canceled.
     */
    private static final Duration CLIENT_TIMEOUT = Duration.ofSeconds(30);

    private final CompletableFuture<ImportPlan> pendingPlan;
    private final ImportStagingArea stagingArea;
    private final VmCreator creator;
    private final SharedDiskImport sharedDisks;
    private final Path stagingDirectory;
    private final ImportMonitor monitor;
    private final ProgressJob progressJob = new ProgressJob(this::cancel);

    /** How many VMs the cluster has been asked to create. */
    private int requestedVmCount;

    private ImportJob(
            CompletableFuture<ImportPlan> plan,
            ImportStagingArea stagingArea,
            VmCreator creator,
            StorageChoice storage) {
        this.pendingPlan = plan.copy();
        this.stagingArea = stagingArea;
        this.creator = creator;
        this.sharedDisks = new SharedDiskImport(stagingArea, creator, storage, progressJob);
        this.stagingDirectory = stagingArea.reserveDirectory();
        this.monitor = stagingArea.createMonitor(stagingDirectory);
    }

    static ProgressJob start(
            CompletableFuture<ImportPlan> plan,
            ImportStagingArea stagingArea,
            VmCreator creator,
            StorageChoice storage) {
        var importJob = new ImportJob(plan, stagingArea, creator, storage);
        return importJob.progressJob.start("import", _ -> importJob.run());
    }

    private void run() throws InterruptedException {
        try {
            if (!progressJob.awaitReader(CLIENT_TIMEOUT)) {
                progressJob.close();
            }
            if (!pendingPlan.isDone()) {
                progressJob
                        .nonThrowingReporter()
                        .reportWaiting("the source to be read and checked");
            }
            var plan = pendingPlan.join();
            monitor.checkNotAborted();
            plan.vms().forEach(vm -> sharedDisks.checkTargets(vm.spec(), plan));
            Files.createDirectories(stagingDirectory);
            Files.setPosixFilePermissions(
                    stagingDirectory, PosixFilePermissions.fromString("rwx------"));
            stagingArea.copyDisks(
                    plan, stagingDirectory, monitor, progressJob.nonThrowingReporter());
            createVms(plan);
        } catch (IOException | RuntimeException e) {
            onFailure(FutureFailures.unwrap(e));
        } finally {
            stagingArea.releaseDirectory(stagingDirectory);
        }
    }

    private void createVms(ImportPlan plan) throws IOException {
        var specs = new ArrayList<VmSpec>();
        for (var vm : plan.vms()) {
            specs.add(
                    sharedDisks.moveDisks(
                            plan.specWithCopiedDisks(vm, stagingDirectory), stagingDirectory));
        }
        requestedVmCount = specs.size();
        var creationWarnings =
                creator.create(specs.stream().map(ImportedSpecJson::validateAndComplete).toList());
        var importedVms = new ArrayList<ImportResource.ImportedVm>();
        for (int i = 0; i < specs.size(); i++) {
            var vm = plan.vms().get(i);
            importedVms.add(
                    new ImportResource.ImportedVm(
                            ImportedSpecJson.of(specs.get(i)),
                            vm.summary(),
                            Stream.concat(
                                            plan.warnings(vm).stream(),
                                            creationWarnings.get(i).stream())
                                    .toList()));
        }
        progressJob.send(
                ProgressLine.succeeded(
                        Map.of("server", stagingArea.server().value(), "vms", importedVms)));
    }

    private void onFailure(Throwable failure) {
        // Keep the copied disks if a VM may have been created. If several VMs were requested, some
        // may exist even though the request was refused. A periodic cleanup deletes disks that turn
        // out to be unused.
        boolean vmMayExist =
                requestedVmCount > 0
                        && !(failure instanceof ProblemException e
                                && requestedVmCount == 1
                                && e.problem().code() != Problem.Code.OUTCOME_UNKNOWN);
        try {
            if (!vmMayExist) {
                Directories.delete(stagingDirectory);
            }
        } catch (IOException e) {
            LOG.warn("Could not remove {}; will retry", stagingDirectory, e);
        }
        var message =
                switch (failure) {
                    case ImportException e ->
                            e.getMessage() + " Nothing was changed. " + e.remedy();
                    case ProblemException e -> e.problem().detail() + " " + e.problem().hint();
                    case HypervisorException e -> e.getMessage() + " No VM was created.";
                    default -> {
                        LOG.warn("The import into {} failed", stagingDirectory, failure);
                        yield "%s. %s"
                                .formatted(
                                        FieldReader.toDisplayText(failure.toString(), 300),
                                        vmMayExist
                                                ? "The VM may have been created; check belay vm list."
                                                : "Nothing was changed. Check the storage and the node's log.");
                    }
                };
        progressJob.send(ProgressLine.failed(sharedDisks.withLeftovers(message)));
    }

    private void cancel() {
        var cancellation = new ImportException("The import was canceled.", "Start it again.");
        monitor.abort(cancellation);
        pendingPlan.completeExceptionally(cancellation);
    }
}
