package dev.belay.replica;

import dev.belay.decision.CopyCheck;
import dev.belay.model.Epoch;
import dev.belay.model.Since;
import java.util.List;
import java.util.Optional;

/**
 * What a server has of a VM's mirrored disks, regardless of how old the data is.
 *
 * @param firstEpoch the epoch in which the copy was created; empty if no copy was found
 * @param diskNames the disks that are complete
 * @param problem why the VM cannot start from the copy
 * @param check the verdict on a complete copy, once the cluster version allows it
 */
public record DiskCopyStatus(
        Optional<Epoch> firstEpoch,
        List<String> diskNames,
        Optional<String> problem,
        @Since(5) Optional<CopyCheck> check) {
    public static final DiskCopyStatus MISSING =
            unusable(Optional.empty(), "its files are missing");

    public DiskCopyStatus {
        diskNames = List.copyOf(diskNames);
    }

    public DiskCopyStatus(
            Optional<Epoch> firstEpoch, List<String> diskNames, Optional<String> problem) {
        this(firstEpoch, diskNames, problem, Optional.empty());
    }

    public static DiskCopyStatus unusable(Optional<Epoch> firstEpoch, String problem) {
        return new DiskCopyStatus(firstEpoch, List.of(), Optional.of(problem));
    }
}
