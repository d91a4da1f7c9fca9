package dev.belay.replica;

import dev.belay.model.Epoch;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.Optional;

/**
 * A server's copy of a mirrored disk. The copy is orphaned if no VM uses it any longer.
 *
 * @param vm the name of the VM that created the file. That VM may since have been deleted, and its
 *     name reused
 * @param movedAside whether the file was moved to make way for a newer VM of the same name
 * @param firstEpoch the VM's epoch when it first stored data on this server, or empty if unknown
 * @param usedMiB the space allocated on the server's disk, excluding holes
 * @param complete false if the copy is partial or its latest writes are still in separate overlay
 *     files
 * @param note why Belay has kept the file, if it is a bad copy or holds overwritten sectors
 */
public record DiskFile(
        VmName vm,
        String disk,
        String path,
        @WireName("aside") boolean movedAside,
        @WireName("began") Optional<Epoch> firstEpoch,
        int sizeMiB,
        int usedMiB,
        @WireName("written") Instant modifiedAt,
        @WireName("whole") boolean complete,
        @Since(5) Optional<String> note) {
    public DiskFile(
            VmName vm,
            String disk,
            String path,
            boolean movedAside,
            Optional<Epoch> firstEpoch,
            int sizeMiB,
            int usedMiB,
            Instant modifiedAt,
            boolean complete) {
        this(
                vm,
                disk,
                path,
                movedAside,
                firstEpoch,
                sizeMiB,
                usedMiB,
                modifiedAt,
                complete,
                Optional.empty());
    }
}
