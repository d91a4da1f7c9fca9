package dev.belay.explore;

import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Message.EntityId;
import dev.belay.explore.ServerCopy.Condition;
import dev.belay.explore.Step.Verb;
import dev.belay.model.ServerName;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * An operator who steps in once the cluster log shows that a VM has no usable copy left. The
 * operator chooses a copy at most once per VM.
 */
final class CopyOperator {
    private final World world;
    private final FairScheduler scheduler;
    private final Set<Integer> stoppedVms = new HashSet<>();
    private final Set<Integer> finishedVms = new HashSet<>();

    private CopyOperator(World world, FairScheduler scheduler) {
        this.world = world;
        this.scheduler = scheduler;
    }

    /** Like {@link FairScheduler#converge}, with the operator's help if copies can be damaged. */
    static void converge(World world, FairScheduler scheduler, Runnable beforeRound) {
        if (!world.config.allowsDamage()) {
            scheduler.converge(beforeRound);
            return;
        }
        var operator = new CopyOperator(world, scheduler);
        for (int pass = 0; pass <= world.config.vms().size(); pass++) {
            scheduler.converge(() -> {
                beforeRound.run();
                IntStream.range(0, world.config.vms().size()).forEach(operator::attend);
            });
            if (operator.finishedVms.containsAll(operator.stoppedVms)) {
                return;
            }
        }
        throw new InvariantViolationException("the operator's choice of a copy is never accepted");
    }

    private void attend(int vm) {
        if (finishedVms.contains(vm)
                || !(world.journal.vmState(vm) instanceof VmState.Present state)
                || !(stoppedVms.contains(vm) || isStranded(state.vm()))) {
            return;
        }
        if (!ReplicaIds.isDownOrFailingOver(state) && !(state instanceof VmState.Starting)) {
            if (isOnlyDamagedCopyOpen(vm, state.vm()) && stop(vm)) {
                stoppedVms.add(vm);
            }
            return;
        }
        var best =
                Arrays.stream(world.servers)
                        .filter(server -> server.poweredOn)
                        .map(server -> server.index)
                        .filter(server ->
                                OutdatedCopyModel.firstEpochOfChoice(world, server, vm, state.vm())
                                        .isPresent())
                        .max(
                                Comparator.comparingInt(server ->
                                        world.vmCopies.get(vm).on(server).writes().bitCount()));
        // Without any complete copy, only a backup helps.
        if (best.isPresent() ? choose(vm, best.get()) : stop(vm)) {
            finishedVms.add(vm);
        }
    }

    private boolean isStranded(Vm vm) {
        Predicate<ServerName> isLost = server -> vm.copyHealth().checkOn(server).verdict().isLost();
        return vm.shouldRun()
                && vm.upToDateServers().stream().anyMatch(isLost)
                && vm.upToDateServers().stream()
                        .allMatch(
                                isLost.or(server ->
                                        !world.servers[world.config.serverIndex(server)]
                                                .poweredOn));
    }

    /** A VM whose file is unlinked must not be stopped, because only its process has the data. */
    private boolean isOnlyDamagedCopyOpen(int vmIndex, Vm vm) {
        return vm.upToDateServers().stream()
                .map(server -> world.vmCopies.get(vmIndex).on(world.config.serverIndex(server)))
                .allMatch(copy -> copy.user.isPresent() && copy.condition() == Condition.DAMAGED);
    }

    private boolean stop(int vm) {
        scheduler.takeStep(Verb.REQUEST, vm, VmRequestKind.KILL.stepArgument());
        return world.journal.vmState(vm) instanceof VmState.Present state
                && !state.vm().shouldRun();
    }

    private boolean choose(int vm, int server) {
        var entityId = new EntityId(true, vm);
        int sequenceNr = world.journal.sequenceNr(entityId);
        scheduler.takeStep(Verb.CHOOSE_COPY, server, vm);
        return world.journal.sequenceNr(entityId) > sequenceNr;
    }
}
