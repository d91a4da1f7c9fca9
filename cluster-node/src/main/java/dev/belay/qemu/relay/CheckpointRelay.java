package dev.belay.qemu.relay;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/**
 * Carries QEMU's migration stream, and decides when each checkpoint starts. It resumes the primary
 * as soon as its state is buffered, by answering in place of the secondary.
 */
final class CheckpointRelay {
    // The messages of QEMU's COLO protocol, four bytes each.
    private static final int READY = 0;
    private static final int REPLY = 2;
    private static final int RECEIVED = 5;
    private static final int LOADED = 6;

    /** The last byte of a request for a checkpoint. A checkpoint itself always ends with a zero. */
    private static final byte END_OF_REQUEST = 1;

    /** Small, because QEMU plans the last pause of a sync by how fast its data is accepted. */
    private static final int MAX_SYNC_BUFFER_BYTES = 64 << 10;

    private enum Phase {
        SYNCING,
        RUNNING,
        STOPPING_SECONDARY,
        FLUSHING_INPUT,
        STOPPING_PRIMARY,
        SENDING,
        LOADING
    }

    private final EventLoop loop;
    private final RelayOptions options;
    private final PairConnections pair;
    private final List<NicRelay> nics;
    private final CheckpointSchedule schedule;
    private final Connection primary;
    private final Connection secondary;
    private final ByteBuffer message = ByteBuffer.allocate(Integer.BYTES);

    private Phase phase = Phase.SYNCING;
    private boolean isRequestWithheld;

    /** The rest of an ordinary migration message, which the secondary sends only before READY. */
    private int bytesToPassThrough;

    private long startedAt;
    private long primaryPausedAt;
    private long lastStateAt;
    private boolean isOnDemand;
    private boolean resumesEarly;
    private long backlogNanos;
    private long lastAdvanceAt;

    /** Since when output has been waiting for the next checkpoint, or for the current one. */
    private long neededSince = OutputComparison.NEVER;

    private long checkpointCount;
    private long onDemandCount;
    private long sentBytes;
    private long sentBytesAtPause;
    private long longestNanos;

    CheckpointRelay(EventLoop loop, RelayOptions options, PairConnections pair, List<NicRelay> nics)
            throws IOException {
        this.loop = loop;
        this.options = options;
        this.pair = pair;
        this.nics = nics;
        this.schedule = new CheckpointSchedule(options.firstInterval(), options.interval());
        this.primary = pair.connectionToPrimary("checkpoint stream");
        this.secondary = pair.connectionToSecondary("checkpoint stream");
        primary.onData(this::onPrimaryData);
        primary.readOnlyWhile(this::hasBufferSpace);
        secondary.onData(this::onSecondaryData);
        loop.listen(options.files().migrationSocket(), primary::attach);
    }

    /** The primary stays paused until the rest of its checkpoint fits into the buffer. */
    private boolean hasBufferSpace() {
        long queued = secondary.queuedBytes();
        return queued
                < (phase == Phase.SYNCING
                        ? MAX_SYNC_BUFFER_BYTES
                        : schedule.bufferBytes(
                                checkpointBytes() - queued, loop.now() - primaryPausedAt));
    }

    private long checkpointBytes() {
        return sentBytes - sentBytesAtPause;
    }

    /** Returns whether the primary may be running from a checkpoint that is not loaded yet. */
    boolean isPrimaryAhead() {
        return phase == Phase.SENDING || phase == Phase.LOADING;
    }

    boolean isBetweenCheckpoints() {
        return phase == Phase.RUNNING;
    }

    /** Delays the next checkpoint, or returns false if it was delayed just before. */
    boolean tryHold() {
        return schedule.hold(loop.now());
    }

    void startNoMore() {
        schedule.end();
    }

    private void onPrimaryData(ByteBuffer data) {
        if (phase == Phase.SYNCING) {
            // Not earlier, because the secondary's main loop blocks until the first bytes arrive.
            secondary.connect(options.host(), options.migrationPort());
            secondary.write(data);
            return;
        }
        sentBytes += data.remaining();
        if (data.remaining() > Integer.BYTES) {
            lastStateAt = loop.now();
        }
        forwardWithheldByte();
        isRequestWithheld = data.get(data.limit() - 1) == END_OF_REQUEST;
        secondary.write(data.limit(data.limit() - (isRequestWithheld ? 1 : 0)));

        // After REPLY, QEMU sends nothing until the guest has stopped.
        if (phase == Phase.STOPPING_PRIMARY) {
            phase = Phase.SENDING;
            nics.forEach(NicRelay::onPrimaryStopped);
            sendToPrimary(RECEIVED);
            backlogNanos = 0;
            resumesEarly = schedule.mayResumeEarly();
            if (resumesEarly) {
                sendToPrimary(LOADED);
            }
        }
    }

    private void forwardWithheldByte() {
        if (isRequestWithheld) {
            secondary.write(ByteBuffer.wrap(new byte[] {END_OF_REQUEST}));
            isRequestWithheld = false;
        }
    }

    private void onSecondaryData(ByteBuffer data) {
        while (data.hasRemaining() && pair.failure().isEmpty()) {
            if (bytesToPassThrough > 0) {
                primary.write(ByteBuffer.wrap(new byte[] {data.get()}));
                bytesToPassThrough--;
            } else if (!message.put(data.get()).hasRemaining()) {
                onSecondaryMessage(message.clear().getInt(0));
            }
        }
    }

    private void onSecondaryMessage(int code) {
        if (phase == Phase.SYNCING) {
            sendToPrimary(code);
            // An ordinary message starts with two bytes each for its type and its length.
            bytesToPassThrough = code & 0xffff;
            if (code == READY) {
                schedule.onLockstepStarted(loop.now());
                onSecondaryRunning();
            }
        } else if (phase == Phase.STOPPING_SECONDARY && code == REPLY) {
            phase = Phase.FLUSHING_INPUT;
            nics.forEach(NicRelay::onSecondaryStopped);
        } else if (phase == Phase.SENDING && code == RECEIVED) {
            phase = Phase.LOADING;
            schedule.onStateSent(primaryPausedAt, loop.now(), checkpointBytes(), backlogNanos);
            nics.forEach(NicRelay::releaseCheckpointedFrames);
        } else if (phase == Phase.LOADING && code == LOADED) {
            if (!resumesEarly) {
                sendToPrimary(LOADED);
            }
            schedule.onPrimaryResumed(primaryPausedAt, resumesEarly ? lastStateAt : loop.now());
            checkpointCount++;
            onDemandCount += isOnDemand ? 1 : 0;
            longestNanos = Math.max(longestNanos, currentStall());
            neededSince = OutputComparison.NEVER;
            schedule.onCheckpointCompleted(startedAt, loop.now());
            onSecondaryRunning();
        } else {
            pair.fail("the secondary sent the unexpected message " + code + " in phase " + phase);
        }
    }

    private void onSecondaryRunning() {
        phase = Phase.RUNNING;
        nics.forEach(NicRelay::onSecondaryRunning);
    }

    /**
     * Takes any step that no message triggers, and returns when to call this again at the latest.
     */
    long advance() {
        long now = loop.now();
        backlogNanos += secondary.isBlocked() ? now - lastAdvanceAt : 0;
        lastAdvanceAt = now;
        if (pair.failure().isPresent()) {
            return OutputComparison.NEVER;
        }
        if (phase == Phase.FLUSHING_INPUT) {
            return stopPrimaryOnceInputIsRead();
        }
        return phase == Phase.RUNNING && isRequestWithheld
                ? startCheckpointIfDue()
                : OutputComparison.NEVER;
    }

    private long startCheckpointIfDue() {
        long neededAt = OutputComparison.NEVER;
        for (var nic : nics) {
            neededAt = Math.min(neededAt, nic.checkpointDueAt(schedule.maxWaitForSecondary()));
        }
        neededSince =
                neededAt <= loop.now() ? Math.min(neededSince, loop.now()) : OutputComparison.NEVER;
        long dueAt = schedule.nextCheckpointAt(neededAt);
        if (loop.now() < dueAt) {
            return dueAt;
        }
        phase = Phase.STOPPING_SECONDARY;
        startedAt = loop.now();
        isOnDemand = !schedule.isPeriodicCheckpointDue(startedAt);
        nics.forEach(NicRelay::onCheckpointRequested);
        forwardWithheldByte();
        return OutputComparison.NEVER;
    }

    private long stopPrimaryOnceInputIsRead() {
        for (var nic : nics) {
            if (!nic.hasPrimaryReadInput()) {
                return loop.now();
            }
        }
        phase = Phase.STOPPING_PRIMARY;
        primaryPausedAt = loop.now();
        sentBytesAtPause = sentBytes;
        sendToPrimary(REPLY);
        return OutputComparison.NEVER;
    }

    private void sendToPrimary(int code) {
        primary.write(ByteBuffer.allocate(Integer.BYTES).putInt(0, code));
    }

    /** Returns how long the current checkpoint has kept clients waiting. */
    private long currentStall() {
        return loop.now() - Math.min(startedAt, neededSince);
    }

    /** Returns the status, and starts a new period for the longest checkpoint. */
    RelayStatus takeStatus() {
        boolean isInCheckpoint = phase != Phase.RUNNING && phase != Phase.SYNCING;
        long longest = Math.max(longestNanos, isInCheckpoint ? currentStall() : 0);
        longestNanos = 0;
        return new RelayStatus(
                checkpointCount,
                onDemandCount,
                sentBytes,
                Duration.ofNanos(longest),
                pair.failure());
    }
}
