package dev.belay.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.backup.JobGap;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.RestoreTests;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.RestoreTest;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Derives the history of backups from the journal. It tracks the targets (parent directories) in
 * which backups were stored. It also computes the cluster ID and VM IDs that mark a backup as
 * belonging to this cluster. This class is thread-safe.
 */
public final class BackupHistory {
    /**
     * Keeps the list of a VM's scheduled backups small enough for one message. The retention policy
     * recognizes a backup by its manifest or by its entry in this list. A backup that has neither
     * is never pruned.
     */
    private static final int MAX_RECORDED_BACKUPS = 500;

    private static final int MAX_EARLIER_IDS = 200;

    private String clusterId = "";
    private final Map<VmName, String> vmIds = new HashMap<>();
    private final BackupOwners owners = new BackupOwners();
    private final BackupJobHistory jobs = new BackupJobHistory();
    private final JobMembers jobMembers = new JobMembers(owners);
    private final Map<VmName, List<String>> restoreSourceImages = new HashMap<>();
    private final RevertHistory reverts = new RevertHistory();
    private final Map<VmName, Deque<String>> scheduledBackups = new HashMap<>();
    private final Map<String, SequencedMap<ServerName, StoredBackup>> latestBackupsByTarget =
            new HashMap<>();

    /** Applies a journal entry. The caller must pass every entry, in order. */
    public synchronized void apply(JournalFeed.Entry entry) {
        if (entry.event() instanceof BackupPlanEvent event) {
            owners.apply(event);
        }
        switch (entry.event()) {
            case VmEvent.VmCreated created -> {
                var vm = created.spec().name();
                // Backup manifests store the cluster ID and the VM ID, so their derivation must
                // never change.
                var idSeed = "%s %d %s".formatted(vm.value(), entry.offset(), created.at());
                clusterId = clusterId.isEmpty() ? deriveUuid("cluster " + idSeed) : clusterId;
                var vmId = deriveUuid(clusterId + " " + idSeed);
                vmIds.put(vm, vmId);
                owners.onVmCreated(vmId, created.spec());
                rememberRestoreSource(created.spec());
                scheduledBackups.remove(vm);
                reverts.forget(vm);
                reverts.forgetReplacedDisks(vm);
            }
            case BackupPlanEvent.BackupAttempted(_, var vm, var attempt) ->
                    attempt.directory()
                            .ifPresent(directory -> recordScheduledBackup(vm, directory));
            case BackupPlanEvent.BackupStored(_, _, var backup, _) ->
                    latestBackupsByTarget
                            .computeIfAbsent(
                                    targetOf(backup.directory()), _ -> new LinkedHashMap<>())
                            .putLast(backup.server(), backup);
            case BackupJobs.Event event -> {
                jobs.apply(event);
                jobMembers.apply(event);
            }
            default -> {}
        }
    }

    /** Lets retention treat the VM's new backups as part of that backup's series. */
    private void rememberRestoreSource(VmSpec spec) {
        var sourceBackup =
                BackupSources.restoredFrom(spec).filter(_ -> owners.mayContinueSeries(spec));
        restoreSourceImages.put(
                spec.name(),
                spec.files()
                        .filter(file ->
                                sourceBackup
                                        .filter(directory ->
                                                file.replaceFirst("^/+", "/").startsWith(directory))
                                        .isPresent())
                        .toList());
    }

    /**
     * Applies a change of a VM's state. The caller must pass every change, after the corresponding
     * journal entry.
     */
    public synchronized void applyVmTransition(VmState before, VmEvent event, VmState after) {
        jobs.applyVmTransition(before, event, after);
        if (before instanceof VmState.Present previous) {
            var spec = (after instanceof VmState.Present current ? current : previous).vm().spec();
            owners.apply(spec, event);
            if (event instanceof VmEvent.VmReverted) {
                reverts.record(previous.vm(), spec);
                rememberRestoreSource(spec);
            } else if (event instanceof VmEvent.RenameCompleted completed) {
                restoreSourceImages.put(spec.name(), List.of());
                reverts.followRename(completed.from(), spec.name());
            } else if (event instanceof VmEvent.DisksInherited) {
                restoreSourceImages.put(spec.name(), List.of());
            } else if (event instanceof VmEvent.VmDeleted) {
                reverts.forget(spec.name());
            }
        }
    }

    /** Returns the existing and deleted VMs to which backups belong. */
    public BackupOwners owners() {
        return owners;
    }

    /** Returns the VM as it was before its last revert. See {@link RevertHistory#record}. */
    public synchronized Optional<Vm> vmBeforeRevert(VmName vm) {
        return reverts.find(vm);
    }

    /** Returns the disks that reverts have replaced by ones in other places. */
    public synchronized List<DiskSpec> replacedDisks(VmName vm) {
        return reverts.replacedDisks(vm);
    }

    public BackupJobHistory jobs() {
        return jobs;
    }

    /** Returns the existing VMs that a job should back up and does not, and why. */
    public List<JobGap> gaps(BackupJobs state, Collection<VmState.Present> vms) {
        return jobMembers.gaps(state, vms);
    }

    /** Returns the IDs that the VM had before its current one, newest first. */
    public List<String> earlierIds(VmName vm) {
        return owners.idsOf(vm).reversed().stream().skip(1).limit(MAX_EARLIER_IDS).toList();
    }

    public List<String> idsRenamedFrom(VmName name) {
        return owners.idsRenamedFrom(name).stream().limit(MAX_EARLIER_IDS).toList();
    }

    public boolean hasBackup(VmName vm) {
        return owners.findByName(vm)
                .filter(owner -> !owner.targetDirectories().isEmpty())
                .isPresent();
    }

    private void recordScheduledBackup(VmName vm, String directory) {
        var directories = scheduledBackups.computeIfAbsent(vm, _ -> new ArrayDeque<>());
        directories.add(directory);
        if (directories.size() > MAX_RECORDED_BACKUPS) {
            directories.remove();
        }
    }

    /**
     * Returns the context for a new backup in the given directory, or empty if this node has not
     * read the VM's creation event yet.
     */
    public synchronized Optional<BackupContext> contextFor(
            VmSpec spec, String directory, BackupOptions options) {
        var target = targetOf(directory);
        boolean isScheduled = options.series().equals(BackupOptions.DAILY.series());
        var recordedNames =
                scheduledBackups.getOrDefault(spec.name(), new ArrayDeque<>()).stream()
                        .filter(path -> isScheduled && targetOf(path).equals(target))
                        .map(path -> path.substring(path.lastIndexOf('/') + 1))
                        .toList();
        var previousBackups =
                List.copyOf(
                        latestBackupsByTarget.getOrDefault(target, new LinkedHashMap<>()).values());
        return Optional.ofNullable(vmIds.get(spec.name()))
                .map(id ->
                        new BackupContext(
                                clusterId,
                                id,
                                options,
                                restoreSourceImages.getOrDefault(spec.name(), List.of()),
                                recordedNames,
                                previousBackups));
    }

    /** Returns the mount point of a target's last backup, or the target itself if it has none. */
    public synchronized String mountPointOf(String target) {
        return Optional.ofNullable(
                        latestBackupsByTarget.get(Path.of(target).normalize().toString()))
                .map(backups -> backups.lastEntry().getValue().mountPoint())
                .orElse(target);
    }

    synchronized List<Object> save() {
        var records = new ArrayList<Object>(List.of(new SavedModel.SavedClusterId(clusterId)));
        new TreeMap<>(latestBackupsByTarget)
                .forEach((target, backups) ->
                        records.add(
                                new SavedModel.SavedTarget(target, List.copyOf(backups.values()))));
        Stream.concat(vmIds.keySet().stream(), scheduledBackups.keySet().stream())
                .distinct()
                .sorted(Comparator.comparing(VmName::value))
                .forEach(vm ->
                        records.add(
                                new SavedModel.SavedSeries(
                                        vm,
                                        Optional.ofNullable(vmIds.get(vm)),
                                        restoreSourceImages.getOrDefault(vm, List.of()),
                                        List.copyOf(
                                                scheduledBackups.getOrDefault(
                                                        vm, new ArrayDeque<>())),
                                        reverts.find(vm),
                                        reverts.isRestored(vm),
                                        reverts.replacedDisks(vm))));
        records.addAll(jobs.all());
        records.addAll(jobMembers.save());
        records.addAll(owners.save());
        return records;
    }

    /** A later state has a record for every name and target of an earlier one. */
    synchronized void restore(List<Object> records) {
        for (var record : records) {
            switch (record) {
                case SavedModel.SavedClusterId(var id) -> clusterId = id;
                case SavedModel.SavedTarget(var target, var backups) -> {
                    var byServer = new LinkedHashMap<ServerName, StoredBackup>();
                    backups.forEach(backup -> byServer.put(backup.server(), backup));
                    latestBackupsByTarget.put(target, byServer);
                }
                case SavedModel.SavedSeries series -> {
                    series.vmId().ifPresent(id -> vmIds.put(series.vm(), id));
                    restoreSourceImages.put(series.vm(), series.restoreSourceImages());
                    scheduledBackups.compute(
                            series.vm(),
                            (_, _) ->
                                    series.scheduledBackups().isEmpty()
                                            ? null
                                            : new ArrayDeque<>(series.scheduledBackups()));
                    reverts.restore(
                            series.vm(),
                            series.beforeRevert(),
                            series.isRestored(),
                            series.replacedDisks());
                }
                default -> {}
            }
        }
        jobs.restore(records);
        jobMembers.restore(records);
        owners.restore(records);
    }

    private static String targetOf(String directory) {
        return String.valueOf(Path.of(directory).normalize().getParent());
    }

    private static String deriveUuid(String text) {
        return UUID.nameUUIDFromBytes(text.getBytes(UTF_8)).toString();
    }

    /** Returns the cluster ID that is stored in backups, or empty until the first VM is created. */
    public synchronized Optional<String> clusterId() {
        return Optional.of(clusterId).filter(id -> !id.isEmpty());
    }

    /**
     * Omits the failures that no longer matter: their backup is gone, and no job tests its series.
     */
    public RestoreTests currentRestoreTests(VmState.Present vm) {
        var testedSeries =
                jobs().all().stream()
                        .map(JobResults::job)
                        .filter(job -> job.testEveryDays() > 0 && job.covers(vm))
                        .map(job -> job.options().series())
                        .toList();
        return new RestoreTests(
                owners().restoreTestsOf(vm.name()).all().stream()
                        .filter(test ->
                                test.outcome() != RestoreTest.Outcome.FAILED
                                        || testedSeries.contains(test.series())
                                        || owners().findByName(vm.name())
                                                .filter(owner -> owner.hasBackup(test.backup()))
                                                .isPresent())
                        .toList());
    }
}
