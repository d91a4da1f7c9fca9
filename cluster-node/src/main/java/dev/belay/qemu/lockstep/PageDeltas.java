package dev.belay.qemu.lockstep;

import dev.belay.decision.vm.placement.LockstepMemory;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.HostMemory;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.replica.Replica;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides whether a primary's checkpoints send only the changed parts of each page. */
public final class PageDeltas {
    private static final Logger log = LoggerFactory.getLogger(PageDeltas.class);

    private PageDeltas() {}

    /** Returns the size of the cache from which deltas are computed, or 0 to send whole pages. */
    public static long cacheBytes(Replica replica) throws IOException {
        var obstacle = obstacle(replica);
        obstacle.ifPresent(reason ->
                log.info("{} sends whole pages, because {}", replica.replicaId(), reason));
        return obstacle.isPresent() ? 0 : wantedBytes(replica);
    }

    public static Optional<String> obstacle(Replica replica) throws IOException {
        if (!LockstepRepairs.isLoaded(LockstepRepair.DELTAS, replica)) {
            return Optional.of(
                    "its QEMU was started by an earlier release, or has failed the self-test for page deltas");
        }
        // The cache is reserved, but a server that is full grants no larger reservation.
        return HostMemory.availableBytes() < 2 * wantedBytes(replica)
                ? Optional.of("its server has too little free memory for page deltas")
                : Optional.empty();
    }

    private static long wantedBytes(Replica replica) {
        return LockstepMemory.deltaCacheMiB(replica.spec()) * QemuImg.MIB;
    }
}
