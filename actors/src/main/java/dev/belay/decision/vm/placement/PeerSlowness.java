package dev.belay.decision.vm.placement;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.state.Vm;
import java.util.Optional;

/**
 * Determines whether a server is too slow to be a VM's mirror or lockstep secondary (safety rule
 * 37). Dropping a peer and choosing one use the same test, so a dropped peer is not chosen again
 * until it has recovered.
 */
public final class PeerSlowness {
    private PeerSlowness() {}

    /** Names the disk or link that would slow down a VM that runs on {@code source}. */
    public static Optional<String> reason(Vm vm, ServerView source, ServerView peer) {
        // A VM that has to leave its server needs a peer, however slow.
        if (source.maintenance().isPresent()
                || source.worstUnhealthyComponent(vm.spec()).isPresent()
                || vm.migrationTarget().isPresent()) {
            return Optional.empty();
        }
        return peer.worstUnhealthyComponent(Kind.DISK_SPEED)
                .filter(_ ->
                        vm.spec().isMirrored()
                                && source.worstUnhealthyComponent(Kind.DISK_SPEED).isEmpty())
                .map(disk ->
                        "the disk holding %s on %s is slow (%s)"
                                .formatted(disk.name(), peer.name(), disk.reason()))
                .or(() ->
                        linkProblem(source, peer)
                                .map(link ->
                                        "the link between %s and %s is slow (%s)"
                                                .formatted(
                                                        source.name(),
                                                        peer.name(),
                                                        link.reason())));
    }

    /**
     * Returns what is wrong with the link. Loss may affect only one direction. Delay counts only if
     * both servers report it, because each can rule out only its own traffic as the cause.
     */
    public static Optional<Component> linkProblem(ServerView first, ServerView second) {
        return report(first, Kind.LINK_LOSS, second)
                .or(() -> report(second, Kind.LINK_LOSS, first))
                .or(() ->
                        report(first, Kind.LINK_DELAY, second)
                                .filter(_ -> report(second, Kind.LINK_DELAY, first).isPresent()));
    }

    private static Optional<Component> report(ServerView reporter, Kind kind, ServerView peer) {
        return reporter.components().stream()
                .filter(link -> link.kind() == kind && link.name().equals(peer.name().value()))
                .filter(Component::isUnhealthy)
                .findFirst();
    }
}
