package dev.belay.decision.server;

import dev.belay.decision.Turn;
import dev.belay.decision.VmAction.StartReplica;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Limits how many VMs a server starts concurrently, and starts them in priority order. When many
 * arrive together, as after another server fails, the most important VM recovers as fast as if it
 * were the only one.
 *
 * <p>A queued order is equivalent to one still in transit: nothing has started, and all checks run
 * when it is dequeued (safety.md 11). Losing an order, for example in a crash, is harmless because
 * the VM's entity resends it until it gets a reply.
 *
 * @param atOnce the number of concurrent starts
 * @param begun each VM's latest start, which occupies a slot until it finishes
 * @param waiting the queued orders, next one first
 */
public record StartQueue(int atOnce, List<Begun> begun, List<StartReplica> waiting) {
    /**
     * A start that takes longer is not CPU-bound but blocked, for example on a disk lock, and must
     * not hold up the others.
     */
    static final Duration COUNTS = Duration.ofSeconds(2);

    /**
     * @param until when this start releases its slot
     */
    public record Begun(RunRight right, int priority, Duration until) {}

    public StartQueue {
        begun = List.copyOf(begun);
        waiting = List.copyOf(waiting);
    }

    public static StartQueue of(int atOnce) {
        return new StartQueue(atOnce, List.of(), List.of());
    }

    /**
     * Handles a start order, which may be a duplicate.
     *
     * @param now monotonic time
     */
    public Turn<StartQueue, StartReplica> asked(StartReplica order, Duration now) {
        var right = order.right();
        if (begun.stream().anyMatch(one -> one.right().equals(right))) {
            return Turn.of(this, order);
        }
        var others = new ArrayList<StartReplica>();
        var place = -1;
        for (var other : waiting) {
            if (!other.right().vm().equals(right.vm())) {
                if (place < 0 && priority(other) < priority(order)) {
                    place = others.size();
                }
                others.add(other);
            } else if (other.right().epoch().isAfter(right.epoch())) {
                return Turn.of(this);
            } else if (other.right().equals(right) && priority(other) == priority(order)) {
                // A duplicate keeps its position.
                place = others.size();
            }
        }
        others.add(place < 0 ? others.size() : place, order);
        return new StartQueue(atOnce, begun, others).look(now);
    }

    /** Marks a start as finished: the VM is running, failed to start, or has exited. */
    public Turn<StartQueue, StartReplica> over(RunRight right, Duration now) {
        return new StartQueue(
                        atOnce,
                        begun.stream()
                                .map(one ->
                                        one.right().equals(right)
                                                ? new Begun(right, one.priority(), now)
                                                : one)
                                .toList(),
                        waiting)
                .look(now);
    }

    /** Cancels the VM's starts for this epoch and older ones. */
    public Turn<StartQueue, StartReplica> withdrawn(RunRight right, Duration now) {
        return new StartQueue(
                        atOnce,
                        begun.stream().filter(one -> !isUpTo(one.right(), right)).toList(),
                        waiting.stream().filter(one -> !isUpTo(one.right(), right)).toList())
                .look(now);
    }

    private static boolean isUpTo(RunRight one, RunRight right) {
        return one.vm().equals(right.vm()) && !one.epoch().isAfter(right.epoch());
    }

    /** Starts every queued VM for which a slot is free. */
    public Turn<StartQueue, StartReplica> look(Duration now) {
        var started = new ArrayList<>(begun);
        var left = new ArrayList<StartReplica>();
        var next = new ArrayList<StartReplica>();
        for (var order : waiting) {
            if (mayStart(order, started, now)) {
                started.removeIf(one -> one.right().vm().equals(order.right().vm()));
                started.add(new Begun(order.right(), priority(order), now.plus(COUNTS)));
                next.add(order);
            } else {
                left.add(order);
            }
        }
        return new Turn<>(new StartQueue(atOnce, started, left), next);
    }

    /**
     * Lower-priority starts that are already in progress do not delay a more important VM, unless
     * the server would be overloaded.
     */
    private boolean mayStart(StartReplica order, List<Begun> started, Duration now) {
        var counted = started.stream().filter(one -> one.until().compareTo(now) > 0).toList();
        return counted.size() < 2 * atOnce
                && counted.stream().filter(one -> one.priority() >= priority(order)).count()
                        < atOnce;
    }

    private static int priority(StartReplica order) {
        return order.spec().priority();
    }

    /** The 1-based queue position of each waiting VM. */
    public Map<VmName, Integer> places() {
        var places = new HashMap<VmName, Integer>();
        waiting.forEach(order -> places.put(order.right().vm(), places.size() + 1));
        return places;
    }
}
