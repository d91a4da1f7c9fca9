package dev.belay.server;

import dev.belay.decision.vm.fit.FailoverCandidates.Candidate;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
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
import java.util.stream.Collectors;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;

/**
 * Looks again and again whether this server could start the VMs that it may have to take, one after
 * the other, and tells what it lacks. A VM that is new or has changed is looked at at once.
 */
final class FailoverCheck extends AbstractBehavior<FailoverCheck.Message> {
    sealed interface Message {}

    /** The server's node sends this every second or so, while it may run VMs. */
    record Tick() implements Message {}

    private record CheckCompleted(Candidate candidate, List<String> problems) implements Message {}

    /** What was seen must not be much older, as the server may have to take over at any moment. */
    private static final Duration RECHECK_INTERVAL = Duration.ofSeconds(10);

    /** A look at storage that is away would last for ever. */
    private static final Duration CHECK_TIMEOUT = Duration.ofSeconds(20);

    /** The journal keeps what is told, so that is cut at some sentences. */
    private static final int MAX_SUMMARY_LENGTH = 600;

    private record CheckResult(Candidate candidate, String problems, long checkedAtNanos) {}

    private final Supplier<List<Candidate>> candidates;
    private final Function<VmSpec, CompletionStage<List<String>>> check;
    private final Consumer<Map<VmName, String>> listener;
    private final Duration recheckInterval;
    private final Duration checkTimeout;
    private final Map<VmName, CheckResult> results = new HashMap<>();

    /** To be looked at, the longest unseen first. */
    private final Deque<Candidate> dueCandidates = new ArrayDeque<>();

    /** The latest look at each; one that was given up may still hang. */
    private final Map<VmName, CompletableFuture<List<String>>> pendingChecks = new HashMap<>();

    /** Those of the last round, and when the next look at one of them is due. */
    private List<Candidate> lastCandidates = List.of();

    private long nextRoundAtNanos = System.nanoTime();

    private boolean checkInProgress;
    private long lastReportedAtNanos = System.nanoTime();

    /** Empty: nothing was told yet. */
    private Optional<Map<VmName, String>> lastReport = Optional.empty();

    /**
     * @param check what keeps this server from starting it; cheap
     * @param listener told when that changes, and again now and then
     */
    static Behavior<Message> create(
            Supplier<List<Candidate>> candidates,
            Function<VmSpec, CompletionStage<List<String>>> check,
            Consumer<Map<VmName, String>> listener) {
        return create(candidates, check, listener, RECHECK_INTERVAL, CHECK_TIMEOUT);
    }

    static Behavior<Message> create(
            Supplier<List<Candidate>> candidates,
            Function<VmSpec, CompletionStage<List<String>>> check,
            Consumer<Map<VmName, String>> listener,
            Duration recheckInterval,
            Duration checkTimeout) {
        return Behaviors.setup(context ->
                new FailoverCheck(context, candidates, check, listener, recheckInterval, checkTimeout));
    }

    private FailoverCheck(
            ActorContext<Message> context,
            Supplier<List<Candidate>> candidates,
            Function<VmSpec, CompletionStage<List<String>>> check,
            Consumer<Map<VmName, String>> listener,
            Duration recheckInterval,
            Duration checkTimeout) {
        super(context);
        context.setLoggerName(FailoverCheck.class);
        this.candidates = candidates;
        this.check = check;
        this.listener = listener;
        this.recheckInterval = recheckInterval;
        this.checkTimeout = checkTimeout;
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder()
                .onMessage(Tick.class, _ -> startRound())
                .onMessage(CheckCompleted.class, this::onCheckCompleted)
                .build();
    }

    /** Begins a round, unless one goes on or none is due. */
    private Behavior<Message> startRound() {
        if (checkInProgress) {
            return this;
        }
        var currentCandidates = candidates.get();
        if (currentCandidates == lastCandidates && System.nanoTime() - nextRoundAtNanos < 0) {
            return this;
        }
        lastCandidates = currentCandidates;
        var names =
                currentCandidates.stream().map(candidate -> candidate.vm().name()).collect(Collectors.toSet());
        results.keySet().retainAll(names);
        pendingChecks.values().removeIf(CompletableFuture::isDone);
        long now = System.nanoTime();
        currentCandidates.stream()
                .filter(candidate -> isDue(candidate, now))
                .sorted(Comparator.comparingLong(candidate -> -resultAgeNanos(candidate, now)))
                .forEach(dueCandidates::add);
        nextRoundAtNanos = dueCandidates.isEmpty() ? now + recheckInterval.toNanos() - oldestResultAgeNanos(now) : now;
        return checkNext();
    }

    private Behavior<Message> onCheckCompleted(CheckCompleted completion) {
        checkInProgress = false;
        results.put(
                completion.candidate().vm().name(),
                new CheckResult(completion.candidate(), summarize(completion.problems()), System.nanoTime()));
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
        var previous = results.get(candidate.vm().name());
        return previous == null
                || !previous.candidate().equals(candidate)
                || now - previous.checkedAtNanos() > recheckInterval.toNanos();
    }

    private long resultAgeNanos(Candidate candidate, long now) {
        var previous = results.get(candidate.vm().name());
        return previous == null ? Long.MAX_VALUE : now - previous.checkedAtNanos();
    }

    private long oldestResultAgeNanos(long now) {
        return results.values().stream().mapToLong(result -> now - result.checkedAtNanos()).max().orElse(0);
    }

    private void startCheck(Candidate candidate) {
        var name = candidate.vm().name();
        if (!candidate.diskConflicts().isEmpty()) {
            getContext().getSelf().tell(new CheckCompleted(candidate, candidate.diskConflicts()));
            return;
        }
        var previous = pendingChecks.get(name);
        if (previous != null && !previous.isDone()) {
            // Another one would hang, too, and hold one more thread.
            getContext().getSelf().tell(new CheckCompleted(candidate, timeoutProblems()));
            return;
        }
        var future = check.apply(candidate.vm()).toCompletableFuture();
        pendingChecks.put(name, future);
        getContext()
                .pipeToSelf(
                        future.copy().orTimeout(checkTimeout.toMillis(), TimeUnit.MILLISECONDS),
                        (problems, _) ->
                                new CheckCompleted(candidate, problems == null ? timeoutProblems() : problems));
    }

    private List<String> timeoutProblems() {
        return List.of(
                "The check of the VM's prerequisites timed out after %d s."
                        .formatted(checkTimeout.toSeconds()));
    }

    private void reportIfNeeded() {
        var problemsByVm = new HashMap<VmName, String>();
        results.forEach((name, result) -> {
            if (!result.problems().isEmpty() || result.candidate().vm().adopted().isPresent()) {
                problemsByVm.put(name, result.problems());
            }
        });
        long now = System.nanoTime();
        // Half of a quick first round would take back what an earlier process told.
        boolean changed = lastReport.map(previous -> !previous.equals(problemsByVm)).orElse(dueCandidates.isEmpty());
        if (changed || now - lastReportedAtNanos >= recheckInterval.toNanos()) {
            lastReportedAtNanos = now;
            lastReport = Optional.of(Map.copyOf(problemsByVm));
            listener.accept(Map.copyOf(problemsByVm));
        }
    }

    private static String summarize(List<String> problems) {
        var summary = String.join(" ", problems);
        return summary.length() <= MAX_SUMMARY_LENGTH ? summary : summary.substring(0, MAX_SUMMARY_LENGTH - 1) + "…";
    }
}
