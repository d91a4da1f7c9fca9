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
public final class ReplicaLeashes {
    private static final Logger log = LoggerFactory.getLogger(ReplicaLeashes.class);

    /** A leash that works wakes its program sooner than this, even on a busy server. */
    private static final long STANDS_FOR_GOOD_NANOS = 5_000_000_000L;

    /** While there is a quorum, two grants are much closer together than this. */
    private static final long LEASELESS_NANOS = 2_000_000_000L;

    private final Replica replica;
    private final Leash qemu;
    private final Leash storage;
    private final Leash tpm;

    /** The program whose leash is being started and is not in the manifest yet. */
    private volatile Optional<Role> beginning = Optional.empty();

    /** Since when the replica should go on and does not, on System.nanoTime; 0: it does. */
    private volatile long standsSince;

    /** When the quorum was heard last, on System.nanoTime; 0: never. */
    private volatile long grantedAt;

    ReplicaLeashes(Replica replica) {
        this.replica = replica;
        this.qemu = new Leash(replica.files().leashSocket(Role.QEMU));
        this.storage = new Leash(replica.files().leashSocket(Role.STORAGE));
        this.tpm = new Leash(replica.files().leashSocket(Role.TPM));
    }

    private List<Leash> all() {
        var begun = beginning;
        var manifest = replica.manifest();
        return Stream.of(
                        manifest.storage()
                                .map(_ -> storage)
                                .or(() -> begun.filter(Role.STORAGE::equals).map(_ -> storage)),
                        manifest.tpm()
                                .map(_ -> tpm)
                                .or(() -> begun.filter(Role.TPM::equals).map(_ -> tpm)),
                        manifest.qemu()
                                .map(_ -> qemu)
                                .or(() -> begun.filter(Role.QEMU::equals).map(_ -> qemu)))
                .flatMap(Optional::stream)
                .toList();
    }

    /** The leash of this program hears of grants, too, from before it is there. */
    public void begins(Optional<Role> role) {
        beginning = role;
    }

    /** Returns at once. */
    public void extend(long deadline) {
        all().forEach(leash -> leash.extend(deadline));
    }

    /** Returns when each leash has said whether it holds its program until then. Blocks. */
    public boolean extendNow(long deadline) {
        return all().stream()
                .map(leash -> leash.extendNow(deadline))
                .reduce(true, Boolean::logicalAnd);
    }

    /** Whether the leashes have stopped the replica, as far as is known here. Quick; any thread. */
    public boolean isPaused() {
        long now = BootClock.nanos();
        return all().stream().anyMatch(leash -> leash.isPaused(now));
    }

    /**
     * When its lease is over the replica is stopped from here on, and not killed: what it has may
     * go on when the lease is back. A shared disk stays locked by whoever has it open, so its VM is
     * killed as ever. Blocks.
     */
    public void mayBePaused() {
        boolean locks = !DiskFiles.shared(replica.manifest().spec()).isEmpty();
        if (!locks && !all().stream().allMatch(Leash::mayPause)) {
            log.warn(
                    "{} will be killed if its lease expires, because its watchdog cannot pause it",
                    replica.right());
        }
    }

    /** Stops the replica until the next grant, unless it would be killed for that. */
    public void pause() {
        all().forEach(Leash::pause);
    }

    /**
     * Has QEMU's small messages leave at once. It is for a QEMU whose connections are all there.
     * Returns at once.
     */
    public void hurry() {
        qemu.hurry();
    }

    /**
     * The quorum lets the replica run on until the deadline. Returns at once.
     *
     * @param beforeItGoesOn called when it was paused and is about to be woken
     */
    public void grant(long deadline, Runnable beforeItGoesOn) {
        long now = System.nanoTime();
        if (grantedAt != 0 && now - grantedAt > LEASELESS_NANOS) {
            // What was to go on the last time may have, and stands anew.
            standsSince = 0;
        }
        grantedAt = now;
        if (isPaused()) {
            beforeItGoesOn.run();
            wake(deadline);
        } else {
            goesOn();
            extend(deadline);
        }
    }

    /**
     * Whether the quorum was heard since, on System.nanoTime: otherwise it may be this server that
     * nobody hears, whoever is silent.
     */
    public boolean isGrantedSince(long moment) {
        long last = grantedAt;
        return last != 0 && last - moment > 0;
    }

    /** A replica that does not go on would stand for ever: it is killed, and starts again. */
    private void wake(long deadline) {
        long since = standsSince;
        if (since == 0) {
            standsSince = System.nanoTime();
        } else if (System.nanoTime() - since > STANDS_FOR_GOOD_NANOS) {
            log.error("{} did not resume after being paused; killing it", replica.right());
            replica.killMain();
        }
        all().forEach(leash -> leash.wake(deadline));
    }

    private void goesOn() {
        if (standsSince != 0) {
            log.info(
                    "{} resumed after being paused while its server had no lease", replica.right());
            standsSince = 0;
        }
    }

    /** Returns when the leash of what the replica lives by has ended. Blocks. */
    void awaitEnd() {
        (replica.isHolder() ? storage : qemu).awaitEnd();
    }
}
