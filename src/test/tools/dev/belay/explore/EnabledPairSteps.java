package dev.belay.explore;

import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Step.Verb;
import java.util.ArrayList;
import java.util.List;

/**
 * Lists the simulation steps that are currently possible for pairs, in addition to those from
 * {@link EnabledSteps}. A pair is a VM's two replicas on two servers.
 */
final class EnabledPairSteps {
    private EnabledPairSteps() {}

    /**
     * Returns the steps that are not faults. The guest confirms a {@code WRITE} to its client if
     * the step's third argument is 1.
     */
    static List<Step> normalSteps(World world) {
        var steps = new ArrayList<Step>();
        for (var server : world.servers) {
            for (int i = 0; i < server.hypervisor.qemus.size(); i++) {
                steps.add(Step.of(Verb.CHECK_REPLICATION, server.index, i));
                boolean writeMayStayUnacknowledged =
                        !server.hypervisor.isVisibleToClients(world, server.hypervisor.qemus.get(i))
                                || server.hypervisor.qemus.get(i).role().isLockstepPrimary()
                                || server.hypervisor
                                        .qemus
                                        .get(i)
                                        .role()
                                        .needsMirrorToAcknowledgeWrites();
                if (writeMayStayUnacknowledged) {
                    steps.add(Step.of(Verb.WRITE, server.index, i));
                }
                steps.add(Step.of(Verb.WRITE, server.index, i, 1));
            }
        }
        for (var link : world.cutLinks) {
            steps.add(Step.of(Verb.RESTORE_LINK, link.first(), link.second()));
        }
        return steps;
    }

    /**
     * Returns the steps that inject faults. A {@code CHECK_REPLICATION} step reports a spurious
     * connection failure if the step's third argument is 1.
     */
    static List<Step> faultSteps(World world) {
        var steps = new ArrayList<Step>();
        for (var server : world.servers) {
            for (int other = server.index + 1; other < world.servers.length; other++) {
                steps.add(Step.of(Verb.CUT_LINK, server.index, other));
            }
            for (int i = 0; i < server.hypervisor.qemus.size(); i++) {
                steps.add(Step.of(Verb.CHECK_REPLICATION, server.index, i, 1));
            }
            // Cut a pair off from the quorum while its servers stay connected to each other. In a
            // cluster with only two servers, those two would form a quorum themselves.
            if (world.servers.length > 2) {
                steps.add(Step.of(Verb.PARTITION, server.nodeIndex()));
                steps.add(Step.of(Verb.PARTITION, server.nodeIndex(), 1));
            }
        }
        return steps;
    }

    /**
     * Returns whether the VM's supervisor has pending actions or must handle an unhealthy replica.
     */
    static boolean needsRetry(World world, VmState state) {
        return switch (state) {
            case VmState.Absent _, VmState.Stopped _ -> false;
            case VmState.Lockstep pair ->
                    !pair.vm().terminatingReplicas().isEmpty() || !areReplicasHealthy(world, state);
            case VmState.Running running ->
                    !running.vm().terminatingReplicas().isEmpty()
                            || !areReplicasHealthy(world, state);
            default -> true;
        };
    }

    private static boolean areReplicasHealthy(World world, VmState state) {
        var replicaIds = new ArrayList<>(ReplicaIds.current(state).stream().toList());
        ReplicaIds.secondary(state).ifPresent(replicaIds::add);
        for (var replicaId : replicaIds) {
            int serverIndex = world.config.serverIndex(replicaId.server());
            var server = world.servers[serverIndex];
            if (!server.hypervisor.isRunning(replicaId)
                    || server.hasProblem(replicaId)
                    || !world.journal.mayGrantLeaseTo(serverIndex, replicaId.incarnation())) {
                return false;
            }
        }
        return true;
    }
}
