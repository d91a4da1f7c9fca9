package dev.belay.feature.backup;

import dev.belay.admin.ServerQueries;
import dev.belay.cluster.BackupJobHistory;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.NamedTarget;
import dev.belay.http.ApiContext;
import dev.belay.http.EntityTag;
import dev.belay.http.HandlerGroup;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.OffsiteRepository;
import dev.belay.model.ServerName;
import dev.belay.server.ServerQueryHandler;
import dev.belay.spec.BackupSettings;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /backup-targets}. */
public record BackupTargetResource(ApiContext api, BackupJobHistory history) implements Resource {
    /** Whether the cluster can delete the off-site copies. */
    public enum Protection {
        /** The target has no repository, or one from which Belay removes old copies. */
        NONE,
        UNCHECKED,
        PROTECTED,
        UNPROTECTED
    }

    public record TargetView(
            String name,
            String directory,
            Optional<String> repository,
            Optional<String> credentials,
            List<String> warnings,
            boolean appendOnly,
            Protection protection) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listBackupTargets", this::list);
        routes.onWithPathParameter("setBackupTarget", this::setTarget);
        routes.onWithPathParameter(
                "removeBackupTarget",
                (name, request) ->
                        changeTargets(
                                request,
                                new BackupJobs.RemoveBackupTarget(BackupJobParser.name(name)),
                                _ -> List.of()));
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(targetViews(api.state(Singletons.BACKUP_JOBS), _ -> List.of()));
    }

    private HttpResponse setTarget(String name, HttpRequest request) {
        var target =
                BackupJobResource.parse(
                        request,
                        "directory, repository and credentials",
                        fields -> BackupJobParser.target(BackupJobParser.name(name), fields));
        var existing = api.state(Singletons.BACKUP_JOBS).findTarget(name);
        var input =
                EntityTag.isRequired(request)
                        ? new BackupJobs.ReplaceBackupTarget(existing, target)
                        : new BackupJobs.SetBackupTarget(target);
        var warnings =
                existing.equals(Optional.of(target))
                        ? List.<String>of()
                        : checkOnServers(target.directory());
        return BackupJobResource.preview(
                        request,
                        "Backup target '%s'".formatted(name),
                        existing.map(BackupSettings::of),
                        BackupSettings.of(target),
                        warnings)
                .orElseGet(() ->
                        changeTargets(
                                request,
                                input,
                                each -> each.equals(target) ? warnings : List.of()));
    }

    /** These are only warnings, because the storage may be mounted later. */
    private List<String> checkOnServers(String directory) {
        var servers =
                api.reader().supports(ClusterFeature.TARGET_CHECKS)
                        ? api.servers().reachableServers()
                        : List.<ServerName>of();
        var replies =
                HandlerGroup.await(
                        api.servers()
                                .<ServerQueryHandler.BackupTargetChecked>askEach(
                                        servers,
                                        replyTo ->
                                                new ServerQueryHandler.CheckBackupTarget(
                                                        directory, replyTo),
                                        ServerQueries.DEFAULT_TIMEOUT));
        var serversByProblem = new TreeMap<String, String>();
        for (var server : servers) {
            var problem =
                    replies.containsKey(server)
                            ? replies.get(server).problem()
                            : Optional.of(directory + " is not responding");
            problem.ifPresent(text ->
                    serversByProblem.merge(
                            text, server.value(), (first, next) -> first + ", " + next));
        }
        return serversByProblem.entrySet().stream()
                .map(problem ->
                        "Backups will fail on %s: %s"
                                .formatted(
                                        problem.getValue(),
                                        ReplyAwaiter.asSentence(problem.getKey())))
                .toList();
    }

    private HttpResponse changeTargets(
            HttpRequest request,
            BackupJobs.Input input,
            Function<NamedTarget, List<String>> warnings) {
        return Responses.json(
                200,
                targetViews(
                        BackupJobResource.submit(api, request, "change a backup target", input),
                        warnings));
    }

    private Protection protectionOf(NamedTarget target) {
        return target.isAppendOnly()
                ? JobResults.latestDeletionCheck(history.all(), target)
                        .flatMap(check ->
                                check.deletionRefused()
                                        .filter(isRefused ->
                                                !isRefused
                                                        || check.endedAt()
                                                                .plus(
                                                                        JobResults
                                                                                .DELETION_CHECK_LIFETIME)
                                                                .isAfter(Instant.now())))
                        .map(isRefused -> isRefused ? Protection.PROTECTED : Protection.UNPROTECTED)
                        .orElse(Protection.UNCHECKED)
                : Protection.NONE;
    }

    private List<TargetView> targetViews(
            BackupJobs state, Function<NamedTarget, List<String>> warnings) {
        return state.targets().stream()
                .map(target ->
                        new TargetView(
                                target.name(),
                                target.directory(),
                                target.offsite().map(OffsiteRepository::location),
                                target.offsite().map(OffsiteRepository::credentialsFile),
                                warnings.apply(target),
                                target.isAppendOnly(),
                                protectionOf(target)))
                .toList();
    }
}
