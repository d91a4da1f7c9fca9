package dev.belay.cluster;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.pekko.cluster.Reachability;
import org.apache.pekko.cluster.UniqueAddress;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Who is heard on this side of a partition, whoever else misses it. When only the wire between two
 * nodes is cut, each is missed by the other and heard by the rest. Pekko then downs both, whose
 * processes end, although there is nobody to be replaced: each has the quorum, renews its leases
 * and answers. So nobody is downed whom somebody on this side hears, if this side has most of the
 * voters (safety.md 17). The two are as if they were far apart until the wire is mended; whatever
 * depends on them goes through the others and the journal.
 *
 * <p>This only works if every node monitors every other one, as {@code monitored-by-nr-of-members}
 * is set.
 */
final class PartitionView {
    private final UniqueAddress self;
    private final Set<UniqueAddress> members;
    private final boolean isMajority;
    private final Set<UniqueAddress> localSide;

    /** Each node that is missed, with those that miss it. */
    private final Map<UniqueAddress, Set<UniqueAddress>> observersByUnreachable = new HashMap<>();

    PartitionView(
            UniqueAddress self,
            Set<UniqueAddress> members,
            Set<UniqueAddress> voters,
            Reachability reachability) {
        this.self = self;
        this.members = Set.copyOf(members);
        CollectionConverters.asJava(reachability.observersGroupedByUnreachable())
                .forEach((subject, observers) ->
                        observersByUnreachable.put(subject, CollectionConverters.asJava(observers)));
        localSide = members.stream().filter(this::isOnLocalSide).collect(Collectors.toUnmodifiableSet());
        isMajority = 2 * voters.stream().filter(this::isOnLocalSide).count() > voters.size();
    }

    /** Whether most of the voters are on this side. */
    boolean isMajority() {
        return isMajority;
    }

    /** This side: whom this node hears, and itself. */
    Set<UniqueAddress> localSide() {
        return localSide;
    }

    /**
     * Whether this node stays a member although somebody misses it.
     *
     * @param isDowningOtherNode whether another node has to go. All others must agree to its removal, and
     *     two that miss each other never do: so one end of each cut wire has to go with it
     */
    boolean shouldKeep(UniqueAddress node, boolean isDowningOtherNode) {
        return isReachedByMajoritySide(node) && !(isDowningOtherNode && hasHigherAddressOnBrokenLink(node));
    }

    boolean isReachedByMajoritySide(UniqueAddress node) {
        return isMajority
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
        return observersByUnreachable.getOrDefault(subject, Set.of()).contains(observer);
    }
}
