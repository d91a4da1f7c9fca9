package dev.belay.qemu.host;

import dev.belay.decision.VmInput.Timing;
import java.util.ArrayList;
import java.util.List;

/** Measures the durations of the consecutive steps of an operation. */
public final class LapTimer {
    private static final long NANOS_PER_MILLI = 1_000_000;
    private final List<Timing> timings = new ArrayList<>();
    private long lapStartNanos = System.nanoTime();

    public void lap(String step) {
        var now = System.nanoTime();
        timings.add(new Timing(step, (now - lapStartNanos) / NANOS_PER_MILLI));
        lapStartNanos = now;
    }

    public List<Timing> timings() {
        return List.copyOf(timings);
    }
}
