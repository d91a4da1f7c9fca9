package dev.belay.explore;

import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Step.Verb;
import java.util.List;

/**
 * The states from which the model checker's exhaustive search can start. A constant's first
 * argument is its name in the command-line option {@code --from}.
 */
enum InitialState {
    /** Every VM is running. Lockstep VMs have a synced secondary. */
    RUNNING("RUNNING", "that is running"),
    /** A secondary has been assigned, but its sync has not started. */
    ABOUT_TO_SYNC("RAISING", "that is about to sync"),
    /**
     * The link between the primary and the secondary is cut. Each has blocked its network output
     * and has asked to continue alone.
     */
    PAIR_DISCONNECTED("PARTED", "whose primary and secondary are disconnected"),
    /** The VM's server is being evacuated, and a migration target has been assigned. */
    MIGRATING("MIGRATING", "that is about to be migrated");

    static final List<InitialState> PAIR_STATES =
            List.of(RUNNING, ABOUT_TO_SYNC, PAIR_DISCONNECTED);

    /** Enough scheduler rounds to reach the {@link #MIGRATING} state. */
    private static final int MAX_ROUNDS = 12;

    private final String label;
    private final String description;

    InitialState(String label, String description) {
        this.label = label;
        this.description = description;
    }

    /** Returns a clause that describes the VM in this state. */
    String description() {
        return description;
    }

    @Override
    public String toString() {
        return label;
    }

    /**
     * Puts the VM's server into maintenance and runs the cluster until the VM is about to sync to
     * its target.
     */
    private static void beginMigration(World world, FairScheduler scheduler) {
        var replicaId = ReplicaIds.current(world.journal.vmState(0)).orElseThrow();
        scheduler.stepFilter = _ -> !(world.journal.vmState(0) instanceof VmState.Syncing);
        scheduler.takeStep(Verb.ENTER_MAINTENANCE, world.config.serverIndex(replicaId.server()));
        for (int round = 0; round < MAX_ROUNDS; round++) {
            scheduler.runRound();
        }
    }

    /** Drives a new world into this state. */
    void setUp(World world, Stepper stepper) {
        var scheduler = new FairScheduler(world, stepper);
        if (this == ABOUT_TO_SYNC) {
            scheduler.stepFilter = _ -> !(world.journal.vmState(0) instanceof VmState.Syncing);
        }
        scheduler.startNodesAndVms();
        if (this == MIGRATING) {
            beginMigration(world, scheduler);
        }
        if (this == PAIR_DISCONNECTED) {
            scheduler.takeStep(Verb.CUT_LINK, 0, 1);
            for (int server = 0; server < 2; server++) {
                scheduler.takeStep(Verb.CHECK_REPLICATION, server, 0);
            }
        }
    }
}
