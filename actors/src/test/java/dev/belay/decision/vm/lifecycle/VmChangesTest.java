package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.MIRROR_SPEC;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.accepted;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests changes to a VM's spec, and the reuse of orphaned disks. A disk is orphaned when it is
 * detached or its VM is deleted.
 */
class VmChangesTest {
    private static final DiskSpec ROOT_DISK = MIRROR_SPEC.disks().getFirst();
    private static final DiskSpec DATA_DISK =
            new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", 64);

    /** A stopped VM whose root disk is up to date on alpha. */
    private static final Vm STOPPED_VM =
            vmWithMirroredDisk().withDesiredState(DesiredState.STOPPED, false);

    private static final VmState STOPPED = new Stopped(STOPPED_VM);

    private static VmSpec specWithDisks(DiskSpec... disks) {
        return MIRROR_SPEC.withDisks(List.of(disks));
    }

    private static VmSpec specWithCpusMemoryPriority(int cpus, int memoryMiB, int priority) {
        return MIRROR_SPEC.withCpus(cpus).withMemoryMiB(memoryMiB).withPriority(priority);
    }

    private static Decision<VmEvent, VmAction> decide(VmState state, VmInput input) {
        return VmStateMachine.decide(state, BOTH_SERVERS_UP, input);
    }

    private static VmState stateAfter(VmState state, VmInput input) {
        var decision = decide(state, input);
        assertThat(decision).isInstanceOf(Accepted.class);
        return applyEvents(state, ((Accepted<VmEvent, VmAction>) decision).events());
    }

    private static Vm vmAfterChange(VmState state, VmSpec spec) {
        return ((Present) stateAfter(state, new VmInput.ChangeSpec(spec))).vm();
    }

    private static String rejectionMessage(VmState state, VmInput input) {
        var decision = decide(state, input);
        assertThat(decision).isInstanceOf(Rejected.class);
        return ((Rejected<VmEvent, VmAction>) decision).message();
    }

    private static Vm afterRunOnAlpha(Vm vm) {
        var replicaId = replicaId(vm.epoch().next(), ALPHA, INCARNATION_2);
        var state =
                applyEvents(
                        new Waiting(vm, List.of()),
                        List.of(
                                new VmEvent.StartGranted(NOW, replicaId),
                                new VmEvent.VmStarted(NOW, replicaId, ""),
                                new VmEvent.ReplicaEnded(NOW, replicaId, "", false),
                                new VmEvent.VmStopped(NOW)));
        return ((Stopped) state).vm();
    }

    @Nested
    class WhileStopped {
        @Test
        void nextStartReservesNewMemorySize() {
            var requestedSpec = specWithCpusMemoryPriority(4, 2 * MEMORY_MIB, 0);
            var changed = stateAfter(STOPPED, new VmInput.ChangeSpec(requestedSpec));

            assertThat(decide(changed, new VmInput.Start()))
                    .isInstanceOfSatisfying(
                            Accepted.class,
                            start ->
                                    assertThat(start.actions())
                                            .isEqualTo(
                                                    List.of(
                                                            new VmAction.Reserve(
                                                                    ALPHA,
                                                                    EPOCH_8,
                                                                    2 * MEMORY_MIB))));
            assertThat(((Present) changed).vm().spec()).isEqualTo(requestedSpec);
        }

        @Test
        void ignoresUnchangedSpec() {
            assertThat(decide(STOPPED, new VmInput.ChangeSpec(MIRROR_SPEC)))
                    .isInstanceOf(Ignored.class);
        }

        /** Only alpha has an up-to-date copy of the existing disk. */
        @Test
        void createsNewDiskOnServerThatHoldsExistingDisks() {
            var vm = vmAfterChange(STOPPED, specWithDisks(ROOT_DISK, DATA_DISK));
            assertThat(vm.upToDateServers()).containsExactly(ALPHA);
            assertThat(vm.diskHistory().newDiskNames()).containsExactly("data");

            assertThat(afterRunOnAlpha(vm).diskHistory().newDiskNames()).isEmpty();
        }

        @Test
        void reattachedDiskKeepsItsData() {
            var withBothDisks =
                    afterRunOnAlpha(vmAfterChange(STOPPED, specWithDisks(ROOT_DISK, DATA_DISK)));
            var detached = vmAfterChange(new Stopped(withBothDisks), specWithDisks(ROOT_DISK));
            assertThat(detached.diskHistory().orphanedDisks())
                    .containsExactly(
                            new OrphanedDisks(
                                    List.of(DATA_DISK),
                                    Set.of(ALPHA),
                                    List.of(
                                            new DiskHistory.EpochRange(
                                                    Epoch.NONE, withBothDisks.epoch())),
                                    true));

            var reattached =
                    vmAfterChange(
                            new Stopped(afterRunOnAlpha(detached)),
                            specWithDisks(ROOT_DISK, DATA_DISK));
            assertThat(reattached.diskHistory().newDiskNames()).isEmpty();
            assertThat(reattached.diskHistory().orphanedDisks()).isEmpty();
            assertThat(reattached.upToDateServers()).containsExactly(ALPHA);
        }

        /** No server has up-to-date copies of both disks. */
        @Test
        void rejectsReattachingDiskLeftOnAnotherServer() {
            var detached =
                    vmAfterChange(
                            new Stopped(
                                    afterRunOnAlpha(
                                            vmAfterChange(
                                                    STOPPED, specWithDisks(ROOT_DISK, DATA_DISK)))),
                            specWithDisks(ROOT_DISK));
            var migrated = new Stopped(detached.withUpToDateDisksOn(BETA));

            assertThat(
                            rejectionMessage(
                                    migrated,
                                    new VmInput.ChangeSpec(specWithDisks(ROOT_DISK, DATA_DISK))))
                    .contains("'data'", "on alpha", "now on beta", "different name");
        }

        @Test
        void diskCanGrowButNotShrink() {
            var larger = new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", 128);
            var withBothDisks =
                    new Stopped(
                            afterRunOnAlpha(
                                    vmAfterChange(STOPPED, specWithDisks(ROOT_DISK, DATA_DISK))));

            assertThat(
                            vmAfterChange(withBothDisks, specWithDisks(ROOT_DISK, larger))
                                    .upToDateServers())
                    .containsExactly(ALPHA);
            assertThat(
                            rejectionMessage(
                                    new Stopped(
                                            vmAfterChange(
                                                    withBothDisks,
                                                    specWithDisks(ROOT_DISK, larger))),
                                    new VmInput.ChangeSpec(specWithDisks(ROOT_DISK, DATA_DISK))))
                    .contains("'data' is 128 MiB");
        }

        /** The user would expect the new image's content, but the disk would keep its old data. */
        @Test
        void rejectsChangingImageOfDiskWithData() {
            var diskWithOtherImage =
                    new DiskSpec("root", DiskKind.MIRRORED, Optional.of("/srv/new.raw"), "raw", 0);
            assertThat(
                            rejectionMessage(
                                    STOPPED,
                                    new VmInput.ChangeSpec(specWithDisks(diskWithOtherImage))))
                    .contains("'root' contains data", "/srv/web.raw", "different name");
        }

        @Test
        void vmWithOnlyNewDisksCanStartAnywhere() {
            assertThat(vmAfterChange(STOPPED, specWithDisks(DATA_DISK)).upToDateServers())
                    .isEmpty();
        }

        /**
         * The guest may have written to the disks, even though it exited before its start was
         * reported.
         */
        @Test
        void recordsLocationOfNewDisksAfterBriefRun() {
            var replicaId = replicaId(EPOCH_8, ALPHA, INCARNATION_2);
            var stopped =
                    applyEvents(
                            new Waiting(
                                    vmAfterChange(STOPPED, specWithDisks(DATA_DISK)), List.of()),
                            List.of(
                                    new VmEvent.StartGranted(NOW, replicaId),
                                    new VmEvent.ReplicaEnded(NOW, replicaId, "", true),
                                    new VmEvent.VmStopped(NOW)));
            var vm = vmAfterChange(stopped, specWithDisks(DATA_DISK).withCpus(4));
            assertThat(vm.upToDateServers()).containsExactly(ALPHA);
            assertThat(
                            vmAfterChange(new Stopped(vm), specWithDisks(ROOT_DISK))
                                    .diskHistory()
                                    .orphanedDisks()
                                    .getFirst()
                                    .disks())
                    .containsExactly(DATA_DISK);
            var deleted = (Absent) stateAfter(new Stopped(vm), new VmInput.Delete(false));
            assertThat(deleted.orphanedDisks().getFirst().disks()).containsExactly(DATA_DISK);
        }

        @Test
        void rejectsPlacementThatExcludesServerHoldingDisks() {
            var onlyOnBeta = restrictedTo(MIRROR_SPEC, BETA);
            assertThat(rejectionMessage(STOPPED, new VmInput.ChangeSpec(onlyOnBeta)))
                    .contains("on alpha", "placement.only");
        }
    }

    private static VmSpec restrictedTo(VmSpec spec, dev.belay.model.ServerName server) {
        return spec.withPlacement(new Placement(List.of(server), List.of(), List.of()));
    }

    @Nested
    class WhileNotStopped {
        private final VmState running = new Running(vmWithMirroredDisk(), ALPHA_REPLICA);

        @Test
        void hardwareChangeRequiresStop() {
            assertThat(
                            rejectionMessage(
                                    running,
                                    new VmInput.ChangeSpec(
                                            specWithCpusMemoryPriority(2, 2 * MEMORY_MIB, 5))))
                    .contains("memory, CPUs", "belay vm stop web");
        }

        @Test
        void priorityChangesImmediately() {
            assertThat(
                            decide(
                                    running,
                                    new VmInput.ChangeSpec(
                                            specWithCpusMemoryPriority(1, MEMORY_MIB, 5))))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new VmEvent.SpecChanged(
                                                    NOW,
                                                    specWithCpusMemoryPriority(1, MEMORY_MIB, 5))),
                                    List.of()));
        }

        private VmSpec specWithIso(String iso) {
            return MIRROR_SPEC.withCdroms(
                    List.of(
                            new CdromSpec(
                                    "install", Optional.of(iso).filter(path -> !path.isEmpty()))));
        }

        private VmState withSpec(VmState state, VmSpec spec) {
            return applyEvents(state, List.of(new VmEvent.SpecChanged(NOW, spec)));
        }

        /**
         * A mirror sync does not block the change, because a mirror only stores disks and runs no
         * guest.
         */
        @Test
        void changesIsoOfRunningVm() {
            var syncing =
                    new VmState.Syncing(
                            vmWithMirroredDisk(), ALPHA_REPLICA, BETA_REPLICA, SyncStage.MIRROR, 5);
            var requestedSpec = specWithIso("/b.iso");
            for (var state : List.of(running, syncing)) {
                assertThat(
                                decide(
                                        withSpec(state, specWithIso("/a.iso")),
                                        new VmInput.ChangeSpec(requestedSpec)))
                        .isEqualTo(
                                accepted(
                                        List.of(new VmEvent.SpecChanged(NOW, requestedSpec)),
                                        List.of(
                                                new VmAction.SetIsos(
                                                        ALPHA_REPLICA, requestedSpec.cdroms()))));
                assertThat(VmPendingActions.pendingActions(withSpec(state, requestedSpec)))
                        .contains(new VmAction.SetIsos(ALPHA_REPLICA, requestedSpec.cdroms()));
            }
            assertThat(rejectionMessage(running, new VmInput.ChangeSpec(requestedSpec)))
                    .contains("its CD drives");
        }

        @Test
        void rejectsIsoChangeDuringLockstepOrMigration() {
            var pair = new VmState.Lockstep(vmWithMirroredDisk(), ALPHA_REPLICA, BETA_REPLICA);
            var migrating =
                    new VmState.Syncing(
                            vmWithMirroredDisk(),
                            ALPHA_REPLICA,
                            BETA_REPLICA,
                            SyncStage.MIGRATION,
                            5);

            assertThat(
                            rejectionMessage(
                                    withSpec(pair, specWithIso("/a.iso")),
                                    new VmInput.ChangeSpec(specWithIso(""))))
                    .contains("in lockstep", "belay vm protect web --level component");
            assertThat(
                            rejectionMessage(
                                    withSpec(migrating, specWithIso("/a.iso")),
                                    new VmInput.ChangeSpec(specWithIso(""))))
                    .contains("live-migrated");
            assertThat(VmPendingActions.pendingActions(withSpec(pair, specWithIso("/a.iso"))))
                    .noneMatch(VmAction.SetIsos.class::isInstance);
        }

        @Test
        void changingLevelInSpecIsSameAsSettingItDirectly() {
            assertThat(
                            decide(
                                    running,
                                    new VmInput.ChangeSpec(
                                            MIRROR_SPEC.withLevel(ProtectionLevel.SYSTEM))))
                    .isEqualTo(
                            decide(
                                    running,
                                    new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM)));
        }

        @Test
        void rejectsPlacementThatExcludesCurrentServer() {
            assertThat(
                            rejectionMessage(
                                    running,
                                    new VmInput.ChangeSpec(restrictedTo(MIRROR_SPEC, BETA))))
                    .contains("currently on alpha");
        }

        /** The VM may have been too large for every server, and may fit after the change. */
        @Test
        void waitingVmRetriesPlacementAfterChange() {
            var waiting = new Waiting(vmWithMirroredDisk(), List.of());
            assertThat(
                            decide(
                                    waiting,
                                    new VmInput.ChangeSpec(
                                            specWithCpusMemoryPriority(1, MEMORY_MIB / 2, 0))))
                    .isInstanceOfSatisfying(
                            Accepted.class,
                            change ->
                                    assertThat(change.actions())
                                            .isEqualTo(
                                                    List.of(
                                                            new VmAction.Reserve(
                                                                    ALPHA,
                                                                    EPOCH_8,
                                                                    MEMORY_MIB / 2))));
        }
    }

    @Nested
    class AfterDeletion {
        private final VmState deleted = stateAfter(STOPPED, new VmInput.Delete(false));
        private final VmInput.Create createWithFreshDisks = new VmInput.Create(MIRROR_SPEC, false);

        private VmInput createWithOrphanedDisks(VmState state, Epoch... epochs) {
            return new VmInput.CreateWithDisks(
                    MIRROR_SPEC,
                    false,
                    List.of(epochs).stream().findFirst(),
                    new VmInput.AvailableDisks(
                            MIRROR_SPEC.name(), ((Absent) state).orphanedDisks()));
        }

        @Test
        void newVmCanInheritOrphanedDisks() {
            var vm = ((Stopped) stateAfter(deleted, createWithOrphanedDisks(deleted))).vm();

            assertThat(vm.upToDateServers()).containsExactly(ALPHA);
            assertThat(vm.diskHistory().hasVmRun()).isTrue();
            assertThat(vm.diskHistory().predecessorEpoch()).isEqualTo(EPOCH_7);
            assertThat(vm.diskHistory().ownsDisksOfEpoch(EPOCH_7)).isTrue();
            assertThat(vm.diskHistory().orphanedDisks()).isEmpty();
        }

        @Test
        void newVmWithFreshDisksKeepsOrphanedDisks() {
            var vm = ((Stopped) stateAfter(deleted, createWithFreshDisks)).vm();

            assertThat(vm.upToDateServers()).isEmpty();
            assertThat(vm.diskHistory().ownsDisksOfEpoch(EPOCH_7)).isFalse();
            assertThat(vm.diskHistory().orphanedDisks()).hasSize(1);
        }

        /**
         * A user may recreate the VM with fresh disks by mistake, and must still be able to get the
         * original disks back.
         */
        @Test
        void orphanedDisksRemainAvailableAfterSecondDeletion() {
            var secondVm =
                    afterRunOnAlpha(((Stopped) stateAfter(deleted, createWithFreshDisks)).vm());
            var deletedAgain = stateAfter(new Stopped(secondVm), new VmInput.Delete(false));

            assertThat(rejectionMessage(deletedAgain, createWithOrphanedDisks(deletedAgain)))
                    .contains("e8 (root on alpha)", "e7 (root");
            var vm =
                    ((Stopped)
                                    stateAfter(
                                            deletedAgain,
                                            createWithOrphanedDisks(deletedAgain, EPOCH_7)))
                            .vm();
            assertThat(vm.diskHistory().ownsDisksOfEpoch(EPOCH_7)).isTrue();
            assertThat(vm.diskHistory().ownsDisksOfEpoch(EPOCH_8)).isFalse();
            assertThat(vm.diskHistory().orphanedDisks()).hasSize(1);
        }

        /**
         * Each VM name has its own epoch counter, so a VM with a different name inherits the disks
         * but not their epochs.
         */
        @Test
        void vmWithDifferentNameCanInheritDisks() {
            var availableDisks =
                    new VmInput.AvailableDisks(
                            new VmName("old"), ((Absent) deleted).orphanedDisks());
            var create =
                    new VmInput.CreateWithDisks(
                            MIRROR_SPEC, false, Optional.empty(), availableDisks);
            var vm = ((Stopped) stateAfter(new Absent(Epoch.NONE), create)).vm();

            assertThat(vm.upToDateServers()).containsExactly(ALPHA);
            assertThat(vm.diskHistory().inheritance().orElseThrow().includesEpoch(EPOCH_7))
                    .isTrue();
            assertThat(vm.diskHistory().inheritedEpochs()).isEmpty();
            assertThat(afterRunOnAlpha(vm).diskHistory().inheritance()).isEmpty();
        }

        /**
         * The new VM owns the disk files once it has attempted to start. Even a failed attempt may
         * have moved the files to the new VM's directory.
         */
        @Test
        void inheritedDisksAreOrphanedAgainOnlyAfterStartAttempt() {
            var availableDisks =
                    new VmInput.AvailableDisks(
                            new VmName("old"), ((Absent) deleted).orphanedDisks());
            var create =
                    new VmInput.CreateWithDisks(
                            MIRROR_SPEC, false, Optional.empty(), availableDisks);
            var inheritingVm = stateAfter(new Absent(Epoch.NONE), create);
            assertThat(
                            ((Absent) stateAfter(inheritingVm, new VmInput.Delete(false)))
                                    .orphanedDisks())
                    .isEmpty();

            var replicaId = replicaId(new Epoch(1), ALPHA, INCARNATION_2);
            var failed =
                    applyEvents(
                            new Waiting(((Stopped) inheritingVm).vm(), List.of()),
                            List.of(
                                    new VmEvent.StartGranted(NOW, replicaId),
                                    new VmEvent.StartFailed(NOW, replicaId, "", true),
                                    new VmEvent.VmStopped(NOW)));
            var deletedAgain = stateAfter(failed, new VmInput.Delete(false));
            assertThat(
                            ((Absent) deletedAgain)
                                    .orphanedDisks()
                                    .getFirst()
                                    .includesEpoch(new Epoch(1)))
                    .isTrue();
            assertThat(
                            ((Stopped)
                                            stateAfter(
                                                    deletedAgain,
                                                    createWithOrphanedDisks(deletedAgain)))
                                    .vm()
                                    .upToDateServers())
                    .containsExactly(ALPHA);
        }

        @Test
        void rejectsInheritanceWithoutOrphanedDisks() {
            assertThat(
                            rejectionMessage(
                                    new Absent(EPOCH_7),
                                    createWithOrphanedDisks(new Absent(EPOCH_7))))
                    .contains("No orphaned disks", "'web'");
        }
    }

    @Test
    void rejectsChangeBasedOnStaleSpec() {
        var original = ((Present) STOPPED).vm().spec();
        var current = original.withPriority(original.priority() + 1);
        var state = stateAfter(STOPPED, new VmInput.ChangeSpec(current));
        var staleEdit = original.withCpus(original.cpus() + 1);

        assertThat(
                        rejectionMessage(
                                state, new VmInput.ChangeSpec(staleEdit, Optional.of(original))))
                .contains("changed by someone else");
    }

    @Test
    void allowsOnlineDiskGrowthUnlessFailoverIsDisarmed() {
        var running = new VmState.Running(vmWithMirroredDisk(), Samples.ALPHA_REPLICA);
        var grow = new VmInput.ChangeSpec(specWithDisks(ROOT_DISK.withSizeMiB(500)));

        assertThat(VmStateMachine.vmOf(stateAfter(running, grow)).isResizingDisks()).isTrue();
        assertThat(VmStateMachine.decide(running, Samples.FAILOVER_DISARMED, grow))
                .isInstanceOf(Rejected.class)
                .asString()
                .contains("disarmed");
    }

    @Test
    void undoingRevertRestoresPreviousDisks() {
        var before = afterRunOnAlpha(STOPPED_VM);
        var backupSpec = specWithDisks(ROOT_DISK.withPath("/b/web-1/root.qcow2"));
        var reverted =
                afterRunOnAlpha(
                        VmStateMachine.vmOf(
                                stateAfter(
                                        new Stopped(before),
                                        new VmInput.Revert(backupSpec, before.spec()))));
        var undo =
                new VmInput.UndoRevert(
                        before.spec(),
                        backupSpec,
                        reverted.diskHistory().orphanedDisks().getFirst());

        var undone = VmStateMachine.vmOf(stateAfter(new Stopped(reverted), undo));

        assertThat(undone.upToDateServers()).isEqualTo(before.upToDateServers());
        assertThat(undone.diskHistory().ownsDisksOfEpoch(before.epoch())).isTrue();
        assertThat(undone.diskHistory().ownsDisksOfEpoch(reverted.epoch())).isFalse();
        assertThat(undone.diskHistory().orphanedDisks().getFirst().includesEpoch(reverted.epoch()))
                .isTrue();
        assertThat(rejectionMessage(new Stopped(undone), undo)).contains("just changed");
        assertThat(rejectionMessage(new VmState.Running(reverted, Samples.ALPHA_REPLICA), undo))
                .contains("stopped first");
    }

    @Test
    void rejectsRevertOfVmWithLocalDisk() {
        var vm =
                vmAfterChange(
                        STOPPED,
                        specWithDisks(
                                ROOT_DISK,
                                new DiskSpec(
                                        "own",
                                        DiskKind.LOCAL,
                                        Optional.of("/srv/own.raw"),
                                        "raw",
                                        0)));

        assertThat(rejectionMessage(new Stopped(vm), new VmInput.Revert(vm.spec(), vm.spec())))
                .contains("local disk");
    }

    @Test
    void forcedRestartDoesNotCountAsFailure() {
        var rebooting =
                stateAfter(
                        stateAfter(
                                new VmState.Running(vmWithMirroredDisk(), Samples.ALPHA_REPLICA),
                                new VmInput.Stop(true)),
                        new VmInput.Start());

        var next =
                stateAfter(
                        rebooting,
                        new VmInput.ReplicaGone(Samples.ALPHA_REPLICA, VmInput.Cause.STOPPED, ""));

        assertThat(next).isInstanceOf(VmState.Starting.class);
        assertThat(VmStateMachine.vmOf(next).consecutiveFailures()).isZero();
    }

    @Test
    void hardwareChangeOfLibvirtVmRequiresNewDomainDefinition() {
        var spec =
                MIRROR_SPEC.withAdopted(
                        Optional.of(
                                new AdoptedDomain(
                                        AdoptedDomain.Driver.QEMU, "web", "id", "<old/>", 0)));
        var stopped = applyEvents(STOPPED, List.of(new VmEvent.SpecChanged(NOW, spec)));
        var edited =
                spec.withCpus(9)
                        .withAdopted(
                                Optional.of(
                                        new AdoptedDomain(
                                                AdoptedDomain.Driver.QEMU,
                                                "web",
                                                "id",
                                                "<new/>",
                                                0)));

        assertThat(rejectionMessage(stopped, new VmInput.ChangeSpec(spec.withCpus(9))))
                .contains("--from-libvirt");
        assertThat(rejectionMessage(stopped, new VmInput.ChangeSpec(MIRROR_SPEC)))
                .contains("--from-libvirt");
        assertThat(vmAfterChange(stopped, spec.withPriority(7)).spec().priority()).isEqualTo(7);
        assertThat(vmAfterChange(stopped, edited).spec()).isEqualTo(edited);
        assertThat(stateAfter(stopped, new VmInput.Start()))
                .as("the VM waits until a server has passed a trial start")
                .isInstanceOf(Waiting.class);
    }
}
