package dev.belay.decision.status;

import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.List;

/** Numbers and names in the middle of a sentence. */
public final class Phrase {
    private static final int MOST_NAMES = 4;

    private Phrase() {}

    public static String count(long number, String one) {
        return number + " " + one + (number == 1 ? "" : "s");
    }

    /** So few that they can be read at a glance, and how many others there are. */
    public static String list(List<VmName> vms) {
        boolean all = vms.size() <= MOST_NAMES + 1;
        var words = new ArrayList<>(vms.stream().map(VmName::value).toList());
        if (!all) {
            words.subList(MOST_NAMES, words.size()).clear();
            words.add((vms.size() - MOST_NAMES) + " more");
        }
        var last = words.removeLast();
        return words.isEmpty() ? last : String.join(", ", words) + " and " + last;
    }

    /** The verb for so many. */
    static String are(List<?> those) {
        return those.size() == 1 ? "is" : "are";
    }
}
