package dev.belay.decision.replica;

import dev.belay.decision.DiskJob;
import dev.belay.decision.Past;
import dev.belay.decision.VmInput;
import dev.belay.model.CdromSpec;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import java.util.List;

/** Work that a replica's core hands out. */
public sealed interface ReplicaCommand {
    /** On disk before anything that follows: no epoch up to this one is begun here again. */
    record KeepFloor(Epoch floor) implements ReplicaCommand {}

    /** To the hypervisor; answered by Started, StartedAndEnded or StartFailed. */
    record Launch(RunRight right, VmSpec spec, Past past) implements ReplicaCommand {}

    /** To the hypervisor; answered by Prepared or StartFailed. */
    record Prepare(RunRight right, RunRight primary, PairPurpose purpose, VmSpec spec, Past past)
            implements ReplicaCommand {}

    /** To the hypervisor; answered by InLockstep as soon as that is so, and never if it is not. */
    record Await(RunRight right, RunRight primary) implements ReplicaCommand {}

    /** To the hypervisor; answered by RaiseStep, then Raised or RaiseBroke. */
    record Raise(RunRight right, RunRight secondary, PairAddress at) implements ReplicaCommand {}

    /** To the hypervisor; answered by WentSolo or GoSoloFailed. */
    record GoSolo(RunRight right, RunRight loser) implements ReplicaCommand {}

    /** To the hypervisor; answered by Borrowed or BorrowFailed. */
    record Borrow(RunRight right, RunRight holder) implements ReplicaCommand {}

    /** To the hypervisor: put these media into the guest's CD drives, if they are not there. */
    record PutIn(RunRight right, List<CdromSpec> drives) implements ReplicaCommand {
        public PutIn {
            drives = List.copyOf(drives);
        }
    }

    /** To the hypervisor: grow the disks. DisksGrown goes to the entity if that succeeds. */
    record Grow(RunRight right, List<DiskSpec> disks) implements ReplicaCommand {
        public Grow {
            disks = List.copyOf(disks);
        }
    }

    /** To the hypervisor: pass a checkpoint now. HandOver goes to the entity, also if it cannot. */
    record PassCheckpoint(RunRight right, RunRight secondary, boolean asked)
            implements ReplicaCommand {}

    /** To the hypervisor, which keeps it: the journal says that these two are in lockstep. */
    record NoteLockstep(RunRight right, RunRight partner) implements ReplicaCommand {}

    /** To the hypervisor: end this right and every older one. StopDone or StopFailed answer. */
    record End(RunRight right, boolean kill) implements ReplicaCommand {}

    /** To the hypervisor. DiskJobOver goes to the entity unless the job still runs. */
    record CheckJob(DiskJob job) implements ReplicaCommand {}

    /** To the hypervisor: make this start fail if it is copying a disk, which may take hours. */
    record CancelCopy(RunRight right) implements ReplicaCommand {}

    /** To the VM's entity. */
    record Tell(VmInput news) implements ReplicaCommand {}
}
