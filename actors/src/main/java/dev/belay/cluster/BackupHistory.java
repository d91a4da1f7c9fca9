package dev.belay.cluster;

import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;

/**
 * Collects from the journal what proves that a backup is ours, and where backups went. Thread-safe.
 */
public final class BackupHistory {
    /** The list has to fit into one message. Older backups without a manifest are never removed. */
    private static final int MAX_RECORDED = 500;

    private String clusterId = "";
    private final Map<VmName, String> vmIds = new HashMap<>();
    private final Map<VmName, Set<String>> targets = new HashMap<>();
    private final Map<VmName, Deque<String>> scheduled = new HashMap<>();
    private final Map<String, SequencedMap<ServerName, StoredBackup>> latest = new HashMap<>();

    /** Takes every entry of the journal, in order. */
    public synchronized void apply(JournalFeed.Entry entry) {
        switch (entry.event()) {
            case VmEvent.VmCreated created -> {
                var vm = created.spec().name();
                // Manifests store these IDs, so their derivation must never change.
                var id = "%s %d %s".formatted(vm.value(), entry.offset(), created.at());
                clusterId = clusterId.isEmpty() ? uuid("cluster " + id) : clusterId;
                vmIds.put(vm, uuid(clusterId + " " + id));
                scheduled.remove(vm);
                targets.remove(vm);
            }
            case BackupPlanEvent.BackupTried(_, var vm, var tried) ->
                    tried.folder().ifPresent(folder -> record(vm, folder));
            case BackupPlanEvent.BackupStored(_, var vm, var backup) -> {
                targets.computeIfAbsent(vm, _ -> new TreeSet<>()).add(parent(backup.folder()));
                latest.computeIfAbsent(parent(backup.folder()), _ -> new LinkedHashMap<>())
                        .putLast(backup.server(), backup);
            }
            default -> {}
        }
    }

    public synchronized boolean hasBackup(VmName vm) {
        return targets.containsKey(vm);
    }

    /** Returns the directories in which this VM's backups were stored. */
    public synchronized List<String> targets(VmName vm) {
        return List.copyOf(targets.getOrDefault(vm, Set.of()));
    }

    public synchronized Optional<String> vmId(VmName vm) {
        return Optional.ofNullable(vmIds.get(vm));
    }

    private void record(VmName vm, String folder) {
        var folders = scheduled.computeIfAbsent(vm, _ -> new ArrayDeque<>());
        folders.add(folder);
        if (folders.size() > MAX_RECORDED) {
            folders.remove();
        }
    }

    /**
     * Returns the history for a new backup in {@code folder}; empty if this node has not read of
     * the VM yet.
     */
    public synchronized Optional<BackupContext> of(
            VmSpec vm, String folder, BackupOptions options) {
        var target = parent(folder);
        boolean isScheduled = options.series().equals(BackupOptions.DAILY.series());
        var recorded =
                scheduled.getOrDefault(vm.name(), new ArrayDeque<>()).stream()
                        .filter(old -> isScheduled && parent(old).equals(target))
                        .map(old -> old.substring(old.lastIndexOf('/') + 1))
                        .toList();
        var previous = List.copyOf(latest.getOrDefault(target, new LinkedHashMap<>()).values());
        return Optional.ofNullable(vmIds.get(vm.name()))
                .map(id ->
                        new BackupContext(
                                clusterId, id, options, vm.files().toList(), recorded, previous));
    }

    private static String parent(String folder) {
        return String.valueOf(Path.of(folder).normalize().getParent());
    }

    private static String uuid(String text) {
        return UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8)).toString();
    }

    /** Returns the ID in this cluster's backups; empty before its first VM. */
    public synchronized Optional<String> clusterId() {
        return Optional.of(clusterId).filter(id -> !id.isEmpty());
    }
}
