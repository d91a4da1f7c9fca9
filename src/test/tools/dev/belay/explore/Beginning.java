package dev.belay.explore;

import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Step.Verb;
import java.util.List;

/** From where a search takes all orders. */
enum Beginning {
    /** Everything runs as desired; at level SYSTEM in lockstep. */
    RUNNING("that is running"),
    /** A second server was granted its right, and nothing has been done about it yet. */
    RAISING("that is about to sync"),
    /** The wire between the two is cut; both have closed their output, and ask. */
    PARTED("whose primary and secondary are disconnected"),
    /** Its server is to be empty, and another one was granted its right to take it. */
    MIGRATING("that is about to be migrated");

    static final List<Beginning> OF_PAIRS = List.of(RUNNING, RAISING, PARTED);

    /** Until its copy of the disks is given up and it is asked elsewhere. */
    private static final int MOST_ROUNDS = 12;

    private final String words;

    Beginning(String words) {
        this.words = words;
    }

    String words() {
        return words;
    }

    private static void migrate(World world, Calm calm) {
        var right = Rights.right(world.journal.vm(0)).orElseThrow();
        calm.allows = _ -> !(world.journal.vm(0) instanceof VmState.Copying);
        calm.take(Verb.MAINTAIN, world.setup.server(right.server()));
        for (int round = 0; round < MOST_ROUNDS; round++) {
            calm.round();
        }
    }

    void reach(World world, Stepper stepper) {
        var calm = new Calm(world, stepper);
        if (this == RAISING) {
            calm.allows = _ -> !(world.journal.vm(0) instanceof VmState.Copying);
        }
        calm.begin();
        if (this == MIGRATING) {
            migrate(world, calm);
        }
        if (this == PARTED) {
            calm.take(Verb.CUT_WIRE, 0, 1);
            for (int server = 0; server < 2; server++) {
                calm.take(Verb.NOTICE, server, 0);
            }
        }
    }
}
