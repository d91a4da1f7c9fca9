package dev.belay.cluster;

import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.Adopted;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Derives each {@link BackupOwner} from the cluster log. Thread-safe. */
public final class BackupOwners {
    /** All VMs that ever had a name, oldest first. */
    private final Map<VmName, List<Generation>> byName = new HashMap<>();

    private final Map<String, Generation> byId = new HashMap<>();

    /** Whose backup each schedule last made, or for whom it was set. */
    private final Map<VmName, Generation> scheduledFor = new HashMap<>();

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

    /** What the generations of one owner share. */
    private static final class Identity {
        final Set<String> targets = new TreeSet<>();
        final Map<String, List<String>> backups = new HashMap<>();
        List<SnapshotRecord> snapshots = List.of();
    }

    synchronized void create(String id, VmSpec spec) {
        var created = new Generation(id, spec);
        var source = BackupSources.restoredFrom(spec).map(BackupOwners::name);
        var domain = spec.adopted().map(Adopted::uuid);
        for (var earlier : named(spec.name())) {
            if (source.filter(earlier.identity.backups::containsKey).isPresent()
                    || (domain.isPresent()
                            && domain.equals(earlier.spec.adopted().map(Adopted::uuid)))) {
                created.identity = earlier.identity;
            }
        }
        byName.computeIfAbsent(spec.name(), _ -> new ArrayList<>()).add(created);
        byId.put(id, created);
    }

    /** Takes an event of an existing VM, with the specification that the VM has afterward. */
    synchronized void apply(VmSpec spec, VmEvent event) {
        var vm = named(spec.name()).getLast();
        vm.spec = spec;
        if (event instanceof VmEvent.VmDeleted deleted) {
            vm.deletion = Optional.of(deleted);
        } else if (event instanceof VmEvent.DisksInherited(_, var disks, var from)
                && from.isEmpty()) {
            named(spec.name()).stream()
                    .filter(earlier ->
                            earlier.deletion.orElse(null) instanceof VmEvent.VmDeleted(_, var last)
                                    && !disks.last().isAfter(last))
                    .findFirst()
                    .ifPresent(earlier -> vm.identity = earlier.identity);
        }
    }

    synchronized void apply(BackupPlanEvent event) {
        switch (event) {
            case BackupPlanEvent.BackupsPlanned(_, var name, _) ->
                    latest(name).ifPresent(vm -> scheduledFor.put(name, vm));
            case BackupPlanEvent.BackupTried(_, var name, var tried) ->
                    latest(name)
                            .filter(_ -> tried.folder().isPresent())
                            .ifPresent(vm -> scheduledFor.put(name, vm));
            case BackupPlanEvent.BackupStored(_, var name, var backup) ->
                    latest(name)
                            .ifPresent(vm -> {
                                store(vm, backup.folder());
                                backup.removed().forEach(vm.identity.backups::remove);
                            });
            case BackupPlanEvent.SnapshotEvent step ->
                    find(step.snapshot().vmId()).ifPresent(vm -> store(vm, step.snapshot()));
            case BackupPlanEvent.BackupRemoved(_, _, var id, var name, var folder) ->
                    find(id).ifPresent(vm -> remove(vm.identity, name, folder));
        }
    }

    private static void store(Generation vm, String folder) {
        vm.identity.targets.add(String.valueOf(Path.of(folder).normalize().getParent()));
        vm.identity.backups.putIfAbsent(name(folder), BackupSources.diskNames(vm.spec));
    }

    private static void store(Generation vm, SnapshotRecord snapshot) {
        vm.identity.snapshots = snapshot.appliedTo(vm.identity.snapshots);
        if (!snapshot.folder().isEmpty()) {
            store(vm, snapshot.folder());
        }
    }

    private static void remove(Identity identity, String name, String folder) {
        identity.backups.remove(name(folder));
        identity.snapshots =
                identity.snapshots.stream().filter(old -> !old.isReplacedBy(name, folder)).toList();
    }

    /** Returns the owner that has this name, or had it last. */
    public synchronized Optional<BackupOwner> of(VmName name) {
        return latest(name).map(this::owner);
    }

    public synchronized Optional<BackupOwner> withId(String vmId) {
        return find(vmId).map(this::owner);
    }

    /** Returns the owners that have backups or snapshots, including deleted ones. */
    public synchronized List<BackupOwner> all() {
        var owners = new HashMap<Identity, BackupOwner>();
        for (var vm : byId.values()) {
            if (!vm.identity.backups.isEmpty() || !vm.identity.snapshots.isEmpty()) {
                owners.computeIfAbsent(vm.identity, _ -> owner(vm));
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

    /** Whether the results of the schedule under this name are those of another, deleted VM. */
    public synchronized boolean hasInheritedSchedule(VmName name) {
        var served = scheduledFor.get(name);
        return served != null && !served.identity.equals(named(name).getLast().identity);
    }

    private BackupOwner owner(Generation vm) {
        var identity = vm.identity;
        var generations =
                named(vm.spec.name()).stream()
                        .filter(other -> other.identity.equals(identity))
                        .toList();
        return new BackupOwner(
                generations.getLast().spec,
                generations.stream().map(generation -> generation.id).toList(),
                generations.getLast().deletion.map(VmEvent.VmDeleted::at),
                List.copyOf(identity.targets),
                Map.copyOf(identity.backups),
                identity.snapshots);
    }

    private List<Generation> named(VmName name) {
        return byName.getOrDefault(name, List.of());
    }

    private Optional<Generation> latest(VmName name) {
        return named(name).reversed().stream().findFirst();
    }

    private Optional<Generation> find(String vmId) {
        return Optional.ofNullable(byId.get(vmId));
    }

    private static String name(String folder) {
        return folder.substring(folder.lastIndexOf('/') + 1);
    }
}
