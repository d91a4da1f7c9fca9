package dev.belay.feature.backup;

import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.http.HandlerGroup;
import dev.belay.job.ProgressLine;
import dev.belay.replica.GuestEndpoint;
import dev.belay.server.RemoteStreams;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.KillSwitches;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Freezes a guest's file systems while a backup captures a point-in-time view of the disks, so that
 * the file systems need no repair after a restore. The guest and the backup may run on different
 * servers. If freezing fails, the backup continues with a warning.
 *
 * @param guestConnector opens a stream to one of a guest's endpoints
 */
record FileSystemFreeze(
        BiFunction<VmState.Present, GuestEndpoint, CompletionStage<Reply<RemoteStreams>>>
                guestConnector,
        ActorSystem<?> system) {
    /**
     * This timeout is short, because the client's request for a manual backup times out after 30 s.
     */
    static final Duration MANUAL_FREEZE_TIMEOUT = Duration.ofSeconds(15);

    static final String VSS_WARNING =
            "by default, the Windows guest agent reports each freeze as a full backup, which breaks the guest's own differential backups, such as those of SQL Server. To prevent that, set the registry value VssOption to 5 (see docs/windows.md)";

    /**
     * Starts the backup while the file systems are frozen. Opening a stream to {@link
     * GuestEndpoint#FILE_SYSTEM_FREEZE} freezes them.
     *
     * @param startBackup must block until the backup has captured its view of the disks
     */
    Reply<Source<ProgressLine, ?>> withFrozenFileSystems(
            VmState.Present state,
            boolean isScheduled,
            Supplier<Reply<Source<ProgressLine, ?>>> startBackup) {
        var guestTimeout = state.spec().guestOs().freezeTimeout();
        var timeout =
                isScheduled || guestTimeout.compareTo(MANUAL_FREEZE_TIMEOUT) < 0
                        ? guestTimeout
                        : MANUAL_FREEZE_TIMEOUT;
        if (!state.spec().guestAgent()) {
            return startBackup.get();
        }
        if (!(state instanceof VmState.Running)) {
            return withNotFrozenWarning(
                    startBackup.get(), "the VM is in lockstep or still syncing");
        }
        Reply<RemoteStreams> freezeReply;
        try {
            freezeReply =
                    HandlerGroup.await(
                            guestConnector.apply(state, GuestEndpoint.FILE_SYSTEM_FREEZE), timeout);
        } catch (RuntimeException _) {
            freezeReply = Reply.conflict("the guest agent did not respond in time");
        }
        return switch (freezeReply) {
            case Reply.Done<RemoteStreams>(var freezeStream) ->
                    startThenThaw(freezeStream, startBackup);
            case Reply.Refused<RemoteStreams>(_, var reason, _) ->
                    withNotFrozenWarning(startBackup.get(), reason);
        };
    }

    /**
     * Starts the backup, and then closes {@code freezeStream}. The guest's server thaws the file
     * systems when that stream closes, or after a few seconds at the latest.
     */
    private Reply<Source<ProgressLine, ?>> startThenThaw(
            RemoteStreams freezeStream, Supplier<Reply<Source<ProgressLine, ?>>> startBackup) {
        var killSwitchAndCompletion =
                freezeStream
                        .readOnlySource()
                        .viaMat(KillSwitches.single(), Keep.right())
                        .toMat(Sink.ignore(), Keep.both())
                        .run(system);
        try {
            var startReply = startBackup.get();
            boolean wasThawedEarly =
                    killSwitchAndCompletion.second().toCompletableFuture().isDone();
            return wasThawedEarly
                    ? withNotFrozenWarning(startReply, "the backup took too long to start")
                    : startReply;
        } finally {
            killSwitchAndCompletion.first().shutdown();
        }
    }

    private static Reply<Source<ProgressLine, ?>> withNotFrozenWarning(
            Reply<Source<ProgressLine, ?>> startReply, String reason) {
        return withWarning(
                startReply,
                "the guest's file systems were not frozen, so the backup is only crash-consistent: "
                        + reason);
    }

    /** Prepends a warning to the progress stream. */
    static Reply<Source<ProgressLine, ?>> withWarning(
            Reply<Source<ProgressLine, ?>> startReply, String warning) {
        return startReply.map(
                progress -> Source.single(ProgressLine.ofWarning(warning)).concat(progress));
    }
}
