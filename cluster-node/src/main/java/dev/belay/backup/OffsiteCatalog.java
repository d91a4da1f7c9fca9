package dev.belay.backup;

import dev.belay.decision.backup.Retention;
import dev.belay.model.CalendarRetention;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Sorts the copies in a repository by VM. A name cannot do that: it may have been changed, reused,
 * or used by several clusters.
 */
public final class OffsiteCatalog {
    /** The length at which IDs are shown, and the least that selects one. */
    private static final int SHORT_ID_LENGTH = 8;

    private final List<Restic.Snapshot> copies;
    private final Map<String, String> lineageByVmId = new HashMap<>();
    private final Map<String, Integer> countsByShortId = new HashMap<>();

    public OffsiteCatalog(List<Restic.Snapshot> snapshots) {
        copies = snapshots.stream().sorted(Restic.Snapshot.OLDEST_FIRST).toList();
        copies.forEach(copy -> countsByShortId.merge(shorten(copy.id()), 1, Integer::sum));
        copies.forEach(copy ->
                copy.lineage().ifPresent(lineage -> lineageByVmId.put(copy.vmId(), lineage)));
    }

    /** Returns the ID that all copies of one VM share. */
    public String vmIdOf(Restic.Snapshot copy) {
        return lineageByVmId.getOrDefault(copy.vmId(), copy.vmId());
    }

    /** Returns the copy's short ID, or the whole ID if another copy begins alike. */
    public String displayId(Restic.Snapshot copy) {
        return countsByShortId.getOrDefault(shorten(copy.id()), 0) > 1
                ? copy.id()
                : shorten(copy.id());
    }

    public static String shorten(String id) {
        return BackupDirectory.printable(id.substring(0, Math.min(id.length(), SHORT_ID_LENGTH)));
    }

    /** Returns the copies VM by VM, and those of each VM oldest first. */
    public List<Restic.Snapshot> copies() {
        return byVm().values().stream()
                .sorted(Comparator.comparing(ofVm -> ofVm.getLast().vm()))
                .flatMap(List::stream)
                .toList();
    }

    private Map<String, List<Restic.Snapshot>> byVm() {
        return copies.stream()
                .collect(Collectors.groupingBy(this::vmIdOf, TreeMap::new, Collectors.toList()));
    }

    /**
     * Returns one copy for each VM that the text can mean. A VM's name or ID stands for its newest
     * copy. A copy's ID comes first, because it is the only text that no other copy can claim.
     */
    public List<Restic.Snapshot> find(String text) {
        Predicate<String> isMeant = id -> text.length() >= SHORT_ID_LENGTH && id.startsWith(text);
        var byId = copies.stream().filter(copy -> isMeant.test(copy.id())).toList();
        if (!byId.isEmpty()) {
            return byId;
        }
        var matches = new ArrayList<Restic.Snapshot>();
        byVm().forEach((vmId, ofVm) ->
                ofVm.reversed().stream()
                        .filter(copy -> copy.backup().equals(text))
                        .findFirst()
                        .or(() ->
                                Optional.of(ofVm.getLast())
                                        .filter(_ ->
                                                isMeant.test(vmId)
                                                        || ofVm.stream()
                                                                .anyMatch(copy ->
                                                                        copy.vm().equals(text))))
                        .ifPresent(matches::add));
        return List.copyOf(matches);
    }

    /**
     * Returns the copies that retention removes. It keeps the last copy of each period.
     *
     * @param series one VM's copies from one job, oldest first
     */
    static List<Restic.Snapshot> expired(
            List<Restic.Snapshot> series, int keepLast, CalendarRetention retention) {
        var kept =
                new HashSet<>(
                        Retention.selectLastByCalendar(
                                series, retention, Restic.Snapshot::copiedAt));
        series.reversed().stream().limit(Math.max(1, keepLast)).forEach(kept::add);
        return series.stream().filter(copy -> !kept.contains(copy)).toList();
    }
}
