package dev.belay.feature.backup;

import dev.belay.http.Handlers;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.job.ProgressLine;
import dev.belay.replica.GuestEndpoint;
import dev.belay.server.GuestStreams;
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
 * Freezes a guest's file systems while a backup takes its moment, so that nothing in them has to be
 * mended when it is restored. The guest may run on another server than the one that saves its
 * disks. If they cannot be frozen, the backup goes on without that, and says so.
 *
 * @param guestConnector opens one of a guest's doors
 */
record FileSystemFreeze(
        BiFunction<VmState.Present, GuestEndpoint, CompletionStage<Reply<GuestStreams>>> guestConnector,
        ActorSystem<?> system) {
    /** A client's request times out after 30 s, so it cannot wait as long as a schedule. */
    static final Duration MANUAL_BACKUP_TIMEOUT = Duration.ofSeconds(15);

    static final String VSS_WARNING =
            "by default, the Windows guest agent reports each freeze as a full backup, which breaks the guest's own differential backups, such as those of SQL Server. To prevent that, set the registry value VssOption to 5 (see docs/windows.md)";

    /**
     * @param startBackup returns when its moment is taken
     */
    Reply<Source<ProgressLine, ?>> withFrozenFileSystems(
            VmState.Present vm, boolean isScheduled, Supplier<Reply<Source<ProgressLine, ?>>> startBackup) {
        var guestTimeout = vm.vm().spec().guestOs().freezeTimeout();
        var timeout = isScheduled || guestTimeout.compareTo(MANUAL_BACKUP_TIMEOUT) < 0 ? guestTimeout : MANUAL_BACKUP_TIMEOUT;
        if (!vm.vm().spec().guestAgent()) {
            return startBackup.get();
        }
        if (!(vm instanceof VmState.Running)) {
            return withNotFrozenWarning(startBackup.get(), "the VM is in lockstep or still syncing");
        }
        Reply<GuestStreams> reply;
        try {
            reply = Handlers.await(guestConnector.apply(vm, GuestEndpoint.FILES), timeout);
        } catch (RuntimeException _) {
            reply = Reply.conflict("the guest agent did not respond in time");
        }
        return switch (reply) {
            case Reply.Done<GuestStreams>(var freezeStream) -> startThenThaw(freezeStream, startBackup);
            case Reply.Refused<GuestStreams>(_, var reason) -> withNotFrozenWarning(startBackup.get(), reason);
        };
    }

    /** The guest's server thaws them as soon as nobody listens any more, and after some seconds. */
    private Reply<Source<ProgressLine, ?>> startThenThaw(
            GuestStreams freezeStream, Supplier<Reply<Source<ProgressLine, ?>>> startBackup) {
        var killSwitchAndCompletion =
                freezeStream.readOnlySource()
                        .viaMat(KillSwitches.single(), Keep.right())
                        .toMat(Sink.ignore(), Keep.both())
                        .run(system);
        try {
            var startReply = startBackup.get();
            boolean wasThawedEarly = killSwitchAndCompletion.second().toCompletableFuture().isDone();
            return wasThawedEarly ? withNotFrozenWarning(startReply, "the backup took too long to start") : startReply;
        } finally {
            killSwitchAndCompletion.first().shutdown();
        }
    }

    private static Reply<Source<ProgressLine, ?>> withNotFrozenWarning(Reply<Source<ProgressLine, ?>> startReply, String reason) {
        return withWarning(
                startReply,
                "the guest's file systems were not frozen, so the backup is only crash-consistent: "
                        + reason);
    }

    /** Puts a warning before the backup's other lines. */
    static Reply<Source<ProgressLine, ?>> withWarning(
            Reply<Source<ProgressLine, ?>> startReply, String warning) {
        return startReply.map(progress -> Source.single(ProgressLine.ofWarning(warning)).concat(progress));
    }
}
