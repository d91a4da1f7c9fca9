package dev.belay.decision.status;

import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.List;

/** Formats counts and lists of names for use in sentences. */
public final class Phrases {
    private static final int MAX_LISTED_NAMES = 4;

    private Phrases() {}

    /** Returns a phrase such as "1 disk" or "3 disks". */
    public static String count(long number, String singularNoun) {
        return number + " " + singularNoun + (number == 1 ? "" : "s");
    }

    /** Joins the names and abbreviates a long list, as in "a, b, c, d and 3 more". */
    public static String joinNames(List<VmName> vms) {
        boolean showAll = vms.size() <= MAX_LISTED_NAMES + 1;
        var names = new ArrayList<>(vms.stream().map(VmName::value).toList());
        if (!showAll) {
            names.subList(MAX_LISTED_NAMES, names.size()).clear();
            names.add((vms.size() - MAX_LISTED_NAMES) + " more");
        }
        var last = names.removeLast();
        return names.isEmpty() ? last : String.join(", ", names) + " and " + last;
    }

    static String isOrAre(List<?> subjects) {
        return subjects.size() == 1 ? "is" : "are";
    }
}
