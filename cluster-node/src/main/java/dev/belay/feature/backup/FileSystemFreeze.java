package dev.belay.feature.backup;

import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.http.HandlerGroup;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.replica.GuestEndpoint;
import dev.belay.server.RemoteStreams;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.KillSwitches;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Freezes a guest's file systems while a backup captures a point-in-time view of the disks, so that
 * the file systems need no repair after a restore. The guest and the backup may run on different
 * servers. If freezing fails, the backup continues with a warning.
 *
 * @param guestConnector opens a stream to one of a guest's endpoints
 * @param canConfirm whether every server answers a request to thaw
 */
record FileSystemFreeze(
        BiFunction<VmState.Present, GuestEndpoint, CompletionStage<Reply<RemoteStreams>>>
                guestConnector,
        ActorSystem<?> system,
        boolean canConfirm) {
    /**
     * This timeout is short, because the client's request for a manual backup times out after 30 s.
     */
    static final Duration MANUAL_FREEZE_TIMEOUT = Duration.ofSeconds(15);

    private static final Duration THAW_TIMEOUT = Duration.ofSeconds(30);

    private static final ProgressLine HELD = ProgressLine.succeeded(Map.of());

    private static final ProgressLine UNCONFIRMED =
            ProgressLine.failed("the guest agent did not confirm that the freeze had held");

    static final String VSS_WARNING =
            "by default, the Windows guest agent reports each freeze as a full backup, which breaks the guest's own differential backups, such as those of SQL Server. To prevent that, set the registry value VssOption to 5 (see docs/windows.md)";

    /**
     * Starts the backup while the file systems are frozen. Opening a stream to {@link
     * GuestEndpoint#FILE_SYSTEM_FREEZE} freezes them.
     *
     * @param startBackup must block until the backup has captured its view of the disks. Its
     *     argument will emit the outcome of the freeze.
     */
    Reply<Source<ProgressLine, ?>> withFrozenFileSystems(
            VmState.Present state,
            boolean isScheduled,
            Function<Source<ProgressLine, NotUsed>, Reply<Source<ProgressLine, ?>>> startBackup) {
        if (!state.spec().guestAgent()) {
            return startBackup.apply(
                    Source.single(ProgressLine.failed("the VM has no guest agent")));
        }
        var outcome = new CompletableFuture<ProgressLine>();
        var report = Source.completionStage(outcome);
        var startReply =
                switch (freeze(state, isScheduled)) {
                    case Reply.Done<RemoteStreams>(var freezeStream) ->
                            startThenThaw(freezeStream, () -> startBackup.apply(report), outcome);
                    case Reply.Refused<RemoteStreams>(_, var reason, _) -> {
                        outcome.complete(ProgressLine.failed(reason));
                        yield startBackup.apply(report);
                    }
                };
        var warning =
                report.mapConcat(line -> line.error().stream().toList())
                        .map(reason ->
                                ProgressLine.ofWarning(
                                        "the guest's file systems were not frozen, so the backup is only crash-consistent: "
                                                + reason));
        return startReply.map(progress -> warning.concat(progress));
    }

    private Reply<RemoteStreams> freeze(VmState.Present state, boolean isScheduled) {
        if (!(state instanceof VmState.Running || state instanceof VmState.Lockstep)) {
            return Reply.conflict("the VM is still syncing");
        }
        var guestTimeout = state.spec().guestOs().freezeTimeout();
        var timeout =
                isScheduled || guestTimeout.compareTo(MANUAL_FREEZE_TIMEOUT) < 0
                        ? guestTimeout
                        : MANUAL_FREEZE_TIMEOUT;
        try {
            return HandlerGroup.await(
                    guestConnector.apply(state, GuestEndpoint.FILE_SYSTEM_FREEZE), timeout);
        } catch (RuntimeException _) {
            return Reply.conflict("the guest agent did not respond in time");
        }
    }

    /**
     * Starts the backup, and then asks for the thaw without waiting for it. The guest's server also
     * thaws the file systems when the stream closes, or after a few seconds at the latest.
     */
    private Reply<Source<ProgressLine, ?>> startThenThaw(
            RemoteStreams freezeStream,
            Supplier<Reply<Source<ProgressLine, ?>>> startBackup,
            CompletableFuture<ProgressLine> outcome) {
        var thawRequest = new CompletableFuture<ProgressLine>();
        var killSwitch = KillSwitches.shared("freeze");
        var answer =
                ProgressChannel.decode(freezeStream, Source.completionStage(thawRequest))
                        .via(killSwitch.<ProgressLine>flow())
                        .runWith(Sink.headOption(), system)
                        .exceptionally(_ -> Optional.empty())
                        .toCompletableFuture();
        var _ = outcome.thenRun(killSwitch::shutdown);
        try {
            return startBackup.get();
        } finally {
            if (answer.isDone()) {
                outcome.complete(
                        ProgressLine.failed("the freeze ended before the backup had started"));
            } else if (canConfirm) {
                thawRequest.complete(ProgressLine.succeeded(Map.of()));
                var _ =
                        answer.completeOnTimeout(
                                        Optional.empty(),
                                        THAW_TIMEOUT.toSeconds(),
                                        TimeUnit.SECONDS)
                                .thenAccept(line -> outcome.complete(line.orElse(UNCONFIRMED)));
            } else {
                outcome.complete(HELD);
            }
        }
    }

    /** Prepends a warning to the progress stream. */
    static Reply<Source<ProgressLine, ?>> withWarning(
            Reply<Source<ProgressLine, ?>> startReply, String warning) {
        return startReply.map(
                progress -> Source.single(ProgressLine.ofWarning(warning)).concat(progress));
    }
}
