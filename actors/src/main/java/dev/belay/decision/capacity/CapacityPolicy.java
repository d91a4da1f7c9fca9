package dev.belay.decision.capacity;

import dev.belay.decision.Decision;
import dev.belay.model.JournalEvent;
import java.time.Instant;

/** Whether requests are refused if they would leave a VM without the memory to fail over. */
public record CapacityPolicy(boolean enforced) {
    public static final CapacityPolicy OFF = new CapacityPolicy(false);

    public sealed interface Input {}

    public record SetCapacityPolicy(boolean enforced) implements Input {}

    public sealed interface Event extends JournalEvent {
        boolean enforced();
    }

    public record CapacityPolicySet(Instant at, boolean enforced) implements Event {}

    public Decision<Event, Void> decide(Instant at, Input input) {
        return input instanceof SetCapacityPolicy(var requested) && requested != enforced
                ? Decision.accepted(new CapacityPolicySet(at, requested))
                : new Decision.Ignored<>("no change");
    }

    public CapacityPolicy apply(Event event) {
        return new CapacityPolicy(event.enforced());
    }
}
