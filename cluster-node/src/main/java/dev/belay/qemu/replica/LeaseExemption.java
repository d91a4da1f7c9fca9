package dev.belay.qemu.replica;

import dev.belay.model.Epoch;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a replica run without a lease while no other server can take its VM over (safety rule 34).
 * An exempt replica's watchdogs are disarmed, and its taps are held open.
 *
 * <p>A marker file exists whenever either may be the case, so that the next node process can
 * restore or end the exemption. The files need no fsync, because the replica does not survive a
 * reboot.
 */
public final class LeaseExemption {
    private static final Logger log = LoggerFactory.getLogger(LeaseExemption.class);

    private final Replica replica;
    private final ReentrantLock lock = new ReentrantLock();

    LeaseExemption(Replica replica) {
        this.replica = replica;
    }

    /**
     * Begins the exemption in the background, unless the cluster's command to do so predates the
     * last finished sync. The cluster repeats the command, so a failed or skipped attempt needs no
     * retry.
     */
    public void begin(Epoch lastEndedPeer, PacketFilter filter) {
        if (!lock.isLocked() && !isInEffect(filter)) {
            Thread.ofVirtual()
                    .name("exempt-" + replica.replicaId().vm())
                    .start(() -> beginUnlessOutdated(lastEndedPeer, filter));
        }
    }

    private void beginUnlessOutdated(Epoch lastEndedPeer, PacketFilter filter) {
        lock.lock();
        try {
            if (isAlive() && !lastSyncedPeer().isAfter(lastEndedPeer)) {
                Files.write(replica.files().exemptionMarker(), new byte[0]);
                restore(filter);
            }
        } catch (IOException | NumberFormatException e) {
            log.warn("{} still needs its server's lease: {}", replica.replicaId(), e.toString());
        } finally {
            lock.unlock();
        }
    }

    /**
     * Puts a recorded exemption into effect, such as after a node restart or a failed sync. It does
     * not resume a paused guest. This method blocks.
     */
    public void restore(PacketFilter filter) {
        lock.lock();
        try {
            if (Files.exists(replica.files().exemptionMarker())
                    && !isInEffect(filter)
                    && replica.watchdogs().disarm()
                    && filter.holdOpen(replica.taps(), this::isAlive)) {
                log.info(
                        "{} needs no lease, because it has the only disk copy",
                        replica.replicaId());
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Makes the replica depend on the lease again, and rejects delayed exemptions from now on. A
     * sync must not be recorded or reported as complete unless this method has returned normally.
     *
     * @param leaseDeadline supplies the deadline of a valid lease, and is called only if the
     *     replica is exempt
     */
    public void end(Epoch syncedPeer, PacketFilter filter, LongSupplier leaseDeadline)
            throws IOException {
        lock.lock();
        try {
            recordSyncedPeer(syncedPeer);
            if (Files.notExists(replica.files().exemptionMarker())) {
                return;
            }
            if (!replica.watchdogs().arm(leaseDeadline.getAsLong())) {
                throw new HypervisorException("its watchdog could not be armed", false);
            }
            filter.stopHoldingOpen(replica.taps(), leaseDeadline.getAsLong());
            Files.delete(replica.files().exemptionMarker());
            log.info("{} needs a lease again, because it has a second copy", replica.replicaId());
        } finally {
            lock.unlock();
        }
    }

    private boolean isInEffect(PacketFilter filter) {
        return replica.watchdogs().areDisarmed() && filter.isHeldOpen(replica.taps());
    }

    private boolean isAlive() {
        return replica.isRunning() && replica.isMainProcessAlive();
    }

    private Epoch lastSyncedPeer() throws IOException {
        var file = replica.files().lastSyncedPeerFile();
        return Files.notExists(file)
                ? Epoch.NONE
                : new Epoch(Long.parseLong(Files.readString(file)));
    }

    private void recordSyncedPeer(Epoch peer) throws IOException {
        var file = replica.files().lastSyncedPeerFile();
        var tempFile = file.resolveSibling(file.getFileName() + ".tmp");
        Files.writeString(tempFile, Long.toString(peer.value()));
        Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE);
    }
}
