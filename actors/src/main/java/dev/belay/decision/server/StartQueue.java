package dev.belay.decision.server;

import dev.belay.decision.Transition;
import dev.belay.decision.VmAction.StartReplica;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Limits how many VMs a server starts concurrently, and starts them in priority order. When many
 * VMs fail over together, the most important VM recovers as fast as if it were the only one.
 *
 * <p>Queuing a command is as safe as a network delay: nothing has started, and all checks run when
 * the command is dequeued (safety rule 11). Losing a command, for example in a crash, is harmless
 * because the sender repeats it until it gets a reply.
 *
 * @param dispatched each VM's latest start, which occupies a slot until it finishes or the slot
 *     times out
 * @param waiting the queued commands, in the order in which they will start
 */
public record StartQueue(
        int concurrencyLimit, List<DispatchedStart> dispatched, List<StartReplica> waiting) {
    /**
     * How long a start may occupy a slot. A slower start is probably blocked, for example on a disk
     * lock, and must not hold up other starts.
     */
    static final Duration SLOT_TIMEOUT = Duration.ofSeconds(2);

    public record DispatchedStart(ReplicaId replicaId, int priority, Duration slotExpiresAt) {}

    public StartQueue {
        dispatched = List.copyOf(dispatched);
        waiting = List.copyOf(waiting);
    }

    public static StartQueue withConcurrencyLimit(int concurrencyLimit) {
        return new StartQueue(concurrencyLimit, List.of(), List.of());
    }

    /**
     * Handles a start command. A duplicate of a dispatched command is passed on at once. If the VM
     * is already queued, only the command with the higher epoch is kept.
     *
     * @param now monotonic time
     */
    public Transition<StartQueue, StartReplica> enqueue(StartReplica command, Duration now) {
        var replicaId = command.replicaId();
        if (dispatched.stream().anyMatch(start -> start.replicaId().equals(replicaId))) {
            return Transition.of(this, command);
        }
        var queue = new ArrayList<StartReplica>();
        var position = -1;
        for (var queued : waiting) {
            if (!queued.replicaId().vm().equals(replicaId.vm())) {
                if (position < 0 && priority(queued) < priority(command)) {
                    position = queue.size();
                }
                queue.add(queued);
            } else if (queued.replicaId().epoch().isAfter(replicaId.epoch())) {
                return Transition.of(this);
            } else if (queued.replicaId().equals(replicaId)
                    && priority(queued) == priority(command)) {
                // A duplicate keeps its position.
                position = queue.size();
            }
        }
        queue.add(position < 0 ? queue.size() : position, command);
        return new StartQueue(concurrencyLimit, dispatched, queue).dispatch(now);
    }

    /** Marks a start as finished: the VM is running, failed to start, or has exited. */
    public Transition<StartQueue, StartReplica> finish(ReplicaId replicaId, Duration now) {
        return new StartQueue(
                        concurrencyLimit,
                        dispatched.stream()
                                .map(start ->
                                        start.replicaId().equals(replicaId)
                                                ? new DispatchedStart(
                                                        replicaId, start.priority(), now)
                                                : start)
                                .toList(),
                        waiting)
                .dispatch(now);
    }

    /** Cancels the VM's starts up to and including the epoch of {@code replicaId}. */
    public Transition<StartQueue, StartReplica> cancel(ReplicaId replicaId, Duration now) {
        return new StartQueue(
                        concurrencyLimit,
                        dispatched.stream()
                                .filter(start -> !isSameOrOlder(start.replicaId(), replicaId))
                                .toList(),
                        waiting.stream()
                                .filter(start -> !isSameOrOlder(start.replicaId(), replicaId))
                                .toList())
                .dispatch(now);
    }

    private static boolean isSameOrOlder(ReplicaId replicaId, ReplicaId limit) {
        return replicaId.vm().equals(limit.vm()) && !replicaId.epoch().isAfter(limit.epoch());
    }

    /** Starts every queued VM for which a slot is free. */
    public Transition<StartQueue, StartReplica> dispatch(Duration now) {
        var newDispatched = new ArrayList<>(dispatched);
        var stillWaiting = new ArrayList<StartReplica>();
        var toStart = new ArrayList<StartReplica>();
        for (var command : waiting) {
            if (mayStart(command, newDispatched, now)) {
                newDispatched.removeIf(
                        start -> start.replicaId().vm().equals(command.replicaId().vm()));
                newDispatched.add(
                        new DispatchedStart(
                                command.replicaId(), priority(command), now.plus(SLOT_TIMEOUT)));
                toStart.add(command);
            } else {
                stillWaiting.add(command);
            }
        }
        return new Transition<>(
                new StartQueue(concurrencyLimit, newDispatched, stillWaiting), toStart);
    }

    /**
     * Returns whether the command's VM may start now. Only starts of equal or higher priority count
     * toward the concurrency limit, so that less important VMs do not delay this VM. To avoid
     * overload, starts of all priorities together are capped at twice the limit.
     */
    private boolean mayStart(
            StartReplica command, List<DispatchedStart> dispatchedStarts, Duration now) {
        var activeStarts =
                dispatchedStarts.stream()
                        .filter(start -> start.slotExpiresAt().compareTo(now) > 0)
                        .toList();
        return activeStarts.size() < 2 * concurrencyLimit
                && activeStarts.stream()
                                .filter(start -> start.priority() >= priority(command))
                                .count()
                        < concurrencyLimit;
    }

    private static int priority(StartReplica command) {
        return command.spec().priority();
    }

    /** Returns the 1-based queue position of each waiting VM. */
    public Map<VmName, Integer> positions() {
        var positions = new HashMap<VmName, Integer>();
        waiting.forEach(command -> positions.put(command.replicaId().vm(), positions.size() + 1));
        return positions;
    }
}
