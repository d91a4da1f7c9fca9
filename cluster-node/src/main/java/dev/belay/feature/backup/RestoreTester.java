package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.BootCheck;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.entity.Reply;
import dev.belay.feature.vm.BackupPins;
import dev.belay.feature.vm.ServerJobs;
import dev.belay.feature.vm.VmRestorer;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.TaskRegistry;
import dev.belay.input.FieldReader;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.model.RestoreTest;
import dev.belay.model.ServerName;
import dev.belay.model.spec.VmSpec;
import dev.belay.server.RemoteStreams;
import dev.belay.server.ServerQueryHandler;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Verifies a backup, has a server boot it in isolation, and records the result in the cluster log.
 */
record RestoreTester(ClusterReader reader, EntityRequests entities, ServerQueries servers) {
    /** The cluster log keeps the text. */
    private static final int MAX_DETAIL_LENGTH = 400;

    private static final ProgressLine CONNECTION_LOST =
            ProgressLine.failed("Lost the connection to the server");

    /**
     * Blocks until the test has started. Only the last line of a test that passed is done; any
     * other outcome is an error. Canceling the stream records nothing.
     */
    Source<ProgressLine, ?> start(
            BackupOwner owner, VmSpec spec, BackupCatalog.BackupView backup, boolean isNewest) {
        return run(spec, backup)
                .recover(Throwable.class, () -> CONNECTION_LOST)
                .concatLazy(Source.single(CONNECTION_LOST))
                .takeWhile(line -> !isLast(line), true)
                .mapAsync(
                        1,
                        line ->
                                isLast(line)
                                        ? HandlerGroup.supplyAsync(() ->
                                                record(
                                                        owner,
                                                        resultOf(owner, backup, isNewest, line)))
                                        : CompletableFuture.completedFuture(line));
    }

    private static boolean isLast(ProgressLine line) {
        return line.done() || line.error().isPresent();
    }

    private Source<ProgressLine, ?> run(VmSpec spec, BackupCatalog.BackupView backup) {
        var obstacle =
                backup.problem()
                        .or(() ->
                                Optional.of(BootCheck.NOTHING_TO_CHECK)
                                        .filter(_ -> BootCheck.of(spec).isEmpty()));
        if (obstacle.isPresent()) {
            return Source.single(ProgressLine.failed(obstacle.get()));
        }
        var candidates =
                backup.servers().stream()
                        .sorted(Comparator.comparingLong(this::freeMiB).reversed())
                        .toList();
        try {
            return new BackupPins(entities)
                    .pinWhileStreaming(
                            backup.directory(),
                            () ->
                                    TaskRegistry.chain(
                                            new ServerJobs(servers)
                                                    .start(
                                                            candidates.getFirst(),
                                                            replyTo ->
                                                                    new ServerQueryHandler
                                                                            .VerifyBackup(
                                                                            backup.directory(),
                                                                            replyTo)),
                                            verified ->
                                                    boot(
                                                            candidates,
                                                            backup.directory(),
                                                            VmRestorer.specForTest(
                                                                    spec,
                                                                    verified.result()
                                                                            .withObjectProperty(
                                                                                    "specification")))));
        } catch (RuntimeException e) {
            return Source.single(
                    ProgressLine.failed(ExceptionMapper.toProblem(e, "restore test").detail()));
        }
    }

    private long freeMiB(ServerName server) {
        return reader.view().servers().stream()
                .filter(view -> view.name().equals(server))
                .mapToLong(ServerView::freeMiB)
                .sum();
    }

    private Source<ProgressLine, ?> boot(
            List<ServerName> candidates, String directory, VmSpec spec) {
        var refusals = new ArrayList<String>();
        for (var server : candidates) {
            var reply =
                    HandlerGroup.await(
                            servers.openStream(
                                            server,
                                            replyTo ->
                                                    new ServerQueryHandler.TestBackup(
                                                            directory, spec, replyTo))
                                    .exceptionally(_ -> Reply.conflict("no response")));
            switch (reply) {
                case Reply.Done<RemoteStreams>(var streams) -> {
                    return ProgressChannel.decode(streams)
                            .map(line ->
                                    line.error()
                                            .map(error ->
                                                    ProgressLine.failed(
                                                            "On %s: %s".formatted(server, error)))
                                            .orElse(line));
                }
                case Reply.Refused<RemoteStreams>(_, var reason, _) ->
                        refusals.add("On %s: %s".formatted(server, reason));
            }
        }
        return Source.single(ProgressLine.failed(String.join(". ", refusals)));
    }

    private RestoreTest resultOf(
            BackupOwner owner,
            BackupCatalog.BackupView backup,
            boolean isNewest,
            ProgressLine line) {
        var outcome =
                line.done()
                        ? line.result().path("passed").asBoolean(false)
                                ? RestoreTest.Outcome.PASSED
                                : RestoreTest.Outcome.FAILED
                        : isDamaged(owner, backup)
                                ? RestoreTest.Outcome.FAILED
                                : RestoreTest.Outcome.NOT_TESTED;
        return new RestoreTest(
                Instant.now(),
                backup.directory().replaceFirst(".*/", ""),
                isNewest,
                outcome,
                FieldReader.toDisplayText(
                        (backup.snapshot() ? "Snapshot " + backup.name() + ": " : "")
                                + line.error()
                                        .orElse(line.result().path("detail").asString(""))
                                        .replace(" Nothing was changed.", ""),
                        MAX_DETAIL_LENGTH),
                backup.series());
    }

    /** A verification that finds damage marks it, unlike one that could not finish. */
    private boolean isDamaged(BackupOwner owner, BackupCatalog.BackupView backup) {
        return new BackupCatalog(reader, servers, entities)
                .list(owner).stream()
                        .anyMatch(listed ->
                                listed.directory().equals(backup.directory())
                                        && listed.state() == BackupCatalog.State.SAVED
                                        && listed.problem().isPresent());
    }

    /** Blocks, and returns the test's last progress line. */
    ProgressLine record(BackupOwner owner, RestoreTest test) {
        boolean isRecorded =
                HandlerGroup.await(
                        entities.request(
                                        Singletons.BACKUP_PLANS,
                                        new BackupPlanInput.RecordRestoreTest(
                                                owner.vm(), owner.id(), test),
                                        Optional.empty())
                                .handle((_, failure) -> failure == null));
        var line =
                switch (test.outcome()) {
                    case PASSED -> ProgressLine.succeeded(Map.of("detail", test.detail()));
                    case FAILED ->
                            ProgressLine.failed(
                                    "%s failed its restore test. %s"
                                            .formatted(
                                                    test.backup(),
                                                    ReplyAwaiter.asSentence(test.detail())));
                    case NOT_TESTED ->
                            ProgressLine.failed(
                                    "%s was not tested. %s"
                                            .formatted(
                                                    test.backup(),
                                                    ReplyAwaiter.asSentence(test.detail())));
                };
        return line.withResult("backup", test.backup())
                .withResult("outcome", test.outcome().name())
                .withWarning(
                        Optional.of("the cluster may not have recorded the result")
                                .filter(_ -> !isRecorded));
    }
}
