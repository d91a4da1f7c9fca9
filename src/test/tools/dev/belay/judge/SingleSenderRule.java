package dev.belay.judge;

import dev.belay.judge.ChaosHistory.ArpProbe;
import java.util.ArrayList;
import java.util.List;

/**
 * A VM is heard from one place. Two copies in lockstep are one boot and answer alike, so only the
 * number of answers tells: that both say that they have the VM's address. Two answers to one
 * question may come from the moment in which one copy takes over from the other; two answers to the
 * next question, too, do not.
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
