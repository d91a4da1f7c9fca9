package dev.belay.explore;

import dev.belay.decision.Component;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.EntityRuntime.AppendOutcome;
import dev.belay.explore.Message.EntityId;
import dev.belay.model.ReplicaId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Applies steps to a simulated cluster, and checks the invariants after each step. {@link
 * Step.Verb} documents each step and its integer arguments {@code a}, {@code b} and {@code c}.
 * Server {@code i} runs on node {@code i + 1}.
 *
 * <p>An entity is the actor that supervises a VM ({@code new EntityId(true, i)}) or a server
 * ({@code new EntityId(false, i)}). Up to two instances of an entity can run at once.
 */
final class Stepper {
    private final World world;
    private final EntityRuntime entityRuntime;
    private final NodeSteps nodeSteps;

    final List<Step> takenSteps;

    Stepper(World world) {
        this(world, new ArrayList<>());
    }

    Stepper(World world, List<Step> takenSteps) {
        this.world = world;
        this.entityRuntime = new EntityRuntime(world);
        this.nodeSteps = new NodeSteps(world, entityRuntime);
        this.takenSteps = takenSteps;
    }

    /**
     * Applies a step.
     *
     * @return false if the step is not applicable in the current state, in which case nothing
     *     changes
     * @throws InvariantViolationException if the step violates an invariant
     */
    boolean take(Step step) {
        takenSteps.add(step);
        if (!apply(step)) {
            takenSteps.removeLast();
            return false;
        }
        updateCopies();
        Invariants.check(world);
        deleteDisksOfAbsentVms();
        return true;
    }

    /** Closes the copies whose replicas have ended, and ends a choice once its VM runs. */
    private void updateCopies() {
        for (int vm = 0; vm < world.vmCopies.size(); vm++) {
            for (var server : world.servers) {
                new CopyCheckModel(world, server, vm).closeIfEnded();
            }
            if (world.journal.vmState(vm) instanceof VmState.Running
                    || world.journal.vmState(vm) instanceof VmState.Pairing) {
                world.vmCopies.get(vm).chosen = Optional.empty();
            }
        }
    }

    /** Ensures that a VM recreated under the same name gets new disks. */
    private void deleteDisksOfAbsentVms() {
        for (int vm = 0; world.config.hasPairs() && vm < world.config.vms().size(); vm++) {
            if (world.journal.vmState(vm) instanceof VmState.Absent) {
                world.diskCopies.delete(vm);
                if (world.config.allowsDamage()) {
                    world.vmCopies.set(vm, new VmCopies(world.servers.length));
                }
            }
        }
    }

    private boolean apply(Step step) {
        return switch (step.verb()) {
            case TICK -> tick();
            case DELIVER -> deliver(step.a(), AppendOutcome.values()[step.b()], step.c(), false);
            case DUPLICATE_MESSAGE -> deliver(step.a(), AppendOutcome.COMMITTED, 0, true);
            case DROP_MESSAGE -> dropMessage(step.a());
            case FIRE_TIMER -> fireTimer(world.entityId(step.a()), step.b(), step.c());
            case RETRY -> retry(world.entityId(step.a()), step.b());
            case RECOVER -> recoverEntity(world.entityId(step.a()), step.b());
            case STOP -> stopEntity(world.entityId(step.a()), step.b());
            case REFRESH_VIEW -> refreshView();
            case REQUEST_JOIN,
                    LEAVE,
                    RENEW,
                    REFRESH_GRANT_CACHE,
                    COMPLETE_OPERATION,
                    REPORT_UNREACHABLE,
                    REPORT_REACHABLE,
                    COMPLETE_FENCE_CALL,
                    END_QUARANTINE,
                    CONFIRM_OFF,
                    ENTER_MAINTENANCE,
                    EXIT_MAINTENANCE,
                    REPORT_MEMORY_HEALTH ->
                    applyServerStep(step);
            case SET_LEASE_DURATION -> world.servers[step.a()].configureLease(step.b() == 1);
            case DISARM, ARM -> world.setDisarmed(step.verb() == Step.Verb.DISARM);
            case REQUEST -> sendVmRequest(step.a(), VmRequestKind.values()[step.b()], step.c());
            case CRASH,
                    START,
                    FREEZE,
                    THAW,
                    POWER_OFF,
                    POWER_ON,
                    DISCONNECT,
                    RECONNECT,
                    DRIFT_CLOCK,
                    PARTITION ->
                    nodeSteps.applyNodeStep(step);
            case CUT_LINK -> world.cutLinks.add(World.Link.of(step.a(), step.b()));
            case RESTORE_LINK -> world.cutLinks.remove(World.Link.of(step.a(), step.b()));
            case SUSPEND,
                    RESUME,
                    STOP_QEMU,
                    CONTINUE_QEMU,
                    KILL_QEMU,
                    STOP_WATCHDOG,
                    CONTINUE_WATCHDOG,
                    KILL_WATCHDOG,
                    PANIC,
                    FAIL_DISK,
                    POWER_OFF_GUEST ->
                    nodeSteps.applyProcessStep(step);
            case CHECK_HEARTBEAT ->
                    world.servers[step.a()].checkPeer(
                            world, world.config.vms().get(step.b()), step.c());
            case CHECK_REPLICATION, WRITE -> applyPairStep(step);
            case CHECK_COPY,
                    BACK_UP_COPY,
                    TRUNCATE_COPY,
                    DELETE_COPY,
                    EDIT_COPY,
                    ROLL_BACK_COPY,
                    ROLL_BACK_SERVER,
                    CHOOSE_COPY ->
                    world.config.allowsDamage() && applyCopyStep(step);
            case LIMIT_MESSAGES -> {
                world.maxMessages = step.a();
                yield true;
            }
        };
    }

    // Time and network

    private boolean tick() {
        world.now++;
        for (int i = 0; i < world.clocks.length; i++) {
            world.clocks[i]++;
            world.ticksSinceClockDrift[i]++;
        }
        for (var server : world.servers) {
            server.hypervisor.fireWatchdogs(world);
        }
        if (world.config.hasCoarseTicks()) {
            checkAllHeartbeats();
        }
        return true;
    }

    /**
     * Heartbeats are checked as part of the tick, so that there are fewer interleavings to explore.
     */
    private void checkAllHeartbeats() {
        for (var server : world.servers) {
            for (var vm : world.config.vms()) {
                server.checkPeer(world, vm, 0);
            }
        }
    }

    private boolean deliver(
            int messageId, AppendOutcome outcome, int instanceIndex, boolean keepDuplicate) {
        var envelope = world.findEnvelope(messageId);
        if (envelope == null || !world.isDeliverable(envelope)) {
            return false;
        }
        var message = envelope.message();
        var entity =
                switch (message) {
                    case Message.ToVm to ->
                            world.entityInstance(new EntityId(true, to.vm()), instanceIndex);
                    case Message.ToServer to ->
                            world.entityInstance(new EntityId(false, to.server()), instanceIndex);
                    case Message.ToNode _,
                            Message.CommandToNode _,
                            Message.Admission _,
                            Message.LeaseReply _,
                            Message.LateAppend _ ->
                            null;
                };
        boolean isForEntity =
                message instanceof Message.ToVm || message instanceof Message.ToServer;
        if (isForEntity && (entity == null || !world.isRunning(entity.node))) {
            return false;
        }
        if (!keepDuplicate) {
            world.messagesInFlight.remove(envelope);
        }
        switch (message) {
            case Message.ToVm(_, var input) ->
                    entityRuntime.deliver(Objects.requireNonNull(entity), input, outcome);
            case Message.ToServer(_, var input) ->
                    entityRuntime.deliver(Objects.requireNonNull(entity), input, outcome);
            case Message.ToNode(var server, var input) ->
                    world.servers[server].onIncarnationInput(world, input);
            case Message.CommandToNode(var server, var command) ->
                    world.servers[server].onCommand(world, command);
            case Message.Admission(var server, var admitted) ->
                    world.servers[server].onAdmitted(world, admitted);
            case Message.LeaseReply reply ->
                    world.servers[reply.server()].onLeaseReply(world, reply);
            case Message.LateAppend(var entityId, var expectedSequenceNr, var events) -> {
                var rejection = world.journal.append(entityId, expectedSequenceNr, events);
                world.trace(() ->
                        world.entityName(entityId)
                                + ": a late append is "
                                + (rejection == null ? "stored" : "refused: " + rejection));
            }
        }
        return true;
    }

    private boolean dropMessage(int messageId) {
        var envelope = world.findEnvelope(messageId);
        return envelope != null && world.messagesInFlight.remove(envelope);
    }

    // Entities

    private boolean fireTimer(EntityId entityId, int instanceIndex, int timerIndex) {
        var entity = world.entityInstance(entityId, instanceIndex);
        if (entity == null || !world.isRunning(entity.node) || entity.timers.size() <= timerIndex) {
            return false;
        }
        var timer = entity.timers.get(timerIndex);
        if (timer.dueTick() > world.clocks[entity.node]) {
            return false;
        }
        entity.timers.remove(timerIndex);
        entityRuntime.onTimer(entity, timer.input());
        return true;
    }

    private boolean retry(EntityId entityId, int instanceIndex) {
        var entity = world.entityInstance(entityId, instanceIndex);
        if (entity == null || !world.isRunning(entity.node)) {
            return false;
        }
        entityRuntime.retryPendingWork(entity);
        return true;
    }

    private boolean recoverEntity(EntityId entityId, int node) {
        if (world.entityInstanceCount(entityId) >= 2 || !world.reachesQuorum(node)) {
            return false;
        }
        for (var entity : world.entities) {
            if (entity.entityId.equals(entityId) && entity.node == node) {
                return false;
            }
        }
        entityRuntime.recover(entityId, node);
        return true;
    }

    private boolean stopEntity(EntityId entityId, int instanceIndex) {
        var entity = world.entityInstance(entityId, instanceIndex);
        return entity != null && world.entities.remove(entity);
    }

    private boolean refreshView() {
        var previousView = world.view;
        var previousSequenceNrs = world.viewSequenceNrs;
        world.refreshView();
        return !previousView.equals(world.view)
                || !Arrays.equals(previousSequenceNrs, world.viewSequenceNrs);
    }

    private boolean sendVmRequest(int vm, VmRequestKind kind, int instanceIndex) {
        var entity = world.entityInstance(new EntityId(true, vm), instanceIndex);
        if (entity == null || !world.isRunning(entity.node)) {
            return false;
        }
        if (kind == VmRequestKind.START_FROM_OUTDATED_COPY) {
            return new OutdatedCopyModel(world, entityRuntime).request(entity);
        }
        if (kind.isMigration()) {
            var state = (VmState) entity.state;
            var used = ReplicaIds.all(state).stream().map(ReplicaId::server).toList();
            var target =
                    kind == VmRequestKind.MIGRATE_TO_PEER
                            ? ReplicaIds.secondary(state).map(ReplicaId::server)
                            : world.config.servers().stream()
                                    .filter(server -> !used.contains(server))
                                    .findFirst();
            target.ifPresent(server ->
                    entityRuntime.deliver(
                            entity, new VmInput.Migrate(server), AppendOutcome.COMMITTED));
            return target.isPresent();
        }
        VmInput.Request input = kind.toInput(world.config.spec(world.config.vms().get(vm)));
        entityRuntime.deliver(entity, input, AppendOutcome.COMMITTED);
        return true;
    }

    // Servers

    private boolean applyServerStep(Step step) {
        return switch (step.verb()) {
            case REQUEST_JOIN -> {
                if (!world.isRunning(step.a() + 1)) {
                    yield false;
                }
                world.servers[step.a()].onIncarnationInput(world, new IncarnationInput.Tick());
                yield true;
            }
            case LEAVE -> {
                if (!world.isRunning(step.a() + 1)) {
                    yield false;
                }
                world.servers[step.a()].onIncarnationInput(world, new IncarnationInput.Leave());
                yield true;
            }
            case RENEW -> renewLease(world.servers[step.a()]);
            case REFRESH_GRANT_CACHE -> {
                world.cachedIncarnations = world.journal.currentIncarnations();
                yield !world.config.isEnabled(Rule.GRANT_FROM_CURRENT_STATE);
            }
            case COMPLETE_OPERATION ->
                    completeOperation(world.servers[step.a()], step.b(), step.c());
            case REPORT_UNREACHABLE -> reportUnreachable(step);
            case REPORT_REACHABLE -> reportReachable(step);
            case COMPLETE_FENCE_CALL -> completeFenceAgentCall(step.a(), step.b());
            case END_QUARANTINE -> deliverToServerEntity(step.a(), new ServerInput.EndQuarantine());
            case CONFIRM_OFF -> confirmPowerOff(world.servers[step.a()]);
            case ENTER_MAINTENANCE ->
                    deliverToServerEntity(
                            step.a(), new ServerInput.BeginMaintenance(step.b() == 1));
            case EXIT_MAINTENANCE ->
                    deliverToServerEntity(step.a(), new ServerInput.EndMaintenance());
            case REPORT_MEMORY_HEALTH ->
                    deliverToServerEntity(
                            step.a(),
                            new ServerInput.ComponentsReported(
                                    world.journal.latestIncarnation(step.a()),
                                    List.of(
                                            new Component(
                                                    Component.Kind.MEMORY,
                                                    "mc0",
                                                    Component.Health.values()[step.b()],
                                                    "as told"))));
            default -> throw new IllegalArgumentException(step.toString());
        };
    }

    private boolean reportUnreachable(Step step) {
        var entity = world.entityInstance(new EntityId(false, step.a()), step.b());
        if (entity == null || !world.isRunning(entity.node)) {
            return false;
        }
        entityRuntime.onServerUnreachable(entity, AppendOutcome.values()[step.c()]);
        return true;
    }

    private boolean reportReachable(Step step) {
        var entity = world.entityInstance(new EntityId(false, step.a()), step.b());
        return entity != null
                && world.isRunning(entity.node)
                && world.isRunning(step.a() + 1)
                && !world.isIsolated(step.a() + 1)
                && entityRuntime.onServerResponded(entity);
    }

    /**
     * Simulates an operator who confirms that the server is powered off. The operator can be wrong
     * only if {@link Rule#RELIABLE_FENCE_AGENT} is disabled.
     */
    private boolean confirmPowerOff(ServerModel server) {
        boolean isResponding =
                world.isRunning(server.nodeIndex()) && !world.isIsolated(server.nodeIndex());
        boolean mayConfirm =
                !server.poweredOn || !world.config.isEnabled(Rule.RELIABLE_FENCE_AGENT);
        return mayConfirm
                && deliverToServerEntity(
                        server.index,
                        new ServerInput.ConfirmOff(
                                world.journal.latestIncarnation(server.index), isResponding));
    }

    private boolean deliverToServerEntity(int server, ServerInput input) {
        var entity = world.entityInstance(new EntityId(false, server), 0);
        if (entity == null || !world.isRunning(entity.node)) {
            return false;
        }
        entityRuntime.deliver(entity, input, AppendOutcome.COMMITTED);
        return true;
    }

    private boolean renewLease(ServerModel server) {
        if (server.leasedIncarnation.equals(dev.belay.model.Incarnation.NONE)
                || !world.reachesQuorum(server.nodeIndex())) {
            return false;
        }
        if (world.journal.isSuspect(server.index, server.leasedIncarnation)
                && world.config.isEnabled(Rule.NO_LEASES_OR_VMS_FOR_SUSPECTS)) {
            // While a server is suspected of having failed, its lease requests are neither granted
            // nor refused. The server keeps retrying.
            return false;
        }
        boolean granted =
                world.config.isEnabled(Rule.GRANT_FROM_CURRENT_STATE)
                        ? world.journal.isCurrent(server.index, server.leasedIncarnation)
                        : world.cachedIncarnations[server.index].equals(server.leasedIncarnation);
        world.send(
                0,
                new Message.LeaseReply(
                        server.index, server.leasedIncarnation, granted, server.clock(world)));
        return true;
    }

    private boolean completeOperation(ServerModel server, int workIndex, int outcome) {
        if (!world.isRunning(server.nodeIndex()) || server.pendingWork.size() <= workIndex) {
            return false;
        }
        var work = server.pendingWork.get(workIndex);
        if (work instanceof PendingWork.AwaitSync awaitSync
                && outcome == 0
                && new PairModel(world, server).isAwaitingSync(awaitSync)) {
            return false;
        }
        if (work instanceof PendingWork.Convert(VmAction.ConfirmConversion confirm, _)
                && outcome == 0
                && new ConversionModel(world, server).isAwaitingLockstep(confirm)) {
            return false;
        }
        server.hypervisor.complete(world, work, outcome);
        return true;
    }

    /**
     * Completes a fence agent call with the given outcome: 0 for success, 2 for a false
     * confirmation, and anything else for a failure. If {@link Rule#VERIFY_POWER_OFF} is disabled,
     * the agent confirms before the power is actually off.
     */
    private boolean completeFenceAgentCall(int callIndex, int outcome) {
        if (world.fenceAgentCalls.size() <= callIndex) {
            return false;
        }
        var call = world.fenceAgentCalls.remove(callIndex);
        var server = world.servers[call.server()];
        if (call.confirmedEarly()) {
            nodeSteps.powerOff(server);
            return true;
        }
        boolean poweredOff = outcome == 0;
        boolean falseConfirmation =
                outcome == 2 && !world.config.isEnabled(Rule.RELIABLE_FENCE_AGENT);
        if (poweredOff && world.config.isEnabled(Rule.VERIFY_POWER_OFF)) {
            nodeSteps.powerOff(server);
        } else if (poweredOff) {
            world.fenceAgentCalls.add(
                    new World.FenceAgentCall(call.server(), call.incarnation(), true));
        }
        world.trace(() ->
                "fence agent of "
                        + server.name()
                        + ": "
                        + (poweredOff ? "off" : falseConfirmation ? "lies" : "failed"));
        world.send(
                0,
                new Message.ToServer(
                        call.server(),
                        new ServerInput.FenceAgentFinished(
                                call.incarnation(), poweredOff || falseConfirmation, "agent")));
        return true;
    }

    // Pairs

    private boolean applyCopyStep(Step step) {
        var server = world.servers[step.a()];
        return switch (step.verb()) {
            case CHECK_COPY -> new CopyCheckModel(world, server, step.b()).check(step.c());
            case CHOOSE_COPY ->
                    new OutdatedCopyModel(world, entityRuntime).chooseAsIs(step.a(), step.b());
            default -> new CopyFaults(world, server, step.b()).apply(step);
        };
    }

    private boolean applyPairStep(Step step) {
        var server = world.servers[step.a()];
        if (!server.poweredOn || server.hypervisor.qemus.size() <= step.b()) {
            return false;
        }
        var qemu = server.hypervisor.qemus.get(step.b());
        var pairModel = new PairModel(world, server);
        if (step.verb() == Step.Verb.CHECK_REPLICATION) {
            return world.isRunning(server.nodeIndex())
                    && pairModel.checkReplication(qemu, step.c() == 1);
        }
        var before = world.diskCopies.stateKey();
        pairModel.simulateGuestWrite(qemu);
        if (step.c() == 1) {
            pairModel.acknowledgeWrites(qemu);
        }
        return !before.equals(world.diskCopies.stateKey());
    }
}
