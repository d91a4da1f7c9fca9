package dev.belay.explore;

import dev.belay.explore.Step.Verb;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Explores all interleavings of simulation steps, up to limits on depth, faults and messages in
 * flight. Equivalent states are visited only once. The search then checks liveness on a sample of
 * the deepest states: once all faults are repaired, every VM must reach its desired state.
 */
final class BreadthFirstSearch {
    private static final int LIVENESS_SAMPLES = 100;

    record Result(
            int depth,
            long states,
            long steps,
            boolean complete,
            Optional<RandomWalk.Violation> violation) {}

    private record PathNode(@Nullable PathNode parent, Step step) {}

    private record Candidate(World world, @Nullable PathNode pathNode) {}

    private record StateKey(int[] componentIds) {
        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof StateKey(var otherIds) && Arrays.equals(componentIds, otherIds);
        }

        @Override
        public int hashCode() {
            return Arrays.hashCode(componentIds);
        }
    }

    private final Map<Object, Integer> componentIds = new HashMap<>();
    private final Set<StateKey> visited = new HashSet<>();
    private final List<Step> setupSteps = new ArrayList<>();
    private final int maxDepth;
    private final long maxStates;
    private final Consumer<String> progress;
    private long stepCount;
    private long lastReportNanos;

    BreadthFirstSearch(int maxDepth, long maxStates, Consumer<String> progress) {
        this.maxDepth = maxDepth;
        this.maxStates = maxStates;
        this.progress = progress;
    }

    Result run(WorldConfig config, int maxFaults) {
        return run(config, InitialState.RUNNING, maxFaults);
    }

    /** Runs the search, with the given maximum number of faults on each path. */
    Result run(WorldConfig config, InitialState initialState, int maxFaults) {
        var world = new World(config, false);
        var stepper = new Stepper(world, setupSteps);
        initialState.setUp(world, stepper);
        stepper.take(Step.of(Verb.LIMIT_MESSAGES, config.maxMessages()));
        world.faultBudget = maxFaults;
        List<Candidate> frontier = List.of(new Candidate(world, null));
        visited.add(key(world));
        for (int level = 1; level <= maxDepth; level++) {
            var nextFrontier = new ArrayList<Candidate>();
            for (var candidate : frontier) {
                var violation = expand(candidate, nextFrontier);
                if (violation.isPresent()) {
                    return new Result(level, visited.size(), stepCount, false, violation);
                }
                if (visited.size() > maxStates) {
                    return new Result(
                            level - 1, visited.size(), stepCount, false, Optional.empty());
                }
                reportProgress(level);
            }
            frontier = nextFrontier;
        }
        return new Result(maxDepth, visited.size(), stepCount, true, checkLiveness(frontier));
    }

    private Optional<RandomWalk.Violation> checkLiveness(List<Candidate> deepest) {
        int stride = 1 + deepest.size() / LIVENESS_SAMPLES;
        for (int i = 0; i < deepest.size(); i += stride) {
            var candidate = deepest.get(i);
            var world = candidate.world().copy();
            var recoverySteps = new ArrayList<Step>();
            var scheduler = new FairScheduler(world, new Stepper(world, recoverySteps));
            scheduler.takeStep(Verb.LIMIT_MESSAGES, World.MAX_MESSAGES);
            try {
                scheduler.converge(scheduler::repairAllFaults);
            } catch (InvariantViolationException e) {
                var path = path(candidate.pathNode());
                path.addAll(recoverySteps);
                return Optional.of(
                        new RandomWalk.Violation(String.valueOf(e.getMessage()), path, true));
            }
        }
        return Optional.empty();
    }

    private Optional<RandomWalk.Violation> expand(
            Candidate candidate, List<Candidate> nextFrontier) {
        for (var step : EnabledSteps.of(candidate.world())) {
            var world = candidate.world().copy();
            var pathNode = new PathNode(candidate.pathNode(), step);
            stepCount++;
            try {
                if (!new Stepper(world).take(step)) {
                    continue;
                }
            } catch (InvariantViolationException e) {
                return Optional.of(
                        new RandomWalk.Violation(
                                String.valueOf(e.getMessage()), path(pathNode), false));
            }
            if (EnabledSteps.isFault(step)) {
                world.faultBudget--;
            }
            if (visited.add(key(world))) {
                nextFrontier.add(new Candidate(world, pathNode));
            }
        }
        return Optional.empty();
    }

    private List<Step> path(@Nullable PathNode last) {
        var steps = new ArrayList<Step>();
        for (var pathNode = last; pathNode != null; pathNode = pathNode.parent()) {
            steps.addFirst(pathNode.step());
        }
        steps.addAll(0, setupSteps);
        return steps;
    }

    int setupStepCount() {
        return setupSteps.size();
    }

    private StateKey key(World world) {
        var components = WorldKeys.of(world);
        var messages = WorldKeys.messages(world);
        var key = new int[components.size() + messages.size()];
        int i = 0;
        for (var component : components) {
            key[i++] = intern(component);
        }
        int firstMessageIndex = i;
        for (var message : messages) {
            key[i++] = intern(message);
        }
        Arrays.sort(key, firstMessageIndex, i);
        return new StateKey(key);
    }

    private int intern(Object component) {
        return componentIds.computeIfAbsent(component, _ -> componentIds.size());
    }

    private void reportProgress(int level) {
        long now = System.nanoTime();
        if (now - lastReportNanos > 2_000_000_000L) {
            lastReportNanos = now;
            progress.accept(
                    "depth %d: %,d states, %,d steps".formatted(level, visited.size(), stepCount));
        }
    }
}
