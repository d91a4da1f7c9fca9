package dev.belay.explore;

import dev.belay.decision.Component.Health;
import dev.belay.decision.server.IncarnationState;
import dev.belay.decision.server.ServerState;
import dev.belay.explore.Message.EntityId;
import dev.belay.explore.Step.Verb;
import dev.belay.explore.World.JvmState;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Advances a simulated cluster without injecting faults. In each round (one tick), every working
 * component takes its steps in a fixed order. Of the {@link Verb}s, STOP, RECOVER and RETRY act on
 * an entity (the actor of a VM or server), RENEW renews a lease, and ARM enables failover.
 */
final class FairScheduler {
    /**
     * How the fence agent responds to a power-off request. LIES reports success without cutting the
     * power.
     */
    enum FenceAgentBehavior {
        WORKS,
        FAILS,
        HANGS,
        LIES
    }

    private static final int MAX_DELIVERIES = 500;

    private static final int MAX_CONVERGENCE_ROUNDS = 400;

    /**
     * {@link #detectionTicks} is multiplied by this factor if only the node process has crashed.
     * The longer wait lets the process restart.
     */
    static final int RESTART_GRACE_FACTOR = 5;

    private static final int MAX_STARTUP_ROUNDS = 12;

    private static final int STAMP_INTERVAL_TICKS = 3;

    private final World world;
    private final Stepper stepper;
    FenceAgentBehavior fenceAgentBehavior = FenceAgentBehavior.FAILS;

    /** How long a server must be unreachable before the failure is detected. */
    int detectionTicks = 3;

    /**
     * {@link #detectionTicks} is multiplied by this factor if only the node process hangs. Searches
     * leave it at 1, because probes can be lost, and so safety must not depend on a longer wait.
     */
    int hangGraceFactor = 1;

    private final int[] unreachableTicks;

    /** Steps that this filter rejects are postponed. */
    Predicate<Step> stepFilter = _ -> true;

    FairScheduler(World world, Stepper stepper) {
        this.world = world;
        this.stepper = stepper;
        unreachableTicks = new int[world.servers.length];
    }

    /** Node 0 is the witness, and node i + 1 is server i. */
    void repairAllFaults() {
        if (world.disarmPeriod.isPresent()) {
            takeStep(Verb.ARM);
        }
        for (int node = 0; node < world.jvmStates.length; node++) {
            if (node > 0) {
                if (hasBegunShutdown(world.servers[node - 1])) {
                    takeStep(Verb.POWER_OFF, node - 1);
                }
                takeStep(Verb.POWER_ON, node - 1);
                takeStep(Verb.RESUME, node - 1);
                for (int i = 0; i < world.servers[node - 1].hypervisor.qemus.size(); i++) {
                    takeStep(Verb.CONTINUE_QEMU, node - 1, i);
                    takeStep(Verb.CONTINUE_WATCHDOG, node - 1, i);
                }
            }
            if (node > 0 && isQuarantined(node - 1)) {
                takeStep(Verb.END_QUARANTINE, node - 1);
            }
            if (node > 0 && world.maintenance(node - 1).isPresent()) {
                takeStep(Verb.EXIT_MAINTENANCE, node - 1);
            }
            if (node > 0 && world.memoryHealth(node - 1) != Health.HEALTHY) {
                takeStep(Verb.REPORT_MEMORY_HEALTH, node - 1, Health.HEALTHY.ordinal());
            }
            takeStep(Verb.RECONNECT, node);
            for (var link : List.copyOf(world.cutLinks)) {
                takeStep(Verb.RESTORE_LINK, link.first(), link.second());
            }
            takeStep(Verb.THAW, node);
            if (world.jvmStates[node] == JvmState.DOWN) {
                takeStep(Verb.START, node);
            }
        }
    }

    /** A server that has begun a graceful shutdown needs a reboot to rejoin. */
    static boolean hasBegunShutdown(ServerModel server) {
        return server.incarnationState instanceof IncarnationState.Leaving
                || server.incarnationState instanceof IncarnationState.FinalCleanup
                || server.incarnationState instanceof IncarnationState.Left;
    }

    private boolean isQuarantined(int server) {
        return world.journal.serverState(server) instanceof ServerState.Registered registered
                && registered.failures().quarantined();
    }

    void startNodesAndVms() {
        repairAllFaults();
        for (int round = 0; round < 4; round++) {
            runRound();
        }
        for (int vm = 0; vm < world.config.vms().size(); vm++) {
            takeStep(Verb.REQUEST, vm, VmRequestKind.CREATE.ordinal());
        }
        for (int round = 0;
                round < 4 || (round < MAX_STARTUP_ROUNDS && !areAllVmsReplicated());
                round++) {
            runRound();
        }
    }

    private boolean areAllVmsReplicated() {
        for (int vm = 0; world.config.hasPairs() && vm < world.config.vms().size(); vm++) {
            if (!Invariants.isReplicated(world.journal.vmState(vm))) {
                return false;
            }
        }
        return true;
    }

    /**
     * Runs rounds until every VM is in its desired state.
     *
     * @throws InvariantViolationException if that state is not reached
     */
    void converge(Runnable beforeRound) {
        int minRounds = 2 * world.config.leaseWaitTicks();
        var violation = Optional.of("no state was checked");
        for (int round = 0; round < MAX_CONVERGENCE_ROUNDS && violation.isPresent(); round++) {
            beforeRound.run();
            runRound();
            if (round > minRounds) {
                violation = Invariants.livenessViolation(world);
            }
        }
        violation.ifPresent(message -> {
            throw new InvariantViolationException(message);
        });
    }

    void runRound() {
        recoverEntities();
        takeStep(Verb.REFRESH_VIEW);
        takeStep(Verb.REFRESH_GRANT_CACHE);
        for (var server : world.servers) {
            takeStep(Verb.RENEW, server.index);
            if (world.now % 2 == 0) {
                takeStep(Verb.REQUEST_JOIN, server.index);
            }
        }
        if (world.now % 2 == 0) {
            for (int entityIndex = 0; entityIndex < world.entityCount(); entityIndex++) {
                for (int instance = 0;
                        instance < world.entityInstanceCount(world.entityId(entityIndex));
                        instance++) {
                    takeStep(Verb.RETRY, entityIndex, instance);
                }
            }
        }
        detectFailures();
        if (world.config.hasPairs()) {
            stepPairs();
        }
        completeFenceAgentCalls();
        drainMessagesAndWork();
        fireTimers();
        drainMessagesAndWork();
        takeStep(Verb.TICK);
    }

    private void recoverEntities() {
        for (int entityIndex = 0; entityIndex < world.entityCount(); entityIndex++) {
            // Keep only one instance, as Pekko sharding does. The surviving instance may have stale
            // state.
            if (world.entityInstanceCount(world.entityId(entityIndex)) > 1) {
                takeStep(Verb.STOP, entityIndex, 0);
            }
            var entity = world.entityInstance(world.entityId(entityIndex), 0);
            if (entity != null && !world.reachesQuorum(entity.node)) {
                takeStep(Verb.STOP, entityIndex, 0);
                entity = null;
            }
            for (int node = 0; entity == null && node < world.jvmStates.length; node++) {
                if (takeStep(Verb.RECOVER, entityIndex, node)) {
                    break;
                }
            }
        }
    }

    private void detectFailures() {
        for (var server : world.servers) {
            int node = server.nodeIndex();
            boolean isReachable = world.isRunning(node) && !world.isIsolated(node);
            unreachableTicks[server.index] = isReachable ? 0 : unreachableTicks[server.index] + 1;
            var state = world.journal.serverState(server.index);
            if (isReachable && state instanceof ServerState.Suspect) {
                takeStep(Verb.REPORT_REACHABLE, server.index, 0);
            }
            int timeoutTicks = graceFactor(server) * detectionTicks;
            if (unreachableTicks[server.index] >= timeoutTicks
                    && ServerState.asLive(state).isPresent()) {
                takeStep(Verb.REPORT_UNREACHABLE, server.index, 0);
            }
        }
    }

    private int graceFactor(ServerModel server) {
        if (hasOnlyNodeProcessCrashed(server)) {
            return RESTART_GRACE_FACTOR;
        }
        return isOnlyNodeProcessHung(server) ? hangGraceFactor : 1;
    }

    private boolean isOnlyNodeProcessHung(ServerModel server) {
        return world.jvmStates[server.nodeIndex()] == JvmState.PAUSED
                && !world.isIsolated(server.nodeIndex())
                && server.hypervisor.qemus.stream()
                        .anyMatch(qemu -> qemu.watchdog() == QemuModel.WatchdogState.RUNNING);
    }

    private boolean hasOnlyNodeProcessCrashed(ServerModel server) {
        return server.poweredOn
                && world.jvmStates[server.nodeIndex()] == JvmState.DOWN
                && !world.isIsolated(server.nodeIndex())
                && !server.hypervisor.qemus.isEmpty();
    }

    private void stepPairs() {
        for (var server : world.servers) {
            for (int vm = 0; vm < world.config.vms().size(); vm++) {
                takeStep(Verb.CHECK_HEARTBEAT, server.index, vm);
                if (world.config.allowsDamage()) {
                    takeStep(
                            Verb.CHECK_COPY,
                            server.index,
                            vm,
                            world.now % STAMP_INTERVAL_TICKS == 0 ? 1 : 0);
                }
            }
            for (int i = 0; i < server.hypervisor.qemus.size(); i++) {
                takeStep(Verb.CHECK_REPLICATION, server.index, i);
                takeStep(Verb.WRITE, server.index, i, 1);
            }
        }
    }

    private void completeFenceAgentCalls() {
        if (fenceAgentBehavior == FenceAgentBehavior.HANGS) {
            return;
        }
        int outcome =
                switch (fenceAgentBehavior) {
                    case WORKS -> 0;
                    case FAILS, HANGS -> 1;
                    case LIES -> 2;
                };
        for (int call = world.fenceAgentCalls.size() - 1; call >= 0; call--) {
            takeStep(Verb.COMPLETE_FENCE_CALL, call, outcome);
        }
    }

    void drainMessagesAndWork() {
        int deliveredCount = 0;
        boolean progressed = true;
        while (progressed && deliveredCount < MAX_DELIVERIES) {
            progressed = false;
            for (var server : world.servers) {
                int workIndex = 0;
                progressed |= detectLockstep(server);
                while (world.isRunning(server.nodeIndex())
                        && server.pendingWork.size() > workIndex) {
                    if (takeStep(Verb.COMPLETE_OPERATION, server.index, workIndex, 0)) {
                        progressed = true;
                    } else {
                        workIndex++;
                    }
                }
            }
            for (var envelope : List.copyOf(world.messagesInFlight)) {
                if (takeStep(Verb.DELIVER, envelope.id())) {
                    deliveredCount++;
                    progressed = true;
                    recoverStoppedEntities();
                }
            }
        }
    }

    /**
     * Lets each synced secondary detect that lockstep has begun. This happens without delay,
     * because a real server polls many times per tick.
     */
    private boolean detectLockstep(ServerModel server) {
        boolean detected = false;
        for (int i = 0; i < server.hypervisor.qemus.size(); i++) {
            detected |=
                    server.hypervisor.qemus.get(i).role() instanceof QemuRole.UnconfirmedSecondary
                            && takeStep(Verb.CHECK_REPLICATION, server.index, i);
        }
        return detected;
    }

    private void recoverStoppedEntities() {
        for (int entityIndex = 0; entityIndex < world.entityCount(); entityIndex++) {
            if (world.entityInstanceCount(world.entityId(entityIndex)) == 0) {
                recoverEntities();
                return;
            }
        }
    }

    private void fireTimers() {
        for (int entityIndex = 0; entityIndex < world.entityCount(); entityIndex++) {
            EntityId id = world.entityId(entityIndex);
            for (int timer = 0; ; timer++) {
                var entity = world.entityInstance(id, 0);
                if (entity == null || entity.timers.size() <= timer) {
                    break;
                }
                if (takeStep(Verb.FIRE_TIMER, entityIndex, 0, timer)) {
                    timer--;
                }
            }
        }
    }

    /** Takes the step if it is currently possible, and returns whether it was taken. */
    boolean takeStep(Verb verb, int... args) {
        var step = Step.of(verb, args);
        return stepFilter.test(step) && stepper.take(step);
    }
}
