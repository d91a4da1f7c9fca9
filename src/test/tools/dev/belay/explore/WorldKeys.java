package dev.belay.explore;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Builds the keys by which the model checker detects equivalent states of a {@link World} (the
 * simulated cluster).
 */
final class WorldKeys {
    private WorldKeys() {}

    /**
     * Returns a key that covers the whole state except the messages in flight. States with the same
     * behavior should get equal keys, so times are relative and diagnostic details are omitted.
     * Some fields are included only when a safety {@link Rule} is disabled, because they have no
     * effect otherwise.
     */
    static List<Object> of(World world) {
        var parts = new ArrayList<Object>();
        parts.add(world.journal.stateKey());
        for (var server : world.servers) {
            parts.add(server.stateKey(world));
        }
        parts.add(Arrays.asList(world.jvmStates.clone()));
        var nodeStates = new ArrayList<Object>();
        for (int i = 0; i < world.jvmStates.length; i++) {
            nodeStates.add(world.outboundCut[i]);
            nodeStates.add(world.inboundCut[i]);
            nodeStates.add(world.partitions[i]);
            nodeStates.add(
                    Math.min(world.ticksSinceClockDrift[i], world.config.minDriftIntervalTicks()));
        }
        parts.add(nodeStates);
        if (world.config.hasPairs()) {
            parts.add(world.diskCopies.stateKey());
            parts.add(Set.copyOf(world.cutLinks));
            world.vmCopies.forEach(copies -> parts.add(copies.stateKey()));
        }
        for (var entity : world.entities) {
            parts.add(
                    entity.stateKey(
                            world.clocks[entity.node],
                            world.journal.sequenceNr(entity.entityId) - entity.sequenceNr));
            parts.add(
                    world.viewSequenceNrs[world.entityIndex(entity.entityId)] > entity.sequenceNr);
        }
        parts.add(new HashSet<>(world.fenceAgentCalls));
        parts.add(world.view);
        parts.add(world.disarmPeriod);
        parts.add(world.faultBudget);
        if (!world.config.isEnabled(Rule.GRANT_FROM_CURRENT_STATE)) {
            parts.add(Arrays.asList(world.cachedIncarnations));
        }
        if (!world.config.isEnabled(Rule.COMMIT_SUSPICION_BEFORE_WAIT)) {
            for (int sinceTick : world.unreachableSince) {
                parts.add(
                        sinceTick < 0
                                ? -1
                                : Math.min(
                                        world.config.leaseWaitTicks() + 1,
                                        world.clocks[0] - sinceTick));
            }
        }
        return parts;
    }

    static List<Object> messageKeys(World world) {
        var keys = new ArrayList<Object>(world.messagesInFlight.size());
        for (var envelope : world.messagesInFlight) {
            keys.add(List.of(envelope.from(), normalize(world, envelope.message())));
        }
        return keys;
    }

    private static Object normalize(World world, Message message) {
        return switch (message) {
            case Message.LeaseReply reply ->
                    new Message.LeaseReply(
                            reply.server(),
                            reply.incarnation(),
                            reply.granted(),
                            Math.max(
                                    0,
                                    reply.requestedAt()
                                            + world.servers[reply.server()].leaseTicks
                                            - world.clocks[reply.server() + 1]));
            case Message.LateAppend late ->
                    new Message.LateAppend(
                            late.entityId(),
                            world.journal.sequenceNr(late.entityId()) - late.expectedSequenceNr(),
                            late.events());
            case Message.ToVm _,
                    Message.ToServer _,
                    Message.ToNode _,
                    Message.CommandToNode _,
                    Message.Admission _ ->
                    message;
        };
    }
}
