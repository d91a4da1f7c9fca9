package dev.belay.bench;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.persistence.raft.voter.JournalSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * A process that runs a single Raft voter for {@link ElectionStalls}. It renews a lease ten times a
 * second and continuously writes small log entries. For each request, it prints a line of this
 * form:
 *
 * <pre>
 *   renewed|wrote &lt;System.nanoTime() of the request&gt; &lt;latency in ns&gt; ok|failed
 * </pre>
 */
public final class JournalVoter {
    static final Duration RENEW_INTERVAL = Duration.ofMillis(100);
    private static final Duration WRITE_INTERVAL = Duration.ofMillis(20);

    private final ServerName name;
    private final RaftJournal journal;
    private String lastPrintedLeader = "";

    private JournalVoter(ServerName name, RaftJournal journal) {
        this.name = name;
        this.journal = journal;
    }

    /**
     * Starts the voter. The arguments are its name, its data directory, the minimum and maximum
     * election timeouts in milliseconds, and one {@code name=host:port} entry per voter.
     */
    public static void main(String[] arguments) throws Exception {
        var voters =
                Arrays.stream(arguments)
                        .skip(4)
                        .map(voter -> voter.split("=", 2))
                        .collect(Collectors.toMap(parts -> parts[0], parts -> parts[1]));
        new JournalVoter(new ServerName(arguments[0]), startJournal(arguments, voters)).run();
    }

    private static RaftJournal startJournal(String[] arguments, Map<String, String> voters)
            throws Exception {
        var settings =
                JournalSettings.of(arguments[0], voters, Path.of(arguments[1]))
                        .withElectionTimeouts(
                                Duration.ofMillis(Long.parseLong(arguments[2])),
                                Duration.ofMillis(Long.parseLong(arguments[3])));
        return RaftJournal.start(
                settings,
                reason -> {
                    System.out.println("fatal " + reason);
                    Runtime.getRuntime().halt(3);
                });
    }

    private void run() {
        var timer = Executors.newScheduledThreadPool(2);
        var _ =
                timer.scheduleAtFixedRate(
                        () -> {
                            printLeaderIfChanged();
                            printLatency("renewed", journal.renew(name, new Incarnation(1)));
                        },
                        0,
                        RENEW_INTERVAL.toMillis(),
                        TimeUnit.MILLISECONDS);
        var _ =
                timer.scheduleWithFixedDelay(
                        () ->
                                printLatency("wrote", journal.recordBoot(name, UUID.randomUUID()))
                                        .toCompletableFuture()
                                        .join(),
                        0,
                        WRITE_INTERVAL.toMillis(),
                        TimeUnit.MILLISECONDS);
    }

    private void printLeaderIfChanged() {
        var currentLeader = journal.isLeader() ? name.value() : journal.leader().orElse("");
        if (!currentLeader.equals(lastPrintedLeader)) {
            lastPrintedLeader = currentLeader;
            System.out.println("leader " + System.nanoTime() + " " + currentLeader);
        }
    }

    private static CompletionStage<Void> printLatency(String operation, CompletionStage<?> result) {
        long sentAtNanos = System.nanoTime();
        return result.handle((_, failure) -> {
            System.out.printf(
                    "%s %d %d %s%n",
                    operation,
                    sentAtNanos,
                    System.nanoTime() - sentAtNanos,
                    failure == null ? "ok" : "failed");
            return null;
        });
    }
}
