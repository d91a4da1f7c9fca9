package dev.belay.feature.backup;

import dev.belay.http.Handlers;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.job.Progress;
import dev.belay.replica.GuestDoor;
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
 * @param doors opens one of a guest's doors
 */
record FileSystemFreeze(
        BiFunction<VmState.Present, GuestDoor, CompletionStage<Reply<GuestStreams>>> doors,
        ActorSystem<?> system) {
    /** A client's request times out after 30 s, so it cannot wait as long as a schedule. */
    static final Duration ON_REQUEST = Duration.ofSeconds(15);

    static final String VSS_WARNING =
            "by default, the Windows guest agent reports each freeze as a full backup, which breaks the guest's own differential backups, such as those of SQL Server. To prevent that, set the registry value VssOption to 5 (see docs/windows.md)";

    /**
     * @param backup returns when its moment is taken
     */
    Reply<Source<Progress, ?>> around(
            VmState.Present vm, boolean isScheduled, Supplier<Reply<Source<Progress, ?>>> backup) {
        var needed = vm.vm().spec().system().freezeTimeout();
        var timeout = isScheduled || needed.compareTo(ON_REQUEST) < 0 ? needed : ON_REQUEST;
        if (!vm.vm().spec().guestAgent()) {
            return backup.get();
        }
        if (!(vm instanceof VmState.Running)) {
            return warned(backup.get(), "the VM is in lockstep or still syncing");
        }
        Reply<GuestStreams> opened;
        try {
            opened = Handlers.await(doors.apply(vm, GuestDoor.FILES), timeout);
        } catch (RuntimeException _) {
            opened = Reply.conflict("the guest agent did not respond in time");
        }
        return switch (opened) {
            case Reply.Done<GuestStreams>(var files) -> during(files, backup);
            case Reply.Refused<GuestStreams>(_, var why) -> warned(backup.get(), why);
        };
    }

    /** The guest's server thaws them as soon as nobody listens any more, and after some seconds. */
    private Reply<Source<Progress, ?>> during(
            GuestStreams files, Supplier<Reply<Source<Progress, ?>>> backup) {
        var both =
                files.listening()
                        .viaMat(KillSwitches.single(), Keep.right())
                        .toMat(Sink.ignore(), Keep.both())
                        .run(system);
        try {
            var begun = backup.get();
            boolean isThawed = both.second().toCompletableFuture().isDone();
            return isThawed ? warned(begun, "the backup took too long to start") : begun;
        } finally {
            both.first().shutdown();
        }
    }

    private static Reply<Source<Progress, ?>> warned(Reply<Source<Progress, ?>> begun, String why) {
        return withWarning(
                begun,
                "the guest's file systems were not frozen, so the backup is only crash-consistent: "
                        + why);
    }

    /** Puts a warning before the backup's other lines. */
    static Reply<Source<Progress, ?>> withWarning(
            Reply<Source<Progress, ?>> begun, String warning) {
        return begun.map(news -> Source.single(Progress.ofWarning(warning)).concat(news));
    }
}
