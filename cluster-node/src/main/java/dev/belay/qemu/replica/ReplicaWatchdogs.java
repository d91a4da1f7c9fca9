package dev.belay.qemu.replica;

import dev.belay.os.BootClock;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How long a replica may run: the leashes of its programs, which stop it when its lease is over.
 */
public final class ReplicaWatchdogs {
    private static final Logger log = LoggerFactory.getLogger(ReplicaWatchdogs.class);

    /** A leash that works wakes its program sooner than this, even on a busy server. */
    private static final long RESUME_TIMEOUT_NANOS = 5_000_000_000L;

    /** While there is a quorum, two grants are much closer together than this. */
    private static final long MAX_GRANT_GAP_NANOS = 2_000_000_000L;

    private final Replica replica;
    private final Watchdog qemu;
    private final Watchdog storage;
    private final Watchdog tpm;

    /** The program whose leash is being started and is not in the manifest yet. */
    private volatile Optional<Role> startingRole = Optional.empty();

    /** Since when the replica should go on and does not, on System.nanoTime; 0: it does. */
    private volatile long resumeRequestedAt;

    /** When the quorum was heard last, on System.nanoTime; 0: never. */
    private volatile long lastGrantAt;

    ReplicaWatchdogs(Replica replica) {
        this.replica = replica;
        this.qemu = new Watchdog(replica.files().watchdogSocket(Role.QEMU));
        this.storage = new Watchdog(replica.files().watchdogSocket(Role.STORAGE));
        this.tpm = new Watchdog(replica.files().watchdogSocket(Role.TPM));
    }

    private List<Watchdog> activeWatchdogs() {
        var role = startingRole;
        var manifest = replica.manifest();
        return Stream.of(
                        manifest.storage()
                                .map(_ -> storage)
                                .or(() -> role.filter(Role.STORAGE::equals).map(_ -> storage)),
                        manifest.tpm()
                                .map(_ -> tpm)
                                .or(() -> role.filter(Role.TPM::equals).map(_ -> tpm)),
                        manifest.qemu()
                                .map(_ -> qemu)
                                .or(() -> role.filter(Role.QEMU::equals).map(_ -> qemu)))
                .flatMap(Optional::stream)
                .toList();
    }

    /** The leash of this program hears of grants, too, from before it is there. */
    public void setStartingRole(Optional<Role> role) {
        startingRole = role;
    }

    /** Returns at once. */
    public void extend(long deadline) {
        activeWatchdogs().forEach(watchdog -> watchdog.extend(deadline));
    }

    /** Returns when each leash has said whether it holds its program until then. Blocks. */
    public boolean extendAndWait(long deadline) {
        return activeWatchdogs().stream()
                .map(watchdog -> watchdog.extendAndWait(deadline))
                .reduce(true, Boolean::logicalAnd);
    }

    /** Whether the leashes have stopped the replica, as far as is known here. Quick; any thread. */
    public boolean isPaused() {
        long now = BootClock.nanos();
        return activeWatchdogs().stream().anyMatch(watchdog -> watchdog.isPaused(now));
    }

    /**
     * When its lease is over the replica is stopped from here on, and not killed: what it has may
     * go on when the lease is back. A shared disk stays locked by whoever has it open, so its VM is
     * killed as ever. Blocks.
     */
    public void enablePausing() {
        boolean holdsDiskLock = !DiskFiles.writableSharedIndexes(replica.manifest().spec()).isEmpty();
        if (!holdsDiskLock && !activeWatchdogs().stream().allMatch(Watchdog::enablePausing)) {
            log.warn(
                    "{} will be killed if its lease expires, because its watchdog cannot pause it",
                    replica.runRight());
        }
    }

    /** Stops the replica until the next grant, unless it would be killed for that. */
    public void pause() {
        activeWatchdogs().forEach(Watchdog::pause);
    }

    /**
     * Has QEMU's small messages leave at once. It is for a QEMU whose connections are all there.
     * Returns at once.
     */
    public void enableTcpNoDelay() {
        qemu.enableTcpNoDelay();
    }

    /**
     * The quorum lets the replica run on until the deadline. Returns at once.
     *
     * @param beforeResume called when it was paused and is about to be woken
     */
    public void onLeaseGranted(long deadline, Runnable beforeResume) {
        long now = System.nanoTime();
        if (lastGrantAt != 0 && now - lastGrantAt > MAX_GRANT_GAP_NANOS) {
            // What was to go on the last time may have, and stands anew.
            resumeRequestedAt = 0;
        }
        lastGrantAt = now;
        if (isPaused()) {
            beforeResume.run();
            wake(deadline);
        } else {
            onRunning();
            extend(deadline);
        }
    }

    /**
     * Whether the quorum was heard since, on System.nanoTime: otherwise it may be this server that
     * nobody hears, whoever is silent.
     */
    public boolean wasLeaseGrantedSince(long sinceNanos) {
        long grantAt = lastGrantAt;
        return grantAt != 0 && grantAt - sinceNanos > 0;
    }

    /** A replica that does not go on would stand for ever: it is killed, and starts again. */
    private void wake(long deadline) {
        long requestedAt = resumeRequestedAt;
        if (requestedAt == 0) {
            resumeRequestedAt = System.nanoTime();
        } else if (System.nanoTime() - requestedAt > RESUME_TIMEOUT_NANOS) {
            log.error("{} did not resume after being paused; killing it", replica.runRight());
            replica.killMainProcess();
        }
        activeWatchdogs().forEach(watchdog -> watchdog.wake(deadline));
    }

    private void onRunning() {
        if (resumeRequestedAt != 0) {
            log.info(
                    "{} resumed after being paused while its server had no lease", replica.runRight());
            resumeRequestedAt = 0;
        }
    }

    /** Returns when the leash of what the replica lives by has ended. Blocks. */
    void awaitMainExit() {
        (replica.isMirror() ? storage : qemu).awaitExit();
    }
}
