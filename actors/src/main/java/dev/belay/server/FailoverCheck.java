package dev.belay.server;

import static java.util.stream.Collectors.toSet;

import dev.belay.decision.StartReport;
import dev.belay.decision.vm.placement.FailoverCandidates.Candidate;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;

/**
 * Periodically checks whether this server could start the VMs that might fail over to it (the
 * candidates), and reports any missing prerequisites. VMs are checked one at a time. New and
 * changed VMs do not wait for the recheck interval.
 */
final class FailoverCheck extends AbstractBehavior<FailoverCheck.Message> {
    sealed interface Message {}

    /** Sent about once per second while this server is allowed to run VMs. */
    record Tick() implements Message {}

    private record CheckCompleted(Candidate candidate, StartReport problems) implements Message {}

    /** Results must stay fresh, because the server may have to take over at any moment. */
    private static final Duration RECHECK_INTERVAL = Duration.ofSeconds(10);

    /** Without a timeout, a check could block forever on unavailable storage. */
    private static final Duration CHECK_TIMEOUT = Duration.ofSeconds(20);

    /** A VM's problem summary is truncated because the cluster log stores it. */
    private static final int MAX_SUMMARY_LENGTH = 600;

    private record CheckResult(
            Candidate candidate, StartReport problemSummary, long checkedAtNanos) {}

    private final Supplier<List<Candidate>> candidateSupplier;
    private final Function<VmSpec, CompletionStage<StartReport>> check;
    private final Consumer<Map<VmName, StartReport>> listener;
    private final Duration recheckInterval;
    private final Duration checkTimeout;
    private final Map<VmName, CheckResult> results = new HashMap<>();

    /** The VMs still to check in this round, least recently checked first. */
    private final Deque<Candidate> dueCandidates = new ArrayDeque<>();

    /** Includes checks that have timed out but are still blocked. */
    private final Map<VmName, CompletableFuture<StartReport>> pendingChecks = new HashMap<>();

    private List<Candidate> lastCandidates = List.of();

    private long nextRoundAtNanos = System.nanoTime();

    private boolean checkInProgress;
    private long lastReportedAtNanos = System.nanoTime();

    private Optional<Map<VmName, StartReport>> lastReport = Optional.empty();

    /**
     * Creates the actor's behavior.
     *
     * @param check returns the problems that prevent this server from starting a VM; must be cheap
     * @param listener receives each VM's problems, both periodically and whenever they change
     */
    static Behavior<Message> create(
            Supplier<List<Candidate>> candidateSupplier,
            Function<VmSpec, CompletionStage<StartReport>> check,
            Consumer<Map<VmName, StartReport>> listener) {
        return create(candidateSupplier, check, listener, RECHECK_INTERVAL, CHECK_TIMEOUT);
    }

    static Behavior<Message> create(
            Supplier<List<Candidate>> candidateSupplier,
            Function<VmSpec, CompletionStage<StartReport>> check,
            Consumer<Map<VmName, StartReport>> listener,
            Duration recheckInterval,
            Duration checkTimeout) {
        return Behaviors.setup(context ->
                new FailoverCheck(
                        context,
                        candidateSupplier,
                        check,
                        listener,
                        recheckInterval,
                        checkTimeout));
    }

    private FailoverCheck(
            ActorContext<Message> context,
            Supplier<List<Candidate>> candidateSupplier,
            Function<VmSpec, CompletionStage<StartReport>> check,
            Consumer<Map<VmName, StartReport>> listener,
            Duration recheckInterval,
            Duration checkTimeout) {
        super(context);
        context.setLoggerName(FailoverCheck.class);
        this.candidateSupplier = candidateSupplier;
        this.check = check;
        this.listener = listener;
        this.recheckInterval = recheckInterval;
        this.checkTimeout = checkTimeout;
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder()
                .onMessage(Tick.class, _ -> startRoundIfDue())
                .onMessage(CheckCompleted.class, this::onCheckCompleted)
                .build();
    }

    private Behavior<Message> startRoundIfDue() {
        if (checkInProgress) {
            return this;
        }
        var currentCandidates = candidateSupplier.get();
        if (currentCandidates == lastCandidates && System.nanoTime() - nextRoundAtNanos < 0) {
            return this;
        }
        lastCandidates = currentCandidates;
        var names =
                currentCandidates.stream()
                        .map(candidate -> candidate.spec().name())
                        .collect(toSet());
        results.keySet().retainAll(names);
        pendingChecks.values().removeIf(CompletableFuture::isDone);
        long now = System.nanoTime();
        currentCandidates.stream()
                .filter(candidate -> isDue(candidate, now))
                .sorted(Comparator.comparingLong(candidate -> -resultAgeNanos(candidate, now)))
                .forEach(dueCandidates::add);
        nextRoundAtNanos =
                dueCandidates.isEmpty()
                        ? now + recheckInterval.toNanos() - oldestResultAgeNanos(now)
                        : now;
        return checkNext();
    }

    private Behavior<Message> onCheckCompleted(CheckCompleted completion) {
        checkInProgress = false;
        results.put(
                completion.candidate().spec().name(),
                new CheckResult(
                        completion.candidate(),
                        summarize(completion.problems()),
                        System.nanoTime()));
        return checkNext();
    }

    private Behavior<Message> checkNext() {
        reportIfNeeded();
        var candidate = dueCandidates.poll();
        if (candidate != null) {
            checkInProgress = true;
            startCheck(candidate);
        }
        return this;
    }

    private boolean isDue(Candidate candidate, long now) {
        var previous = results.get(candidate.spec().name());
        return previous == null
                || !previous.candidate().equals(candidate)
                || now - previous.checkedAtNanos() > recheckInterval.toNanos();
    }

    private long resultAgeNanos(Candidate candidate, long now) {
        var previous = results.get(candidate.spec().name());
        return previous == null ? Long.MAX_VALUE : now - previous.checkedAtNanos();
    }

    private long oldestResultAgeNanos(long now) {
        return results.values().stream()
                .mapToLong(result -> now - result.checkedAtNanos())
                .max()
                .orElse(0);
    }

    private void startCheck(Candidate candidate) {
        var name = candidate.spec().name();
        if (!candidate.diskConflicts().isEmpty()) {
            getContext()
                    .getSelf()
                    .tell(new CheckCompleted(candidate, StartReport.of(candidate.diskConflicts())));
            return;
        }
        var previous = pendingChecks.get(name);
        if (previous != null && !previous.isDone()) {
            // The previous check of this VM is still blocked. A second check would block too, and
            // tie up another thread.
            getContext().getSelf().tell(new CheckCompleted(candidate, timeoutProblems()));
            return;
        }
        var future = check.apply(candidate.spec()).toCompletableFuture();
        pendingChecks.put(name, future);
        getContext()
                .pipeToSelf(
                        future.copy().orTimeout(checkTimeout.toMillis(), TimeUnit.MILLISECONDS),
                        (problems, _) ->
                                new CheckCompleted(
                                        candidate,
                                        problems == null ? timeoutProblems() : problems));
    }

    private StartReport timeoutProblems() {
        return StartReport.blockedBy(
                "The check of the VM's prerequisites timed out after %d s."
                        .formatted(checkTimeout.toSeconds()));
    }

    /**
     * Reports the problems if they have changed or a periodic report is due. A VM that was adopted
     * from libvirt is listed even if it has no problems.
     */
    private void reportIfNeeded() {
        var problemsByVm = new HashMap<VmName, StartReport>();
        results.forEach((name, result) -> {
            if (result.problemSummary().blocked()
                    || result.candidate().spec().adopted().isPresent()) {
                problemsByVm.put(name, result.problemSummary());
            }
        });
        long now = System.nanoTime();
        // The first report waits until all VMs have been checked, unless a periodic report is due.
        // A partial report would clear the problems that were reported before this node restarted.
        boolean changed =
                lastReport
                        .map(previous -> !previous.equals(problemsByVm))
                        .orElse(dueCandidates.isEmpty());
        if (changed || now - lastReportedAtNanos >= recheckInterval.toNanos()) {
            lastReportedAtNanos = now;
            lastReport = Optional.of(Map.copyOf(problemsByVm));
            listener.accept(Map.copyOf(problemsByVm));
        }
    }

    private static StartReport summarize(StartReport report) {
        var summary = report.detail();
        return summary.length() <= MAX_SUMMARY_LENGTH
                ? report
                : new StartReport(
                        report.blocked(), summary.substring(0, MAX_SUMMARY_LENGTH - 1) + "…");
    }
}
