package dev.belay.backup;

import static java.util.stream.Collectors.toSet;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Remembers whose backups a target holds, so that one VM's backup does not read the manifests of
 * all others. A finished backup's manifest never changes, and a backup of the VM in question is
 * always read again. All methods block, and are thread-safe.
 */
final class BackupIndex {
    private static final int MAX_TARGETS = 32;

    private static final SequencedMap<Path, BackupIndex> BY_TARGET = new LinkedHashMap<>();

    private final Path target;
    private final Map<String, Summary> byName = new ConcurrentHashMap<>();

    /**
     * What a manifest contained when it was first read.
     *
     * @param series identifies the cluster, VM and series; empty if the backup is not numbered
     */
    private record Summary(
            String vm, String vmId, Optional<String> parent, String series, long sequence) {
        static Optional<Summary> of(BackupDirectory backup) {
            return backup.manifest()
                    .map(manifest -> {
                        var origin =
                                manifest.origin()
                                        .filter(_ ->
                                                manifest.format() == BackupManifest.FORMAT
                                                        && manifest.directory()
                                                                .equals(backup.name()));
                        return new Summary(
                                manifest.vm().intern(),
                                manifest.origin()
                                        .map(BackupManifest.Origin::vmId)
                                        .orElse("")
                                        .intern(),
                                manifest.parent(),
                                origin.map(known ->
                                                String.join(
                                                        " ",
                                                        known.clusterId(),
                                                        known.vmId(),
                                                        known.series()))
                                        .orElse("")
                                        .intern(),
                                origin.map(BackupManifest.Origin::sequence).orElse(0L));
                    });
        }
    }

    /** An entry has no summary if its backup is unfinished, or its manifest is unreadable. */
    private record Entry(String name, Optional<Summary> summary) {
        boolean mayBelongTo(String vm) {
            return summary.map(known -> known.vm().equals(vm)).orElse(true);
        }

        boolean hasIdIn(Collection<String> vmIds) {
            return summary.filter(known -> vmIds.contains(known.vmId())).isPresent();
        }

        String series() {
            return summary.map(Summary::series).orElse("");
        }
    }

    private BackupIndex(Path target) {
        this.target = target;
    }

    static synchronized BackupIndex of(Path target) {
        var index = BY_TARGET.computeIfAbsent(target, BackupIndex::new);
        BY_TARGET.putLast(target, index);
        if (BY_TARGET.size() > MAX_TARGETS) {
            BY_TARGET.pollFirstEntry();
        }
        return index;
    }

    /** Lists the directory, and reads only what is new. */
    private List<Entry> entries() throws IOException {
        Set<String> names;
        try (var files = Files.list(target)) {
            names = files.map(file -> String.valueOf(file.getFileName())).collect(toSet());
        }
        byName.keySet().retainAll(names);
        var entries = new ArrayList<Entry>();
        for (var name : names) {
            var summary = Optional.ofNullable(byName.get(name));
            if (summary.isEmpty()) {
                var backup = directory(name);
                if (!isDirectory(backup)) {
                    continue;
                }
                summary = backup.isUnfinished() ? Optional.empty() : Summary.of(backup);
                summary.ifPresent(known -> byName.put(name, known));
            }
            entries.add(new Entry(name, summary));
        }
        return entries;
    }

    private BackupDirectory directory(String name) {
        return new BackupDirectory(target.resolve(name));
    }

    private static boolean isDirectory(BackupDirectory backup) {
        return Files.isDirectory(backup.path(), LinkOption.NOFOLLOW_LINKS);
    }

    private List<BackupDirectory> sorted(Stream<Entry> entries) {
        return entries.map(Entry::name)
                .sorted()
                .map(this::directory)
                .filter(BackupIndex::isDirectory)
                .toList();
    }

    /** Returns the backups that are not known to be another VM's, sorted by name. */
    List<BackupDirectory> candidatesFor(String vm) throws IOException {
        return candidatesFor(vm, Set.of());
    }

    /** Adds the backups that the VM has under former names. */
    List<BackupDirectory> candidatesFor(String vm, Collection<String> vmIds) throws IOException {
        var ids = Set.copyOf(vmIds);
        return sorted(
                entries().stream().filter(entry -> entry.mayBelongTo(vm) || entry.hasIdIn(ids)));
    }

    List<BackupDirectory> namedAfterOrWithId(String vm, Collection<String> vmIds)
            throws IOException {
        var ids = Set.copyOf(vmIds);
        return sorted(
                entries().stream()
                        .filter(entry -> entry.name().startsWith(vm + "-") || entry.hasIdIn(ids)));
    }

    /** Like {@link #candidatesFor}, but with only the newest backup of each numbered series. */
    List<BackupDirectory> newestCandidatesFor(String vm, Collection<String> vmIds)
            throws IOException {
        var ids = Set.copyOf(vmIds);
        var bySeries =
                entries().stream()
                        .filter(entry -> entry.mayBelongTo(vm) || entry.hasIdIn(ids))
                        .collect(Collectors.groupingBy(Entry::series));
        var newestFirst =
                Comparator.comparingLong((Entry entry) -> entry.summary().orElseThrow().sequence())
                        .thenComparing(Entry::name)
                        .reversed();
        return sorted(
                bySeries.entrySet().stream()
                        .flatMap(series ->
                                series.getKey().isEmpty()
                                        ? series.getValue().stream()
                                        : series.getValue().stream()
                                                .sorted(newestFirst)
                                                .toList()
                                                .stream()
                                                .filter(entry ->
                                                        Summary.of(directory(entry.name()))
                                                                .equals(entry.summary()))
                                                .findFirst()
                                                .stream()));
    }

    /** Returns the parent of each backup that is known to be another VM's. */
    Map<String, String> parentsOfOthers(String vm) throws IOException {
        var parents = new HashMap<String, String>();
        entries().stream()
                .filter(entry -> !entry.mayBelongTo(vm))
                .forEach(entry ->
                        entry.summary()
                                .flatMap(Summary::parent)
                                .ifPresent(parent -> parents.put(entry.name(), parent)));
        return parents;
    }
}
