package dev.belay.explore;

import dev.belay.decision.Component.Health;
import dev.belay.decision.server.IncarnationState;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.EntityRuntime.AppendOutcome;
import dev.belay.explore.Step.Verb;
import dev.belay.explore.World.JvmState;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Lists the steps that the model checker's exhaustive search tries in a given state. The list omits
 * requests that cannot change anything. It also omits message loss, which is equivalent to never
 * delivering the message.
 *
 * <p>{@link Verb} documents each step and its arguments a, b and c. In general, the leading
 * arguments select the target, and the last argument selects the outcome, where 0 is success. Node
 * 0 is the witness.
 */
final class EnabledSteps {
    private final World world;
    private final List<Step> steps = new ArrayList<>();

    private EnabledSteps(World world) {
        this.world = world;
    }

    static List<Step> of(World world) {
        var enabled = new EnabledSteps(world);
        enabled.addNormalSteps();
        if (world.faultBudget > 0) {
            enabled.addFaults();
        }
        return enabled.steps;
    }

    /** Returns whether the step counts against the search's fault budget. */
    static boolean isFault(Step step) {
        return switch (step.verb()) {
            case TICK,
                    FIRE_TIMER,
                    REPORT_REACHABLE,
                    RETRY,
                    REFRESH_VIEW,
                    REQUEST_JOIN,
                    RENEW,
                    REFRESH_GRANT_CACHE,
                    START,
                    THAW,
                    POWER_ON,
                    RECONNECT,
                    RESUME,
                    CONTINUE_QEMU,
                    CONTINUE_WATCHDOG,
                    WRITE,
                    RESTORE_LINK,
                    LIMIT_MESSAGES,
                    CHECK_COPY,
                    BACK_UP_COPY,
                    EXIT_MAINTENANCE,
                    ARM ->
                    false;
            case CHECK_HEARTBEAT, CHECK_REPLICATION -> step.c() != 0;
            case END_QUARANTINE, CONFIRM_OFF -> false;
            case REPORT_MEMORY_HEALTH -> step.b() != Health.HEALTHY.ordinal();
            case DELIVER -> step.b() != 0 || step.c() != 0;
            case COMPLETE_OPERATION -> step.c() != 0;
            case COMPLETE_FENCE_CALL -> step.b() == 2;
            case RECOVER -> false;
            case DUPLICATE_MESSAGE,
                    DROP_MESSAGE,
                    STOP,
                    REPORT_UNREACHABLE,
                    LEAVE,
                    CRASH,
                    FREEZE,
                    POWER_OFF,
                    SUSPEND,
                    DISCONNECT,
                    STOP_QEMU,
                    KILL_QEMU,
                    STOP_WATCHDOG,
                    KILL_WATCHDOG,
                    PANIC,
                    FAIL_DISK,
                    POWER_OFF_GUEST,
                    DRIFT_CLOCK,
                    REQUEST,
                    CUT_LINK,
                    PARTITION,
                    ENTER_MAINTENANCE,
                    TRUNCATE_COPY,
                    DELETE_COPY,
                    EDIT_COPY,
                    ROLL_BACK_COPY,
                    ROLL_BACK_SERVER,
                    CHOOSE_COPY,
                    SET_LEASE_DURATION,
                    DISARM ->
                    true;
        };
    }

    private void add(Verb verb, int... args) {
        steps.add(Step.of(verb, args));
    }

    private void addNormalSteps() {
        add(Verb.TICK);
        for (var envelope : world.messagesInFlight) {
            if (world.isDeliverable(envelope)) {
                add(Verb.DELIVER, envelope.id());
            }
        }
        if (world.isViewStale()) {
            add(Verb.REFRESH_VIEW);
        }
        for (int entityIndex = 0; entityIndex < world.entityCount(); entityIndex++) {
            int instanceCount = world.entityInstanceCount(world.entityId(entityIndex));
            if (instanceCount == 0) {
                add(Verb.RECOVER, entityIndex, 0);
            }
            for (int instanceIndex = 0; instanceIndex < instanceCount; instanceIndex++) {
                if (needsRetry(entityIndex, instanceIndex)) {
                    add(Verb.RETRY, entityIndex, instanceIndex);
                }
                var entity =
                        Objects.requireNonNull(
                                world.entityInstance(world.entityId(entityIndex), instanceIndex));
                for (int timer = 0; timer < entity.timers.size(); timer++) {
                    add(Verb.FIRE_TIMER, entityIndex, instanceIndex, timer);
                }
            }
        }
        for (var server : world.servers) {
            int serverIndex = server.index;
            if (!isAdmitted(server)) {
                add(Verb.REQUEST_JOIN, serverIndex);
            }
            if (server.leaseExpiry - server.clock(world) < server.leaseTicks
                    && !hasLeaseReplyInFlight(serverIndex)) {
                add(Verb.RENEW, serverIndex);
            }
            for (int workIndex = 0; workIndex < server.pendingWork.size(); workIndex++) {
                add(Verb.COMPLETE_OPERATION, serverIndex, workIndex, 0);
            }
            add(Verb.REPORT_REACHABLE, serverIndex);
            for (int vm = 0; vm < world.vmCopies.size(); vm++) {
                add(Verb.CHECK_COPY, serverIndex, vm, 1);
                add(Verb.BACK_UP_COPY, serverIndex, vm);
            }
            add(Verb.POWER_ON, serverIndex);
            add(Verb.CONFIRM_OFF, serverIndex);
            if (world.maintenance(serverIndex).isPresent()) {
                add(Verb.EXIT_MAINTENANCE, serverIndex);
            }
            if (world.memoryHealth(serverIndex) != Health.HEALTHY) {
                add(Verb.REPORT_MEMORY_HEALTH, serverIndex, Health.HEALTHY.ordinal());
            }
            boolean hasStoppedQemu = false;
            for (int i = 0; i < server.hypervisor.qemus.size(); i++) {
                var qemu = server.hypervisor.qemus.get(i);
                hasStoppedQemu |= qemu.isSuspendedOrPaused();
                if (qemu.watchdog() == QemuModel.WatchdogState.STOPPED) {
                    add(Verb.CONTINUE_WATCHDOG, serverIndex, i);
                }
                if (qemu.suspended()
                        || (qemu.paused()
                                && !world.config.isEnabled(Rule.WATCHDOG_PAUSE_SURVIVES_SIGNALS))) {
                    add(Verb.CONTINUE_QEMU, serverIndex, i);
                }
            }
            if (hasStoppedQemu && world.jvmStates[server.nodeIndex()] == JvmState.PAUSED) {
                add(Verb.RESUME, serverIndex);
            }
        }
        for (int node = 0; node < world.jvmStates.length; node++) {
            add(Verb.START, node);
            add(Verb.THAW, node);
            add(Verb.RECONNECT, node);
        }
        for (int call = 0; call < world.fenceAgentCalls.size(); call++) {
            add(Verb.COMPLETE_FENCE_CALL, call, 0);
            add(Verb.COMPLETE_FENCE_CALL, call, 1);
        }
        if (world.disarmPeriod.isPresent()) {
            add(Verb.ARM);
        }
        if (!world.config.isEnabled(Rule.GRANT_FROM_CURRENT_STATE)) {
            add(Verb.REFRESH_GRANT_CACHE);
        }
        if (world.config.hasPairs()) {
            steps.addAll(EnabledPairSteps.normalSteps(world));
        }
    }

    private boolean isAdmitted(ServerModel server) {
        return server.incarnationState instanceof IncarnationState.Serving(var incarnation)
                && world.journal.mayGrantLeaseTo(server.index, incarnation);
    }

    private boolean hasLeaseReplyInFlight(int serverIndex) {
        for (var envelope : world.messagesInFlight) {
            if (envelope.message() instanceof Message.LeaseReply reply
                    && reply.server() == serverIndex) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether the entity instance has pending actions or an outdated state. */
    private boolean needsRetry(int entityIndex, int instanceIndex) {
        var entityId = world.entityId(entityIndex);
        var entity = Objects.requireNonNull(world.entityInstance(entityId, instanceIndex));
        if (world.viewSequenceNrs[entityIndex] > entity.sequenceNr) {
            return true;
        }
        if (world.config.hasPairs() && entity.state instanceof VmState vm) {
            return EnabledPairSteps.needsRetry(world, vm);
        }
        if (!(entity.state instanceof VmState.Running(_, var replicaId))) {
            return entityId.isVm()
                    && !(entity.state instanceof VmState.Stopped
                            || entity.state instanceof VmState.Absent);
        }
        int serverIndex = world.config.serverIndex(replicaId.server());
        return !world.servers[serverIndex].hypervisor.isRunning(replicaId)
                || !world.journal.mayGrantLeaseTo(serverIndex, replicaId.incarnation());
    }

    private void addFaults() {
        for (var envelope : world.messagesInFlight) {
            if (world.isDeliverable(envelope)) {
                add(Verb.DUPLICATE_MESSAGE, envelope.id());
                if (envelope.message() instanceof Message.ToVm
                        || envelope.message() instanceof Message.ToServer) {
                    for (var outcome :
                            List.of(
                                    AppendOutcome.REQUEST_LOST,
                                    AppendOutcome.REPLY_LOST,
                                    AppendOutcome.DELAYED)) {
                        add(Verb.DELIVER, envelope.id(), outcome.ordinal());
                    }
                    add(Verb.DELIVER, envelope.id(), 0, 1);
                }
            }
        }
        for (int entityIndex = 0; entityIndex < world.entityCount(); entityIndex++) {
            if (world.entityInstanceCount(world.entityId(entityIndex)) == 1) {
                for (int node = 0; node < world.jvmStates.length; node++) {
                    add(Verb.RECOVER, entityIndex, node);
                }
            }
            add(Verb.STOP, entityIndex, 0);
        }
        for (int vm = 0; vm < world.config.vms().size(); vm++) {
            for (var request : VmRequestKind.values()) {
                if (request != VmRequestKind.CREATE
                        && (world.config.convertsMirrors() || !request.isMigration())
                        && (world.config.hasPairs() || !request.requiresPairs())) {
                    add(Verb.REQUEST, vm, request.ordinal());
                }
            }
        }
        for (int node = 0; node < world.jvmStates.length; node++) {
            add(Verb.CRASH, node);
            add(Verb.FREEZE, node);
            for (int direction = 1; direction <= 3 && node > 0; direction++) {
                add(Verb.DISCONNECT, node, direction);
            }
            // Only two kinds of drift are dangerous: a slow clock on a server prolongs its lease,
            // and a fast clock on the witness shortens the wait for that lease to expire.
            add(Verb.DRIFT_CLOCK, node, node == 0 ? 1 : -1);
        }
        for (var server : world.servers) {
            addServerFaults(server);
        }
        if (world.config.allowsOperatorChanges()) {
            add(Verb.DISARM);
        }
        if (world.config.hasPairs()) {
            steps.addAll(EnabledPairSteps.faultSteps(world));
        }
        if (!world.config.isEnabled(Rule.RELIABLE_FENCE_AGENT)) {
            for (int call = 0; call < world.fenceAgentCalls.size(); call++) {
                add(Verb.COMPLETE_FENCE_CALL, call, 2);
            }
        }
    }

    private void addServerFaults(ServerModel server) {
        int serverIndex = server.index;
        add(Verb.REPORT_UNREACHABLE, serverIndex, 0, 0);
        add(Verb.REPORT_UNREACHABLE, serverIndex, 0, AppendOutcome.DELAYED.ordinal());
        add(Verb.POWER_OFF, serverIndex);
        add(Verb.LEAVE, serverIndex);
        for (int vm = 0; vm < world.vmCopies.size(); vm++) {
            for (var verb :
                    List.of(
                            Verb.TRUNCATE_COPY,
                            Verb.DELETE_COPY,
                            Verb.EDIT_COPY,
                            Verb.ROLL_BACK_COPY,
                            Verb.ROLL_BACK_SERVER,
                            Verb.CHOOSE_COPY)) {
                add(verb, serverIndex, vm);
            }
        }
        if (world.config.allowsOperatorChanges()) {
            add(Verb.SET_LEASE_DURATION, serverIndex, 0);
            add(Verb.SET_LEASE_DURATION, serverIndex, 1);
        }
        if (world.config.allowsMaintenance()) {
            add(Verb.ENTER_MAINTENANCE, serverIndex);
            add(Verb.REPORT_MEMORY_HEALTH, serverIndex, Health.FAILED.ordinal());
        }
        for (int workIndex = 0; workIndex < server.pendingWork.size(); workIndex++) {
            if (!(server.pendingWork.get(workIndex) instanceof PendingWork.NotifyReplica)) {
                add(Verb.COMPLETE_OPERATION, serverIndex, workIndex, 1);
            }
            if (server.pendingWork.get(workIndex).canFailPartially()) {
                add(Verb.COMPLETE_OPERATION, serverIndex, workIndex, 2);
            }
        }
        int qemuCount = server.hypervisor.qemus.size();
        if (qemuCount > 0) {
            add(Verb.SUSPEND, serverIndex);
        }
        for (int i = 0; i < qemuCount; i++) {
            add(Verb.STOP_QEMU, serverIndex, i);
            add(Verb.KILL_QEMU, serverIndex, i);
            add(Verb.STOP_WATCHDOG, serverIndex, i);
            if (!world.config.isEnabled(Rule.WATCHDOG)) {
                add(Verb.KILL_WATCHDOG, serverIndex, i);
            }
            add(Verb.PANIC, serverIndex, i);
            add(Verb.FAIL_DISK, serverIndex, i);
        }
    }
}
