package dev.belay.feature.backup;

import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.Attempts;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BootCheck;
import dev.belay.decision.backup.JobGap;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.decision.status.BackupGapConcerns;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.EntityTag;
import dev.belay.http.Json;
import dev.belay.http.QueryParameters;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import dev.belay.model.RestoreTest;
import dev.belay.model.VmName;
import dev.belay.spec.BackupSettings;
import dev.belay.spec.ChangePreview;
import dev.belay.spec.FieldChange;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import tools.jackson.databind.JsonNode;

/** Serves {@code /backup-jobs}. */
public record BackupJobResource(ApiContext api, BackupHistory history, BackupCatalog catalog)
        implements Resource {
    public record JobView(
            String name,
            String target,
            Optional<String> tag,
            int everyHours,
            String at,
            String zone,
            int keepLast,
            int keepDaily,
            int keepWeekly,
            int keepMonthly,
            List<VmResultView> vms,
            int verifyEveryDays,
            List<String> warnings,
            int testEveryDays) {}

    /**
     * One VM's results in a job.
     *
     * @param next empty until the VM has run
     * @param copied the latest complete off-site copy
     * @param verified when the backups that were due were last verified
     * @param damaged how many of the VM's backups and snapshots are known to be damaged
     * @param savedRemoved whether the latest backup is no longer on record
     * @param tested an unresolved failure of a restore test, or else the latest pass
     */
    public record VmResultView(
            VmName vm,
            Optional<Instant> next,
            Optional<BackupAttempt> saved,
            Optional<BackupAttempt> failed,
            Optional<BackupAttempt> copied,
            Optional<BackupAttempt> copyFailed,
            Optional<BackupAttempt> verified,
            Optional<BackupAttempt> verifyFailed,
            int damaged,
            boolean savedRemoved,
            Optional<RestoreTest> tested,
            Optional<Instant> nextTest) {}

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("acknowledgeBackupGaps", this::acknowledge);
        routes.on("resumeBackups", this::resume);
        routes.on(
                "listBackupJobs",
                request -> api.respondWith(jobViews(read(request), Caller.of(request))));
        routes.onWithPathParameter("setBackupJob", this::setJob);
        routes.onWithPathParameter(
                "removeBackupJob",
                (name, request) ->
                        changeJobs(
                                request,
                                new BackupJobs.RemoveBackupJob(BackupJobParser.name(name))));
        routes.onWithPathParameter(
                "runBackupJob",
                (name, request) ->
                        changeJobs(
                                request, new BackupJobs.RunBackupJob(BackupJobParser.name(name))));
    }

    private BackupJobs read(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.state(Singletons.BACKUP_JOBS);
    }

    private HttpResponse acknowledge(String name, HttpRequest request) {
        var job = BackupJobParser.name(name);
        var vms =
                history.gaps(read(request), api.reader().vms()).stream()
                        .filter(gap -> gap.job().equals(job))
                        .map(JobGap::vm)
                        .toList();
        if (vms.isEmpty()) {
            throw SnapshotResource.conflict(
                    "No backup job '%s' skips a VM.".formatted(job),
                    "List the jobs: belay backup jobs");
        }
        return changeJobs(request, new BackupJobs.AcknowledgeGaps(job, vms));
    }

    private HttpResponse resume(HttpRequest request) {
        boolean isForced = QueryParameters.parseAndValidate(request, "force").flag("force", false);
        var caller = Caller.of(request);
        BackupResource.requireAccessToAllVms(caller);
        var later =
                isForced || !api.state(Singletons.BACKUP_JOBS).isPaused()
                        ? List.<String>of()
                        : backupsUnknownToLog();
        if (!later.isEmpty()) {
            throw SnapshotResource.conflict(
                    "These backups may be newer than the recovered disks: %s."
                            .formatted(String.join(", ", later)),
                    "Restore them, or copy them out of the reach of retention. Then run: belay backup resume --force");
        }
        return Responses.json(
                200,
                jobViews(
                        api.submit(
                                request,
                                "resume backups",
                                Singletons.BACKUP_JOBS,
                                new BackupJobs.ResumeBackups()),
                        caller));
    }

    /** Returns at most one backup of each VM. */
    private List<String> backupsUnknownToLog() {
        return history.owners().ownersWithBackups().stream()
                .flatMap(owner -> backupUnknownToLog(owner).stream())
                .sorted()
                .toList();
    }

    /** A target that lists nothing may only be unmounted. */
    private Optional<String> backupUnknownToLog(BackupOwner owner) {
        var listed =
                catalog.list(owner).stream()
                        .filter(backup -> !backup.servers().isEmpty() && !backup.snapshot())
                        .toList();
        return listed.isEmpty() && owner.hasBackupBesidesSnapshots() && owner.deletedAt().isEmpty()
                ? Optional.of("any of %s, whose targets cannot be read".formatted(owner.vm()))
                : listed.stream()
                        .map(BackupCatalog.BackupView::directory)
                        .filter(directory -> !owner.hasBackup(directory))
                        .findFirst();
    }

    private List<String> warnings(ScheduledJob job, BackupJobs state, Caller caller) {
        var vms = api.reader().vms();
        var gaps =
                history.gaps(new BackupJobs(state.targets(), List.of(job)), vms).stream()
                        .filter(gap -> gap.job().equals(job.name()) && caller.canAccess(gap.vm()))
                        .map(JobGap::warning);
        var concerns =
                Stream.concat(
                        BackupGapConcerns.ofUnusedTag(job, vms).stream(),
                        Stream.of(BackupGapConcerns.paused()).filter(_ -> state.isPaused()));
        var unstarted =
                vms.stream()
                        .filter(vm ->
                                job.selects(vm.spec())
                                        && !job.covers(vm)
                                        && vm instanceof VmState.Stopped
                                        && caller.canAccess(vm.name())
                                        && history.owners().lastBackupOf(vm.name()).isPresent())
                        .map(vm ->
                                "The backup job %s skips %s until it has started from its restored disks."
                                        .formatted(job.name(), vm.name()));
        var untestable =
                vms.stream()
                        .filter(vm ->
                                job.testEveryDays() > 0
                                        && job.selects(vm.spec())
                                        && caller.canAccess(vm.name())
                                        && BootCheck.of(vm.spec()).isEmpty())
                        .map(vm ->
                                "The backup job %s cannot test %s. %s."
                                        .formatted(
                                                job.name(), vm.name(), BootCheck.NOTHING_TO_CHECK));
        return Stream.of(
                        gaps,
                        unstarted,
                        untestable,
                        concerns.map(concern -> concern.title() + ". " + concern.explanation()))
                .flatMap(Function.identity())
                .toList();
    }

    private HttpResponse setJob(String name, HttpRequest request) {
        var job =
                parse(
                        request,
                        "target, and optionally tag, schedule and retention",
                        fields -> BackupJobParser.job(BackupJobParser.name(name), fields));
        var existing = api.state(Singletons.BACKUP_JOBS).findJob(name);
        var input =
                EntityTag.isRequired(request)
                        ? new BackupJobs.ReplaceBackupJob(existing, job)
                        : new BackupJobs.SetBackupJob(job);
        return preview(
                        request,
                        "Backup job '%s'".formatted(name),
                        existing.map(BackupSettings::of),
                        BackupSettings.of(job),
                        warnings(job, api.state(Singletons.BACKUP_JOBS), Caller.of(request)))
                .orElseGet(() -> changeJobs(request, input));
    }

    /** Checks If-Match, and returns the response to a dry run. */
    static Optional<HttpResponse> preview(
            HttpRequest request,
            String subject,
            Optional<JsonNode> existing,
            JsonNode requested,
            List<String> warnings) {
        BackupResource.requireAccessToAllVms(Caller.of(request));
        var current = existing.orElseGet(Json.MAPPER::createObjectNode);
        var tag = EntityTag.of(current);
        tag.requireMatch(request, subject);
        return Optional.of(
                        new ChangePreview(
                                tag.value(),
                                FieldChange.between(current, requested),
                                List.of(),
                                warnings))
                .filter(_ ->
                        QueryParameters.parseAndValidate(request, ChangePreview.PARAMETER)
                                .flag(ChangePreview.PARAMETER, false))
                .map(preview -> Responses.json(200, preview));
    }

    static <T> T parse(
            HttpRequest request, String expectedFields, Function<FieldReader, T> parser) {
        QueryParameters.parseAndValidate(request, ChangePreview.PARAMETER);
        return RequestBody.read((HttpEntity.Strict) request.entity(), expectedFields, parser);
    }

    private HttpResponse changeJobs(HttpRequest request, BackupJobs.Input input) {
        return Responses.json(
                200,
                jobViews(submit(api, request, "change a backup job", input), Caller.of(request)));
    }

    static BackupJobs submit(
            ApiContext api, HttpRequest request, String description, BackupJobs.Input input) {
        if (!request.method().equals(HttpMethods.PUT)) {
            QueryParameters.parseAndValidate(request);
        }
        BackupResource.requireAccessToAllVms(Caller.of(request));
        return api.submit(request, description, Singletons.BACKUP_JOBS, input);
    }

    private List<JobView> jobViews(BackupJobs state, Caller caller) {
        return state.jobs().stream().map(job -> jobView(job, state, caller)).toList();
    }

    private JobView jobView(ScheduledJob job, BackupJobs state, Caller caller) {
        var target = state.targetOf(job);
        var results = history.jobs().find(job.name()).orElse(JobResults.of(job, Instant.now()));
        var vms =
                api.reader().vms().stream()
                        .filter(vm -> job.selects(vm.spec()) && caller.canAccess(vm.name()))
                        .sorted(Comparator.comparing(vm -> vm.name().value()))
                        .map(vm -> resultView(results, target, vm))
                        .toList();
        var retention = job.retention();
        return new JobView(
                job.name(),
                job.target(),
                job.tag(),
                job.everyHours(),
                job.timeOfDay().toString(),
                retention.zone(),
                job.keepLast(),
                retention.days(),
                retention.weeks(),
                retention.months(),
                vms,
                job.verifyEveryDays(),
                warnings(job, state, caller),
                job.testEveryDays());
    }

    private VmResultView resultView(JobResults results, NamedTarget target, VmState.Present vm) {
        var step = new JobResults.Step(vm.name(), JobResults.Kind.BACKUP);
        var backups =
                Optional.of(results.attempts(step))
                        .filter(attempts ->
                                vm.vm().diskHistory().hasVmRun()
                                        || attempts.lastSuccess().isPresent());
        var copies =
                backups.flatMap(_ -> target.offsite())
                        .map(_ ->
                                results.attempts(
                                        new JobResults.Step(
                                                vm.name(), JobResults.Kind.OFFSITE_COPY)));
        var verifications =
                backups.filter(_ -> results.job().verifyEveryDays() > 0)
                        .map(_ ->
                                results.attempts(
                                        new JobResults.Step(
                                                vm.name(), JobResults.Kind.VERIFICATION)));
        return new VmResultView(
                vm.name(),
                backups.filter(_ -> results.job().covers(vm))
                        .flatMap(_ -> results.nextAttemptAt(step, Instant.now())),
                backups.flatMap(Attempts::lastSuccess),
                backups.flatMap(Attempts::lastFailure),
                copies.flatMap(Attempts::lastSuccess),
                copies.flatMap(Attempts::lastFailure),
                verifications.flatMap(Attempts::lastSuccess),
                verifications.flatMap(Attempts::lastFailure),
                history.owners().findByName(vm.name()).map(BackupOwner::damagedCount).orElse(0),
                history.owners().isRemoved(vm.name(), backups.flatMap(Attempts::lastSuccess)),
                history.currentRestoreTests(vm).ofSeries(results.job().options().series()).status(),
                RestoreTestScheduler.nextTestAt(results, vm, history)
                        .filter(_ -> !api.state(Singletons.BACKUP_JOBS).isPaused()));
    }
}
