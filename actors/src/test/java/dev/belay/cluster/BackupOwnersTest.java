package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.vm.state.Handovers;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.BackupOptions;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests whether a new VM owns the backups of a deleted VM with the same name. */
class BackupOwnersTest {
    private static final Instant EVENT_TIME = Instant.EPOCH;
    private static final VmName WEB = new VmName("web");
    private static final DiskSpec ROOT =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 64);
    private static final VmSpec SPEC = VmSpec.of(WEB, 64).withDisks(List.of(ROOT));

    private final BackupHistory history = new BackupHistory();
    private final BackupOwners owners = history.owners();
    private long offset;

    private void createVm(VmSpec spec) {
        history.apply(
                new JournalFeed.Entry(
                        ++offset,
                        "vm|web",
                        offset,
                        new VmEvent.VmCreated(EVENT_TIME, spec, DesiredState.STOPPED)));
    }

    private void givenDeletedVmWithBackup(VmSpec spec) {
        createVm(spec);
        owners.apply(
                new BackupPlanEvent.BackupPlanChanged(
                        EVENT_TIME,
                        WEB,
                        Optional.of(new BackupPlan.DailySchedule("/b", 1, 3, 0, "UTC"))));
        owners.apply(
                new BackupPlanEvent.BackupStored(
                        EVENT_TIME,
                        WEB,
                        new StoredBackup(new ServerName("alpha"), "/b/web-1", "/", "", List.of())));
        owners.apply(spec, new VmEvent.VmDeleted(EVENT_TIME, new Epoch(2)));
    }

    private void assertOwnershipKept() {
        assertThat(owners.ownersWithBackups())
                .containsExactly(owners.findByName(WEB).orElseThrow());
        assertThat(owners.ownersWithBackups().getFirst().deletedAt()).isEmpty();
        assertThat(owners.isScheduleLeftByUnrelatedVm(WEB)).isFalse();
    }

    @Test
    void reusingNameAndOneDiskDoesNotTransferBackupsToNewVm() {
        givenDeletedVmWithBackup(SPEC);
        var oldDisk =
                new DiskSpec(
                        "data", DiskKind.MIRRORED, Optional.of("/b/web-1/data.qcow2"), "qcow2", 64);
        var sameNameSpec = SPEC.withDisks(List.of(ROOT, oldDisk));
        createVm(sameNameSpec);

        assertThat(owners.findByName(WEB).orElseThrow().diskNamesByBackup()).isEmpty();
        assertThat(owners.ownersWithBackups().getFirst().deletedAt()).isPresent();
        assertThat(owners.isScheduleLeftByUnrelatedVm(WEB)).isTrue();
        assertThat(
                        history.contextFor(sameNameSpec, "/b/web-2", BackupOptions.DAILY)
                                .orElseThrow()
                                .sourceImages())
                .isEmpty();
    }

    @Test
    void attemptIsMarkedOnceItsBackupIsRemoved() {
        givenDeletedVmWithBackup(SPEC);
        var attempt =
                Optional.of(
                        new BackupPlan.BackupAttempt(
                                EVENT_TIME, EVENT_TIME, Optional.of("/b/web-1"), ""));
        assertThat(owners.isRemoved(WEB, attempt)).isFalse();

        owners.apply(
                new BackupPlanEvent.BackupRemoved(
                        EVENT_TIME,
                        WEB,
                        owners.findByName(WEB).orElseThrow().id(),
                        "web-1",
                        "/b/web-1"));

        assertThat(owners.isRemoved(WEB, attempt)).isTrue();
        assertThat(owners.isRemoved(WEB, Optional.empty())).isFalse();
    }

    @Test
    void restoredVmKeepsBackups() {
        givenDeletedVmWithBackup(SPEC);
        createVm(SPEC.withDisks(List.of(ROOT.withPath("/b/web-1/root.qcow2"))));

        assertOwnershipKept();
    }

    @Test
    void vmThatInheritsDisksKeepsBackups() {
        givenDeletedVmWithBackup(SPEC);
        createVm(SPEC);
        var orphanedDisks =
                new OrphanedDisks(
                        List.of(ROOT),
                        Set.of(),
                        DiskHistory.HAS_RUN.ownedEpochs(new Epoch(2)),
                        false);
        owners.apply(SPEC, new VmEvent.DisksInherited(EVENT_TIME, orphanedDisks, Optional.empty()));

        assertOwnershipKept();
    }

    /** An adopted domain is a libvirt VM that Belay controls. */
    @Test
    void libvirtDomainKeepsBackupsWhenAdoptedAgain() {
        var adoptedSpec =
                SPEC.withAdopted(
                        Optional.of(
                                new AdoptedDomain(AdoptedDomain.Driver.QEMU, "web", "id", "", 0)));
        givenDeletedVmWithBackup(adoptedSpec);
        createVm(adoptedSpec);

        assertOwnershipKept();
    }

    @Test
    void vmWithOwnBackupsDoesNotJoinTheVmThatItIsRestoredFrom() {
        givenDeletedVmWithBackup(SPEC);
        createVm(SPEC);
        owners.apply(
                new BackupPlanEvent.BackupStored(
                        EVENT_TIME,
                        WEB,
                        new StoredBackup(new ServerName("alpha"), "/b/web-2", "/", "", List.of())));
        var restored = SPEC.withDisks(List.of(ROOT.withPath("/b/web-1/root.qcow2")));

        owners.apply(restored, new VmEvent.VmReverted(EVENT_TIME));

        assertThat(owners.ownersWithBackups()).hasSize(2);
        assertThat(owners.mayContinueSeries(restored)).isFalse();
    }

    @Test
    void renamedVmKeepsBackupsFromNewVmOfItsOldName() {
        givenDeletedVmWithBackup(SPEC);
        var shop = SPEC.withName(new VmName("shop"));
        createVm(shop);
        var handover =
                Handovers.of(Vm.create(SPEC, DesiredState.STOPPED, Epoch.NONE), Optional.empty());
        owners.apply(
                shop, new VmEvent.RenameCompleted(EVENT_TIME, WEB, Optional.empty(), handover));
        var fetched = SPEC.withDisks(List.of(ROOT.withPath("/fetched/web-0/root.qcow2")));

        createVm(fetched);

        assertThat(owners.mayContinueSeries(fetched)).isFalse();
        var restored = new BackupOwners();
        restored.restore(owners.save());
        assertThat(restored.ownersWithBackups())
                .containsExactly(owners.findByName(shop.name()).orElseThrow());
    }

    @Test
    void inheritedDisksOutweighTheBackupThatTheyOnceCameFrom() {
        givenDeletedVmWithBackup(SPEC);
        var fromBackup = SPEC.withDisks(List.of(ROOT.withPath("/b/web-1/root.qcow2")));
        createVm(SPEC);
        owners.apply(
                new BackupPlanEvent.BackupStored(
                        EVENT_TIME,
                        WEB,
                        new StoredBackup(new ServerName("alpha"), "/b/web-2", "/", "", List.of())));
        owners.apply(fromBackup, new VmEvent.VmDeleted(EVENT_TIME, new Epoch(4)));
        createVm(fromBackup);
        var disks =
                new OrphanedDisks(
                        List.of(ROOT),
                        Set.of(),
                        DiskHistory.HAS_RUN.ownedEpochs(new Epoch(4)),
                        false);

        owners.apply(fromBackup, new VmEvent.DisksInherited(EVENT_TIME, disks, Optional.empty()));

        assertThat(owners.findByName(WEB).orElseThrow().diskNamesByBackup())
                .containsOnlyKeys("web-2");
    }
}
