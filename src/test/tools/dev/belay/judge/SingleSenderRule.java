package dev.belay.judge;

import dev.belay.judge.ChaosHistory.ArpProbe;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks that only one instance of a VM sends on the network, by counting the replies to each ARP
 * probe. Comparing the replies would not work, because the two instances of a lockstep VM would
 * send identical replies.
 *
 * <p>A duplicate reply to a single probe is allowed, because a failover can cause it. Duplicate
 * replies to two consecutive probes are a violation if the second probe was sent after the first
 * duplicate arrived.
 */
final class SingleSenderRule implements HistoryRule {
    private static final String NAME = "one instance on the network";

    @Override
    public List<Violation> check(ChaosHistory history) {
        var violations = new ArrayList<Violation>();
        history.arpProbes()
                .forEach((vm, probes) -> {
                    var answeredProbes =
                            probes.stream().filter(probe -> !probe.replyTimes().isEmpty()).toList();
                    for (int i = 1; i < answeredProbes.size(); i++) {
                        var previous = answeredProbes.get(i - 1);
                        var probe = answeredProbes.get(i);
                        if (hasMultipleReplies(previous)
                                && hasMultipleReplies(probe)
                                && probe.sentAt() > previous.replyTimes().get(1)) {
                            violations.add(
                                    new Violation(
                                            NAME,
                                            probe.sentAt(),
                                            vm,
                                            "%d instances replied to two consecutive ARP probes, %d ms apart"
                                                    .formatted(
                                                            probe.replyTimes().size(),
                                                            (probe.sentAt() - previous.sentAt())
                                                                    / 1_000_000)));
                        }
                    }
                });
        return violations;
    }

    private static boolean hasMultipleReplies(ArpProbe probe) {
        return probe.replyTimes().size() > 1;
    }
}
