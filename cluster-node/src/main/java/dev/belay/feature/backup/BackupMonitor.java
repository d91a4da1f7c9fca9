package dev.belay.feature.backup;

import dev.belay.decision.backup.BackupPlan.BackupTry;
import dev.belay.entity.Reply;
import dev.belay.job.Progress;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.SinkQueueWithCancel;
import org.apache.pekko.stream.javadsl.Source;

/** Listens to one backup until its end, as the command does for a person. Blocks. */
final class BackupMonitor {
    /** A target that hangs would hold up the backups of all other VMs. */
    static final Duration STANDS_STILL = Duration.ofHours(1);

    private static final Duration LOOK = Duration.ofSeconds(1);

    /** The journal keeps a remark for ever. */
    private static final int LONGEST_REMARK = 400;

    private final ActorSystem<?> system;
    private final Clock clock;
    private final Instant began;
    private final BooleanSupplier isWanted;

    private final Set<String> remarks = new LinkedHashSet<>();
    private int percent = -1;
    private Instant advanced;

    /**
     * @param isWanted is asked each second; once it says no, the backup is broken off
     */
    BackupMonitor(ActorSystem<?> system, Clock clock, Instant began, BooleanSupplier isWanted) {
        this.system = system;
        this.clock = clock;
        this.began = began;
        this.isWanted = isWanted;
        this.advanced = began;
    }

    /**
     * Tells what came of the backup; empty: it was not wanted any more.
     *
     * @param begins fails by itself if nobody answers
     */
    Optional<BackupTry> follow(CompletionStage<Reply<Source<Progress, ?>>> begins)
            throws InterruptedException {
        try {
            return switch (begins.toCompletableFuture().get()) {
                case Reply.Refused<Source<Progress, ?>>(_, var why) -> failed(why);
                case Reply.Done<Source<Progress, ?>>(var news) -> listen(news);
            };
        } catch (ExecutionException e) {
            return failed("The server running the backup stopped responding");
        }
    }

    private Optional<BackupTry> listen(Source<Progress, ?> news)
            throws InterruptedException, ExecutionException {
        var lines = news.runWith(Sink.queue(), system);
        try {
            return read(lines);
        } finally {
            lines.cancel();
        }
    }

    private Optional<BackupTry> read(SinkQueueWithCancel<Progress> lines)
            throws InterruptedException, ExecutionException {
        var next = lines.pull().toCompletableFuture();
        while (isWanted.getAsBoolean()) {
            try {
                var line = next.get(LOOK.toMillis(), TimeUnit.MILLISECONDS);
                var end =
                        line.isEmpty()
                                ? failed("Lost the connection to the server running the backup")
                                : heard(line.get());
                if (end.isPresent()) {
                    return end;
                }
                next = lines.pull().toCompletableFuture();
            } catch (TimeoutException _) {
                if (clock.instant().isAfter(advanced.plus(STANDS_STILL))) {
                    return failed(
                            "No progress for an hour. Check that the backup directory is writable");
                }
            }
        }
        return Optional.empty();
    }

    /** Returns empty while the backup continues. */
    private Optional<BackupTry> heard(Progress line) {
        if (line.error().isPresent()) {
            return failed(line.error().get());
        }
        line.warning().ifPresent(remarks::add);
        if (!line.removed().isEmpty()) {
            remarks.add("removed " + String.join(", ", line.removed()));
        }
        // A server that reports bytes detects a stall itself. One percent may take hours.
        if (line.percent() > percent || line.bytes().isPresent() || line.waitingFor().isPresent()) {
            percent = line.percent();
            advanced = clock.instant();
        }
        var details = remarks.isEmpty() ? "" : ": " + String.join("; ", remarks);
        return line.done()
                ? ended(Optional.of(line.folder()), "On " + line.server() + details)
                : Optional.empty();
    }

    private Optional<BackupTry> failed(String why) {
        return ended(Optional.empty(), why);
    }

    private Optional<BackupTry> ended(Optional<String> folder, String remark) {
        return Optional.of(
                new BackupTry(
                        began,
                        clock.instant(),
                        folder,
                        remark.substring(0, Math.min(remark.length(), LONGEST_REMARK))));
    }
}
