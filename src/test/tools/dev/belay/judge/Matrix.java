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
 * How often each kind of fault met each level. A fault meets a VM if it hits that VM, the server
 * that runs it, or the whole machine; one that hits the witness or a second copy meets none.
 */
public final class Matrix {
    private static final List<String> LEVELS = List.of("RESTART", "COMPONENT", "SYSTEM");

    /** This fault is told by its server, but hits only the VM that it is about. */
    private static final String QEMU_KILLED = "qemu-killed";

    private final Map<String, Map<String, Integer>> met = new TreeMap<>();
    private final Set<String> levels = new TreeSet<>();

    private Matrix() {}

    /** The sum of several runs. */
    public static Matrix of(List<Path> histories) throws IOException {
        var matrix = new Matrix();
        for (var history : histories) {
            matrix.add(History.read(history));
        }
        return matrix;
    }

    static Matrix of(History history) {
        var matrix = new Matrix();
        matrix.add(history);
        return matrix;
    }

    private void add(History history) {
        for (var fault : history.faults()) {
            var row = met.computeIfAbsent(fault.kind(), _ -> new TreeMap<>());
            for (var vm : history.vms()) {
                history.lastClaim(vm, fault.from())
                        .ifPresent(claim -> {
                            levels.add(claim.level());
                            if (fault.wasTried() && meets(fault, claim)) {
                                row.merge(claim.level(), 1, Integer::sum);
                            }
                        });
            }
        }
    }

    private static boolean meets(Fault fault, Claim claim) {
        if (!fault.of().isEmpty()) {
            return fault.of().contains(claim.vm());
        }
        return (fault.on().isEmpty() || fault.on().contains(claim.on()))
                && (!fault.kind().equals(QEMU_KILLED) || fault.about().equals(claim.vm()));
    }

    /** The empty cells, for the levels that any VM had. */
    public List<String> missing() {
        var missing = new ArrayList<String>();
        met.forEach((kind, row) ->
                levels.stream()
                        .filter(level -> !row.containsKey(level))
                        .forEach(level ->
                                missing.add(
                                        "%s never hit a VM at level %s"
                                                .formatted(kind, word(level)))));
        return missing;
    }

    public List<String> lines() {
        var lines = new ArrayList<String>();
        lines.add(line("faults by level", LEVELS.stream().map(Matrix::word).toList()));
        met.forEach((kind, row) ->
                lines.add(
                        line(
                                kind,
                                LEVELS.stream()
                                        .map(level -> row.getOrDefault(level, 0).toString())
                                        .toList())));
        return lines;
    }

    private static String line(String first, List<String> cells) {
        var line = new StringBuilder("%-18s".formatted(first));
        cells.forEach(cell -> line.append("%12s".formatted(cell)));
        return line.toString();
    }

    private static String word(String level) {
        return level.toLowerCase(Locale.ROOT);
    }
}
