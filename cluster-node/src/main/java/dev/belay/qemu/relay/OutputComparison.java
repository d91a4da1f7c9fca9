package dev.belay.qemu.relay;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Holds each frame that the primary sends on one NIC until the secondary has sent the same (safety
 * rule 23). An instance covers the time from one checkpoint to the next, and starts suspended.
 *
 * <p>This class does no I/O and reads no clock. Times are nanoseconds, and decide only when a
 * checkpoint is due.
 */
final class OutputComparison {
    static final long NEVER = Long.MAX_VALUE;

    /** Frames beyond this limit are dropped. A checkpoint is due at half of it. */
    static final int MAX_STORED_BYTES = 16 << 20;

    /** The secondary may delay an acknowledgment that the primary has sent immediately. */
    static final long DELAYED_ACK_NANOS = 40_000_000;

    private static final int FLOW_OVERHEAD_BYTES = 512;

    private final Consumer<Frame> release;
    private final Map<String, Flow> flows = new LinkedHashMap<>();

    /** The flows that hold frames, with the time of their last progress, oldest first. */
    private final SequencedMap<Flow, Long> waitingFlows = new LinkedHashMap<>();

    /** Replaces {@link #waitingFlows} for the flows that hold only an acknowledgment. */
    private final SequencedMap<Flow, Long> waitingAcks = new LinkedHashMap<>();

    private boolean isSuspended = true;
    private boolean hasDiverged;
    private int storedBytes;

    OutputComparison(Consumer<Frame> release) {
        this.release = release;
    }

    void onPrimaryFrame(Frame frame, long now) {
        add(frame, Flow::addPrimary, now);
    }

    void onSecondaryFrame(Frame frame, long now) {
        add(frame, Flow::addSecondary, now);
    }

    private void add(Frame frame, BiConsumer<Flow, Frame> addToFlow, long now) {
        if (usedBytes() >= MAX_STORED_BYTES) {
            return;
        }
        var flow = flows.computeIfAbsent(frame.flowKey(), _ -> new Flow());
        storedBytes -= flow.storedBytes();
        addToFlow.accept(flow, frame);
        storedBytes += flow.storedBytes();
        if (!isSuspended) {
            compare(flow, now);
        }
    }

    private void compare(Flow flow, long now) {
        int heldBefore = flow.heldFrames().size();
        storedBytes -= flow.storedBytes();
        hasDiverged |= flow.releaseMatching(release) == Flow.Verdict.DIFFERENT;
        storedBytes += flow.storedBytes();

        var waiting = flow.holdsOnlyBareAck() ? waitingAcks : waitingFlows;
        if (flow.heldFrames().size() < heldBefore || !waiting.containsKey(flow)) {
            waitingAcks.remove(flow);
            waitingFlows.remove(flow);
            if (!flow.heldFrames().isEmpty()) {
                waiting.put(flow, now);
            }
        }
    }

    /** Starts releasing frames, because the secondary now runs from the same checkpoint. */
    void start(long now) {
        isSuspended = false;
        flows.values().forEach(flow -> compare(flow, now));
    }

    void suspend() {
        isSuspended = true;
    }

    /**
     * Returns when the held frames need a checkpoint, or {@link #NEVER}.
     *
     * @param maxWait how long a flow may wait for the secondary without progress
     */
    long checkpointDueAt(long maxWait) {
        if (hasDiverged || usedBytes() >= MAX_STORED_BYTES / 2) {
            return 0;
        }
        return Math.min(
                firstDeadline(waitingFlows, maxWait),
                firstDeadline(waitingAcks, maxWait + DELAYED_ACK_NANOS));
    }

    private static long firstDeadline(SequencedMap<Flow, Long> waiting, long maxWait) {
        var oldest = waiting.firstEntry();
        return oldest == null ? NEVER : oldest.getValue() + maxWait;
    }

    List<Frame> heldFrames() {
        var frames = new ArrayList<Frame>();
        flows.values().forEach(flow -> frames.addAll(flow.heldFrames()));
        return frames;
    }

    private int usedBytes() {
        return storedBytes + flows.size() * FLOW_OVERHEAD_BYTES;
    }
}
