package dev.belay.decision.status;

import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.List;

/** Numbers and names in the middle of a sentence. */
public final class Phrases {
    private static final int MAX_LISTED_NAMES = 4;

    private Phrases() {}

    public static String count(long number, String singularNoun) {
        return number + " " + singularNoun + (number == 1 ? "" : "s");
    }

    /** So few that they can be read at a glance, and how many others there are. */
    public static String list(List<VmName> vms) {
        boolean showAll = vms.size() <= MAX_LISTED_NAMES + 1;
        var names = new ArrayList<>(vms.stream().map(VmName::value).toList());
        if (!showAll) {
            names.subList(MAX_LISTED_NAMES, names.size()).clear();
            names.add((vms.size() - MAX_LISTED_NAMES) + " more");
        }
        var last = names.removeLast();
        return names.isEmpty() ? last : String.join(", ", names) + " and " + last;
    }

    /** The verb for so many. */
    static String isOrAre(List<?> subjects) {
        return subjects.size() == 1 ? "is" : "are";
    }
}
