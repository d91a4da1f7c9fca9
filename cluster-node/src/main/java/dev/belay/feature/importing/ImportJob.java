package dev.belay.feature.importing;

import dev.belay.feature.vm.VmCreator;
import dev.belay.foreign.ImportException;
import dev.belay.foreign.disk.ImportPlan;
import dev.belay.foreign.disk.Monitor;
import dev.belay.foreign.disk.Staging;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.input.Fields;
import dev.belay.job.Progress;
import dev.belay.job.ProgressJob;
import dev.belay.os.Directories;
import dev.belay.os.Failures;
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
 * Copies the disks of one import and creates its VMs. Closing its job cancels the import, unless
 * the VMs are already being created.
 */
final class ImportJob {
    private static final Logger log = LoggerFactory.getLogger(ImportJob.class);

    /** A client that is not reading by then was told that its request timed out. */
    private static final Duration CLIENT_TIMEOUT = Duration.ofSeconds(30);

    private final CompletableFuture<ImportPlan> pending;
    private final Staging staging;
    private final VmCreator creator;
    private final Path directory;
    private final Monitor monitor;
    private final ProgressJob job = new ProgressJob(this::cancel);

    /** How many VMs the cluster has been asked to create. */
    private int requested;

    private ImportJob(CompletableFuture<ImportPlan> plan, Staging staging, VmCreator creator) {
        this.pending = plan.copy();
        this.staging = staging;
        this.creator = creator;
        this.directory = staging.reserve();
        this.monitor = staging.monitor(directory);
    }

    static ProgressJob start(
            CompletableFuture<ImportPlan> plan, Staging staging, VmCreator creator) {
        var work = new ImportJob(plan, staging, creator);
        return work.job.start("import", _ -> work.run());
    }

    private void run() throws InterruptedException {
        try {
            if (!job.awaitReader(CLIENT_TIMEOUT)) {
                job.close();
            }
            if (!pending.isDone()) {
                job.news().waitingFor("the source to be read and checked");
            }
            var plan = pending.join();
            monitor.check();
            Files.createDirectories(directory);
            Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
            staging.copy(plan, directory, monitor, job.news());
            create(plan);
        } catch (IOException | RuntimeException e) {
            failed(Failures.unwrap(e));
        } finally {
            staging.release(directory);
        }
    }

    private void create(ImportPlan plan) {
        var specs = plan.vms().stream().map(vm -> plan.withCopiedDisks(vm, directory)).toList();
        requested = specs.size();
        var warnings = creator.create(specs.stream().map(VmFile::parsed).toList());
        var vms = new ArrayList<ImportResource.ImportedVm>();
        for (int k = 0; k < specs.size(); k++) {
            var vm = plan.vms().get(k);
            vms.add(
                    new ImportResource.ImportedVm(
                            VmFile.of(specs.get(k)),
                            vm.summary(),
                            Stream.concat(plan.warnings(vm).stream(), warnings.get(k).stream())
                                    .toList()));
        }
        job.tell(Progress.succeeded(Map.of("server", staging.server().value(), "vms", vms)));
    }

    private void failed(Throwable why) {
        // If a VM may exist, its disks stay until the sweep finds them unused.
        boolean mayExist =
                requested > 0
                        && !(why instanceof ProblemException e
                                && requested == 1
                                && e.problem().code() != Problem.Code.OUTCOME_UNKNOWN);
        try {
            if (!mayExist) {
                Directories.delete(directory);
            }
        } catch (IOException e) {
            log.warn("Could not remove {}; will retry", directory, e);
        }
        var message =
                switch (why) {
                    case ImportException e ->
                            e.getMessage() + " Nothing was changed. " + e.remedy();
                    case ProblemException e -> e.problem().detail() + " " + e.problem().hint();
                    default -> {
                        log.warn("The import into {} failed", directory, why);
                        yield "%s. %s"
                                .formatted(
                                        Fields.shown(why.toString(), 300),
                                        mayExist
                                                ? "The VM may have been created; check belay vm list."
                                                : "Nothing was changed. Check the storage and the node's log.");
                    }
                };
        job.tell(Progress.failed(message));
    }

    private void cancel() {
        var canceled = new ImportException("The import was canceled.", "Start it again.");
        monitor.abort(canceled);
        pending.completeExceptionally(canceled);
    }
}
