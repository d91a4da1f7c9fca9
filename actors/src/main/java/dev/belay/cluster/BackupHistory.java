package dev.belay.cluster;

import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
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
import java.util.UUID;

/**
 * Collects from the journal what proves that a backup is ours, and where backups went. Thread-safe.
 */
public final class BackupHistory {
    /** The list has to fit into one message. Older backups without a manifest are never removed. */
    private static final int MAX_RECORDED = 500;

    private String clusterId = "";
    private final Map<VmName, String> vmIds = new HashMap<>();
    private final BackupOwners owners = new BackupOwners();
    private final Map<VmName, List<String>> restoredImages = new HashMap<>();
    private final Map<VmName, Vm> beforeRevert = new HashMap<>();
    private final Map<VmName, Deque<String>> scheduled = new HashMap<>();
    private final Map<String, SequencedMap<ServerName, StoredBackup>> latest = new HashMap<>();

    /** Takes every entry of the journal, in order. */
    public synchronized void apply(JournalFeed.Entry entry) {
        if (entry.event() instanceof BackupPlanEvent event) {
            owners.apply(event);
        }
        switch (entry.event()) {
            case VmEvent.VmCreated created -> {
                var vm = created.spec().name();
                // Manifests store these IDs, so their derivation must never change.
                var id = "%s %d %s".formatted(vm.value(), entry.offset(), created.at());
                clusterId = clusterId.isEmpty() ? uuid("cluster " + id) : clusterId;
                var vmId = uuid(clusterId + " " + id);
                vmIds.put(vm, vmId);
                owners.create(vmId, created.spec());
                // Retention continues the series of the backup that these images are in.
                var source = BackupSources.restoredFrom(created.spec());
                restoredImages.put(
                        vm,
                        created.spec()
                                .files()
                                .filter(file -> source.filter(file::startsWith).isPresent())
                                .toList());
                scheduled.remove(vm);
                beforeRevert.remove(vm);
            }
            case BackupPlanEvent.BackupTried(_, var vm, var tried) ->
                    tried.folder().ifPresent(folder -> record(vm, folder));
            case BackupPlanEvent.BackupStored(_, _, var backup) ->
                    latest.computeIfAbsent(parent(backup.folder()), _ -> new LinkedHashMap<>())
                            .putLast(backup.server(), backup);
            default -> {}
        }
    }

    /** Takes every change of a VM's state, after its entry. */
    public synchronized void apply(VmState before, VmEvent event, VmState after) {
        if (before instanceof VmState.Present old) {
            var spec = (after instanceof VmState.Present now ? now : old).vm().spec();
            owners.apply(spec, event);
            if (event instanceof VmEvent.VmReverted && old.vm().past().ran()) {
                beforeRevert.put(spec.name(), old.vm());
            }
        }
    }

    public BackupOwners owners() {
        return owners;
    }

    /** Returns the VM as it was before the last revert that replaced disks it had run from. */
    public synchronized Optional<Vm> beforeRevert(VmName vm) {
        return Optional.ofNullable(beforeRevert.get(vm));
    }

    public boolean hasBackup(VmName vm) {
        return owners.of(vm).filter(owner -> !owner.targets().isEmpty()).isPresent();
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
                                clusterId,
                                id,
                                options,
                                restoredImages.getOrDefault(vm.name(), List.of()),
                                recorded,
                                previous));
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
