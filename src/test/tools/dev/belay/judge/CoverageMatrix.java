package dev.belay.judge;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Counts the faults that hit a VM in a chaos test, by kind of fault and by the VM's protection
 * level. A fault hits a VM if it affects the VM itself, a copy of its disk, the server that runs
 * the VM, or the whole test host.
 */
public final class CoverageMatrix {
    private static final List<String> ALL_LEVELS = List.of("RESTART", "COMPONENT", "SYSTEM");

    private final Map<String, Map<String, Integer>> hitCounts = new TreeMap<>();
    private final Set<String> levelsInUse = new TreeSet<>();
    private final Map<String, List<String>> reachableLevelsByKind = new TreeMap<>();

    private CoverageMatrix() {}

    /** Combines the counts of several runs. */
    public static CoverageMatrix of(List<Path> historyFiles) throws IOException {
        var matrix = new CoverageMatrix();
        for (var history : historyFiles) {
            matrix.add(ChaosHistory.read(history));
        }
        return matrix;
    }

    static CoverageMatrix of(ChaosHistory history) {
        var matrix = new CoverageMatrix();
        matrix.add(history);
        return matrix;
    }

    private void add(ChaosHistory history) {
        for (var fault : history.faults()) {
            var row = hitCounts.computeIfAbsent(fault.kind(), _ -> new TreeMap<>());
            reachableLevelsByKind.put(fault.kind(), reachableLevels(fault));
            for (var vm : history.vms()) {
                history.latestSample(vm, fault.injectedAt())
                        .ifPresent(sample -> {
                            levelsInUse.add(sample.level());
                            if (fault.countsAsTested() && hitsVm(fault, sample)) {
                                row.merge(sample.level(), 1, Integer::sum);
                            }
                        });
            }
        }
    }

    /** Damage needs two up-to-date copies. A run's VMs at level RESTART have shared disks. */
    private static List<String> reachableLevels(RecordedFault fault) {
        return fault.isCopyDamage() ? List.of("COMPONENT", "SYSTEM") : ALL_LEVELS;
    }

    /** A fault without nodes affects the whole test host. */
    private static boolean hitsVm(RecordedFault fault, VmStatusSample sample) {
        if (!fault.directlyAffectedVms().isEmpty()) {
            return fault.directlyAffectedVms().contains(sample.vm());
        }
        if (fault.hitsOnlyTargetVm() && !fault.targetVm().equals(sample.vm())) {
            return false;
        }
        return fault.isCopyDamage()
                || fault.nodes().isEmpty()
                || fault.nodes().contains(sample.server());
    }

    /**
     * Describes each untested combination of fault and level. Levels that no VM used, or that the
     * fault cannot reach, are ignored.
     */
    public List<String> missingCombinations() {
        var missing = new ArrayList<String>();
        hitCounts.forEach((kind, row) ->
                levelsInUse.stream()
                        .filter(reachableLevelsByKind.getOrDefault(kind, ALL_LEVELS)::contains)
                        .filter(level -> !row.containsKey(level))
                        .forEach(level ->
                                missing.add(
                                        "%s never hit a VM at level %s"
                                                .formatted(kind, label(level)))));
        return missing;
    }

    public List<String> formatTable() {
        var lines = new ArrayList<String>();
        lines.add(
                formatRow(
                        "faults by level",
                        ALL_LEVELS.stream().map(CoverageMatrix::label).toList()));
        hitCounts.forEach((kind, row) ->
                lines.add(
                        formatRow(
                                kind,
                                ALL_LEVELS.stream()
                                        .map(level -> row.getOrDefault(level, 0).toString())
                                        .toList())));
        return lines;
    }

    private static String formatRow(String heading, List<String> cells) {
        var line = new StringBuilder("%-24s".formatted(heading));
        cells.forEach(cell -> line.append("%12s".formatted(cell)));
        return line.toString();
    }

    private static String label(String level) {
        return level.toLowerCase(Locale.ROOT);
    }
}
