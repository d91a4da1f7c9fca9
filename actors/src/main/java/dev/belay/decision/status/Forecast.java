package dev.belay.decision.status;

import dev.belay.decision.status.Fate.Outcome;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.List;
import java.util.function.Predicate;

/**
 * What would happen if a node died now.
 *
 * @param inShort the same in a few words that go on from "if it fails"
 * @param why what it rests on; sentences
 * @param fates of the VMs that it would touch, in the order in which they find room
 */
public record Forecast(
        ServerName server, String sentence, String inShort, String why, List<Fate> fates) {
    private static final String UNTOUCHED = "no VM downtime";

    public Forecast {
        fates = List.copyOf(fates);
    }

    /**
     * The same for somebody who sees some VMs only. All others take part in it, and the room that
     * they need.
     */
    public Forecast only(Predicate<VmName> theirs) {
        var seen = fates.stream().filter(fate -> theirs.test(fate.vm())).toList();
        boolean isOfVms = !fates.isEmpty() && fates.getFirst().outcome() != Outcome.STANDS_STILL;
        return isOfVms ? of(server, seen) : new Forecast(server, sentence, inShort, why, seen);
    }

    static Forecast lostAlready(ServerName server, String explanation) {
        return new Forecast(
                server, server + " is already down", "already down", explanation, List.of());
    }

    static Forecast standstill(ServerName server, String why, List<Fate> fates) {
        return new Forecast(
                server,
                "If %s fails now, all VMs pause".formatted(server),
                "all VMs pause",
                why,
                fates);
    }

    static Forecast of(ServerName server, List<Fate> fates) {
        var down = with(Outcome.STAYS_DOWN, fates);
        long boots = with(Outcome.BOOTS, fates).size();
        return new Forecast(
                server,
                "If %s fails now, %s"
                        .formatted(
                                server,
                                down.isEmpty()
                                        ? "all VMs keep running or recover"
                                        : Phrase.list(down)
                                                + (down.size() == 1 ? " stays" : " stay")
                                                + " down"),
                inShort(down.size(), boots),
                "%s This is only a prediction, based on the current cluster state."
                        .formatted(
                                boots == 0
                                        ? "No VMs would restart."
                                        : Phrase.count(boots, "VM")
                                                + " would restart on another server."),
                fates);
    }

    private static String inShort(long down, long boots) {
        if (down > 0) {
            return Phrase.count(down, "VM") + (down == 1 ? " stays" : " stay") + " down";
        }
        return boots == 0 ? UNTOUCHED : Phrase.count(boots, "VM") + " would restart";
    }

    private static List<VmName> with(Outcome outcome, List<Fate> fates) {
        return fates.stream().filter(fate -> fate.outcome() == outcome).map(Fate::vm).toList();
    }
}
