package dev.belay.cluster;

import static java.util.stream.Collectors.toUnmodifiableSet;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import org.apache.pekko.cluster.Reachability;
import org.apache.pekko.cluster.UniqueAddress;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Determines which nodes are reachable from the local side of a partition. The local side consists
 * of this node and the members that it reaches directly.
 *
 * <p>If the local side has a majority of the voters, Belay keeps every node that this side can
 * reach (safety rule 17). This matters when only the link between two nodes is broken. By default,
 * Pekko would down both nodes and terminate their processes. With Belay, both keep running their
 * VMs, because each can still reach the quorum. Until the link is repaired, the two nodes interact
 * only through other nodes and the journal.
 *
 * <p>This class requires every node to monitor all others. {@code MemberMonitor} ensures that.
 */
public final class PartitionView {
    private final UniqueAddress self;
    private final Set<UniqueAddress> members;
    private final BiPredicate<UniqueAddress, UniqueAddress> hasReported;
    private final boolean isLocalSideMajority;
    private final Set<UniqueAddress> localSide;

    /** For each unreachable node, the nodes that cannot reach it. */
    private final Map<UniqueAddress, Set<UniqueAddress>> observersByUnreachableNode =
            new HashMap<>();

    public PartitionView(
            UniqueAddress self,
            Set<UniqueAddress> members,
            Set<UniqueAddress> voters,
            Reachability reachability) {
        this(self, members, voters, reachability, (_, _) -> false);
    }

    /**
     * Creates a view that is ahead of the gossip.
     *
     * @param hasReported whether an observer has reported that it cannot reach a subject
     */
    public PartitionView(
            UniqueAddress self,
            Set<UniqueAddress> members,
            Set<UniqueAddress> voters,
            Reachability reachability,
            BiPredicate<UniqueAddress, UniqueAddress> hasReported) {
        this.self = self;
        this.hasReported = hasReported;
        this.members = Set.copyOf(members);
        CollectionConverters.asJava(reachability.observersGroupedByUnreachable())
                .forEach((subject, observers) ->
                        observersByUnreachableNode.put(
                                subject, CollectionConverters.asJava(observers)));
        localSide = members.stream().filter(this::isOnLocalSide).collect(toUnmodifiableSet());
        isLocalSideMajority =
                2 * voters.stream().filter(this::isOnLocalSide).count() > voters.size();
    }

    boolean isLocalSideMajority() {
        return isLocalSideMajority;
    }

    Set<UniqueAddress> localSide() {
        return localSide;
    }

    /**
     * Returns whether a node should remain a member even though some nodes cannot reach it.
     *
     * @param isDowningOtherNode whether another node is being downed. If so, of two nodes that
     *     cannot reach each other, the node with the higher address is downed too. Pekko removes a
     *     downed node only when all remaining members agree, which a broken link prevents.
     */
    boolean shouldSpareFromDowning(UniqueAddress node, boolean isDowningOtherNode) {
        return isReachedByMajoritySide(node)
                && !(isDowningOtherNode && hasHigherAddressOnBrokenLink(node));
    }

    public boolean isReachedByMajoritySide(UniqueAddress node) {
        return isLocalSideMajority
                && localSide.stream()
                        .filter(member -> !member.equals(node))
                        .anyMatch(member -> !cannotReach(member, node));
    }

    private boolean hasHigherAddressOnBrokenLink(UniqueAddress node) {
        return members.stream()
                .filter(peer -> cannotReach(peer, node) || cannotReach(node, peer))
                .anyMatch(peer -> node.compareTo(peer) > 0 && isReachedByMajoritySide(peer));
    }

    private boolean isOnLocalSide(UniqueAddress member) {
        return member.equals(self) || !cannotReach(self, member);
    }

    private boolean cannotReach(UniqueAddress observer, UniqueAddress subject) {
        return observersByUnreachableNode.getOrDefault(subject, Set.of()).contains(observer)
                || hasReported.test(observer, subject);
    }
}
