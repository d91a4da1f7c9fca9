package dev.belay.cluster;

import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.VmSpec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Derives from the journal which VM owns which backups and snapshots (see {@link BackupOwner}).
 * This class is thread-safe.
 */
public final class BackupOwners {
    /** For each name, all VMs that have ever used it, oldest first. */
    private final Map<VmName, List<Generation>> byName = new HashMap<>();

    private final Map<String, Generation> byId = new HashMap<>();

    /**
     * Backup schedules are keyed by VM name. This map holds the VM for which each schedule was last
     * configured or run.
     */
    private final Map<VmName, Generation> scheduleOwners = new HashMap<>();

    /** One VM from its creation to its deletion. */
    private static final class Generation {
        final String id;
        VmSpec spec;
        Identity identity = new Identity();
        Optional<VmEvent.VmDeleted> deletion = Optional.empty();

        Generation(String id, VmSpec spec) {
            this.id = id;
            this.spec = spec;
        }
    }

    /** The state shared by all generations of an owner. */
    private static final class Identity {
        final Set<String> targets = new TreeSet<>();
        final Map<String, List<String>> backups = new HashMap<>();
        List<SnapshotRecord> snapshots = List.of();
    }

    synchronized void create(String id, VmSpec spec) {
        var generation = new Generation(id, spec);
        var source = BackupSources.restoredFrom(spec).map(BackupOwners::baseName);
        var domain = spec.adopted().map(AdoptedDomain::uuid);
        for (var predecessor : generationsNamed(spec.name())) {
            if (source.filter(predecessor.identity.backups::containsKey).isPresent()
                    || (domain.isPresent()
                            && domain.equals(
                                    predecessor.spec.adopted().map(AdoptedDomain::uuid)))) {
                generation.identity = predecessor.identity;
            }
        }
        byName.computeIfAbsent(spec.name(), _ -> new ArrayList<>()).add(generation);
        byId.put(id, generation);
    }

    /**
     * Applies an event to an existing VM.
     *
     * @param spec the VM's specification after the event
     */
    synchronized void apply(VmSpec spec, VmEvent event) {
        var vm = generationsNamed(spec.name()).getLast();
        vm.spec = spec;
        if (event instanceof VmEvent.VmDeleted deleted) {
            vm.deletion = Optional.of(deleted);
        } else if (event instanceof VmEvent.DisksInherited(_, var disks, var sourceVm)
                && sourceVm.isEmpty()) {
            generationsNamed(spec.name()).stream()
                    .filter(predecessor ->
                            predecessor.deletion.orElse(null)
                                            instanceof VmEvent.VmDeleted(_, var lastEpoch)
                                    && !disks.lastEpoch().isAfter(lastEpoch))
                    .findFirst()
                    .ifPresent(predecessor -> vm.identity = predecessor.identity);
        }
    }

    synchronized void apply(BackupPlanEvent event) {
        switch (event) {
            case BackupPlanEvent.BackupsPlanned(_, var name, _) ->
                    latestGeneration(name).ifPresent(vm -> scheduleOwners.put(name, vm));
            case BackupPlanEvent.BackupTried(_, var name, var attempt) ->
                    latestGeneration(name)
                            .filter(_ -> attempt.directory().isPresent())
                            .ifPresent(vm -> scheduleOwners.put(name, vm));
            case BackupPlanEvent.BackupStored(_, var name, var backup) ->
                    latestGeneration(name)
                            .ifPresent(vm -> {
                                add(vm, backup.directory());
                                backup.removed().forEach(vm.identity.backups::remove);
                            });
            case BackupPlanEvent.SnapshotEvent snapshotEvent ->
                    findGeneration(snapshotEvent.snapshot().vmId())
                            .ifPresent(vm -> add(vm, snapshotEvent.snapshot()));
            case BackupPlanEvent.BackupRemoved(_, _, var id, var name, var directory) ->
                    findGeneration(id).ifPresent(vm -> remove(vm.identity, name, directory));
        }
    }

    private static void add(Generation vm, String directory) {
        vm.identity.targets.add(String.valueOf(Path.of(directory).normalize().getParent()));
        vm.identity.backups.putIfAbsent(baseName(directory), BackupSources.diskNames(vm.spec));
    }

    private static void add(Generation vm, SnapshotRecord snapshot) {
        vm.identity.snapshots = snapshot.appliedTo(vm.identity.snapshots);
        if (!snapshot.directory().isEmpty()) {
            add(vm, snapshot.directory());
        }
    }

    private static void remove(Identity identity, String name, String directory) {
        identity.backups.remove(baseName(directory));
        identity.snapshots =
                identity.snapshots.stream()
                        .filter(snapshot -> !snapshot.isReplacedBy(name, directory))
                        .toList();
    }

    /**
     * Returns the owner for the most recent VM with the given name, even if that VM was deleted.
     */
    public synchronized Optional<BackupOwner> findByName(VmName name) {
        return latestGeneration(name).map(this::toOwner);
    }

    public synchronized Optional<BackupOwner> findById(String vmId) {
        return findGeneration(vmId).map(this::toOwner);
    }

    /** Returns the owners that have backups or snapshots, even if their VMs were deleted. */
    public synchronized List<BackupOwner> ownersWithBackups() {
        var owners = new HashMap<Identity, BackupOwner>();
        for (var vm : byId.values()) {
            if (!vm.identity.backups.isEmpty() || !vm.identity.snapshots.isEmpty()) {
                owners.computeIfAbsent(vm.identity, _ -> toOwner(vm));
            }
        }
        return List.copyOf(owners.values());
    }

    /** Returns the snapshots that are being saved, with the names of their VMs. */
    public synchronized Map<SnapshotRecord, VmName> pendingSnapshots() {
        var pending = new HashMap<SnapshotRecord, VmName>();
        for (var vm : byId.values()) {
            vm.identity.snapshots.stream()
                    .filter(SnapshotRecord::pending)
                    .forEach(snapshot -> pending.put(snapshot, vm.spec.name()));
        }
        return pending;
    }

    /**
     * Returns whether the results of the backup schedule belong to an unrelated, deleted VM of the
     * same name.
     */
    public synchronized boolean hasInheritedSchedule(VmName name) {
        var scheduleOwner = scheduleOwners.get(name);
        return scheduleOwner != null
                && !scheduleOwner.identity.equals(generationsNamed(name).getLast().identity);
    }

    private BackupOwner toOwner(Generation vm) {
        var identity = vm.identity;
        var generations =
                generationsNamed(vm.spec.name()).stream()
                        .filter(generation -> generation.identity.equals(identity))
                        .toList();
        return new BackupOwner(
                generations.getLast().spec,
                generations.stream().map(generation -> generation.id).toList(),
                generations.getLast().deletion.map(VmEvent.VmDeleted::at),
                List.copyOf(identity.targets),
                Map.copyOf(identity.backups),
                identity.snapshots);
    }

    private List<Generation> generationsNamed(VmName name) {
        return byName.getOrDefault(name, List.of());
    }

    private Optional<Generation> latestGeneration(VmName name) {
        return generationsNamed(name).reversed().stream().findFirst();
    }

    private Optional<Generation> findGeneration(String vmId) {
        return Optional.ofNullable(byId.get(vmId));
    }

    private static String baseName(String directory) {
        return directory.substring(directory.lastIndexOf('/') + 1);
    }
}
