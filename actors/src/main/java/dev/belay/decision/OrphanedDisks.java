package dev.belay.decision;

import dev.belay.model.WireName;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Mirrored disks that no VM uses any more; their files stay on the servers.
 *
 * @param upToDateServers servers whose copies of them have the newest bytes
 * @param epochs the epochs of the VM that had them, the latest last
 * @param detached away from a VM that went on without them; otherwise it was deleted with them
 */
public record OrphanedDisks(
        List<DiskSpec> disks, @WireName("newest") Set<ServerName> upToDateServers, @WireName("of") List<DiskHistory.EpochRange> epochs, @WireName("taken") boolean detached) {
    public OrphanedDisks {
        disks = List.copyOf(disks);
        var sorted = new TreeSet<>(Comparator.comparing(ServerName::value));
        sorted.addAll(upToDateServers);
        upToDateServers = Collections.unmodifiableSet(new LinkedHashSet<>(sorted));
        epochs = List.copyOf(epochs);
    }

    /** Whether what began on a server at this epoch is of these. */
    public boolean includes(Epoch epoch) {
        return epochs.stream().anyMatch(range -> range.contains(epoch));
    }

    /** The newest epoch of their VM; names them among others of that name. */
    public Epoch lastEpoch() {
        return epochs.getLast().upTo();
    }
}
