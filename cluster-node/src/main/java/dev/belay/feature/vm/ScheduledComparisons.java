package dev.belay.feature.vm;

import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.CopyComparison;
import dev.belay.decision.DiskJob;
import dev.belay.decision.DiskPosition;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.ComparisonSchedule;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiLimits;
import dev.belay.http.ReplyAwaiter;
import dev.belay.job.ProgressLine;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.FutureFailures;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import dev.belay.replica.ComparisonRequest;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the disk copies of the VMs on this server when they are due, one at a time. It also lets
 * the server stamp its copies once the cluster version allows that.
 */
public final class ScheduledComparisons {
    private static final Logger log = LoggerFactory.getLogger(ScheduledComparisons.class);

    private static final Duration RETRY_DELAY = Duration.ofMinutes(1);

    /** One failure is usually a VM that is about to move or to lose its peer. */
    private static final int FAILURES_BEFORE_INCIDENT = 3;

    private final NodeContext node;
    private final CopyComparer comparer;
    private final Duration interval;

    private Optional<ReplicaIds.Pair> failingPair = Optional.empty();
    private int failures;
    private TimeMark nextAttempt = TimeMark.now();

    private ScheduledComparisons(NodeContext node) {
        this.node = node;
        this.comparer =
                new CopyComparer(
                        node.reader(),
                        node.entities(),
                        node.servers(),
                        ApiLimits.DEFAULT.requestTimeout());
        this.interval = node.settings().compareInterval();
    }

    public static PeriodicTask createTask(NodeContext node) {
        return new PeriodicTask(
                "compare-copies", "compare the disk copies", new ScheduledComparisons(node)::run);
    }

    private void run() {
        if (node.inspector().isEmpty() || !node.reader().supports(ClusterFeature.COPY_CHECKS)) {
            return;
        }
        // Joining another cluster turns the checks off again.
        node.inspector().orElseThrow().enableCopyChecks();
        if (!nextAttempt.hasPassed() || !node.reader().isCaughtUp()) {
            return;
        }
        var self = node.settings().self().name();
        var now = Instant.now();
        nextAttempt =
                TimeMark.after(
                        interval.isPositive() && interval.compareTo(RETRY_DELAY) < 0
                                ? Duration.ZERO
                                : RETRY_DELAY);
        if (!interval.isPositive()) {
            cancelUnfinished(self);
        }
        ComparisonSchedule.select(
                        node.model().activeVms().values(), node.model().view(), now, interval)
                .stream()
                .filter(state -> ReplicaIds.current(state).orElseThrow().server().equals(self))
                .filter(state ->
                        state.vm().jobs().stream()
                                .noneMatch(job -> job.kind() == DiskJob.Kind.VERIFICATION))
                .findFirst()
                .ifPresent(state -> compare(state, ComparisonSchedule.restOfTurn(now)));
    }

    private void cancelUnfinished(ServerName self) {
        for (var state : node.model().activeVms().values()) {
            if (state.vm().copyHealth().resumeAt().isPresent()
                    && ReplicaIds.current(state).map(ReplicaId::server).equals(Optional.of(self))) {
                var _ =
                        CopyComparer.send(
                                node.entities(), state.name(), new VmInput.ComparisonsDisabled());
                // The request can be lost, so the next run checks again.
                nextAttempt = TimeMark.now();
            }
        }
    }

    private void compare(VmState.Present state, Duration timeLimit) {
        var pair = ReplicaIds.syncedPair(state).orElseThrow();
        var resumeAt = state.vm().copyHealth().resumeAt();
        if (resumeAt.isEmpty()) {
            // Shows that a comparison is under way.
            var nothing =
                    new CopyComparison(
                            DiskPosition.START,
                            Optional.of(DiskPosition.START),
                            List.of(),
                            0,
                            Optional.empty(),
                            false);
            var _ = Await.result(comparer.record(pair, nothing));
        }
        var failure =
                tryCompare(
                        pair,
                        new ComparisonRequest(
                                resumeAt.orElse(DiskPosition.START),
                                Optional.of(timeLimit),
                                Optional.empty()));
        failures = failure.isEmpty() ? 0 : failingPair.equals(Optional.of(pair)) ? failures + 1 : 1;
        failingPair = failure.map(_ -> pair);
        if (failure.isEmpty()) {
            nextAttempt = TimeMark.now();
            return;
        }
        log.info("The scheduled comparison of {} will be retried: {}", state.name(), failure.get());
        if (failures == FAILURES_BEFORE_INCIDENT) {
            var _ =
                    CopyComparer.send(
                            node.entities(),
                            state.name(),
                            new VmInput.CopyIncident(
                                    BootClock.nanos(),
                                    pair.primary().server(),
                                    "The scheduled comparison with the copy on %s keeps failing: %s"
                                            .formatted(
                                                    pair.peer().server(),
                                                    ReplyAwaiter.asSentence(failure.get()))));
        }
    }

    /** Returns the reason for a failure. */
    private Optional<String> tryCompare(ReplicaIds.Pair pair, ComparisonRequest request) {
        try {
            var reply = comparer.start(pair, request);
            if (!(reply instanceof Reply.Done<Source<ProgressLine, ?>>(var progress))) {
                return Optional.of(
                        reply instanceof Reply.Refused<?> refused
                                ? refused.message()
                                : "it did not start");
            }
            var last = Await.result(progress.runWith(Sink.last(), node.system()));
            return last.done()
                    ? Optional.empty()
                    : last.error().or(() -> Optional.of("it ended without a result"));
        } catch (RuntimeException e) {
            return Optional.of(String.valueOf(FutureFailures.unwrap(e).getMessage()));
        }
    }
}
