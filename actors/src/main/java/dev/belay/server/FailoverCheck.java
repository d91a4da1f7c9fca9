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
    record Look() implements Message {}

    private record Looked(Candidate candidate, List<String> problems) implements Message {}

    /** What was seen must not be much older, as the server may have to take over at any moment. */
    private static final Duration PAUSE = Duration.ofSeconds(10);

    /** A look at storage that is away would last for ever. */
    private static final Duration PATIENCE = Duration.ofSeconds(20);

    /** The journal keeps what is told, so that is cut at some sentences. */
    private static final int MOST_CHARACTERS = 600;

    private record Known(Candidate candidate, String problems, long at) {}

    private final Supplier<List<Candidate>> candidates;
    private final Function<VmSpec, CompletionStage<List<String>>> check;
    private final Consumer<Map<VmName, String>> listener;
    private final Duration pause;
    private final Duration patience;
    private final Map<VmName, Known> known = new HashMap<>();

    /** To be looked at, the longest unseen first. */
    private final Deque<Candidate> due = new ArrayDeque<>();

    /** The latest look at each; one that was given up may still hang. */
    private final Map<VmName, CompletableFuture<List<String>>> looks = new HashMap<>();

    /** Those of the last round, and when the next look at one of them is due. */
    private List<Candidate> seen = List.of();

    private long again = System.nanoTime();

    private boolean looking;
    private long told = System.nanoTime();

    /** Empty: nothing was told yet. */
    private Optional<Map<VmName, String>> last = Optional.empty();

    /**
     * @param check what keeps this server from starting it; cheap
     * @param listener told when that changes, and again now and then
     */
    static Behavior<Message> create(
            Supplier<List<Candidate>> candidates,
            Function<VmSpec, CompletionStage<List<String>>> check,
            Consumer<Map<VmName, String>> listener) {
        return create(candidates, check, listener, PAUSE, PATIENCE);
    }

    static Behavior<Message> create(
            Supplier<List<Candidate>> candidates,
            Function<VmSpec, CompletionStage<List<String>>> check,
            Consumer<Map<VmName, String>> listener,
            Duration pause,
            Duration patience) {
        return Behaviors.setup(context ->
                new FailoverCheck(context, candidates, check, listener, pause, patience));
    }

    private FailoverCheck(
            ActorContext<Message> context,
            Supplier<List<Candidate>> candidates,
            Function<VmSpec, CompletionStage<List<String>>> check,
            Consumer<Map<VmName, String>> listener,
            Duration pause,
            Duration patience) {
        super(context);
        context.setLoggerName(FailoverCheck.class);
        this.candidates = candidates;
        this.check = check;
        this.listener = listener;
        this.pause = pause;
        this.patience = patience;
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder()
                .onMessage(Look.class, _ -> begin())
                .onMessage(Looked.class, this::looked)
                .build();
    }

    /** Begins a round, unless one goes on or none is due. */
    private Behavior<Message> begin() {
        if (looking) {
            return this;
        }
        var all = candidates.get();
        if (all == seen && System.nanoTime() - again < 0) {
            return this;
        }
        seen = all;
        var names =
                all.stream().map(candidate -> candidate.vm().name()).collect(Collectors.toSet());
        known.keySet().retainAll(names);
        looks.values().removeIf(CompletableFuture::isDone);
        long now = System.nanoTime();
        all.stream()
                .filter(candidate -> isDue(candidate, now))
                .sorted(Comparator.comparingLong(candidate -> -unseen(candidate, now)))
                .forEach(due::add);
        again = due.isEmpty() ? now + pause.toNanos() - longestUnseen(now) : now;
        return next();
    }

    private Behavior<Message> looked(Looked looked) {
        looking = false;
        known.put(
                looked.candidate().vm().name(),
                new Known(looked.candidate(), inShort(looked.problems()), System.nanoTime()));
        return next();
    }

    private Behavior<Message> next() {
        tell();
        var candidate = due.poll();
        if (candidate != null) {
            looking = true;
            look(candidate);
        }
        return this;
    }

    private boolean isDue(Candidate candidate, long now) {
        var before = known.get(candidate.vm().name());
        return before == null
                || !before.candidate().equals(candidate)
                || now - before.at() > pause.toNanos();
    }

    private long unseen(Candidate candidate, long now) {
        var before = known.get(candidate.vm().name());
        return before == null ? Long.MAX_VALUE : now - before.at();
    }

    private long longestUnseen(long now) {
        return known.values().stream().mapToLong(one -> now - one.at()).max().orElse(0);
    }

    private void look(Candidate candidate) {
        var name = candidate.vm().name();
        if (!candidate.taken().isEmpty()) {
            getContext().getSelf().tell(new Looked(candidate, candidate.taken()));
            return;
        }
        var before = looks.get(name);
        if (before != null && !before.isDone()) {
            // Another one would hang, too, and hold one more thread.
            getContext().getSelf().tell(new Looked(candidate, unanswered()));
            return;
        }
        var look = check.apply(candidate.vm()).toCompletableFuture();
        looks.put(name, look);
        getContext()
                .pipeToSelf(
                        look.copy().orTimeout(patience.toMillis(), TimeUnit.MILLISECONDS),
                        (problems, _) ->
                                new Looked(candidate, problems == null ? unanswered() : problems));
    }

    private List<String> unanswered() {
        return List.of(
                "The check of the VM's prerequisites timed out after %d s."
                        .formatted(patience.toSeconds()));
    }

    private void tell() {
        var lacks = new HashMap<VmName, String>();
        known.forEach((name, vm) -> {
            if (!vm.problems().isEmpty() || vm.candidate().vm().adopted().isPresent()) {
                lacks.put(name, vm.problems());
            }
        });
        long now = System.nanoTime();
        // Half of a quick first round would take back what an earlier process told.
        boolean isNews = last.map(before -> !before.equals(lacks)).orElse(due.isEmpty());
        if (isNews || now - told >= pause.toNanos()) {
            told = now;
            last = Optional.of(Map.copyOf(lacks));
            listener.accept(Map.copyOf(lacks));
        }
    }

    private static String inShort(List<String> problems) {
        var all = String.join(" ", problems);
        return all.length() <= MOST_CHARACTERS ? all : all.substring(0, MOST_CHARACTERS - 1) + "…";
    }
}
