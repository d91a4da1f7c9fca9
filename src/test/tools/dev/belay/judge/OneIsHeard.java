package dev.belay.judge;

import dev.belay.judge.History.Call;
import java.util.ArrayList;
import java.util.List;

/**
 * A VM is heard from one place. Two copies in lockstep are one boot and answer alike, so only the
 * number of answers tells: that both say that they have the VM's address. Two answers to one
 * question may come from the moment in which one copy takes over from the other; two answers to the
 * next question, too, do not.
 */
final class OneIsHeard implements Rule {
    private static final String NAME = "one instance on the network";

    @Override
    public List<Violation> broken(History history) {
        var found = new ArrayList<Violation>();
        history.calls()
                .forEach((vm, calls) -> {
                    var answered =
                            calls.stream().filter(call -> !call.answers().isEmpty()).toList();
                    for (int next = 1; next < answered.size(); next++) {
                        var before = answered.get(next - 1);
                        var call = answered.get(next);
                        if (isDouble(before)
                                && isDouble(call)
                                && call.asked() > before.answers().get(1)) {
                            found.add(
                                    new Violation(
                                            NAME,
                                            call.asked(),
                                            vm,
                                            "%d instances replied to two consecutive ARP probes, %d ms apart"
                                                    .formatted(
                                                            call.answers().size(),
                                                            (call.asked() - before.asked())
                                                                    / 1_000_000)));
                        }
                    }
                });
        return found;
    }

    private static boolean isDouble(Call call) {
        return call.answers().size() > 1;
    }
}
