package dev.belay.decision;

import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.WireName;
import dev.belay.model.spec.DiskSpec;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Mirrored disks that are no longer used by any VM. Their files remain on the servers.
 *
 * @param upToDateServers the servers whose copies are up to date
 * @param epochs the epochs (run numbers) during which the former VM owned the disks, in ascending
 *     order
 * @param detached true if the disks were detached from a VM; false if the VM was deleted or
 *     reverted
 * @param formerNames where servers may still store these disks
 */
public record OrphanedDisks(
        List<DiskSpec> disks,
        @WireName("newest") Set<ServerName> upToDateServers,
        @WireName("of") List<DiskHistory.EpochRange> epochs,
        @WireName("taken") boolean detached,
        @Since(5) List<FormerName> formerNames) {
    public OrphanedDisks {
        disks = List.copyOf(disks);
        var sorted = new TreeSet<>(Comparator.comparing(ServerName::value));
        sorted.addAll(upToDateServers);
        upToDateServers = Collections.unmodifiableSet(new LinkedHashSet<>(sorted));
        epochs = List.copyOf(epochs);
        formerNames = List.copyOf(formerNames);
    }

    public OrphanedDisks(
            List<DiskSpec> disks,
            Set<ServerName> upToDateServers,
            List<DiskHistory.EpochRange> epochs,
            boolean detached) {
        this(disks, upToDateServers, epochs, detached, List.of());
    }

    /** Returns whether a disk copy that was created in the given epoch belongs to these disks. */
    public boolean includesEpoch(Epoch epoch) {
        return epochs.stream().anyMatch(range -> range.contains(epoch));
    }

    /**
     * Returns the last epoch in which the VM owned these disks. This epoch distinguishes them from
     * other disks that were orphaned under the same VM name.
     */
    public Epoch lastEpoch() {
        return epochs.getLast().upTo();
    }
}
