package dev.belay.qemu.relay;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.OptionalInt;
import java.util.function.Consumer;

/**
 * Compares the frames that both guests have sent with one {@link Frame#flowKey}. TCP sequence
 * numbers wrap, so they are compared by the sign of their difference.
 */
final class Flow {
    /** Approximates the heap that a frame needs beyond its bytes. */
    static final int FRAME_OVERHEAD_BYTES = 320;

    enum Verdict {
        SAME,
        DIFFERENT,
        UNKNOWN
    }

    private final Deque<Frame> held = new ArrayDeque<>(2);
    private final Deque<Frame.Segment> secondarySegments = new ArrayDeque<>(2);
    private final Deque<Frame.Opaque> secondaryOpaqueFrames = new ArrayDeque<>(2);
    private OptionalInt secondaryAcknowledgment = OptionalInt.empty();
    private OptionalInt secondaryFin = OptionalInt.empty();

    /** Both guests have sent the same bytes from here to {@link #verifiedEnd}. */
    private int verifiedStart;

    private int verifiedEnd;
    private int storedBytes;

    void addPrimary(Frame frame) {
        held.add(frame);
        storedBytes += cost(frame);
    }

    void addSecondary(Frame frame) {
        switch (frame) {
            case Frame.Opaque opaque -> {
                if (opaque.handshake() != Frame.Handshake.NONE) {
                    forgetConnection();
                }
                secondaryOpaqueFrames.add(opaque);
                storedBytes += cost(frame);
            }
            case Frame.Segment segment -> {
                if (!hasSecondaryAcknowledged(segment.acknowledgment())) {
                    secondaryAcknowledgment = OptionalInt.of(segment.acknowledgment());
                }
                if (segment.isFin()) {
                    secondaryFin = OptionalInt.of(segment.endSequence());
                }
                if (segment.length() > 0) {
                    secondarySegments.add(segment);
                    storedBytes += cost(frame);
                }
            }
        }
    }

    /** A new connection may reuse the ports and sequence numbers of an old one. */
    private void forgetConnection() {
        while (!secondarySegments.isEmpty()) {
            removeFirst(secondarySegments);
        }
        secondaryAcknowledgment = OptionalInt.empty();
        secondaryFin = OptionalInt.empty();
        verifiedStart = verifiedEnd;
    }

    /** Releases the leading frames that match, and returns the verdict on the next one, if any. */
    Verdict releaseMatching(Consumer<Frame> release) {
        while (!held.isEmpty()) {
            var verdict =
                    switch (held.getFirst()) {
                        case Frame.Segment segment -> compareSegment(segment);
                        case Frame.Opaque opaque -> compareOpaque(opaque);
                    };
            if (verdict != Verdict.SAME) {
                return verdict;
            }
            release.accept(removeFirst(held));
        }
        return Verdict.SAME;
    }

    private Verdict compareOpaque(Frame.Opaque frame) {
        if (secondaryOpaqueFrames.isEmpty()) {
            // The secondary would choose another port or sequence number, so waiting is futile.
            return frame.handshake() == Frame.Handshake.SYN ? Verdict.DIFFERENT : Verdict.UNKNOWN;
        }
        if (!secondaryOpaqueFrames.getFirst().content().equals(frame.content())) {
            return Verdict.DIFFERENT;
        }
        removeFirst(secondaryOpaqueFrames);
        return Verdict.SAME;
    }

    private Verdict compareSegment(Frame.Segment segment) {
        var verdict = segment.length() == 0 ? Verdict.SAME : comparePayload(segment);
        if (verdict != Verdict.SAME) {
            return verdict;
        }
        boolean isFinMatched =
                !segment.isFin() || secondaryFin.equals(OptionalInt.of(segment.endSequence()));
        return isFinMatched && hasSecondaryAcknowledged(segment.acknowledgment())
                ? Verdict.SAME
                : Verdict.UNKNOWN;
    }

    /** Extends the verified range over the segment. A later call continues where this one ends. */
    private Verdict comparePayload(Frame.Segment segment) {
        if (segment.sequence() - verifiedStart < 0 || verifiedEnd - segment.sequence() < 0) {
            // The range must not span a gap, whose bytes were never compared.
            verifiedStart = segment.sequence();
            verifiedEnd = segment.sequence();
        }
        while (verifiedEnd - segment.sequence() < segment.length()) {
            var other = secondarySegments.peekFirst();
            if (other == null || verifiedEnd - other.sequence() < 0) {
                return Verdict.UNKNOWN;
            }
            int offset = verifiedEnd - segment.sequence();
            int otherOffset = Math.min(verifiedEnd - other.sequence(), other.length());
            int count = Math.min(segment.length() - offset, other.length() - otherOffset);
            if (!segment.payload()
                    .slice(offset, count)
                    .equals(other.payload().slice(otherOffset, count))) {
                return Verdict.DIFFERENT;
            }
            verifiedEnd += count;
            if (otherOffset + count == other.length()) {
                removeFirst(secondarySegments);
            }
        }
        return Verdict.SAME;
    }

    private boolean hasSecondaryAcknowledged(int acknowledgment) {
        return secondaryAcknowledgment.isPresent()
                && secondaryAcknowledgment.getAsInt() - acknowledgment >= 0;
    }

    boolean holdsOnlyBareAck() {
        return held.size() == 1
                && held.getFirst() instanceof Frame.Segment segment
                && segment.isBareAck();
    }

    Collection<Frame> heldFrames() {
        return held;
    }

    int storedBytes() {
        return storedBytes;
    }

    private Frame removeFirst(Deque<? extends Frame> frames) {
        var frame = frames.removeFirst();
        storedBytes -= cost(frame);
        return frame;
    }

    private static int cost(Frame frame) {
        return frame.message().limit() + FRAME_OVERHEAD_BYTES;
    }
}
