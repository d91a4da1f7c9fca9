package dev.belay.explore;

import dev.belay.decision.Decision;
import dev.belay.decision.FencingProof;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachine;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.FutileFencing;
import dev.belay.decision.vm.state.OnlyCopy;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Message.EntityId;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Simulates the entities, which are the event-sourced actors of VMs and servers. This class passes
 * inputs to the production {@link VmStateMachine} and {@link ServerStateMachine}, appends their
 * events to the journal, and executes their actions. Each {@link Rule} names a safety rule, which
 * this class deliberately breaks if the rule is disabled.
 *
 * <p>The server with index {@code i} is the node with index {@code i + 1}.
 */
final class EntityRuntime {
    /** The outcome of a journal append. Every outcome except {@code COMMITTED} stops the entity. */
    enum AppendOutcome {
        COMMITTED,
        REQUEST_LOST,
        /** The append is committed, but the reply is lost. */
        REPLY_LOST,
        /** The append times out, and may be committed later. */
        DELAYED
    }

    /** Stands in for delays that last an hour in production. */
    private static final Duration LONG_TIMER = Duration.ofMinutes(1);

    /** How long a server must be unreachable before its fence agent is called. */
    private static final int FENCE_AGENT_DELAY_TICKS = 2;

    private final World world;
    private final WorldConfig config;

    EntityRuntime(World world) {
        this.world = world;
        this.config = world.config;
    }

    void deliver(EntityInstance entity, Object input, AppendOutcome outcome) {
        if (entity.entityId.isVm()) {
            var state =
                    world.journal.stateSeenByEntity(
                            entity.entityId.index(), (VmState) entity.state);
            var context =
                    new VmDecisionContext(
                            world.wallTime(),
                            world.nodeName(entity.node),
                            world.view,
                            List.of(),
                            config.convertsMirrors());
            switch (VmStateMachine.decide(
                    state, context, overstateProofIfRuleDisabled(state, (VmInput) input))) {
                case Decision.Accepted<VmEvent, VmAction>(var events, var actions) -> {
                    if (config.allowsDamage()) {
                        CopyInvariants.onDecision(
                                world, entity.entityId.index(), state, input, events);
                    }
                    persistAndAct(entity, input, List.copyOf(events), actions, outcome);
                }
                case Decision.Ignored<VmEvent, VmAction> _ -> {}
                case Decision.Rejected<VmEvent, VmAction>(_, var reason) ->
                        world.trace(
                                () -> world.entityName(entity.entityId) + ": rejected: " + reason);
            }
        } else {
            var state = (ServerState) entity.state;
            var name = config.servers().get(entity.entityId.index());
            if (ServerStateMachine.decide(name, state, world.wallTime(), (ServerInput) input)
                    instanceof
                    Decision.Accepted<ServerEvent, ServerAction>(var events, var actions)) {
                persistAndAct(entity, input, List.copyOf(events), actions, outcome);
            }
        }
    }

    /**
     * If the rule that forbids it is disabled, treats mere lease expiry as a confirmation that the
     * server has terminated all its VMs.
     */
    private VmInput overstateProofIfRuleDisabled(VmState state, VmInput input) {
        var rule =
                OnlyCopy.replica(state).isPresent()
                        ? Rule.NO_LEASE_PROOF_FOR_ONLY_COPY
                        : Rule.NO_LEASE_PROOF_IN_LOCKSTEP;
        return input instanceof VmInput.FenceProved(var server, var incarnation, var proof)
                        && !config.isEnabled(rule)
                ? new VmInput.FenceProved(
                        server,
                        incarnation,
                        new FencingProof(
                                FencingProof.Kind.VMS_TERMINATED, proof.detail(), proof.at()))
                : input;
    }

    private void persistAndAct(
            EntityInstance entity,
            Object input,
            List<Object> events,
            List<?> actions,
            AppendOutcome requestedOutcome) {
        if (events.isEmpty()) {
            actions.forEach(action -> execute(entity, action));
            return;
        }
        boolean actsBeforeCommit = !config.isEnabled(Rule.COMMIT_BEFORE_ACTIONS);
        if (actsBeforeCommit) {
            actions.forEach(action -> execute(entity, action));
        }
        var outcome =
                requestedOutcome == AppendOutcome.COMMITTED && !world.reachesQuorum(entity.node)
                        ? AppendOutcome.REQUEST_LOST
                        : requestedOutcome;
        if (outcome == AppendOutcome.REQUEST_LOST || outcome == AppendOutcome.DELAYED) {
            if (outcome == AppendOutcome.DELAYED) {
                world.send(
                        entity.node,
                        new Message.LateAppend(entity.entityId, entity.sequenceNr, events));
            }
            stopEntity(entity, input, "no response from the cluster log");
            return;
        }
        var rejection = world.journal.append(entity.entityId, entity.sequenceNr, events);
        if (rejection != null) {
            stopEntity(entity, input, rejection);
            return;
        }
        if (outcome == AppendOutcome.REPLY_LOST) {
            stopEntity(entity, input, "the cluster log's response was lost");
            return;
        }
        var previousState = entity.state;
        for (var event : events) {
            entity.state =
                    entity.entityId.isVm()
                            ? VmEventHandler.apply((VmState) entity.state, (VmEvent) event)
                            : ServerEventApplier.apply(
                                    (ServerState) entity.state, (ServerEvent) event);
            entity.sequenceNr++;
            if (event instanceof ServerEvent.ServerAdmitted) {
                world.unreachableSince[entity.entityId.index()] = -1;
            }
        }
        checkStateMatchesJournal(entity);
        world.trace(() ->
                "%s: %s: %s"
                        .formatted(
                                world.entityName(entity.entityId),
                                TraceFormat.describe(input),
                                TraceFormat.describeTransition(previousState, entity.state)));
        if (!actsBeforeCommit) {
            actions.forEach(action -> execute(entity, action));
        }
        events.forEach(event -> promoteWrongReplicaIfRuleDisabled(entity, event));
    }

    /**
     * Lets the wrong replica of a pair go solo (continue without its peer): either the replica that
     * lost the failover decision, or a secondary that never reached lockstep.
     */
    private void promoteWrongReplicaIfRuleDisabled(EntityInstance entity, Object event) {
        switch (event) {
            case VmEvent.SoloGranted(_, var winner, var loser, _)
                    when !config.isEnabled(Rule.SINGLE_WINNER) ->
                    execute(entity, new VmAction.GoSolo(loser, winner));
            case VmEvent.PairAborted(_, var primary, var secondary, _, _, _)
                    when !config.isEnabled(Rule.LOCKSTEP_BEFORE_PROMOTION) ->
                    execute(entity, new VmAction.GoSolo(secondary, primary));
            default -> {}
        }
    }

    private void checkStateMatchesJournal(EntityInstance entity) {
        if (entity.sequenceNr == world.journal.sequenceNr(entity.entityId)
                && !entity.state.equals(world.journal.state(entity.entityId))) {
            throw new InvariantViolationException(
                    "replay mismatch: %s is %s but the cluster log has %s"
                            .formatted(
                                    world.entityName(entity.entityId),
                                    entity.state,
                                    world.journal.state(entity.entityId)));
        }
    }

    private void stopEntity(EntityInstance entity, Object input, String reason) {
        world.trace(() ->
                "%s: %s: stops: %s"
                        .formatted(
                                world.entityName(entity.entityId),
                                input instanceof String ? input : TraceFormat.describe(input),
                                reason));
        world.entities.remove(entity);
    }

    // Recovery and retries

    void recover(EntityId entityId, int node) {
        var entity =
                new EntityInstance(
                        entityId,
                        node,
                        world.journal.state(entityId),
                        world.journal.sequenceNr(entityId));
        world.entities.add(entity);
        // The entity of a nonexistent VM is recreated every second, so tracing it would flood the
        // output.
        if (!(entity.state instanceof VmState.Absent)) {
            world.trace(() ->
                    "%s: comes up on %s in %s"
                            .formatted(
                                    world.entityName(entityId),
                                    world.nodeName(node),
                                    TraceFormat.describeState(entity.state)));
        }
        resendPendingActions(entity);
    }

    private void resendPendingActions(EntityInstance entity) {
        if (entity.entityId.isVm()) {
            VmPendingActions.pendingActions((VmState) entity.state, () -> world.view)
                    .forEach(action -> execute(entity, action));
        } else {
            ServerStateMachine.pendingActions((ServerState) entity.state)
                    .forEach(action -> execute(entity, action));
        }
    }

    void retryPendingWork(EntityInstance entity) {
        if (world.viewSequenceNrs[world.entityIndex(entity.entityId)] > entity.sequenceNr) {
            stopEntity(entity, "Tick", "another coordinator has written to the cluster log");
        } else if (entity.entityId.isVm() && entity.state instanceof VmState.Absent) {
            world.entities.remove(entity);
        } else if (entity.entityId.isVm()) {
            resendPendingActions(entity);
            deliver(entity, new VmInput.Tick(), AppendOutcome.COMMITTED);
        }
    }

    /**
     * Notifies a server's entity that the server appears unreachable. The server may in fact be up.
     */
    void onServerUnreachable(EntityInstance entity, AppendOutcome outcome) {
        int server = entity.entityId.index();
        var live = ServerState.asLive((ServerState) entity.state);
        if (live.isEmpty()) {
            return;
        }
        if (world.unreachableSince[server] < 0) {
            world.unreachableSince[server] = world.clocks[entity.node];
        }
        reportLoss(entity, live.get(), loss -> deliver(entity, loss, outcome));
    }

    /**
     * Notifies a server's entity that the server has responded. Returns false if the server was not
     * suspected of having failed.
     */
    boolean onServerResponded(EntityInstance entity) {
        if (!(entity.state instanceof ServerState.Suspect suspect)) {
            return false;
        }
        world.unreachableSince[entity.entityId.index()] = -1;
        if (config.isEnabled(Rule.RESPONSE_CLEARS_SUSPICION)) {
            deliver(
                    entity,
                    new ServerInput.Responded(suspect.server().incarnation()),
                    AppendOutcome.COMMITTED);
        }
        entity.hasIgnoredResponse = entity.state instanceof ServerState.Suspect;
        return true;
    }

    /**
     * Delivers a timer's input.
     *
     * <p>After waiting for a lease to expire, a real entity checks the server once more. In this
     * model, that check always finds the server unreachable.
     *
     * <p>Each suspected failure has its own timer. If {@link Rule#SEPARATE_WAIT_PER_SUSPICION} is
     * disabled, the timer of an earlier suspicion can end the current wait.
     *
     * @throws InvariantViolationException if the entity fences a server that has responded
     */
    void onTimer(EntityInstance entity, Object input) {
        if (!(input
                        instanceof
                        ServerInput.LeaseExpired(
                                var incarnation,
                                var timerSuspicionId,
                                var detail,
                                _))
                || !(entity.state instanceof ServerState.Suspect state)) {
            deliver(entity, input, AppendOutcome.COMMITTED);
            return;
        }
        long suspicionId =
                config.isEnabled(Rule.SEPARATE_WAIT_PER_SUSPICION)
                        ? timerSuspicionId
                        : state.suspicionId();
        reportLoss(
                entity,
                state.live(),
                loss ->
                        deliver(
                                entity,
                                new ServerInput.LeaseExpired(
                                        incarnation, suspicionId, detail, Optional.of(loss)),
                                AppendOutcome.COMMITTED));
        if (entity.hasIgnoredResponse && entity.state instanceof ServerState.Fenced fenced) {
            throw new InvariantViolationException(
                    "%s is fenced although its coordinator can reach it"
                            .formatted(fenced.server().name()));
        }
    }

    private ServerInput.FencingMode fencingMode(EntityInstance entity) {
        int server = entity.entityId.index();
        boolean connectionRefused =
                world.servers[server].poweredOn
                        && world.jvmStates[server + 1] == World.JvmState.DOWN;
        int unreachableTicks = world.clocks[entity.node] - world.unreachableSince[server];
        if (connectionRefused
                || (config.hasFenceAgents() && unreachableTicks >= FENCE_AGENT_DELAY_TICKS)) {
            return ServerInput.FencingMode.IMMEDIATE;
        }
        return config.hasPairs()
                ? ServerInput.FencingMode.POWER_OFF_AFTER_LEASE_EXPIRY
                : ServerInput.FencingMode.AFTER_LEASE_EXPIRY;
    }

    /**
     * Builds the input that reports the server as lost, and passes it to the handler.
     *
     * @throws InvariantViolationException if the server is fenced although most servers are
     *     unreachable, which {@link Rule#NO_MASS_FENCING} forbids
     */
    private void reportLoss(
            EntityInstance entity, ServerState.Live live, Consumer<ServerInput.Lost> handler) {
        int server = entity.entityId.index();
        int serverCount = 0;
        int lostCount = 1;
        for (int i = 0; i < config.servers().size(); i++) {
            if (!(world.journal.serverState(i) instanceof ServerState.Unknown)) {
                serverCount++;
                if (i != server && (!world.isRunning(i + 1) || world.isIsolated(i + 1))) {
                    lostCount++;
                }
            }
        }
        boolean mustSuspendFencing = lostCount >= 2 && lostCount * 2 > serverCount;
        int reportedLostCount = config.isEnabled(Rule.NO_MASS_FENCING) ? lostCount : 1;
        var incarnation = live.server().incarnation();
        boolean wasLive = ServerState.asLive(world.journal.serverState(server)).isPresent();
        handler.accept(
                new ServerInput.Lost(
                        incarnation,
                        List.of(),
                        reportedLostCount,
                        serverCount,
                        world.disarmPeriod.isEmpty(),
                        FutileFencing.isFutile(
                                live,
                                vm -> stateSeenByEntities(config.vmIndex(vm)),
                                this::isUnreachable),
                        fencingMode(entity),
                        entity.sequenceNr + 1));
        if (mustSuspendFencing
                && wasLive
                && ServerState.asLive(world.journal.serverState(server)).isEmpty()) {
            throw new InvariantViolationException(
                    "%s is fenced although %d of %d servers vanished at once"
                            .formatted(config.servers().get(server), lostCount, serverCount));
        }
    }

    private VmState stateSeenByEntities(int vm) {
        return world.journal.stateSeenByEntity(vm, world.journal.vmState(vm));
    }

    private boolean isUnreachable(ReplicaId replica) {
        int server = config.serverIndex(replica.server());
        return (!world.isRunning(server + 1) || world.isIsolated(server + 1))
                && world.journal.latestIncarnation(server).equals(replica.incarnation());
    }

    // Actions

    private void execute(EntityInstance entity, Object action) {
        if (action instanceof VmAction vmAction) {
            execute(entity, vmAction);
        } else {
            execute(entity, (ServerAction) action);
        }
    }

    private void execute(EntityInstance entity, VmAction action) {
        int vm = entity.entityId.index();
        var name = config.vms().get(vm);
        switch (action) {
            case VmAction.Reserve(var server, var epoch, var memoryMiB) ->
                    sendToServerEntity(
                            entity, server, new ServerInput.Reserve(name, epoch, memoryMiB));
            case VmAction.Release(var server, var upTo) ->
                    sendToServerEntity(entity, server, new ServerInput.Release(name, upTo));
            case VmAction.CheckIncarnation(var server, var incarnation) ->
                    sendToServerEntity(
                            entity,
                            server,
                            new ServerInput.QueryIncarnationStatus(name, incarnation));
            case VmAction.AwaitSync(var secondary, var primary)
                    when !config.isEnabled(Rule.SECONDARY_VERIFIES_LOCKSTEP) ->
                    world.send(
                            entity.node,
                            new Message.ToVm(vm, new VmInput.SyncConfirmed(primary, secondary)));
            case VmAction.ReplicaCommand command ->
                    world.send(
                            entity.node,
                            new Message.CommandToNode(
                                    config.serverIndex(command.replicaId().server()), command));
            // A timer may be late, and a delay below a tick would leave no room for faults.
            case VmAction.ScheduleBackOffEnd(var delay, var epoch) ->
                    startTimer(
                            entity,
                            action,
                            new VmInput.BackOffElapsed(epoch),
                            Duration.ofSeconds(Math.ceilDiv(delay.toMillis(), 1000)));
            case VmAction.ScheduleSyncTimeout(var timeout, var secondary) ->
                    startTimer(entity, action, new VmInput.SyncTimedOut(secondary), timeout);
            case VmAction.ScheduleHandOver(
                            var timeout,
                            var primary,
                            var secondary,
                            var userRequested) ->
                    startTimer(
                            entity,
                            action,
                            new VmInput.SwitchoverReady(primary, secondary, userRequested),
                            timeout);
            case VmAction.ScheduleDeadlineExtensionExpiry(var peer) ->
                    entity.startTimer(
                            action,
                            new VmInput.DeadlineExtensionExpired(peer),
                            world.clocks[entity.node] + config.leaseWaitTicks());
            case VmAction.SchedulePriorityTimeout(var timeout, var epoch) ->
                    startTimer(entity, action, new VmInput.PriorityWaitElapsed(epoch), timeout);
            case VmAction.ScheduleFailureCountReset(var delay, var epoch) ->
                    startTimer(entity, action, new VmInput.Stabilized(epoch), delay);
        }
    }

    private void sendToServerEntity(EntityInstance entity, ServerName server, ServerInput input) {
        world.send(entity.node, new Message.ToServer(config.serverIndex(server), input));
    }

    private void startTimer(EntityInstance entity, Object key, Object input, Duration delay) {
        int ticks = Math.max(1, (int) delay.toSeconds() * config.ticksPerSecond());
        entity.startTimer(key, input, world.clocks[entity.node] + ticks);
    }

    private void execute(EntityInstance entity, ServerAction action) {
        int server = entity.entityId.index();
        switch (action) {
            case ServerAction.NotifyAdmitted(var admitted) ->
                    world.send(entity.node, new Message.Admission(server, admitted));
            case ServerAction.RequestCleanup(_, var upTo, var fenced) ->
                    sendToNode(entity, new IncarnationInput.CleanUp(upTo, fenced));
            case ServerAction.AwaitLeaseExpiry leaseWait -> awaitLeaseExpiry(entity, leaseWait);
            case ServerAction.CallFenceAgent(_, var incarnation) -> {
                if (config.hasFenceAgents() && !entity.fenceAgentCalledFor.equals(incarnation)) {
                    entity.fenceAgentCalledFor = incarnation;
                    world.fenceAgentCalls.add(new World.FenceAgentCall(server, incarnation, false));
                }
            }
            case ServerAction.CancelFenceAgent _ ->
                    world.fenceAgentCalls.removeIf(
                            call -> call.server() == server && !call.confirmedEarly());
            case ServerAction.ScheduleFailureExpiry(var failureNumber) ->
                    startTimer(
                            entity,
                            action,
                            new ServerInput.FailureExpired(failureNumber),
                            LONG_TIMER);
            case ServerAction.ScheduleCoolDown(var incarnation) ->
                    startTimer(entity, action, new ServerInput.CooledDown(incarnation), LONG_TIMER);
            case ServerAction.NotifyVm(var vm, var notification) ->
                    world.send(entity.node, new Message.ToVm(config.vmIndex(vm), notification));
        }
    }

    private void sendToNode(EntityInstance entity, IncarnationInput input) {
        world.send(entity.node, new Message.ToNode(entity.entityId.index(), input));
    }

    private void awaitLeaseExpiry(EntityInstance entity, ServerAction.AwaitLeaseExpiry leaseWait) {
        int clock = world.clocks[entity.node];
        int waitStart =
                config.isEnabled(Rule.COMMIT_SUSPICION_BEFORE_WAIT)
                                || world.unreachableSince[entity.entityId.index()] < 0
                        ? clock
                        : world.unreachableSince[entity.entityId.index()];
        entity.startTimer(
                leaseWait,
                new ServerInput.LeaseExpired(
                        leaseWait.incarnation(),
                        leaseWait.suspicionId(),
                        "waited",
                        Optional.empty()),
                waitStart + leaseWaitTicks(entity, leaseWait));
    }

    private int leaseWaitTicks(EntityInstance entity, ServerAction.AwaitLeaseExpiry leaseWait) {
        if (!config.isEnabled(Rule.WAIT_FOR_LEASE_EXPIRY)) {
            return 0;
        }
        var wait =
                config.isEnabled(Rule.USE_FENCED_SERVER_LEASE_DURATION)
                        ? leaseWait.duration().orElseThrow()
                        : world.leaseTerms(entity.node).expiryWait();
        return (int) wait.toSeconds();
    }

    void reportDiskFailureOrPanic(ServerModel server, QemuModel qemu, boolean isDiskFailure) {
        if (world.jvmStates[server.nodeIndex()] != World.JvmState.DOWN && !qemu.starting()) {
            if (isDiskFailure) {
                new PairModel(world, server).onDiskFailure(qemu);
            }
            server.pendingWork.add(
                    new PendingWork.NotifyReplica(problemInput(qemu, isDiskFailure)));
        }
    }

    /** Reports that the guest powered off while its QEMU process keeps running. */
    void onGuestPoweredOff(ServerModel server, QemuModel qemu) {
        if (world.jvmStates[server.nodeIndex()] != World.JvmState.DOWN) {
            var replicaId = qemu.replicaId();
            server.pendingWork.add(
                    new PendingWork.NotifyReplica(
                            new ReplicaInput.ProblemDetected(
                                    replicaId, new VmInput.LockstepGuestPoweredOff(replicaId))));
        }
    }

    private static ReplicaInput problemInput(QemuModel qemu, boolean isDiskFailure) {
        var replicaId = qemu.replicaId();
        if (!isDiskFailure) {
            return new ReplicaInput.ProblemDetected(
                    replicaId, new VmInput.GuestPanicked(replicaId));
        }
        return new ReplicaInput.ProblemDetected(
                replicaId,
                qemu.role() instanceof QemuRole.BorrowingDisks(var diskLender, _)
                        ? new VmInput.PeerLost(
                                replicaId, diskLender, "a write did not reach its disk")
                        : new VmInput.DiskFailed(replicaId, "root", "it is broken"));
    }

    EntityInstance entity(EntityId entityId, int instanceIndex) {
        return Objects.requireNonNull(world.entityInstance(entityId, instanceIndex));
    }
}
