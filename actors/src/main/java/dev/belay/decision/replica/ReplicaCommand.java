package dev.belay.decision.replica;

import dev.belay.decision.DiskJob;
import dev.belay.decision.DiskHistory;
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
    record PersistEpochFloor(Epoch epochFloor) implements ReplicaCommand {}

    /** To the hypervisor; answered by Started, StartedAndEnded or StartFailed. */
    record Launch(RunRight runRight, VmSpec spec, DiskHistory diskHistory) implements ReplicaCommand {}

    /** To the hypervisor; answered by Prepared or StartFailed. */
    record Prepare(RunRight runRight, RunRight primary, PairPurpose purpose, VmSpec spec, DiskHistory diskHistory)
            implements ReplicaCommand {}

    /** To the hypervisor; answered by InLockstep as soon as that is so, and never if it is not. */
    record AwaitSync(RunRight runRight, RunRight primary) implements ReplicaCommand {}

    /** To the hypervisor; answered by RaiseStep, then Raised or RaiseBroke. */
    record Sync(RunRight runRight, RunRight secondary, PairAddress address) implements ReplicaCommand {}

    /** To the hypervisor; answered by WentSolo or GoSoloFailed. */
    record GoSolo(RunRight runRight, RunRight loser) implements ReplicaCommand {}

    /** To the hypervisor; answered by Borrowed or BorrowFailed. */
    record Borrow(RunRight runRight, RunRight mirror) implements ReplicaCommand {}

    /** To the hypervisor: put these media into the guest's CD drives, if they are not there. */
    record InsertIsos(RunRight runRight, List<CdromSpec> drives) implements ReplicaCommand {
        public InsertIsos {
            drives = List.copyOf(drives);
        }
    }

    /** To the hypervisor: grow the disks. DisksGrown goes to the entity if that succeeds. */
    record GrowDisks(RunRight runRight, List<DiskSpec> disks) implements ReplicaCommand {
        public GrowDisks {
            disks = List.copyOf(disks);
        }
    }

    /** To the hypervisor: pass a checkpoint now. HandOver goes to the entity, also if it cannot. */
    record TakeCheckpoint(RunRight runRight, RunRight secondary, boolean userRequested)
            implements ReplicaCommand {}

    /** To the hypervisor, which keeps it: the journal says that these two are in lockstep. */
    record RecordLockstep(RunRight runRight, RunRight peer) implements ReplicaCommand {}

    /** To the hypervisor: end this right and every older one. StopDone or StopFailed answer. */
    record Terminate(RunRight runRight, boolean kill) implements ReplicaCommand {}

    /** To the hypervisor. DiskJobOver goes to the entity unless the job still runs. */
    record CheckJob(DiskJob job) implements ReplicaCommand {}

    /** To the hypervisor: make this start fail if it is copying a disk, which may take hours. */
    record CancelCopy(RunRight runRight) implements ReplicaCommand {}

    /** To the VM's entity. */
    record NotifyEntity(VmInput report) implements ReplicaCommand {}
}
