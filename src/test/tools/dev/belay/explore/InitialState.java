package dev.belay.explore;

import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Step.Verb;
import java.util.List;

/** From where a search takes all orders. */
enum InitialState {
    /** Everything runs as desired; at level SYSTEM in lockstep. */
    RUNNING("that is running"),
    /** A second server was granted its right, and nothing has been done about it yet. */
    RAISING("that is about to sync"),
    /** The wire between the two is cut; both have closed their output, and ask. */
    PARTED("whose primary and secondary are disconnected"),
    /** Its server is to be empty, and another one was granted its right to take it. */
    MIGRATING("that is about to be migrated");

    static final List<InitialState> PAIR_STATES = List.of(RUNNING, RAISING, PARTED);

    /** Until its copy of the disks is given up and it is asked elsewhere. */
    private static final int MAX_ROUNDS = 12;

    private final String description;

    InitialState(String description) {
        this.description = description;
    }

    String description() {
        return description;
    }

    private static void beginMigration(World world, FairScheduler scheduler) {
        var runRight = RunRights.current(world.journal.vm(0)).orElseThrow();
        scheduler.stepFilter = _ -> !(world.journal.vm(0) instanceof VmState.Syncing);
        scheduler.takeStep(Verb.MAINTAIN, world.config.serverIndex(runRight.server()));
        for (int round = 0; round < MAX_ROUNDS; round++) {
            scheduler.runRound();
        }
    }

    void setUp(World world, Stepper stepper) {
        var scheduler = new FairScheduler(world, stepper);
        if (this == RAISING) {
            scheduler.stepFilter = _ -> !(world.journal.vm(0) instanceof VmState.Syncing);
        }
        scheduler.startCluster();
        if (this == MIGRATING) {
            beginMigration(world, scheduler);
        }
        if (this == PARTED) {
            scheduler.takeStep(Verb.CUT_WIRE, 0, 1);
            for (int server = 0; server < 2; server++) {
                scheduler.takeStep(Verb.NOTICE, server, 0);
            }
        }
    }
}
