package dev.belay.explore;

import dev.belay.explore.Step.Verb;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Generates random simulation steps for pairs. A pair is a VM's two replicas on two servers. {@link
 * Verb} documents the steps and their integer arguments.
 */
final class RandomPairSteps {
    private final World world;
    private final RandomGenerator random;

    /** Each opportunity to inject a fault is taken with probability 1 / faultRarity. */
    private final int faultRarity;

    RandomPairSteps(World world, RandomGenerator random, int faultRarity) {
        this.world = world;
        this.random = random;
        this.faultRarity = faultRarity;
    }

    Optional<Step> next() {
        int roll = random.nextInt(100);
        if (roll < 30) {
            return replicaStep(Verb.WRITE, random.nextInt(4) > 0 ? 1 : 0);
        } else if (roll < 45) {
            return replicaStep(Verb.CHECK_REPLICATION, 0);
        } else if (roll < 60) {
            return Optional.of(
                    Step.of(
                            Verb.CHECK_HEARTBEAT,
                            random.nextInt(world.servers.length),
                            random.nextInt(world.config.vms().size()),
                            heartbeatFault(random.nextInt(4))));
        } else if (roll < 75) {
            return linkStep(Verb.RESTORE_LINK);
        }
        if (world.config.convertsMirrors() && roll < 79) {
            return randomRequest();
        }
        return random.nextInt(faultRarity) == 0 ? randomFault() : Optional.empty();
    }

    /** Returns 1 for a lost heartbeat, 2 for a delayed lockstep confirmation, or 0 for no fault. */
    private static int heartbeatFault(int roll) {
        return roll == 0 ? 1 : roll == 1 ? 2 : 0;
    }

    /**
     * Decides at random whether to postpone a sync or a takeover ({@code GoSolo}), because both are
     * slow on real servers.
     */
    boolean shouldDelay(PendingWork work) {
        return (work instanceof PendingWork.Sync
                        || work.isCopying()
                        || work instanceof PendingWork.GoSolo)
                && random.nextInt(3) == 0;
    }

    private Optional<Step> randomFault() {
        // Try to cut a pair off from the quorum while its servers stay connected to each other.
        // This needs more than two servers, or else the pair's servers would form a quorum
        // themselves.
        if (world.servers.length > 2 && random.nextInt(4) == 0) {
            return Optional.of(
                    Step.of(
                            Verb.PARTITION,
                            1 + random.nextInt(world.servers.length),
                            random.nextInt(3) == 0 ? 1 : 0));
        }
        return switch (random.nextInt(6)) {
            case 0, 1 -> linkStep(Verb.CUT_LINK);
            case 2 -> replicaStep(Verb.CHECK_REPLICATION, 1);
            case 3 -> replicaStep(Verb.KILL_QEMU, 0);
            case 4 -> replicaStep(Verb.STOP_QEMU, 0);
            default -> randomRequest();
        };
    }

    private Optional<Step> randomRequest() {
        boolean usesMirrors = world.config.mirrored();
        var request =
                switch (random.nextInt(world.config.convertsMirrors() ? 9 : 5)) {
                    case 5, 6 -> VmRequestKind.MIGRATE_TO_PEER;
                    case 7, 8 -> VmRequestKind.MIGRATE_TO_THIRD_SERVER;
                    case 0 ->
                            usesMirrors
                                    ? VmRequestKind.PROTECT_SYSTEM
                                    : VmRequestKind.PROTECT_RESTART;
                    case 1, 2 ->
                            usesMirrors
                                    ? VmRequestKind.PROTECT_RESTART
                                    : VmRequestKind.PROTECT_SYSTEM;
                    default -> VmRequestKind.SWITCHOVER;
                };
        int vm = random.nextInt(world.config.vms().size());
        return Optional.of(Step.of(Verb.REQUEST, vm, request.ordinal()));
    }

    private Optional<Step> linkStep(Verb verb) {
        int first = random.nextInt(world.servers.length);
        int second = random.nextInt(world.servers.length);
        return first == second ? Optional.empty() : Optional.of(Step.of(verb, first, second));
    }

    private Optional<Step> replicaStep(Verb verb, int variant) {
        var server = world.servers[random.nextInt(world.servers.length)];
        int replicaCount = server.hypervisor.qemus.size();
        return replicaCount == 0
                ? Optional.empty()
                : Optional.of(Step.of(verb, server.index, random.nextInt(replicaCount), variant));
    }
}
