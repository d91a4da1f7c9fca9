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
 * Explores all interleavings of steps in a simulated cluster (a {@link World}), up to limits on
 * depth, faults and messages in flight. Equivalent states are visited only once. The search then
 * checks liveness on a sample of the deepest states: once all faults are repaired, every VM must
 * reach its desired state.
 */
final class BreadthFirstSearch {
    private static final int LIVENESS_SAMPLES = 100;

    record Result(
            int depth,
            long stateCount,
            long stepCount,
            boolean reachedMaxDepth,
            Optional<RandomWalk.Violation> violation) {}

    private record PathNode(@Nullable PathNode parent, Step step) {}

    private record FrontierEntry(World world, @Nullable PathNode pathNode) {}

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

    private final Map<Object, Integer> idsByComponent = new HashMap<>();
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

    Result run(WorldConfig config, int maxFaultsPerPath) {
        return run(config, InitialState.RUNNING, maxFaultsPerPath);
    }

    Result run(WorldConfig config, InitialState initialState, int maxFaultsPerPath) {
        var world = new World(config, false);
        var stepper = new Stepper(world, setupSteps);
        initialState.setUp(world, stepper);
        stepper.take(Step.of(Verb.LIMIT_MESSAGES, config.maxMessagesInFlight()));
        world.faultBudget = maxFaultsPerPath;
        List<FrontierEntry> frontier = List.of(new FrontierEntry(world, null));
        visited.add(stateKey(world));
        for (int depth = 1; depth <= maxDepth; depth++) {
            var nextFrontier = new ArrayList<FrontierEntry>();
            for (var entry : frontier) {
                var violation = expand(entry, nextFrontier);
                if (violation.isPresent()) {
                    return new Result(depth, visited.size(), stepCount, false, violation);
                }
                if (visited.size() > maxStates) {
                    return new Result(
                            depth - 1, visited.size(), stepCount, false, Optional.empty());
                }
                reportProgress(depth);
            }
            frontier = nextFrontier;
        }
        return new Result(maxDepth, visited.size(), stepCount, true, checkLiveness(frontier));
    }

    private Optional<RandomWalk.Violation> checkLiveness(List<FrontierEntry> deepest) {
        int stride = 1 + deepest.size() / LIVENESS_SAMPLES;
        for (int i = 0; i < deepest.size(); i += stride) {
            var entry = deepest.get(i);
            var world = entry.world().copy();
            var recoverySteps = new ArrayList<Step>();
            var scheduler = new FairScheduler(world, new Stepper(world, recoverySteps));
            scheduler.takeStep(Verb.LIMIT_MESSAGES, World.MAX_MESSAGES);
            try {
                scheduler.converge(scheduler::repairAllFaults);
            } catch (InvariantViolationException e) {
                var path = stepsTo(entry.pathNode());
                path.addAll(recoverySteps);
                return Optional.of(
                        new RandomWalk.Violation(String.valueOf(e.getMessage()), path, true));
            }
        }
        return Optional.empty();
    }

    private Optional<RandomWalk.Violation> expand(
            FrontierEntry entry, List<FrontierEntry> nextFrontier) {
        for (var step : EnabledSteps.of(entry.world())) {
            var world = entry.world().copy();
            var pathNode = new PathNode(entry.pathNode(), step);
            stepCount++;
            try {
                if (!new Stepper(world).take(step)) {
                    continue;
                }
            } catch (InvariantViolationException e) {
                return Optional.of(
                        new RandomWalk.Violation(
                                String.valueOf(e.getMessage()), stepsTo(pathNode), false));
            }
            if (EnabledSteps.isFault(step)) {
                world.faultBudget--;
            }
            if (visited.add(stateKey(world))) {
                nextFrontier.add(new FrontierEntry(world, pathNode));
            }
        }
        return Optional.empty();
    }

    private List<Step> stepsTo(@Nullable PathNode last) {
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

    private StateKey stateKey(World world) {
        var components = WorldKeys.of(world);
        var messages = WorldKeys.messageKeys(world);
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
        return idsByComponent.computeIfAbsent(component, _ -> idsByComponent.size());
    }

    private void reportProgress(int depth) {
        long now = System.nanoTime();
        if (now - lastReportNanos > 2_000_000_000L) {
            lastReportNanos = now;
            progress.accept(
                    "depth %d: %,d states, %,d steps".formatted(depth, visited.size(), stepCount));
        }
    }
}
