package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.Singletons;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.http.TaskRegistry;
import dev.belay.job.ProgressLine;
import dev.belay.model.BackupOptions;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/** Serves {@code /vms/{name}/backup}, which starts a backup and streams its progress. */
final class BackupResource implements Resource {
    static final int MAX_KEEP_COUNT = 10_000;

    private final ClusterReader reader;
    private final TaskRegistry tasks;
    private final BackupService backupService;
    private final ReplyAwaiter replyAwaiter;

    private final Function<VmName, Present> vmFinder;

    BackupResource(ApiContext api, BackupService backupService) {
        this.reader = api.reader();
        this.tasks = api.tasks();
        this.backupService = backupService;
        this.replyAwaiter =
                new ReplyAwaiter(
                        api.limits().requestTimeout().plus(FileSystemFreeze.MANUAL_FREEZE_TIMEOUT));

        this.vmFinder = vm -> VmResource.requireVm(api, vm);
    }

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("backUpVm", this::backUp);
    }

    private HttpResponse backUp(String name, HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(
                        request, "to", "keep", "series", "acceptMount", "full");
        requireAccessToAllVms(Caller.of(request));
        int keepCount = (int) query.number("keep", 1, MAX_KEEP_COUNT).orElse(0);
        var targetDirectory =
                query.text("to")
                        .or(() -> scheduledDirectory(VmResource.parseName(name)))
                        .filter(path -> path.matches("/\\P{Cntrl}{0,1000}"))
                        .orElseThrow(() ->
                                ProblemException.invalidParameter(
                                        query.text("to").isEmpty()
                                                ? "VM '%s' has no backup schedule or job, so its backup needs a directory."
                                                        .formatted(name)
                                                : "The backup directory must be an absolute path on the VM's servers.",
                                        "For example: --to /backup, or ?to=/backup in the API."));
        var options =
                new BackupOptions(
                        parseSeries(query),
                        query.flag("acceptMount", false),
                        query.flag("full", false),
                        Optional.empty());
        var vm = VmResource.parseName(name);
        var progress = start(vm, targetDirectory, keepCount, options);
        return tasks.trackAndRespond(request, "Back up " + vm, Optional.of(vm), progress);
    }

    /**
     * Starts a backup and returns its progress stream. This method blocks until the backup has
     * captured a point-in-time view of the disks.
     */
    Source<ProgressLine, ?> start(
            VmName vm, String targetDirectory, int keepCount, BackupOptions options) {
        var state = vmFinder.apply(vm);
        var startReply =
                replyAwaiter.awaitWithTimeout(
                        backupService.start(
                                state,
                                BackupParametersFactory.create(
                                        reader,
                                        state.spec(),
                                        targetDirectory,
                                        keepCount,
                                        Instant.now()),
                                options));
        return ReplyAwaiter.getOrThrow(
                startReply,
                ReplyAwaiter.asConflict(
                        " No backup was created.", "For the requirements, see docs/backup.md."));
    }

    /**
     * Returns the name of the series that the backup joins. The {@code keep} parameter limits the
     * number of backups in each series.
     */
    private Optional<String> scheduledDirectory(VmName vm) {
        var jobs = reader.state(Singletons.BACKUP_JOBS);
        var spec = vmFinder.apply(vm).spec();
        return reader.state(Singletons.BACKUP_PLANS)
                .find(vm)
                .map(plan -> plan.schedule().directory())
                .or(() ->
                        jobs.jobs().stream()
                                .filter(job -> job.selects(spec))
                                .findFirst()
                                .map(job -> jobs.targetOf(job).directory()));
    }

    private static String parseSeries(QueryParameters query) {
        var series = query.text("series").orElse(BackupOptions.MANUAL.series());
        if (!series.matches("[a-z0-9-]{1,40}")
                || Set.of(BackupOptions.DAILY.series(), BackupOptions.SNAPSHOT_SERIES)
                        .contains(series)) {
            throw ProblemException.invalidParameter(
                    "Invalid series name '%s': use 1 to 40 characters (a-z, 0-9 or '-'). The name 'daily' is reserved for scheduled backups, and 'snapshot' for snapshots."
                            .formatted(QueryParameters.toDisplayText(series)),
                    "Use a name like 'weekly'.");
        }
        return series;
    }

    static void requireAccessToAllVms(Caller caller) {
        if (!caller.permissions().isForAllVms()) {
            throw new ProblemException(
                    Caller.forbidden(
                            "Backups write files on the servers, so they require the operator role for all VMs"));
        }
    }
}
