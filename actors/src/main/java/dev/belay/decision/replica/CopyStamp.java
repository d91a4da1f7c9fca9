package dev.belay.decision.replica;

import java.util.Map;
import java.util.Optional;

/**
 * What Belay last knew about a copy of a VM's disks. It is stored beside the disks, so that it goes
 * back in time with them (safety rule 46).
 *
 * @param counter grows when the copy is opened or closed, and regularly while it is written
 * @param disks each disk's file, by disk name
 * @param suspicion why the copy is suspect, until a sync or an operator ends that
 * @param damage what happened to the copy while it was open. The files may no longer show it
 * @param isOnlyUnlinked whether that damage left the open files intact
 */
public record CopyStamp(
        long counter,
        Map<String, FileIdentity> disks,
        Optional<String> suspicion,
        Optional<String> damage,
        boolean isOnlyUnlinked) {
    public static final CopyStamp NONE =
            new CopyStamp(0, Map.of(), Optional.empty(), Optional.empty(), false);

    public record FileIdentity(long inode, long size) {}

    public CopyStamp {
        disks = Map.copyOf(disks);
    }

    public CopyStamp withCounter(long newCounter) {
        return new CopyStamp(newCounter, disks, suspicion, damage, isOnlyUnlinked);
    }

    public CopyStamp withDisks(Map<String, FileIdentity> newDisks) {
        return new CopyStamp(counter, newDisks, suspicion, damage, isOnlyUnlinked);
    }

    public CopyStamp withSuspicion(Optional<String> newSuspicion) {
        return new CopyStamp(counter, disks, newSuspicion, damage, isOnlyUnlinked);
    }

    public CopyStamp withDamage(Optional<String> newDamage) {
        return new CopyStamp(counter, disks, suspicion, newDamage, false);
    }

    public CopyStamp withUnlinkedFile(String reason) {
        return new CopyStamp(counter, disks, suspicion, Optional.of(reason), true);
    }
}
