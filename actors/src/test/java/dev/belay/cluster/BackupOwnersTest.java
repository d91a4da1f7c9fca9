package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Past;
import dev.belay.decision.Remains;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.Adopted;
import dev.belay.model.BackupOptions;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class BackupOwnersTest {
    private static final Instant AT = Instant.EPOCH;
    private static final VmName WEB = new VmName("web");
    private static final DiskSpec ROOT =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 64);
    private static final VmSpec SPEC = VmSpec.of(WEB, 64).withDisks(List.of(ROOT));

    private final BackupHistory history = new BackupHistory();
    private final BackupOwners owners = history.owners();
    private long offset;

    private void create(VmSpec spec) {
        history.apply(
                new JournalFeed.Entry(
                        ++offset,
                        "vm|web",
                        offset,
                        new VmEvent.VmCreated(AT, spec, Desired.STOPPED)));
    }

    private void backUpAndDelete(VmSpec spec) {
        create(spec);
        owners.apply(
                new BackupPlanEvent.BackupsPlanned(
                        AT, WEB, Optional.of(new BackupPlan.Daily("/b", 1, 3, 0, "UTC"))));
        owners.apply(
                new BackupPlanEvent.BackupStored(
                        AT,
                        WEB,
                        new StoredBackup(new ServerName("alpha"), "/b/web-1", "/", "", List.of())));
        owners.apply(spec, new VmEvent.VmDeleted(AT, new Epoch(2)));
    }

    private void assertContinued() {
        assertThat(owners.all()).containsExactly(owners.of(WEB).orElseThrow());
        assertThat(owners.all().getFirst().deleted()).isEmpty();
        assertThat(owners.hasInheritedSchedule(WEB)).isFalse();
    }

    @Test
    void aNamesakeThatAttachesOneOldDiskNeitherOwnsNorPrunesTheBackups() {
        backUpAndDelete(SPEC);
        var old =
                new DiskSpec(
                        "data", DiskKind.MIRRORED, Optional.of("/b/web-1/data.qcow2"), "qcow2", 64);
        var namesake = SPEC.withDisks(List.of(ROOT, old));
        create(namesake);

        assertThat(owners.of(WEB).orElseThrow().backups()).isEmpty();
        assertThat(owners.all().getFirst().deleted()).isPresent();
        assertThat(owners.hasInheritedSchedule(WEB)).isTrue();
        assertThat(history.of(namesake, "/b/web-2", BackupOptions.DAILY).orElseThrow().images())
                .isEmpty();
    }

    @Test
    void aRestoredVmKeepsItsBackups() {
        backUpAndDelete(SPEC);
        create(SPEC.withDisks(List.of(ROOT.withPath("/b/web-1/root.qcow2"))));

        assertContinued();
    }

    @Test
    void aVmThatReusesTheDisksKeepsItsBackups() {
        backUpAndDelete(SPEC);
        create(SPEC);
        var disks = new Remains(List.of(ROOT), Set.of(), Past.RAN.own(new Epoch(2)), false);
        owners.apply(SPEC, new VmEvent.DisksInherited(AT, disks, Optional.empty()));

        assertContinued();
    }

    @Test
    void aDomainThatIsAdoptedAgainKeepsItsBackups() {
        var adopted =
                SPEC.withAdopted(Optional.of(new Adopted(Adopted.Driver.QEMU, "web", "id", "", 0)));
        backUpAndDelete(adopted);
        create(adopted);

        assertContinued();
    }
}
