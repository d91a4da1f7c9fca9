package dev.belay.replica;

import dev.belay.model.WireName;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Optional;

/**
 * One server's file of a mirrored disk, whoever needs it.
 *
 * @param vm the last one of that name, or an earlier one, had it
 * @param movedAside moved out of the way of a newer VM of that name
 * @param firstEpoch the epoch at which its VM first had something there; empty: not known
 * @param usedMiB what it takes of the server's disk; an empty part takes nothing
 * @param complete false: half a copy, or its newest bytes lie beside it still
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
        @WireName("whole") boolean complete) {}
