package dev.belay.feature.backup;

import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.entity.Reply;
import dev.belay.job.ProgressLine;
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
import tools.jackson.databind.JsonNode;

/** Reads the progress stream of one unattended backup, and blocks until the backup ends. */
final class BackupMonitor {
    /** Without this timeout, a hung backup directory would block the backups of all other VMs. */
    static final Duration STALL_TIMEOUT = Duration.ofHours(1);

    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

    /** The result message is truncated because the cluster log stores it forever. */
    private static final int MAX_MESSAGE_LENGTH = 400;

    private final ActorSystem<?> system;
    private final Clock clock;
    private final Instant startedAt;
    private final boolean isOffsiteCopy;
    private final BooleanSupplier shouldContinue;

    private final Set<String> notes = new LinkedHashSet<>();
    private int lastPercent = -1;
    private Instant lastProgressAt;

    /**
     * Creates a monitor that polls {@code shouldContinue} every second, and aborts the backup once
     * it returns false.
     */
    BackupMonitor(
            ActorSystem<?> system,
            Clock clock,
            Instant startedAt,
            boolean isOffsiteCopy,
            BooleanSupplier shouldContinue) {
        this.isOffsiteCopy = isOffsiteCopy;
        this.system = system;
        this.clock = clock;
        this.startedAt = startedAt;
        this.shouldContinue = shouldContinue;
        this.lastProgressAt = startedAt;
    }

    /**
     * Waits for the backup's result. Returns empty if the backup was aborted because {@code
     * shouldContinue} returned false.
     *
     * @param startReply the reply to the request that starts the backup. The caller must give it a
     *     timeout, because this method waits for it indefinitely.
     */
    Optional<BackupAttempt> awaitResult(CompletionStage<Reply<Source<ProgressLine, ?>>> startReply)
            throws InterruptedException {
        try {
            return switch (startReply.toCompletableFuture().get()) {
                case Reply.Refused<Source<ProgressLine, ?>>(_, var reason, _) -> failure(reason);
                case Reply.Done<Source<ProgressLine, ?>>(var progress) -> consume(progress);
            };
        } catch (ExecutionException e) {
            return failure("The server running the backup stopped responding");
        }
    }

    private Optional<BackupAttempt> consume(Source<ProgressLine, ?> progress)
            throws InterruptedException, ExecutionException {
        var lines = progress.runWith(Sink.queue(), system);
        try {
            return readUntilResult(lines);
        } finally {
            lines.cancel();
        }
    }

    private Optional<BackupAttempt> readUntilResult(SinkQueueWithCancel<ProgressLine> lines)
            throws InterruptedException, ExecutionException {
        var nextLine = lines.pull().toCompletableFuture();
        while (shouldContinue.getAsBoolean()) {
            try {
                var line = nextLine.get(POLL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
                var result =
                        line.isEmpty()
                                ? failure("Lost the connection to the server running the backup")
                                : onProgress(line.get());
                if (result.isPresent()) {
                    return result;
                }
                nextLine = lines.pull().toCompletableFuture();
            } catch (TimeoutException _) {
                if (clock.instant().isAfter(lastProgressAt.plus(STALL_TIMEOUT))) {
                    return failure(
                            "No progress for an hour. Check that the backup directory is writable");
                }
            }
        }
        return Optional.empty();
    }

    /** Returns the result if the line ends the backup, or else empty. */
    private Optional<BackupAttempt> onProgress(ProgressLine line) {
        if (line.error().isPresent()) {
            return failure(line.error().get());
        }
        line.warning().ifPresent(notes::add);
        if (!line.removedBackups().isEmpty()) {
            notes.add("removed " + String.join(", ", line.removedBackups()));
        }
        // Any line with a byte count is treated as progress, because a healthy backup may report
        // the same percentage for hours. This cannot hide a stall: a server that sends byte counts
        // checks for stalls itself.
        if (line.percent() > lastPercent
                || line.bytes().isPresent()
                || line.waitingFor().isPresent()) {
            lastPercent = line.percent();
            lastProgressAt = clock.instant();
        }
        var details = notes.isEmpty() ? "" : ": " + String.join("; ", notes);
        var deletionRefused =
                Optional.ofNullable(line.result().get("protected")).map(JsonNode::asBoolean);
        // Any other off-site copy warns only if it cannot remove older copies.
        boolean pruningFailed =
                isOffsiteCopy && line.warning().isPresent() && deletionRefused.isEmpty();
        return line.done()
                ? Optional.of(
                        new BackupAttempt(
                                startedAt,
                                clock.instant(),
                                Optional.of(line.backupDirectory()),
                                shorten("On " + line.server() + details),
                                pruningFailed,
                                deletionRefused))
                : Optional.empty();
    }

    private Optional<BackupAttempt> failure(String reason) {
        return Optional.of(
                new BackupAttempt(startedAt, clock.instant(), Optional.empty(), shorten(reason)));
    }

    private static String shorten(String message) {
        return message.length() <= MAX_MESSAGE_LENGTH
                ? message
                : message.substring(0, MAX_MESSAGE_LENGTH - 1).replaceFirst(" [^ ]*$", " ") + "…";
    }
}
