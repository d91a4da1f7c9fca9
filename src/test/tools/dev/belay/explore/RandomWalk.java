package dev.belay.explore;

import dev.belay.cluster.JournalFeed;
import dev.belay.decision.Component.Health;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.EntityRuntime.AppendOutcome;
import dev.belay.explore.Step.Verb;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/**
 * One seeded random simulation, in three phases. The first injects faults, including lost, delayed,
 * duplicated and reordered messages. The second repairs all faults, after which every VM must reach
 * its desired state. The third powers off one server permanently, after which the VMs must recover
 * again. See {@link Verb} for the steps.
 */
final class RandomWalk {
    /** An invariant violation and the steps that led to it. */
    record Violation(String message, List<Step> steps, boolean occurredAfterFaultPhase) {}

    private final WorldConfig config;
    private final World world;
    private final Stepper stepper;
    private final RandomGenerator random;

    /** The inverse of this run's fault rate: the higher it is, the fewer faults occur. */
    private final int faultRarity;

    private final RandomPairSteps pairSteps;
    private final RandomCopySteps copySteps;
    private final Set<String> transitions = new TreeSet<>();

    RandomWalk(WorldConfig config, long seed) {
        this.config = config;
        world = new World(config, true);
        world.journal.transitions = transitions;
        stepper = new Stepper(world);
        random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
        faultRarity = 1 << random.nextInt(6);
        pairSteps = new RandomPairSteps(world, random, faultRarity);
        copySteps = new RandomCopySteps(world, stepper, random);
    }

    /** Returns a list that collects the events of the run. */
    List<JournalFeed.Entry> recordEvents() {
        var entries = new ArrayList<JournalFeed.Entry>();
        world.journal.entries = entries;
        return entries;
    }

    int stepCount() {
        return stepper.takenSteps.size();
    }

    List<Step> steps() {
        return List.copyOf(stepper.takenSteps);
    }

    /**
     * Returns the observed transitions of the sharded entities, as {@code state -event-> state}.
     */
    Set<String> transitions() {
        return transitions;
    }

    Optional<Violation> run(int faultPhaseSteps) {
        boolean afterRepair = false;
        var scheduler = new FairScheduler(world, stepper);
        try {
            if (random.nextInt(8) > 0) {
                scheduler.startNodesAndVms();
            }
            if (random.nextInt(4) == 0) {
                for (int i = 0; i < faultPhaseSteps; i++) {
                    takeRandomStep();
                }
            } else {
                runDisturbedRounds(scheduler, faultPhaseSteps);
            }
            scheduler.stepFilter = _ -> true;
            scheduler.fenceAgentBehavior = FairScheduler.FenceAgentBehavior.WORKS;
            afterRepair = true;
            CopyOperator.converge(world, scheduler, scheduler::repairAllFaults);
            if (!config.hasLocalDisks()) {
                checkPermanentServerLoss(scheduler);
            }
            return Optional.empty();
        } catch (InvariantViolationException e) {
            return Optional.of(
                    new Violation(
                            String.valueOf(e.getMessage()),
                            List.copyOf(stepper.takenSteps),
                            afterRepair));
        } catch (RuntimeException e) {
            return Optional.of(
                    new Violation(
                            "an exception: " + e, List.copyOf(stepper.takenSteps), afterRepair));
        }
    }

    private void checkPermanentServerLoss(FairScheduler scheduler) {
        int server = random.nextInt(serverCount());
        scheduler.fenceAgentBehavior =
                FairScheduler.FenceAgentBehavior.values()[
                        random.nextInt(FairScheduler.FenceAgentBehavior.values().length)];
        boolean isDamagedWhileStopped = config.allowsDamage() && random.nextBoolean();
        if (isDamagedWhileStopped) {
            scheduler.takeStep(Verb.REQUEST, 0, VmRequestKind.STOP.ordinal());
            scheduler.converge(() -> {});
            copySteps.damage(random.nextInt(serverCount()), 0);
        }
        scheduler.takeStep(Verb.POWER_OFF, server);
        if (isDamagedWhileStopped && hasUpToDateCopyElsewhere(server)) {
            // A start that is granted to the lost server would outdate the other copy.
            scheduler.converge(() -> {});
            scheduler.takeStep(Verb.REQUEST, 0, VmRequestKind.START.ordinal());
        }
        CopyOperator.converge(world, scheduler, () -> {});
    }

    private boolean hasUpToDateCopyElsewhere(int server) {
        return world.journal.vmState(0) instanceof VmState.Present state
                && state.vm().upToDateServers().stream()
                        .anyMatch(name -> config.serverIndex(name) != server);
    }

    /**
     * Runs the {@link FairScheduler}'s rounds, but randomly delays, duplicates, drops or fails
     * their steps.
     */
    private void runDisturbedRounds(FairScheduler scheduler, int stepCount) {
        var deliveryTicks = new HashMap<Integer, Integer>();
        scheduler.stepFilter = step -> injectStepsAndFilter(deliveryTicks, step);
        int targetStepCount = stepper.takenSteps.size() + stepCount;
        while (stepper.takenSteps.size() < targetStepCount) {
            scheduler.fenceAgentBehavior =
                    FairScheduler.FenceAgentBehavior.values()[
                            random.nextInt(FairScheduler.FenceAgentBehavior.values().length)];
            scheduler.runRound();
        }
    }

    /**
     * Randomly injects other steps, and returns whether the scheduled step may run now. The step's
     * argument {@code a} is a message ID for DELIVER. For COMPLETE_OPERATION, {@code a} is a server
     * and {@code b} is the index of its pending operation.
     */
    private boolean injectStepsAndFilter(Map<Integer, Integer> deliveryTicks, Step step) {
        int roll = random.nextInt(25 * faultRarity);
        if (roll == 0) {
            faultStep().ifPresent(stepper::take);
        } else if (roll <= 3) {
            repairStep().ifPresent(stepper::take);
        } else if (roll == 4) {
            (random.nextBoolean() ? requestStep() : messageStep()).ifPresent(stepper::take);
        }
        if (config.hasPairs() && random.nextInt(12 * faultRarity) == 0) {
            pairSteps.next().ifPresent(stepper::take);
        }
        if (config.allowsDamage()) {
            copySteps.sometimesTakeStep();
        }
        if (config.allowsMaintenance() && random.nextInt(60) == 0) {
            stepper.take(maintenanceStep());
        }
        if (config.allowsOperatorChanges() && config.hasPairs() && random.nextInt(20) == 0) {
            stepper.take(
                    Step.of(
                            Verb.REQUEST,
                            random.nextInt(config.vms().size()),
                            VmRequestKind.START_FROM_OUTDATED_COPY.ordinal()));
        }
        if (config.allowsOperatorChanges() && random.nextInt(60) == 0) {
            stepper.take(operatorStep());
        }
        return switch (step.verb()) {
            case TICK -> true;
            case DELIVER -> {
                if (copySteps.disturbsReport(step.a())) {
                    yield false;
                }
                var deliveryTick =
                        deliveryTicks.computeIfAbsent(
                                step.a(), _ -> world.now + randomDelayTicks());
                if (deliveryTick > world.now) {
                    yield false;
                }
                if (random.nextInt(15 * faultRarity) == 0) {
                    messageStep().ifPresent(stepper::take);
                    yield false;
                }
                yield true;
            }
            case COMPLETE_OPERATION -> {
                var pendingWork = world.servers[step.a()].pendingWork;
                if (pendingWork.size() <= step.b()) {
                    yield false;
                }
                var work = pendingWork.get(step.b());
                if (config.hasPairs() && pairSteps.shouldDelay(work)) {
                    yield false;
                }
                if (!(work instanceof PendingWork.NotifyReplica)
                        && random.nextInt(10 * faultRarity) == 0) {
                    int outcome = work.canFailPartially() && random.nextBoolean() ? 2 : 1;
                    stepper.take(Step.of(Verb.COMPLETE_OPERATION, step.a(), step.b(), outcome));
                    yield false;
                }
                yield random.nextInt(4 + faultRarity) > 0;
            }
            case STOP -> random.nextInt(8) == 0;
            case REFRESH_GRANT_CACHE -> random.nextInt(30) == 0;
            default -> random.nextInt(2 + 2 * faultRarity) > 0;
        };
    }

    private int randomDelayTicks() {
        return random.nextInt(4 + faultRarity) > 0
                ? 0
                : 1 + random.nextInt(2 * config.leaseWaitTicks());
    }

    private void takeRandomStep() {
        if (config.allowsDamage()) {
            copySteps.sometimesTakeStep();
        }
        if (config.hasPairs() && random.nextInt(6) == 0) {
            pairSteps.next().ifPresent(stepper::take);
            return;
        }
        if (config.allowsMaintenance() && random.nextInt(100) == 0) {
            stepper.take(maintenanceStep());
            return;
        }
        if (config.allowsOperatorChanges() && random.nextInt(100) == 0) {
            stepper.take(operatorStep());
            return;
        }
        // Pekko sharding restarts a stopped entity on demand.
        int entityIndex = random.nextInt(world.entityCount());
        if (world.entityInstanceCount(world.entityId(entityIndex)) == 0 && random.nextInt(8) == 0) {
            stepper.take(
                    Step.of(Verb.RECOVER, entityIndex, random.nextInt(world.jvmStates.length)));
        } else {
            randomStep().ifPresent(stepper::take);
        }
    }

    /** Returns a step of any kind, or empty if the chosen kind is skipped or impossible now. */
    private Optional<Step> randomStep() {
        int roll = random.nextInt(1000);
        if (roll < 440) {
            return messageStep();
        } else if (roll < 560) {
            return completeOperationStep();
        } else if (roll < 575) {
            return failureDetectionStep();
        } else if (roll < 585) {
            return fenceAgentStep();
        } else if (roll < 640) {
            return stepOf(Verb.RENEW, random.nextInt(serverCount()));
        } else if (roll < 690) {
            return stepOf(
                    Verb.RETRY,
                    random.nextInt(world.entityCount()),
                    random.nextInt(8) == 0 ? 1 : 0);
        } else if (roll < 740) {
            return stepOf(Verb.TICK);
        } else if (roll < 780) {
            return stepOf(Verb.REQUEST_JOIN, random.nextInt(serverCount()));
        } else if (roll < 830) {
            return timerStep();
        } else if (roll < 860) {
            return stepOf(Verb.REFRESH_VIEW);
        } else if (roll < 920) {
            return repairStep();
        } else if (roll < 930) {
            int entityIndex = random.nextInt(world.entityCount());
            return random.nextInt(8 * faultRarity) == 0
                    ? stepOf(Verb.RECOVER, entityIndex, random.nextInt(world.jvmStates.length))
                    : Optional.empty();
        } else if (roll < 940) {
            return requestStep();
        }
        return random.nextInt(faultRarity) == 0 ? faultStep() : Optional.empty();
    }

    private int serverCount() {
        return config.servers().size();
    }

    private Optional<Step> stepOf(Verb verb, int... args) {
        return Optional.of(Step.of(verb, args));
    }

    private Optional<Step> messageStep() {
        if (world.messagesInFlight.isEmpty()) {
            return Optional.empty();
        }
        int size = world.messagesInFlight.size();
        int index = random.nextInt(3) > 0 ? 0 : random.nextInt(size);
        // Skip ahead to a deliverable message.
        for (int tries = 0;
                tries < size && !world.isDeliverable(world.messagesInFlight.get(index));
                tries++) {
            index = (index + 1) % size;
        }
        var envelope = world.messagesInFlight.get(index);
        int roll = random.nextInt(20 * faultRarity);
        if (roll == 0) {
            return stepOf(Verb.DROP_MESSAGE, envelope.id());
        } else if (roll == 1) {
            return stepOf(Verb.DUPLICATE_MESSAGE, envelope.id());
        } else if (roll == 2) {
            return stepOf(
                    Verb.DELIVER,
                    envelope.id(),
                    1 + random.nextInt(AppendOutcome.values().length - 1));
        }
        return stepOf(Verb.DELIVER, envelope.id(), 0, random.nextInt(4) == 0 ? 1 : 0);
    }

    /**
     * Completes a hypervisor operation. The outcome is 0 for success, 1 for failure, or 2 for a
     * partial failure.
     */
    private Optional<Step> completeOperationStep() {
        var server = world.servers[random.nextInt(serverCount())];
        if (server.pendingWork.isEmpty()) {
            return Optional.empty();
        }
        int index = random.nextInt(server.pendingWork.size());
        int outcome = random.nextInt(6 * faultRarity) == 0 ? 1 + random.nextInt(2) : 0;
        var work = server.pendingWork.get(index);
        if (work instanceof PendingWork.NotifyReplica
                || (outcome == 2 && !work.canFailPartially())) {
            outcome = work instanceof PendingWork.NotifyReplica ? 0 : 1;
        }
        return stepOf(Verb.COMPLETE_OPERATION, server.index, index, outcome);
    }

    private Optional<Step> timerStep() {
        if (world.entities.isEmpty()) {
            return Optional.empty();
        }
        var entity = world.entities.get(random.nextInt(world.entities.size()));
        if (entity.timers.isEmpty()) {
            return Optional.empty();
        }
        int instance = world.entityInstance(entity.entityId, 0) == entity ? 0 : 1;
        return stepOf(
                Verb.FIRE_TIMER,
                world.entityIndex(entity.entityId),
                instance,
                random.nextInt(entity.timers.size()));
    }

    private Optional<Step> repairStep() {
        int node = random.nextInt(world.jvmStates.length);
        int server = random.nextInt(serverCount());
        int replicaCount = Math.max(1, world.servers[server].hypervisor.qemus.size());
        return switch (random.nextInt(9)) {
            case 0 -> stepOf(Verb.RECONNECT, node);
            case 1 -> stepOf(Verb.START, node);
            case 2 -> stepOf(Verb.THAW, node);
            case 3 ->
                    stepOf(
                            FairScheduler.hasBegunShutdown(world.servers[server])
                                    ? Verb.POWER_OFF
                                    : Verb.POWER_ON,
                            server);
            case 4 -> stepOf(Verb.RESUME, server);
            case 5 -> stepOf(Verb.CONTINUE_QEMU, server, random.nextInt(replicaCount));
            case 6 -> stepOf(Verb.CONTINUE_WATCHDOG, server, random.nextInt(replicaCount));
            case 7 -> stepOf(random.nextBoolean() ? Verb.END_QUARANTINE : Verb.CONFIRM_OFF, server);
            default -> stepOf(Verb.REFRESH_GRANT_CACHE);
        };
    }

    private Optional<Step> requestStep() {
        int vm = random.nextInt(config.vms().size());
        var request =
                switch (random.nextInt(6 + 6 * faultRarity)) {
                    case 0 -> VmRequestKind.STOP;
                    case 1 -> VmRequestKind.KILL;
                    case 2 -> VmRequestKind.DELETE;
                    case 3 -> VmRequestKind.DELETE_RUNNING;
                    case 4, 5, 6, 7, 8, 9 -> VmRequestKind.START;
                    default -> VmRequestKind.CREATE;
                };
        return stepOf(Verb.REQUEST, vm, request.ordinal());
    }

    private Step maintenanceStep() {
        int server = random.nextInt(serverCount());
        if (random.nextInt(3) == 0) {
            return Step.of(
                    Verb.REPORT_MEMORY_HEALTH, server, random.nextInt(Health.values().length));
        }
        return world.maintenance(server).isPresent()
                ? Step.of(Verb.EXIT_MAINTENANCE, server)
                : Step.of(Verb.ENTER_MAINTENANCE, server, random.nextInt(4) == 0 ? 1 : 0);
    }

    /**
     * Returns a random operator action. If automatic failover is disarmed, the action is always
     * ARM, because the walk explores few states without failover.
     */
    private Step operatorStep() {
        if (world.disarmPeriod.isPresent()) {
            return Step.of(Verb.ARM);
        }
        return random.nextInt(6) == 0
                ? Step.of(Verb.DISARM)
                : Step.of(
                        Verb.SET_LEASE_DURATION, random.nextInt(serverCount()), random.nextInt(2));
    }

    /**
     * Returns a step that injects a fault. STOP stops an entity, whereas STOP_QEMU and
     * STOP_WATCHDOG freeze a process.
     */
    private Optional<Step> faultStep() {
        int node = random.nextInt(world.jvmStates.length);
        int server = random.nextInt(serverCount());
        int replica = random.nextInt(Math.max(1, world.servers[server].hypervisor.qemus.size()));
        return switch (random.nextInt(21)) {
            case 20 -> stepOf(Verb.LEAVE, server);
            case 0, 1 -> stepOf(Verb.CRASH, node);
            case 2 -> stepOf(Verb.FREEZE, node);
            case 3 -> stepOf(Verb.POWER_OFF, server);
            case 4 -> stepOf(Verb.SUSPEND, server);
            case 5, 6 -> stepOf(Verb.DISCONNECT, node, 1 + random.nextInt(3));
            case 7 -> stepOf(Verb.STOP_QEMU, server, replica);
            case 8 -> stepOf(Verb.KILL_QEMU, server, replica);
            case 9, 10 -> stepOf(Verb.STOP_WATCHDOG, server, replica);
            case 11 -> stepOf(Verb.KILL_WATCHDOG, server, replica);
            case 12 -> stepOf(Verb.PANIC, server, replica);
            case 13 -> stepOf(Verb.FAIL_DISK, server, replica);
            case 14 -> stepOf(Verb.POWER_OFF_GUEST, server, replica);
            case 15, 16 -> stepOf(Verb.DRIFT_CLOCK, node, random.nextBoolean() ? 1 : -1);
            case 17 -> stepOf(Verb.STOP, random.nextInt(world.entityCount()), random.nextInt(2));
            default ->
                    stepOf(
                            Verb.REPORT_UNREACHABLE,
                            server,
                            random.nextInt(2),
                            random.nextInt(AppendOutcome.values().length));
        };
    }

    private Optional<Step> fenceAgentStep() {
        if (world.fenceAgentCalls.isEmpty()) {
            return Optional.empty();
        }
        return stepOf(
                Verb.COMPLETE_FENCE_CALL,
                random.nextInt(world.fenceAgentCalls.size()),
                random.nextInt(3));
    }

    /**
     * Returns a step that correctly reports a server as unreachable, or empty if all are reachable.
     */
    private Optional<Step> failureDetectionStep() {
        for (var server : world.servers) {
            if (!world.isRunning(server.nodeIndex()) || world.isIsolated(server.nodeIndex())) {
                return stepOf(Verb.REPORT_UNREACHABLE, server.index, 0);
            }
        }
        return Optional.empty();
    }
}
