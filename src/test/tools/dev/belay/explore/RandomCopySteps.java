package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.explore.Step.Verb;
import java.util.random.RandomGenerator;

/** Injects random damage to disk copies, and disturbs the reports about it. */
final class RandomCopySteps {
    private final World world;
    private final Stepper stepper;
    private final RandomGenerator random;

    /** The percentage of reports that this run loses or postpones. */
    private final int disturbedReportPercent;

    /** The mean number of other steps between two steps of this class. */
    private final int meanDistance;

    RandomCopySteps(World world, Stepper stepper, RandomGenerator random) {
        this.world = world;
        this.stepper = stepper;
        this.random = random;
        disturbedReportPercent = world.config.allowsDamage() ? 45 * random.nextInt(3) : 0;
        meanDistance = world.config.allowsDamage() ? 20 << random.nextInt(3) : 0;
    }

    /** Some faults first end the replica, because they need a closed copy. */
    void sometimesTakeStep() {
        if (random.nextInt(meanDistance) > 0) {
            return;
        }
        int server = random.nextInt(world.servers.length);
        int vm = random.nextInt(world.config.vms().size());
        switch (random.nextInt(20)) {
            case 0, 1, 2, 3 -> take(Verb.BACK_UP_COPY, server, vm);
            case 4, 5, 6 -> take(Verb.CHECK_COPY, server, vm, random.nextInt(3));
            case 7 -> take(Verb.CHOOSE_COPY, server, vm);
            case 8 -> take(Verb.REQUEST, vm, VmRequestKind.KILL.stepArgument());
            case 9, 10, 11 -> take(Verb.REQUEST, vm, VmRequestKind.START.stepArgument());
            case 12 -> {
                take(Verb.POWER_OFF, server);
                take(Verb.ROLL_BACK_SERVER, server, vm);
            }
            case 13 -> take(Verb.ROLL_BACK_SERVER, server, vm);
            case 14, 15, 16 -> {
                take(Verb.KILL_QEMU, server, 0);
                damage(server, vm);
            }
            default -> damage(server, vm);
        }
    }

    void damage(int server, int vm) {
        switch (random.nextInt(8)) {
            case 0 -> take(Verb.TRUNCATE_COPY, server, vm);
            case 1 -> take(Verb.DELETE_COPY, server, vm);
            case 2, 3 ->
                    take(
                            Verb.ROLL_BACK_COPY,
                            server,
                            vm,
                            random.nextInt(CopyFaults.Restore.values().length));
            default -> take(Verb.EDIT_COPY, server, vm, random.nextInt(4) == 0 ? 1 : 0);
        }
    }

    /** Returns whether the message is a report that was lost or postponed. */
    boolean disturbsReport(int messageId) {
        var envelope = world.findEnvelope(messageId);
        if (envelope == null
                || !(envelope.message() instanceof Message.ToVm(_, VmInput.CopyReport _))
                || random.nextInt(100) >= disturbedReportPercent) {
            return false;
        }
        if (random.nextBoolean()) {
            take(Verb.DROP_MESSAGE, messageId);
        }
        return true;
    }

    private void take(Verb verb, int... args) {
        stepper.take(Step.of(verb, args));
    }
}
