package dev.belay.bench;

import static java.util.Map.entry;

import java.util.List;
import java.util.Map;

/**
 * Turns metric names into readable table labels. The names keep their legacy wording, because they
 * identify the metrics in the JSON output.
 */
final class MetricLabels {
    /** Order matters, because some phrases contain others. */
    private static final List<Map.Entry<String, String>> REPLACEMENTS =
            List.of(
                    entry("a journal write", "cluster log write"),
                    entry("beside it: a bare fsync", "baseline: fsync"),
                    entry("it led the journal", "Raft leader"),
                    entry("other's output open", "secondary is serving"),
                    entry("output open", "serving"),
                    entry("a fresh connection is answered", "first reply on a new connection"),
                    entry("a connection held open", "an open connection"),
                    entry("longest wait on it meanwhile", "longest wait during the sync"),
                    entry("lost or twice", "lost or duplicated"),
                    entry("lost or there twice", "lost or duplicated"),
                    entry("that are there twice", "duplicated"),
                    entry(
                            "the arbiter: first sign taken up -> stored, order sent",
                            "coordinator: failure detected -> decision committed"),
                    entry("its own disk", "local disk"),
                    entry("falls silent", "hangs"),
                    entry("the disk with its copy", "mirror disk"),
                    entry("its server's uplink loses the carrier", "uplink loses carrier"),
                    entry("the one : the other", "ratio"),
                    entry("a node at rest", "idle node"),
                    entry("at rest", "when idle"),
                    entry("share of a core", "CPU usage of one core"),
                    entry("one value a node", "per node"),
                    entry("journal ready", "cluster log ready"),
                    entry("deciders back", "coordinators restored"),
                    entry("of them is dead: all decided", "of them is fenced: all placed"),
                    entry("the server is empty", "server evacuated"),
                    entry("power of its server cut", "power cut"),
                    entry("power of the primary's server cut", "power cut on the primary"),
                    entry(
                            "sums of the data base that differ from the first",
                            "inconsistent database totals"),
                    entry("data base", "database"),
                    entry("the guest's clock is off after that", "guest clock offset afterward"));

    private MetricLabels() {}

    static String of(String name) {
        var label = name;
        for (var replacement : REPLACEMENTS) {
            label = label.replace(replacement.getKey(), replacement.getValue());
        }
        return label;
    }
}
