package dev.belay.qemu.replica;

import dev.belay.input.FieldReader;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.guest.GuestAgent;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a guest's file systems frozen for a backup until this session is closed. The session is a
 * {@link DataChannel} that ends when the freeze ends. Any input also ends the freeze, and is
 * answered with a {@link ProgressLine} that says whether it had held.
 *
 * <p>The freeze has a time limit, because any guest program that writes is blocked until the thaw.
 * If Belay crashes or the guest migrates during a freeze, {@link GuestClock} thaws the file systems
 * when it next contacts the guest agent.
 */
final class GuestFreezeSession implements DataChannel {
    private static final Logger log = LoggerFactory.getLogger(GuestFreezeSession.class);

    /** Kept short, so that a missing guest agent is detected before the freeze timeout expires. */
    private static final Duration HANDSHAKE_TIMEOUT = Duration.ofSeconds(10);

    /** This duration starts when the guest agent confirms the freeze. */
    private static final Duration MAX_FREEZE_DURATION = Duration.ofSeconds(8);

    private static final long THAW_RETRY_MILLIS = 1000;
    private static final int MAX_REASON_LENGTH = 200;

    private final Replica replica;
    private final CountDownLatch thawRequested = new CountDownLatch(1);

    /** Ensures that the thaw command is not sent before the freeze command has finished. */
    private final CountDownLatch freezeAttempted = new CountDownLatch(1);

    /** Empty if nobody asked, or if the freeze ended before that. */
    private final CompletableFuture<byte[]> answer = new CompletableFuture<>();

    private final AtomicBoolean isAnswerRead = new AtomicBoolean();
    private volatile boolean mayBeFrozen;

    private GuestFreezeSession(Replica replica) {
        this.replica = replica;
    }

    static GuestFreezeSession begin(Replica replica) throws IOException {
        return begin(replica, replica.spec().guestOs().freezeTimeout(), MAX_FREEZE_DURATION);
    }

    /** Blocks until the file systems are frozen. On failure they are thawed again. */
    static GuestFreezeSession begin(Replica replica, Duration freezeTimeout, Duration maxDuration)
            throws IOException {
        if (!replica.tryBeginFreeze()) {
            throw new HypervisorException(
                    "another backup is already freezing the file systems", false);
        }
        var session = new GuestFreezeSession(replica);
        // Start this thread first, so that the file systems are thawed whatever happens next.
        Thread.ofVirtual()
                .name("quiet-" + replica.replicaId().vm())
                .start(() -> session.thawOnCloseOrTimeout(maxDuration));
        try {
            session.freeze(freezeTimeout);
            return session;
        } catch (IOException e) {
            session.close();
            throw new HypervisorException("the guest agent failed: " + e.getMessage(), false);
        } catch (RuntimeException e) {
            session.close();
            throw e;
        } finally {
            session.freezeAttempted.countDown();
        }
    }

    private void freeze(Duration timeout) throws IOException {
        var deadline = TimeMark.after(timeout);
        try (var agent =
                GuestAgent.connect(
                        replica.files().agentSocket(),
                        HANDSHAKE_TIMEOUT,
                        timeout.plus(HANDSHAKE_TIMEOUT))) {
            if (!deadline.hasPassed()) {
                mayBeFrozen = true;
                agent.freezeFileSystems();
            }
        }
        if (deadline.hasPassed()) {
            throw new IOException("timed out after %d s".formatted(timeout.toSeconds()));
        }
    }

    private void thawOnCloseOrTimeout(Duration maxDuration) {
        try {
            freezeAttempted.await();
            if (!thawRequested.await(maxDuration.toMillis(), TimeUnit.MILLISECONDS)) {
                log.warn(
                        "{}: file systems were frozen for too long; thawing them",
                        replica.replicaId());
                close();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        boolean isWarningLogged = false;
        while (mayBeFrozen && replica.hasActiveGuest() && !tryThaw(isWarningLogged)) {
            isWarningLogged = true;
        }
        replica.endFreeze();
        close();
    }

    /**
     * Returns false, after a delay, if the thaw failed and should be retried. Returns true on
     * success or interruption.
     */
    private boolean tryThaw(boolean isWarningLogged) {
        try (var agent = GuestAgent.connect(replica.files().agentSocket())) {
            var problem = agent.thawFileSystems();

            answer.complete(
                    ProgressChannel.encode(
                                    problem.map(text ->
                                                    ProgressLine.failed(
                                                            FieldReader.toDisplayText(
                                                                    text, MAX_REASON_LENGTH)))
                                            .orElseGet(() -> ProgressLine.succeeded(Map.of())))
                            .toArray());
            return true;
        } catch (IOException e) {
            if (!isWarningLogged) {
                log.warn(
                        "{}: could not thaw the file systems; retrying: {}",
                        replica.replicaId(),
                        e.getMessage());
            }
            close();
            return !Await.sleepMillis(THAW_RETRY_MILLIS);
        }
    }

    /** Blocks until the file systems are thawed or about to be thawed. */
    @Override
    public byte[] read() {
        return isAnswerRead.getAndSet(true) ? new byte[0] : answer.join();
    }

    @Override
    public void write(byte[] bytes) {
        thawRequested.countDown();
    }

    @Override
    public void close() {
        answer.complete(new byte[0]);
        thawRequested.countDown();
    }
}
