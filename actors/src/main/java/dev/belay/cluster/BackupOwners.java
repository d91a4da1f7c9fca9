package dev.belay.cluster;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.backup.BackupDamage;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.backup.RestoreTests;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.CloudNetwork;
import dev.belay.model.spec.VmSpec;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Derives from the journal which VM owns which backups and snapshots. One {@link BackupOwner} can
 * span several VMs, of which at most one exists: a new VM continues its predecessor if it was
 * renamed from it, was restored from its backup under the same name, inherited its disks, or is the
 * same libvirt domain. This class is thread-safe.
 */
public final class BackupOwners {
    /** For each name, all VMs that have ever used it, oldest first. */
    private final Map<VmName, List<VmRecord>> byName = new HashMap<>();

    private final Map<String, VmRecord> byId = new HashMap<>();

    /**
     * Backup schedules are stored by VM name. This map records the VM for which each schedule was
     * last configured or run.
     */
    private final Map<VmName, VmRecord> scheduledVms = new HashMap<>();

    /** One VM from its creation to its deletion. */
    private static final class VmRecord {
        final String id;
        VmSpec spec;
        OwnerState ownerState = new OwnerState();
        Optional<VmEvent.VmDeleted> deletion = Optional.empty();

        VmRecord(String id, VmSpec spec) {
            this.id = id;
            this.spec = withoutSecrets(spec);
            ownerState.vmIds.add(id);
        }
    }

    /** The state shared by all VMs that make up one owner. */
    private static final class OwnerState {
        final Set<String> targetDirectories = new TreeSet<>();

        /** Oldest first. Only the last one may still exist. */
        final List<String> vmIds = new ArrayList<>();

        /** In the order of the cluster log, which no clock affects. */
        final SequencedMap<String, List<String>> diskNamesByBackup = new LinkedHashMap<>();

        List<SnapshotRecord> snapshots = List.of();
        List<BackupDamage> damage = List.of();
        RestoreTests restoreTests = RestoreTests.NONE;

        /** When each backup or snapshot was completed, by its directory's name. */
        final Map<String, Instant> completionTimes = new HashMap<>();
    }

    synchronized void onVmCreated(String id, VmSpec spec) {
        var vm = new VmRecord(id, spec);
        byId.put(id, vm);
        var libvirtUuid = spec.adopted().map(AdoptedDomain::uuid);
        vmsNamed(spec.name()).reversed().stream()
                .filter(predecessor ->
                        isRestoredFrom(predecessor, spec)
                                || (libvirtUuid.isPresent()
                                        && libvirtUuid.equals(
                                                predecessor
                                                        .spec
                                                        .adopted()
                                                        .map(AdoptedDomain::uuid))))
                .findFirst()
                .ifPresent(predecessor -> continueOwner(predecessor, vm));
        byName.computeIfAbsent(spec.name(), _ -> new ArrayList<>()).add(vm);
    }

    private static boolean isRestoredFrom(VmRecord predecessor, VmSpec spec) {
        return BackupSources.restoredFrom(spec)
                .map(BackupOwners::baseName)
                .filter(predecessor.ownerState.diskNamesByBackup::containsKey)
                .isPresent();
    }

    /**
     * Changes nothing if the predecessor lives on as another VM, or if the VM has backups of its
     * own. Retention would take those for the oldest ones.
     */
    private void continueOwner(VmRecord predecessor, VmRecord vm) {
        var owner = predecessor.ownerState;
        var joining = vm.ownerState;
        if (latestOf(owner).deletion.isEmpty() || !joining.diskNamesByBackup.isEmpty()) {
            return;
        }
        owner.vmIds.addAll(joining.vmIds);
        owner.snapshots =
                Stream.concat(owner.snapshots.stream(), joining.snapshots.stream()).toList();

        joining.vmIds.forEach(id -> findVm(id).orElseThrow().ownerState = owner);
    }

    private VmRecord latestOf(OwnerState owner) {
        return findVm(owner.vmIds.getLast()).orElseThrow();
    }

    /**
     * Returns whether a restored VM may continue the series of its backup, even if the log has no
     * record of that backup. No VM that once had its name may still exist.
     */
    synchronized boolean mayContinueSeries(VmSpec spec) {
        var vm = vmsNamed(spec.name()).getLast();
        return isRestoredFrom(vm, spec)
                || (vm.ownerState.diskNamesByBackup.isEmpty()
                        && vmsNamed(spec.name()).stream()
                                .map(other -> latestOf(other.ownerState))
                                .allMatch(last -> last.equals(vm) || last.deletion.isPresent()));
    }

    /**
     * Applies an event to an existing VM.
     *
     * @param spec the VM's specification after the event
     */
    synchronized void apply(VmSpec spec, VmEvent event) {
        var vm = vmsNamed(spec.name()).getLast();
        vm.spec = withoutSecrets(spec);
        Optional<VmRecord> predecessor =
                switch (event) {
                    case VmEvent.DisksInherited(_, var disks, var from) when from.isEmpty() ->
                            findDeleted(spec.name(), disks);
                    case VmEvent.RenameCompleted(_, var from, var disks, var handover) ->
                            handover.wasDeleted()
                                    ? findDeleted(from, disks.orElseThrow())
                                    : vmsNamed(from).reversed().stream()
                                            .filter(old -> old.deletion.isPresent())
                                            .findFirst();
                    case VmEvent.VmReverted _ ->
                            vmsNamed(spec.name()).reversed().stream()
                                    .filter(old -> isRestoredFrom(old, spec))
                                    .findFirst();
                    default -> Optional.empty();
                };
        boolean hasInherited =
                event instanceof VmEvent.DisksInherited
                        && vm.ownerState.vmIds.size() > 1
                        && predecessor
                                .filter(old -> !old.ownerState.equals(vm.ownerState))
                                .isPresent();
        if (event instanceof VmEvent.RenameCompleted || hasInherited) {
            // Its specification may still name a backup, but its creation was no restore.
            vm.ownerState.vmIds.remove(vm.id);
            vm.ownerState = new OwnerState();
            vm.ownerState.vmIds.add(vm.id);
        }
        predecessor.ifPresent(old -> continueOwner(old, vm));
        if (event instanceof VmEvent.VmDeleted deleted) {
            vm.deletion = Optional.of(deleted);
        }
    }

    /** Returns the deleted VM that left the disks. */
    private Optional<VmRecord> findDeleted(VmName name, OrphanedDisks disks) {
        // A VM that inherits disks and never runs adds an empty range.
        var lastUse =
                disks.epochs().reversed().stream()
                        .filter(range -> range.upTo().isAfter(range.after()))
                        .map(DiskHistory.EpochRange::upTo)
                        .findFirst()
                        .orElse(disks.lastEpoch());
        return vmsNamed(name).stream()
                .filter(vm ->
                        vm.deletion
                                .filter(deleted -> !lastUse.isAfter(deleted.lastEpoch()))
                                .isPresent())
                .findFirst();
    }

    synchronized void apply(BackupPlanEvent event) {
        switch (event) {
            case BackupPlanEvent.BackupPlanChanged(_, var name, _) ->
                    latestVm(name).ifPresent(vm -> scheduledVms.put(name, vm));
            case BackupPlanEvent.BackupAttempted(_, var name, var attempt) ->
                    latestVm(name)
                            .filter(_ -> attempt.directory().isPresent())
                            .ifPresent(vm -> scheduledVms.put(name, vm));
            case BackupPlanEvent.BackupStored(var at, var name, var backup, var vmId) ->
                    findVm(vmId)
                            .or(() -> latestVm(name))
                            .ifPresent(vm -> {
                                addBackup(vm, backup.directory());
                                vm.ownerState.completionTimes.put(baseName(backup.directory()), at);
                                backup.prunedBackups()
                                        .forEach(vm.ownerState.completionTimes::remove);
                                backup.prunedBackups()
                                        .forEach(vm.ownerState.diskNamesByBackup::remove);
                            });
            case BackupPlanEvent.SnapshotEvent snapshotEvent ->
                    findVm(snapshotEvent.snapshot().vmId())
                            .ifPresent(vm -> addSnapshot(vm, snapshotEvent.snapshot()));
            case BackupPlanEvent.BackupDamageChanged(_, _, var id, var damage) ->
                    findVm(id).ifPresent(vm -> vm.ownerState.damage = damage);
            case BackupPlanEvent.RestoreTested(_, _, var id, var test) ->
                    findVm(id)
                            .ifPresent(vm ->
                                    vm.ownerState.restoreTests =
                                            vm.ownerState.restoreTests.with(test));
            case BackupPlanEvent.BackupRemoved(_, _, var id, var name, var directory) ->
                    findVm(id).ifPresent(vm -> removeBackup(vm.ownerState, name, directory));
        }
    }

    private static void addBackup(VmRecord vm, String directory) {
        vm.ownerState.targetDirectories.add(
                String.valueOf(Path.of(directory).normalize().getParent()));
        vm.ownerState.diskNamesByBackup.putIfAbsent(
                baseName(directory), BackupSources.diskNames(vm.spec));
    }

    private static void addSnapshot(VmRecord vm, SnapshotRecord snapshot) {
        vm.ownerState.snapshots = snapshot.mergeInto(vm.ownerState.snapshots);
        if (!snapshot.directory().isEmpty()) {
            addBackup(vm, snapshot.directory());
        }
    }

    private static void removeBackup(OwnerState ownerState, String snapshotName, String directory) {
        ownerState.diskNamesByBackup.remove(baseName(directory));
        ownerState.completionTimes.remove(baseName(directory));
        ownerState.snapshots =
                ownerState.snapshots.stream()
                        .filter(snapshot -> !snapshot.isReplacedBy(snapshotName, directory))
                        .toList();
    }

    /**
     * Returns the owner for the most recent VM with the given name, even if that VM was deleted,
     * but not if it was renamed.
     */
    public synchronized Optional<BackupOwner> findByName(VmName name) {
        return latestVm(name).map(this::toOwner).filter(owner -> owner.vm().equals(name));
    }

    /** Returns whether the attempt has made a backup of the VM that is no longer on record. */
    public boolean isRemoved(VmName name, Optional<BackupPlan.BackupAttempt> attempt) {
        return attempt.flatMap(BackupPlan.BackupAttempt::directory)
                .flatMap(directory -> findByName(name).map(owner -> !owner.hasBackup(directory)))
                .orElse(false);
    }

    /** Returns when the VM's newest remaining backup was completed. Snapshots do not count. */
    public synchronized Optional<Instant> lastBackupOf(VmName name) {
        return latestVm(name)
                .flatMap(vm -> {
                    var names = new LinkedHashSet<>(vm.ownerState.diskNamesByBackup.keySet());
                    vm.ownerState.snapshots.forEach(
                            snapshot -> names.remove(baseName(snapshot.directory())));
                    return names.reversed().stream()
                            .flatMap(backup ->
                                    Stream.ofNullable(vm.ownerState.completionTimes.get(backup)))
                            .findFirst();
                });
    }

    public synchronized RestoreTests restoreTestsOf(VmName name) {
        return latestVm(name).map(vm -> vm.ownerState.restoreTests).orElse(RestoreTests.NONE);
    }

    /** Returns the IDs of the most recent VM with the given name, oldest first. */
    public synchronized List<String> idsOf(VmName name) {
        return latestVm(name).map(vm -> List.copyOf(vm.ownerState.vmIds)).orElse(List.of());
    }

    /** Returns the IDs of the VMs that had this name, and now exist under another. */
    public synchronized List<String> idsRenamedFrom(VmName name) {
        return vmsNamed(name).reversed().stream()
                .filter(vm ->
                        latestOf(vm.ownerState).deletion.isEmpty()
                                && !latestOf(vm.ownerState).spec.name().equals(name))
                .map(vm -> vm.id)
                .toList();
    }

    public synchronized Optional<BackupOwner> findById(String vmId) {
        return findVm(vmId).map(this::toOwner);
    }

    /** Returns the owners that have backups or snapshots, even if their VMs were deleted. */
    public synchronized List<BackupOwner> ownersWithBackups() {
        var owners = new HashMap<OwnerState, BackupOwner>();
        for (var vm : byId.values()) {
            if (!vm.ownerState.diskNamesByBackup.isEmpty() || !vm.ownerState.snapshots.isEmpty()) {
                owners.computeIfAbsent(vm.ownerState, _ -> toOwner(vm));
            }
        }
        return List.copyOf(owners.values());
    }

    /** Returns the owners that are known to have damaged backups or snapshots. */
    public synchronized List<BackupOwner> ownersWithDamage() {
        return byId.values().stream()
                .filter(vm -> !vm.ownerState.damage.isEmpty())
                .map(this::toOwner)
                .distinct()
                .toList();
    }

    /** Returns the snapshots that are being saved, with the names of their VMs. */
    public synchronized Map<SnapshotRecord, VmName> pendingSnapshots() {
        var pending = new HashMap<SnapshotRecord, VmName>();
        for (var vm : byId.values()) {
            vm.ownerState.snapshots.stream()
                    .filter(SnapshotRecord::pending)
                    .forEach(
                            snapshot -> pending.put(snapshot, latestOf(vm.ownerState).spec.name()));
        }
        return pending;
    }

    /**
     * Returns whether the backup schedule was last configured or run for an unrelated, deleted VM
     * of the same name.
     */
    public synchronized boolean isScheduleLeftByUnrelatedVm(VmName name) {
        var scheduledVm = scheduledVms.get(name);
        return scheduledVm != null
                && !scheduledVm.ownerState.equals(vmsNamed(name).getLast().ownerState);
    }

    synchronized List<Object> save() {
        var records = new ArrayList<Object>();
        var numbers = new IdentityHashMap<OwnerState, Integer>();
        for (var name :
                byName.keySet().stream().sorted(Comparator.comparing(VmName::value)).toList()) {
            for (var vm : vmsNamed(name)) {
                var owner = vm.ownerState;
                int number = numbers.getOrDefault(owner, numbers.size());
                if (numbers.put(owner, number) == null) {
                    records.add(
                            new SavedModel.SavedOwner(
                                    List.copyOf(owner.targetDirectories),
                                    owner.snapshots,
                                    owner.damage,
                                    owner.restoreTests.all()));
                    owner.diskNamesByBackup.forEach((backup, disks) ->
                            records.add(
                                    new SavedModel.SavedBackup(
                                            number,
                                            backup,
                                            disks,
                                            Optional.ofNullable(
                                                    owner.completionTimes.get(backup)))));
                }
                records.add(
                        new SavedModel.SavedOwnedVm(
                                number,
                                vm.id,
                                vm.spec,
                                vm.deletion,
                                vm.equals(scheduledVms.get(name)),
                                owner.vmIds.indexOf(vm.id)));
            }
        }
        return records;
    }

    /** A deleted VM's record stays for good, and cloud-init data may hold passwords. */
    private static VmSpec withoutSecrets(VmSpec spec) {
        return spec.withCloudInit(Optional.empty()).withCloudNetwork(CloudNetwork.NONE);
    }

    synchronized void restore(List<Object> records) {
        byName.clear();
        byId.clear();
        scheduledVms.clear();
        var owners = new ArrayList<OwnerState>();
        var positions = new HashMap<String, Integer>();
        for (var record : records) {
            switch (record) {
                case SavedModel.SavedOwner saved -> {
                    var owner = new OwnerState();
                    owner.targetDirectories.addAll(saved.targetDirectories());
                    owner.snapshots = saved.snapshots();
                    owner.damage = saved.damage();
                    owner.restoreTests = new RestoreTests(saved.restoreTests());
                    owners.add(owner);
                }
                case SavedModel.SavedBackup(var owner, var name, var disks, var completedAt) -> {
                    owners.get(owner).diskNamesByBackup.put(name, disks);
                    completedAt.ifPresent(at -> owners.get(owner).completionTimes.put(name, at));
                }
                case SavedModel.SavedOwnedVm saved -> {
                    var vm = new VmRecord(saved.id(), saved.spec());
                    vm.ownerState = owners.get(saved.owner());
                    vm.deletion = saved.deletion();
                    vm.ownerState.vmIds.add(vm.id);
                    positions.put(vm.id, saved.position());
                    byName.computeIfAbsent(vm.spec.name(), _ -> new ArrayList<>()).add(vm);
                    byId.put(vm.id, vm);
                    if (saved.hasSchedule()) {
                        scheduledVms.put(vm.spec.name(), vm);
                    }
                }
                default -> {}
            }
        }
        owners.forEach(owner ->
                owner.vmIds.sort(Comparator.comparingInt(id -> positions.getOrDefault(id, 0))));
    }

    private BackupOwner toOwner(VmRecord vm) {
        var ownerState = vm.ownerState;
        var latest = latestOf(ownerState);
        return new BackupOwner(
                latest.spec,
                List.copyOf(ownerState.vmIds),
                latest.deletion.map(VmEvent.VmDeleted::at),
                List.copyOf(ownerState.targetDirectories),
                Collections.unmodifiableMap(new LinkedHashMap<>(ownerState.diskNamesByBackup)),
                ownerState.snapshots,
                ownerState.damage);
    }

    private List<VmRecord> vmsNamed(VmName name) {
        return byName.getOrDefault(name, List.of());
    }

    private Optional<VmRecord> latestVm(VmName name) {
        return vmsNamed(name).reversed().stream().findFirst();
    }

    private Optional<VmRecord> findVm(String vmId) {
        return Optional.ofNullable(byId.get(vmId));
    }

    private static String baseName(String directory) {
        return directory.substring(directory.lastIndexOf('/') + 1);
    }
}
