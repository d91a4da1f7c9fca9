package dev.belay.feature.history;

import dev.belay.cluster.Projection;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.config.NodeSettings;
import dev.belay.decision.status.ClusterLogConcerns;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.LogSize;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.HandlerGroup;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.JournalExtension;
import dev.belay.persistence.raft.history.LogHistory;
import dev.belay.persistence.raft.history.TrimPolicy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Wires up the trimming of the cluster log, and the reports of its size and problems. */
public final class HistoryFeature {
    /**
     * At 25 bytes for each event, this holds the default retention of 200 VMs with hourly backups.
     */
    private static final long MAX_ARCHIVE_BYTES = 512L << 20;

    private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);
    private static final Duration REST_BETWEEN_BATCHES = Duration.ofMillis(100);

    private static final Duration MAX_SCRUB_TIME = Duration.ofMinutes(10);

    private final NodeContext node;
    private final LogHistory history;
    private final LogFiles files;
    private final Optional<LogKeeper> keeper;
    private volatile Optional<LogSize> size = Optional.empty();
    private volatile Optional<String> recentDamage = Optional.empty();
    private volatile TimeMark lastScrubbedAt = TimeMark.now();
    private long lastTrimmedTo = Long.MAX_VALUE;

    /**
     * Creates the feature.
     *
     * @param projections creates each empty read model, by the name under which it is stored
     */
    public HistoryFeature(NodeContext node, Map<String, Supplier<Projection>> projections) {
        var settings = node.settings();
        this.node = node;
        history = JournalExtension.get(node.system()).history();
        files =
                new LogFiles(
                        settings.journalDir(Optional.empty()),
                        settings.journalDir(settings.recoveryId()));
        keeper =
                history.journal()
                        .archive()
                        .map(_ ->
                                new LogKeeper(
                                        history,
                                        policy(settings),
                                        projections,
                                        node.journal()::isLeader,
                                        REST_BETWEEN_BATCHES));
        node.statusSources().addOwnConcernSource(this::concerns);
    }

    public static TrimPolicy policy(NodeSettings settings) {
        return new TrimPolicy(
                settings.intValue("journal.checkpoint-events"),
                settings.duration("journal.checkpoint-age"),
                settings.duration("journal.archive-retention"),
                MAX_ARCHIVE_BYTES);
    }

    public Feature toFeature() {
        return new Feature(
                _ -> List.of(),
                task("log-trim", "trim the cluster log", this::trim),
                task("log-size", "measure the cluster log", this::measure));
    }

    /** Long work on a virtual thread would hold up lease renewals, which share its carrier. */
    private static PeriodicTask task(String name, String description, Runnable work) {
        return new PeriodicTask(
                name,
                description,
                Duration.ofSeconds(1),
                () -> POLL_INTERVAL,
                () -> Await.result(HandlerGroup.runOnPlatformThread(name, work)));
    }

    private boolean mayTrim() {
        return node.reader().supports(ClusterFeature.LOG_TRIMMING)
                && node.reader().isCaughtUp()
                && !node.journal().isAwaitingPromotion();
    }

    private void trim() {
        if (!mayTrim()) {
            return;
        }
        keeper.ifPresent(voter -> voter.poll(Instant.now()));
        // Only a cluster with a fixed list of nodes can make a node vote again with its old log.
        if (node.settings().savedMembers().isPresent()) {
            long trimmedTo = history.journal().extent().trimmedTo();
            if (trimmedTo > lastTrimmedTo) {
                try {
                    files.deleteFormerLogs(keeper.isEmpty());
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
            lastTrimmedTo = trimmedTo;
        }
    }

    private void measure() {
        recentDamage = history.recentDamage();
        if (!node.journal().isScrubDue()) {
            lastScrubbedAt = TimeMark.now();
        }
        if (keeper.isPresent()
                && !node.journal().isAwaitingPromotion()
                && node.isStartupReplayDone().getAsBoolean()) {
            var extent = history.journal().extent();
            size = Optional.of(files.measure(extent.newestOffset() - extent.trimmedTo()));
        }
    }

    /** Returns empty on a node that does not vote, and for a moment after a start. */
    public Optional<LogSize> size() {
        return size;
    }

    private List<Concern> concerns() {
        var self = node.settings().self().name();
        return Stream.of(
                        size.flatMap(measured ->
                                ClusterLogConcerns.lowSpace(
                                        self, files.current().toString(), measured)),
                        recentDamage.map(damage -> ClusterLogConcerns.damage(self, damage)),
                        keeper.flatMap(LogKeeper::problem)
                                .or(() ->
                                        Optional.of(
                                                        "the trimmed events could not be erased from its files")
                                                .filter(_ ->
                                                        lastScrubbedAt.isOlderThan(MAX_SCRUB_TIME)))
                                .map(reason -> ClusterLogConcerns.notTrimmed(self, reason)))
                .flatMap(Optional::stream)
                .toList();
    }
}
