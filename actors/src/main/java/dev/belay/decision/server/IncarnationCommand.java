package dev.belay.decision.server;

import dev.belay.model.Incarnation;

/** Work that the core of a server's node hands out. */
public sealed interface IncarnationCommand {
    /**
     * On disk before anything that follows.
     *
     * @param cleanedUp it is ended: nothing of it runs and nothing will
     */
    record Persist(Incarnation incarnation, boolean cleanedUp) implements IncarnationCommand {}

    /** Renew the lease of this one from here on; NONE: of none. */
    record HoldLease(Incarnation incarnation) implements IncarnationCommand {}

    /** Ask the server's entity to be admitted. */
    record Join(Incarnation lastIncarnation, boolean cleanedUp) implements IncarnationCommand {}

    /** Look again for what runs here; Adopted answers. */
    record Reattach() implements IncarnationCommand {}

    /**
     * Forget the replicas and kill everything; CleanDone or CleanFailed answer.
     *
     * @param isNewToCluster the journal has never heard of this server: what lies here of VMs' disks is
     *     of an earlier cluster, and has to be set aside before the server is admitted
     */
    record KillAllReplicas(Incarnation upTo, boolean isNewToCluster) implements IncarnationCommand {
        public KillAllReplicas(Incarnation upTo) {
            this(upTo, false);
        }
    }

    /** Have every guest power off; AllShutDown answers. */
    record ShutDownGuests() implements IncarnationCommand {}

    /** To the server's entity: this incarnation has ended, and none comes in this boot. */
    record SignOff(Incarnation incarnation) implements IncarnationCommand {}
}
