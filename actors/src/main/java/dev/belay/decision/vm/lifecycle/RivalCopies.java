package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.ServerName;
import java.util.stream.Stream;

/** Marks the copies that a later sync must set aside (safety rule 47). */
final class RivalCopies {
    private RivalCopies() {}

    /**
     * A sync ends the doubt about its source, but compares it only with the target. Any other copy
     * may be the better one, even if its server's reports were lost. The verdict UNLINKED can hide
     * a suspicion.
     */
    static void keep(VmDecisionBuilder builder, ServerName source, ServerName target) {
        var health = builder.vm().copyHealth();
        var rivals =
                health.checkOn(source).verdict() == CopyVerdict.SOUND
                        ? health.dispute().stream().flatMap(dispute -> dispute.servers().stream())
                        : Stream.concat(
                                builder.view().servers().stream().map(ClusterView.ServerView::name),
                                health.copies().stream().map(CopyHealth.Copy::server));
        rivals.distinct()
                .filter(server -> !server.equals(source) && !server.equals(target))
                .filter(server -> !health.kept().contains(server))
                .forEachOrdered(
                        server -> builder.addEvent(new VmEvent.CopyKept(builder.at(), server)));
    }
}
