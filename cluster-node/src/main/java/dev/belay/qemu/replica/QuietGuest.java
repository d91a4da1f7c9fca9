package dev.belay.qemu.replica;

import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A guest whose file systems are frozen, until this is closed or has lasted too long: programs in
 * the guest stand still as soon as they write. What a dead process of the node left frozen, or what
 * moved away meanwhile, is thawed by {@link GuestClock}.
 */
final class QuietGuest implements GuestLine {
    private static final Logger log = LoggerFactory.getLogger(QuietGuest.class);

    /** An agent that is not running must not cost the whole freeze timeout. */
    private static final Duration AGENT_TIMEOUT = Duration.ofSeconds(10);

    /** Counted from the agent's answer. */
    private static final Duration LONGEST = Duration.ofSeconds(8);

    private static final long AGAIN_MILLIS = 1000;

    private final Replica replica;
    private final CountDownLatch unneeded = new CountDownLatch(1);

    /** An order that is still on its way would come after the one to thaw. */
    private final CountDownLatch tried = new CountDownLatch(1);

    private volatile boolean mayBeFrozen;

    private QuietGuest(Replica replica) {
        this.replica = replica;
    }

    static QuietGuest of(Replica replica) throws IOException {
        return of(replica, replica.manifest().spec().system().freezeTimeout(), LONGEST);
    }

    /** Returns when the file systems are frozen. On failure they are thawed again. */
    static QuietGuest of(Replica replica, Duration beginsWithin, Duration longest)
            throws IOException {
        if (!replica.becomesQuiet()) {
            throw new HypervisorException(
                    "another backup is already freezing the file systems", false);
        }
        var guest = new QuietGuest(replica);
        // First: however this goes on, somebody thaws them.
        Thread.ofVirtual()
                .name("quiet-" + replica.right().vm())
                .start(() -> guest.thawAfter(longest));
        try {
            guest.freeze(beginsWithin);
            return guest;
        } catch (IOException e) {
            guest.close();
            throw new HypervisorException("the guest agent failed: " + e.getMessage(), false);
        } catch (RuntimeException e) {
            guest.close();
            throw e;
        } finally {
            guest.tried.countDown();
        }
    }

    private void freeze(Duration limit) throws IOException {
        var end = TimeMark.after(limit);
        try (var agent =
                GuestAgent.meet(
                        replica.files().agent(), AGENT_TIMEOUT, limit.plus(AGENT_TIMEOUT))) {
            if (!end.hasPassed()) {
                mayBeFrozen = true;
                agent.freeze();
            }
        }
        if (end.hasPassed()) {
            throw new IOException("timed out after %d s".formatted(limit.toSeconds()));
        }
    }

    private void thawAfter(Duration longest) {
        try {
            tried.await();
            if (!unneeded.await(longest.toMillis(), TimeUnit.MILLISECONDS)) {
                log.warn(
                        "{}: file systems were frozen for too long; thawing them", replica.right());
                unneeded.countDown();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        boolean isTold = false;
        while (mayBeFrozen && replica.leadsGuest() && !thaw(isTold)) {
            isTold = true;
        }
        replica.isLoudAgain();
    }

    private boolean thaw(boolean isTold) {
        try (var agent = GuestAgent.meet(replica.files().agent())) {
            agent.thaw();
            return true;
        } catch (IOException e) {
            if (!isTold) {
                log.warn(
                        "{}: could not thaw the file systems; retrying: {}",
                        replica.right(),
                        e.getMessage());
            }
            return !Waiting.millis(AGAIN_MILLIS);
        }
    }

    /** Waits until they are thawed, or are about to be. */
    @Override
    public byte[] read() throws IOException {
        try {
            unneeded.await();
            return new byte[0];
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("A file system freeze accepts no input.");
    }

    @Override
    public void close() {
        unneeded.countDown();
    }
}
