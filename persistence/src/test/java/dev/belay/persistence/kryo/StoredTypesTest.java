package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.SavedModel;
import dev.belay.decision.Component;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyComparison;
import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskJob;
import dev.belay.decision.DiskPosition;
import dev.belay.decision.DiskRange;
import dev.belay.decision.Evidence;
import dev.belay.decision.Failover;
import dev.belay.decision.FencingProof;
import dev.belay.decision.FormerName;
import dev.belay.decision.Handover;
import dev.belay.decision.MirrorStep;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Replication;
import dev.belay.decision.SharedDiskStatus;
import dev.belay.decision.StartReport;
import dev.belay.decision.SyncStage;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.Directory;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.LoginProviders;
import dev.belay.decision.access.OidcProvider;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.RevokedSessions;
import dev.belay.decision.access.RevokedSessions.SessionRevoked;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SecondFactors;
import dev.belay.decision.access.Secret;
import dev.belay.decision.access.SecretHash;
import dev.belay.decision.access.TokenSession;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.alert.ForwardedActivity;
import dev.belay.decision.backup.BackupDamage;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.capacity.CapacityPolicy;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.image.Images;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.site.Sites;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.decision.task.TaskRecord;
import dev.belay.decision.task.TaskState;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.CalendarRetention;
import dev.belay.model.ClusterImage;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.OffsiteRepository;
import dev.belay.model.ReplicaId;
import dev.belay.model.RestoreTest;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.OnPowerOff;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.ShutdownPolicy;
import dev.belay.model.spec.VmSpec;
import dev.belay.persistence.kryo.testing.GoldenFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Checks that this build can read the data stored by every release.
 *
 * <p>The samples must equal the contents of the golden files, so even their oddly worded strings
 * cannot be changed. Each sample is keyed by its manifest, which consists of the stored type name
 * and a version. A manifest keeps the old name when its class is renamed.
 */
class StoredTypesTest {
    private static final List<KryoTypes> TYPES =
            List.of(new ModelTypes(), new DecisionTypes(), new MessageTypes());
    private static final Path GOLDEN_DIRECTORY = Path.of("src/test/resources/golden/belay");
    private static final Instant TIMESTAMP = Instant.parse("2026-11-23T22:21:20.123456Z");
    private static final VmName WEB = new VmName("web");
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ReplicaId PRIMARY_REPLICA_ID =
            new ReplicaId(WEB, new Epoch(7), ALPHA, new Incarnation(3));
    private static final VmSpec FORMAT_1_SPEC =
            VmSpec.of(WEB, 2048)
                    .withCpus(2)
                    .withKernelBoot(
                            Optional.of(new KernelBoot("/boot/vmlinuz", "/boot/initrd", "quiet")))
                    .withDisks(
                            List.of(
                                    new DiskSpec(
                                            "root",
                                            DiskKind.SHARED,
                                            Optional.of("/srv/web.raw"),
                                            "raw",
                                            0),
                                    new DiskSpec(
                                            "scratch",
                                            DiskKind.EPHEMERAL,
                                            Optional.empty(),
                                            "qcow2",
                                            512),
                                    new DiskSpec(
                                            "here",
                                            DiskKind.LOCAL,
                                            Optional.of("/var/here.raw"),
                                            "raw",
                                            0)))
                    .withNics(
                            List.of(
                                    new NicSpec(
                                            "br0", "52:54:00:01:02:03", Optional.of("10.0.0.5"))))
                    .withPlacement(new Placement(List.of(ALPHA, BRAVO), List.of(BRAVO), List.of()))
                    .withLatencyBudgetMillis(Optional.of(40));

    private static final VmSpec FORMAT_2_SPEC =
            VmSpec.of(WEB, 2048)
                    .withCpus(2)
                    .withDisks(
                            List.of(
                                    new DiskSpec(
                                            "setup",
                                            DiskKind.SHARED,
                                            Optional.of("/srv/setup.iso"),
                                            "raw",
                                            0,
                                            true)))
                    .withLevel(ProtectionLevel.COMPONENT)
                    .withShutdown(new ShutdownPolicy(OnPowerOff.RESTART, 1800));

    private static final List<Evidence> EVIDENCE =
            List.of(new Evidence(TIMESTAMP, "witness", "no heartbeats from alpha"));
    private static final FencingProof FENCING_PROOF =
            new FencingProof(FencingProof.Kind.LEASE, "its lease was waited out", TIMESTAMP);
    private static final Failover FAILOVER =
            new Failover(
                    2,
                    "server alpha is lost",
                    ALPHA,
                    Optional.of(BRAVO),
                    TIMESTAMP,
                    Optional.of(TIMESTAMP.plusMillis(4100)),
                    List.of(new Failover.Step(TIMESTAMP, "bravo", "QEMU started", 120)));
    private static final List<PlacementRefusal> PLACEMENT_REFUSALS =
            List.of(new PlacementRefusal(BRAVO, "it is full", true));
    private static final ReplicaId SECONDARY_REPLICA_ID =
            new ReplicaId(WEB, new Epoch(8), BRAVO, new Incarnation(5));
    private static final Vm FORMAT_1_VM =
            new Vm(
                    new Vm.Intent(FORMAT_1_SPEC, DesiredState.RUNNING, false, Optional.empty()),
                    new Epoch(8),
                    new Vm.FailureHistory(1, 2, Optional.of(FAILOVER), List.of(FAILOVER)),
                    new Vm.DiskState(Set.of(BRAVO, ALPHA), new DiskHistory(new Epoch(3), false)),
                    new Vm.PeerState(
                            new Vm.PairingAttempts(2, PLACEMENT_REFUSALS),
                            Optional.of(SECONDARY_REPLICA_ID),
                            List.of(PRIMARY_REPLICA_ID)),
                    Optional.empty());

    private static final OrphanedDisks ORPHANED_DISKS =
            new OrphanedDisks(
                    List.of(new DiskSpec("logs", DiskKind.MIRRORED, Optional.empty(), "raw", 2048)),
                    Set.of(BRAVO, ALPHA),
                    List.of(new DiskHistory.EpochRange(new Epoch(2), new Epoch(3))),
                    true);

    /** A VM that uses all features added in storage format 2 (see {@link LegacyVm}). */
    private static final Vm FORMAT_2_VM =
            new Vm(
                    new Vm.Intent(FORMAT_2_SPEC, DesiredState.RUNNING, false, Optional.empty()),
                    new Epoch(8),
                    new Vm.FailureHistory(1, 2, Optional.of(FAILOVER), List.of(FAILOVER)),
                    new Vm.DiskState(
                            Set.of(BRAVO, ALPHA),
                            new DiskHistory(
                                    new Epoch(3),
                                    false,
                                    List.of(new DiskHistory.EpochRange(Epoch.NONE, new Epoch(2))),
                                    List.of("data"),
                                    List.of(ORPHANED_DISKS),
                                    Optional.of(
                                            new DiskHistory.Inheritance(
                                                    new VmName("shop"), ORPHANED_DISKS.epochs())))),
                    new Vm.PeerState(
                            new Vm.PairingAttempts(2, PLACEMENT_REFUSALS),
                            Optional.of(SECONDARY_REPLICA_ID),
                            List.of(PRIMARY_REPLICA_ID)),
                    Optional.of(new Vm.Problem(TIMESTAMP, "its guest resets itself")));

    private static final Vm FULLY_POPULATED_VM =
            FORMAT_2_VM.withIntent(
                    FORMAT_2_VM
                            .intent()
                            .withSpec(
                                    FORMAT_2_SPEC
                                            .withKernelBoot(FORMAT_1_SPEC.kernelBoot())
                                            .withNics(FORMAT_1_SPEC.nics())
                                            .withPlacement(
                                                    new Placement(
                                                            List.of(ALPHA, BRAVO),
                                                            List.of(BRAVO),
                                                            List.of(ALPHA)))
                                            .withLatencyBudgetMillis(Optional.of(40))));

    private static final LeaseTerms LEASE_TERMS =
            new LeaseTerms(Duration.ofSeconds(3), Duration.ofMillis(500), Duration.ofMillis(250));
    private static final ServerState.Server SERVER =
            new ServerState.Server(
                    ALPHA, new Incarnation(3), "4f1c", 65536, Optional.of(LEASE_TERMS));

    private static final QemuInfo QEMU_INFO =
            new QemuInfo(
                    "11.1.3",
                    "pc-i440fx-11.1",
                    "kvm",
                    CpuIdentity.ofModel("host (AMD EPYC 9354)"),
                    Optional.of("it was never tried"));

    private static final Optional<ServerState.Maintenance> MAINTENANCE =
            Optional.of(new ServerState.Maintenance(TIMESTAMP, true));

    private static final List<Component> COMPONENTS =
            List.of(
                    new Component(
                            Component.Kind.UPLINK,
                            "br0",
                            Component.Health.FAILED,
                            "eth0 has no carrier"),
                    new Component(Component.Kind.MEMORY, "mc0", Component.Health.HEALTHY, ""));

    private static final Map<VmName, StartReport> MISSING_PREREQUISITES =
            Map.of(WEB, StartReport.blockedBy("This server has no bridge 'br7'."));

    private static final FailureHistory FAILURE_HISTORY =
            new FailureHistory(4, List.of(2L, 3L, 4L), true);
    private static final DisarmPeriod DISARM_PERIOD =
            new DisarmPeriod(TIMESTAMP, Duration.ofMinutes(30), "ada", "new switch");

    @Test
    void readsGoldenFilesOfAllStoredTypes() {
        GoldenFiles.check(TYPES, GOLDEN_DIRECTORY, samples());
    }

    /**
     * Belay's second release must be able to read this build's data, so that an update can be
     * rolled back.
     */
    @Test
    void writesVmTypesInFormatOfSecondRelease() throws IOException {
        var codec = KryoCodec.of(TYPES);
        var checkedManifests = new ArrayList<String>();
        for (var sample : samples().entrySet()) {
            var manifest = sample.getKey();
            if (codec.isLegacyManifest(manifest)
                    && codec.manifest(sample.getValue()).equals(manifest)) {
                var file = GOLDEN_DIRECTORY.resolve(manifest.replace('/', '-') + ".bin");
                assertThat(codec.toBytes(sample.getValue()))
                        .as(manifest)
                        .isEqualTo(Files.readAllBytes(file));
                checkedManifests.add(manifest);
            }
        }
        assertThat(checkedManifests).hasSize(16).contains("vm.VmCreated/3", "vm.state.Running/6");
    }

    private static Map<String, Object> samples() {
        var samples = new HashMap<String, Object>();
        samples.putAll(serverEventSamples());
        samples.putAll(serverStateSamples());
        samples.putAll(clusterSamples());
        samples.putAll(membershipSamples());
        samples.putAll(accessSamples());
        samples.putAll(sessionSamples());
        samples.putAll(encryptionSamples());
        samples.putAll(imageSamples());
        samples.putAll(drillSamples());
        samples.putAll(backupSamples());
        samples.putAll(vmEventSamples());
        samples.putAll(replicationEventSamples());
        samples.putAll(copyHealthSamples());
        samples.putAll(conversionSamples());
        samples.putAll(vmStateSamples());
        samples.putAll(CheckpointSamples.of(FULLY_POPULATED_VM));
        return samples;
    }

    /**
     * Enum constants are stored by name. They need their own test, because the samples do not cover
     * all of them.
     */
    @Test
    void enumConstantsKeepTheirNames() throws IOException {
        var constants =
                TypeTable.of(TYPES).classesById().entrySet().stream()
                        .filter(entry -> entry.getValue().isEnum())
                        .flatMap(entry ->
                                Arrays.stream(entry.getValue().getEnumConstants())
                                        .map(constant ->
                                                entry.getKey()
                                                        + " "
                                                        + WireNames.of((Enum<?>) constant)));
        assertThat(constants)
                .as("add new enum constants to constants.txt, but never remove any")
                .containsExactlyInAnyOrderElementsOf(
                        Files.readAllLines(Path.of("src/test/resources/golden/constants.txt")));
    }

    private static Map<String, Object> serverEventSamples() {
        return Map.ofEntries(
                Map.entry(
                        "server.ServerAdmitted/2",
                        new ServerEvent.ServerAdmitted(TIMESTAMP, SERVER)),
                Map.entry(
                        "server.TermsTold/1",
                        new ServerEvent.LeaseTermsReported(TIMESTAMP, LEASE_TERMS)),
                Map.entry("server.MemoryChanged/1", new ServerEvent.MemoryChanged(TIMESTAMP, 4096)),
                Map.entry(
                        "server.MemoryReserved/1",
                        new ServerEvent.MemoryReserved(TIMESTAMP, WEB, new Epoch(7), 2048)),
                Map.entry(
                        "server.MemoryReleased/1", new ServerEvent.MemoryReleased(TIMESTAMP, WEB)),
                Map.entry(
                        "server.ServerFenced/1",
                        new ServerEvent.FencingBegan(
                                TIMESTAMP, ALPHA, new Incarnation(3), EVIDENCE)),
                Map.entry(
                        "server.ServerDoubted/1",
                        new ServerEvent.ServerSuspected(
                                TIMESTAMP, ALPHA, new Incarnation(3), 9, EVIDENCE)),
                Map.entry(
                        "server.DoubtEnded/1",
                        new ServerEvent.SuspicionCleared(
                                TIMESTAMP, ALPHA, new Incarnation(3), "it was heard again")),
                Map.entry(
                        "server.FenceAgentFailed/1",
                        new ServerEvent.FenceAgentFailed(TIMESTAMP, "timed out")),
                Map.entry(
                        "server.FencingProved/1",
                        new ServerEvent.FencingProved(
                                TIMESTAMP, new Incarnation(3), FENCING_PROOF)),
                Map.entry("server.QemuTold/1", new ServerEvent.QemuReported(TIMESTAMP, QEMU_INFO)),
                Map.entry(
                        "server.ComponentsChanged/1",
                        new ServerEvent.ComponentsChanged(TIMESTAMP, COMPONENTS)),
                Map.entry(
                        "server.LacksChanged/1",
                        new ServerEvent.MissingPrerequisitesChanged(
                                TIMESTAMP, MISSING_PREREQUISITES)),
                Map.entry(
                        "server.MaintenanceBegan/1",
                        new ServerEvent.MaintenanceBegan(TIMESTAMP, true)),
                Map.entry(
                        "server.ProofVoided/1",
                        new ServerEvent.FencingProofVoided(
                                TIMESTAMP, new Incarnation(3), "it spoke")),
                Map.entry("server.MaintenanceEnded/1", new ServerEvent.MaintenanceEnded(TIMESTAMP)),
                Map.entry("server.LossCounted/1", new ServerEvent.FailureCounted(TIMESTAMP, 4)),
                Map.entry("server.LossForgotten/1", new ServerEvent.FailureForgotten(TIMESTAMP, 4)),
                Map.entry(
                        "server.QuarantineBegan/1", new ServerEvent.QuarantineBegan(TIMESTAMP, 3)),
                Map.entry(
                        "server.QuarantineEnded/1",
                        new ServerEvent.QuarantineEnded(TIMESTAMP, "an operator said so")),
                Map.entry(
                        "server.FreezeBegan/1", new ServerEvent.FencingSuspended(TIMESTAMP, 2, 3)),
                Map.entry(
                        "server.FreezeEnded/1", new ServerEvent.FencingSuspensionEnded(TIMESTAMP)));
    }

    private static Map<String, Object> serverStateSamples() {
        return Map.of(
                "server.state.Doubted/1",
                new ServerState.Suspect(
                        liveState(Optional.empty(), List.of(), Map.of()), 9, EVIDENCE),
                "server.state.Doubted/2",
                new ServerState.Suspect(
                        liveState(Optional.empty(), COMPONENTS, Map.of()), 9, EVIDENCE),
                "server.state.Doubted/3",
                new ServerState.Suspect(
                        liveState(Optional.empty(), COMPONENTS, MISSING_PREREQUISITES),
                        9,
                        EVIDENCE),
                "server.state.Unknown/1",
                new ServerState.Unknown(),
                "server.state.Live/3",
                liveState(
                        Optional.of(new ServerState.FencingSuspension(2, 3)), List.of(), Map.of()),
                "server.state.Live/4",
                liveState(
                        Optional.of(new ServerState.FencingSuspension(2, 3)), COMPONENTS, Map.of()),
                "server.state.Live/5",
                liveState(
                        Optional.of(new ServerState.FencingSuspension(2, 3)),
                        COMPONENTS,
                        MISSING_PREREQUISITES),
                "server.state.Fencing/3",
                new ServerState.Fencing(
                        SERVER,
                        List.of(WEB),
                        EVIDENCE,
                        Optional.of("timed out"),
                        FAILURE_HISTORY,
                        MAINTENANCE),
                "server.state.Fenced/3",
                new ServerState.Fenced(SERVER, FENCING_PROOF, FAILURE_HISTORY, MAINTENANCE));
    }

    private static ServerState.Live liveState(
            Optional<ServerState.FencingSuspension> suspension,
            List<Component> components,
            Map<VmName, StartReport> missingPrerequisites) {
        return new ServerState.Live(
                SERVER,
                Map.of(WEB, new ServerState.Reservation(new Epoch(7), 2048)),
                FAILURE_HISTORY,
                suspension,
                MAINTENANCE,
                Optional.of(QEMU_INFO),
                components,
                missingPrerequisites);
    }

    private static Map<String, Object> membershipSamples() {
        var member = new MemberList.Member(ALPHA, true, "10.0.0.11", "alpha.2");
        return Map.of(
                "cluster.ClusterFounded/1",
                new MembershipEvent.ClusterFounded(TIMESTAMP, member),
                "cluster.TokenMade/1",
                new MembershipEvent.JoinTokenCreated(
                        TIMESTAMP, "ab12", TIMESTAMP.plusSeconds(3600)),
                "cluster.NodeAdded/1",
                new MembershipEvent.NodeAdded(
                        TIMESTAMP, ALPHA, "ab12", Optional.of(ALPHA), List.of(member), 2),
                "cluster.NodeRemoved/1",
                new MembershipEvent.NodeRemoved(TIMESTAMP, ALPHA, List.of(member), 2),
                "cluster.VotersChosen/1",
                new MembershipEvent.MaxVotersSet(TIMESTAMP, 5, List.of(member), 2),
                "cluster.ClusterRecovered/1",
                new MembershipEvent.ClusterRecovered(
                        TIMESTAMP, member, List.of(new ServerName("bravo"))),
                "cluster.NodeAddressChanged/1",
                new MembershipEvent.NodeAddressChanged(TIMESTAMP, ALPHA, "10.0.1.11"),
                "cluster.state.Roster/1",
                new MemberList(
                        7,
                        List.of(member),
                        2,
                        5,
                        List.of(new MemberList.Invitation("ab12", TIMESTAMP, Optional.of(ALPHA))),
                        List.of(ALPHA)));
    }

    private static Map<String, Object> accessSamples() {
        var permissions = new Permissions(Role.OPERATOR, List.of("web*"));
        var credential = new Accounts.Credential("desk", new SecretHash("ab12"), TIMESTAMP);
        return Map.of(
                "access.Asked/1",
                new AuditRecord(TIMESTAMP, "ada", "192.0.2.7", "login desk", "Stop"),
                "access.UserAdded/1",
                new AccessEvent.UserAdded(TIMESTAMP, "ada", permissions, credential),
                "access.PasswordSet/1",
                new AccessEvent.PasswordSet(TIMESTAMP, "ada", new SecretHash("c2FsdA==$aGFzaA==")),
                "access.LoggedIn/1",
                new AccessEvent.LoggedIn(TIMESTAMP, "ada", credential),
                "access.LoggedOut/1",
                new AccessEvent.LoggedOut(TIMESTAMP, "ada", new SecretHash("ab12")),
                "access.UserRemoved/1",
                new AccessEvent.UserRemoved(TIMESTAMP, "ada"),
                "access.TokenIssued/1",
                new AccessEvent.TokenIssued(TIMESTAMP, credential, permissions),
                "access.TokenRemoved/1",
                new AccessEvent.TokenRemoved(TIMESTAMP, "prometheus"),
                "access.state.Accounts/1",
                new Accounts(
                        7,
                        List.of(
                                new Accounts.User(
                                        "ada",
                                        permissions,
                                        Optional.of(new SecretHash("c2FsdA==$aGFzaA==")),
                                        Optional.of(credential),
                                        List.of(credential))),
                        List.of(new Accounts.Token(credential, permissions))));
    }

    private static Map<String, Object> sessionSamples() {
        var session = new TokenSession("ab12", TIMESTAMP);
        return Map.of(
                "access.SessionRevoked/1",
                new SessionRevoked(TIMESTAMP, session),
                "access.state.RevokedSessions/1",
                new RevokedSessions(List.of(session)));
    }

    private static Map<String, Object> imageSamples() {
        var image = new ClusterImage("debian-13", "5".repeat(64), false, 312_475_648, 3072);
        return Map.of(
                "cluster.ImageAdded/1",
                new ImageEvent.ImageAdded(TIMESTAMP, image),
                "cluster.ImageRemoved/1",
                new ImageEvent.ImageRemoved(TIMESTAMP, "debian-13"),
                "cluster.state.Images/1",
                new Images(3, List.of(image)));
    }

    private static Map<String, Object> backupSamples() {
        var vm = new VmName("web");
        var schedule = new BackupPlan.DailySchedule("/backup", 7, 3, 30, "Europe/Berlin");
        var successfulAttempt =
                new BackupPlan.BackupAttempt(
                        TIMESTAMP,
                        TIMESTAMP.plusSeconds(60),
                        Optional.of("/backup/web-20261101-120000"),
                        "");
        var failedAttempt =
                new BackupPlan.BackupAttempt(
                        TIMESTAMP, TIMESTAMP.plusSeconds(1), Optional.empty(), "No room");
        var snapshot = new SnapshotRecord("1", "id", "pre", TIMESTAMP, ALPHA, "", "");
        var lock = new BackupLocks.BackupLocked(TIMESTAMP, "1", "/backup/web-1", true);
        var samples = new HashMap<String, Object>();
        samples.put(
                "cluster.SnapshotStarted/1",
                new BackupPlanEvent.SnapshotStarted(TIMESTAMP, vm, snapshot));
        samples.put(
                "cluster.SnapshotSaved/1",
                new BackupPlanEvent.SnapshotSaved(
                        TIMESTAMP, vm, snapshot.asSaved(ALPHA, "/backup/web-1")));
        samples.put(
                "cluster.SnapshotFailed/1",
                new BackupPlanEvent.SnapshotFailed(TIMESTAMP, vm, snapshot.asFailed("full")));
        samples.put(
                "cluster.BackupRemoved/1",
                new BackupPlanEvent.BackupRemoved(TIMESTAMP, vm, "id", "pre", "/backup/web-1"));
        samples.put(
                "cluster.BackupDamageChanged/1",
                new BackupPlanEvent.BackupDamageChanged(
                        TIMESTAMP,
                        vm,
                        "id",
                        List.of(
                                new BackupDamage(
                                        ALPHA, 2, 1, "/backup/web-1", "root.qcow2 is missing"))));
        samples.put(
                "cluster.RestoreTested/1",
                new BackupPlanEvent.RestoreTested(
                        TIMESTAMP,
                        vm,
                        "id",
                        new RestoreTest(
                                TIMESTAMP,
                                "web-1",
                                true,
                                RestoreTest.Outcome.FAILED,
                                "no answer",
                                "manual")));
        samples.putAll(clusterFeatureSamples());
        samples.put("cluster.BackupLocked/1", lock);
        samples.put("cluster.BackupUnlocked/1", new BackupLocks.BackupUnlocked(TIMESTAMP, "1"));
        samples.put("cluster.state.BackupLocks/1", new BackupLocks(List.of(lock)));
        samples.putAll(
                Map.of(
                        "cluster.BackupsPlanned/1",
                        new BackupPlanEvent.BackupPlanChanged(TIMESTAMP, vm, Optional.of(schedule)),
                        "cluster.BackupStored/1",
                        new BackupPlanEvent.BackupStored(
                                TIMESTAMP,
                                vm,
                                new StoredBackup(
                                        new ServerName("alpha"),
                                        "/backup/web-20261101-120000",
                                        "/backup",
                                        "nfs4 nas:/backup",
                                        List.of("web-20261031-120000"))),
                        "cluster.BackupTried/1",
                        new BackupPlanEvent.BackupAttempted(TIMESTAMP, vm, successfulAttempt),
                        "cluster.state.BackupPlans/1",
                        new BackupPlans(
                                List.of(
                                        new BackupPlan(
                                                vm,
                                                schedule,
                                                TIMESTAMP,
                                                Optional.of(successfulAttempt),
                                                Optional.of(failedAttempt),
                                                2)))));
        return samples;
    }

    /** Returns samples for drills (failover tests). */
    private static Map<String, Object> drillSamples() {
        var schedule = Optional.of(new DrillPlan.Schedule(3, 30, "Europe/Berlin", false));
        return Map.of(
                "cluster.DrillsPlanned/1",
                new DrillPlanEvent.DrillsPlanned(TIMESTAMP, schedule),
                "cluster.DrillBegan/1",
                new DrillPlanEvent.DrillBegan(TIMESTAMP, ALPHA),
                "cluster.DrillEnded/1",
                new DrillPlanEvent.DrillEnded(
                        TIMESTAMP,
                        ALPHA,
                        DrillPlan.Verdict.DIFFERED_FROM_FORECAST,
                        "Not as was forecast: web"),
                "cluster.state.DrillPlan/1",
                new DrillPlan(
                        schedule,
                        TIMESTAMP,
                        List.of(
                                new DrillPlan.LastDrill(
                                        ALPHA,
                                        TIMESTAMP,
                                        DrillPlan.Verdict.REFUSED,
                                        "web stays down"))));
    }

    private static Map<String, Object> encryptionSamples() {
        var key =
                new EncryptionState.NodeKey(
                        ALPHA,
                        "10.0.0.11",
                        "mCMyGhqaUu3jQVqGyqnkYpmXyfyKXPsXIZmBOnWfYVY=",
                        true,
                        false,
                        Optional.of("Cx8kmBDKJYlQCdWnYqJX6uAQ3dZ0Qc2e0yNqzqf5kTg="));
        return Map.of(
                "cluster.KeyRenewalAsked/1",
                new EncryptionEvent.KeyRotationRequested(TIMESTAMP, ALPHA),
                "cluster.EncryptionChosen/1",
                new EncryptionEvent.EncryptionConfigured(TIMESTAMP, true),
                "cluster.NodeKeyTold/1",
                new EncryptionEvent.NodeKeyPublished(TIMESTAMP, key),
                "cluster.NodeKeyForgotten/1",
                new EncryptionEvent.NodeKeyForgotten(TIMESTAMP, ALPHA),
                "cluster.PortsClosed/1",
                new EncryptionEvent.PlaintextPortsClosed(TIMESTAMP),
                "cluster.state.Encryption/1",
                new EncryptionState(5, true, true, List.of(key), List.of(ALPHA)));
    }

    private static Map<String, Object> clusterSamples() {
        return Map.of(
                "cluster.ClusterDisarmed/1",
                new ClusterEvent.FailoverDisarmed(TIMESTAMP, 3, DISARM_PERIOD),
                "cluster.ClusterArmed/1",
                new ClusterEvent.FailoverArmed(TIMESTAMP, "its time is over"),
                "cluster.LeaseTermsSet/1",
                new ClusterEvent.LeaseTermsSet(TIMESTAMP, LEASE_TERMS),
                "cluster.state.Armed/2",
                new ClusterState.FailoverEnabled(3, Optional.of(LEASE_TERMS)),
                "cluster.state.Disarmed/2",
                new ClusterState.FailoverDisabled(3, DISARM_PERIOD, Optional.of(LEASE_TERMS)));
    }

    private static Map<String, Object> vmEventSamples() {
        return Map.ofEntries(
                Map.entry(
                        "vm.VmCreated/2",
                        new VmEvent.VmCreated(TIMESTAMP, FORMAT_1_SPEC, DesiredState.RUNNING)),
                Map.entry(
                        "vm.VmCreated/3",
                        new VmEvent.VmCreated(TIMESTAMP, FORMAT_2_SPEC, DesiredState.RUNNING)),
                Map.entry(
                        "vm.VmCreated/4",
                        new VmEvent.VmCreated(
                                TIMESTAMP, FULLY_POPULATED_VM.spec(), DesiredState.RUNNING)),
                Map.entry(
                        "vm.DesireChanged/1",
                        new VmEvent.DesiredStateChanged(TIMESTAMP, DesiredState.STOPPED, true)),
                Map.entry(
                        "vm.RevertRequested/1",
                        new VmEvent.RevertRequested(TIMESTAMP, FORMAT_1_SPEC, true)),
                Map.entry(
                        "vm.OutdatedCopyChosen/1",
                        new VmEvent.OutdatedCopyChosen(TIMESTAMP, BRAVO, new Epoch(2))),
                Map.entry("vm.VmReverted/1", new VmEvent.VmReverted(TIMESTAMP)),
                Map.entry("vm.DiskGrowthBegan/1", new VmEvent.DiskGrowthBegan(TIMESTAMP)),
                Map.entry(
                        "vm.DiskJobBegan/1",
                        new VmEvent.DiskJobBegan(
                                TIMESTAMP,
                                new DiskJob(DiskJob.Kind.BACKUP, PRIMARY_REPLICA_ID, TIMESTAMP))),
                Map.entry(
                        "vm.DiskJobEnded/1",
                        new VmEvent.DiskJobEnded(
                                TIMESTAMP,
                                new DiskJob(DiskJob.Kind.SNAPSHOT, PRIMARY_REPLICA_ID, TIMESTAMP))),
                Map.entry(
                        "vm.SharedDisksChecked/1",
                        new VmEvent.SharedDisksChecked(
                                TIMESTAMP,
                                new SharedDiskStatus(
                                        Optional.of("nolock"),
                                        List.of(ALPHA),
                                        Duration.ofSeconds(90)))),
                Map.entry("vm.DiskGrowthEnded/1", new VmEvent.DiskGrowthEnded(TIMESTAMP)),
                Map.entry(
                        "vm.MoveAsked/1",
                        new VmEvent.MigrationRequested(TIMESTAMP, Optional.of(ALPHA))),
                Map.entry(
                        "vm.PlacementTried/1",
                        new VmEvent.PlacementTried(TIMESTAMP, ALPHA, PLACEMENT_REFUSALS)),
                Map.entry(
                        "vm.NoServerFound/1",
                        new VmEvent.NoServerFound(TIMESTAMP, PLACEMENT_REFUSALS)),
                Map.entry(
                        "vm.RightGranted/1",
                        new VmEvent.StartGranted(TIMESTAMP, PRIMARY_REPLICA_ID)),
                Map.entry(
                        "vm.VmStarted/1",
                        new VmEvent.VmStarted(TIMESTAMP, PRIMARY_REPLICA_ID, "pid 4711")),
                Map.entry(
                        "vm.StopBegan/1",
                        new VmEvent.StopBegan(
                                TIMESTAMP, PRIMARY_REPLICA_ID, true, false, "as desired")),
                Map.entry(
                        "vm.ReplicaEnded/1",
                        new VmEvent.ReplicaEnded(TIMESTAMP, PRIMARY_REPLICA_ID, "signal 9", true)),
                Map.entry(
                        "vm.StartFailed/1",
                        new VmEvent.StartFailed(TIMESTAMP, PRIMARY_REPLICA_ID, "no image", true)),
                Map.entry(
                        "vm.GuestSwitchedOff/1",
                        new VmEvent.GuestPoweredOff(TIMESTAMP, PRIMARY_REPLICA_ID)),
                Map.entry(
                        "vm.TroubleBegan/1",
                        new VmEvent.ProblemBegan(
                                TIMESTAMP,
                                PRIMARY_REPLICA_ID,
                                "its disk 'data' has no room",
                                Optional.empty())),
                Map.entry(
                        "vm.TroubleEnded/1",
                        new VmEvent.ProblemEnded(TIMESTAMP, PRIMARY_REPLICA_ID)),
                Map.entry(
                        "vm.BackOffBegan/1",
                        new VmEvent.BackOffBegan(
                                TIMESTAMP, PRIMARY_REPLICA_ID, Duration.ofSeconds(2))),
                Map.entry("vm.VmSettled/1", new VmEvent.VmStabilized(TIMESTAMP, new Epoch(7))),
                Map.entry(
                        "vm.FailoverBegan/1",
                        new VmEvent.FailoverBegan(
                                TIMESTAMP, 2, "alpha is lost", PRIMARY_REPLICA_ID, true)),
                Map.entry(
                        "vm.FailoverAdvanced/1",
                        new VmEvent.FailoverAdvanced(TIMESTAMP, FAILOVER.steps())),
                Map.entry(
                        "vm.LossProved/1",
                        new VmEvent.LossProved(TIMESTAMP, PRIMARY_REPLICA_ID, FENCING_PROOF)),
                Map.entry("vm.FailoverEnded/1", new VmEvent.FailoverEnded(TIMESTAMP, FAILOVER)),
                Map.entry("vm.VmStopped/1", new VmEvent.VmStopped(TIMESTAMP)),
                Map.entry("vm.SpecChanged/1", new VmEvent.SpecChanged(TIMESTAMP, FORMAT_2_SPEC)),
                Map.entry(
                        "vm.SpecChanged/2",
                        new VmEvent.SpecChanged(TIMESTAMP, FULLY_POPULATED_VM.spec())),
                Map.entry(
                        "vm.DisksInherited/1",
                        new VmEvent.DisksInherited(TIMESTAMP, ORPHANED_DISKS, Optional.of(WEB))),
                Map.entry(
                        "vm.DisksInherited/2",
                        new VmEvent.DisksInherited(TIMESTAMP, ORPHANED_DISKS, Optional.of(WEB))),
                Map.entry("vm.VmDeleted/1", new VmEvent.VmDeleted(TIMESTAMP, new Epoch(7))));
    }

    private static Map<String, Object> copyHealthSamples() {
        var comparison =
                new CopyComparison(
                        new DiskPosition("data", 1L << 40),
                        Optional.of(new DiskPosition("logs", 4096)),
                        List.of(new DiskRange("data", 1L << 41, 512)),
                        512,
                        Optional.of(BRAVO),
                        false);
        return Map.of(
                "vm.CopyChecked/1",
                new VmEvent.CopyChecked(
                        TIMESTAMP,
                        PRIMARY_REPLICA_ID,
                        17,
                        new CopyCheck(5, CopyVerdict.DAMAGED, "disk 'data' is missing")),
                "vm.CopyKept/1",
                new VmEvent.CopyKept(TIMESTAMP, BRAVO),
                "vm.CopiesClosed/1",
                new VmEvent.CopiesClosed(TIMESTAMP),
                "vm.ComparisonCanceled/1",
                new VmEvent.ComparisonCanceled(TIMESTAMP),
                "vm.GuestCheckChanged/1",
                new VmEvent.GuestCheckChanged(TIMESTAMP, true),
                "vm.DataConfirmed/1",
                new VmEvent.DataConfirmed(TIMESTAMP),
                "vm.CopiesCompared/1",
                new VmEvent.CopiesCompared(TIMESTAMP, ALPHA, BRAVO, comparison),
                "vm.CopyIncidentRecorded/1",
                new VmEvent.CopyIncidentRecorded(TIMESTAMP, 17, BRAVO, "The copy was set aside."));
    }

    private static Map<String, Object> replicationEventSamples() {
        return Map.ofEntries(
                Map.entry(
                        "vm.LevelChanged/1",
                        new VmEvent.LevelChanged(TIMESTAMP, ProtectionLevel.SYSTEM)),
                Map.entry(
                        "vm.PairingTried/2",
                        new VmEvent.PairingTried(
                                TIMESTAMP,
                                BRAVO,
                                PLACEMENT_REFUSALS,
                                Optional.of(SyncStage.MIRROR))),
                Map.entry(
                        "vm.NoPartnerFound/1",
                        new VmEvent.NoPeerFound(TIMESTAMP, PLACEMENT_REFUSALS)),
                Map.entry(
                        "vm.PairGranted/1",
                        new VmEvent.PairGranted(
                                TIMESTAMP, PRIMARY_REPLICA_ID, SECONDARY_REPLICA_ID)),
                Map.entry(
                        "vm.RaiseProgressed/1",
                        new VmEvent.SyncProgressed(
                                TIMESTAMP, SECONDARY_REPLICA_ID, SyncStage.DISKS, 30)),
                Map.entry(
                        "vm.LockstepReached/1",
                        new VmEvent.LockstepReached(
                                TIMESTAMP, PRIMARY_REPLICA_ID, SECONDARY_REPLICA_ID)),
                Map.entry(
                        "vm.PairEnded/1",
                        new VmEvent.PairAborted(
                                TIMESTAMP,
                                PRIMARY_REPLICA_ID,
                                SECONDARY_REPLICA_ID,
                                RefusalReason.other("its QEMU ended"),
                                true)),
                Map.entry(
                        "vm.SoloGranted/1",
                        new VmEvent.SoloGranted(
                                TIMESTAMP,
                                SECONDARY_REPLICA_ID,
                                PRIMARY_REPLICA_ID,
                                "alpha is lost")),
                Map.entry(
                        "vm.SoloReached/1",
                        new VmEvent.SoloReached(TIMESTAMP, SECONDARY_REPLICA_ID)),
                Map.entry(
                        "vm.PairLost/1",
                        new VmEvent.PairLost(
                                TIMESTAMP,
                                PRIMARY_REPLICA_ID,
                                SECONDARY_REPLICA_ID,
                                "both are lost")),
                Map.entry(
                        "vm.MirrorReached/1",
                        new VmEvent.MirrorReached(
                                TIMESTAMP, PRIMARY_REPLICA_ID, SECONDARY_REPLICA_ID)),
                Map.entry(
                        "vm.MirrorEnded/1",
                        new VmEvent.MirrorEnded(
                                TIMESTAMP, PRIMARY_REPLICA_ID, SECONDARY_REPLICA_ID, "signal 9")),
                Map.entry(
                        "vm.OwnDiskLeft/1",
                        new VmEvent.LocalDisksOutdated(
                                TIMESTAMP,
                                PRIMARY_REPLICA_ID,
                                SECONDARY_REPLICA_ID,
                                "disk root failed: EIO")),
                Map.entry(
                        "vm.LoserEnded/1",
                        new VmEvent.LoserEnded(TIMESTAMP, PRIMARY_REPLICA_ID, "killed")));
    }

    private static Map<String, Object> vmStateSamples() {
        var samples = new HashMap<String, Object>();
        samples.put("vm.state.Absent/1", new VmState.Absent(new Epoch(7)));
        var absent = new VmState.Absent(new Epoch(7), List.of(ORPHANED_DISKS));
        samples.put("vm.state.Absent/2", absent);
        samples.put("vm.state.Absent/3", absent);
        samples.putAll(vmStatesOf(FORMAT_1_VM, 4));
        samples.putAll(vmStatesOf(FORMAT_2_VM, 5));
        samples.putAll(vmStatesOf(FULLY_POPULATED_VM, 6));
        return samples;
    }

    /**
     * Returns a sample of each VM state, keyed by manifest.
     *
     * @param pairStateVersion the manifest version of {@code Syncing}, {@code Lockstep} and {@code
     *     GoingSolo}. These states were added later, so their version is one lower than that of the
     *     other states.
     */
    private static Map<String, Object> vmStatesOf(Vm vm, int pairStateVersion) {
        int version = pairStateVersion + 1;
        return Map.ofEntries(
                Map.entry("vm.state.Stopped/" + version, new VmState.Stopped(vm)),
                Map.entry(
                        "vm.state.Waiting/" + version, new VmState.Waiting(vm, PLACEMENT_REFUSALS)),
                Map.entry(
                        "vm.state.Placing/" + version,
                        new VmState.Placing(vm, BRAVO, PLACEMENT_REFUSALS)),
                Map.entry(
                        "vm.state.Starting/" + version,
                        new VmState.Starting(vm, PRIMARY_REPLICA_ID)),
                Map.entry(
                        "vm.state.Running/" + version, new VmState.Running(vm, PRIMARY_REPLICA_ID)),
                Map.entry(
                        "vm.state.Stopping/" + version,
                        new VmState.Stopping(vm, PRIMARY_REPLICA_ID, true, false)),
                Map.entry(
                        "vm.state.FailingOver/" + version,
                        new VmState.FailingOver(vm, PRIMARY_REPLICA_ID)),
                Map.entry(
                        "vm.state.BackingOff/" + version,
                        new VmState.BackingOff(vm, PRIMARY_REPLICA_ID, Duration.ofSeconds(2))),
                Map.entry(
                        "vm.state.Pairing/" + version,
                        new VmState.Pairing(
                                vm,
                                PRIMARY_REPLICA_ID,
                                BRAVO,
                                PLACEMENT_REFUSALS,
                                SyncStage.MIRROR)),
                Map.entry(
                        "vm.state.Raising/" + pairStateVersion,
                        new VmState.Syncing(
                                vm,
                                PRIMARY_REPLICA_ID,
                                SECONDARY_REPLICA_ID,
                                SyncStage.MEMORY,
                                40)),
                Map.entry(
                        "vm.state.Lockstep/" + pairStateVersion,
                        new VmState.Lockstep(vm, PRIMARY_REPLICA_ID, SECONDARY_REPLICA_ID)),
                Map.entry(
                        "vm.state.GoingSolo/" + pairStateVersion,
                        new VmState.GoingSolo(vm, SECONDARY_REPLICA_ID, PRIMARY_REPLICA_ID)));
    }

    private static Map<String, Object> clusterFeatureSamples() {
        var samples = new HashMap<String, Object>();
        var link =
                new ClusterLinks.Link(
                        "10.1.0.0/24",
                        true,
                        List.of(new ClusterLinks.NodeAddress(ALPHA, "10.1.0.1")));
        samples.put("cluster.state.Links/1", new ClusterLinks(List.of(link)));
        samples.put("cluster.LinkSaved/1", new ClusterLinks.LinkSaved(TIMESTAMP, link));
        samples.put(
                "cluster.LinkRemoved/1", new ClusterLinks.LinkRemoved(TIMESTAMP, link.subnet()));
        var within = Duration.ofMinutes(5);
        var vms = List.of(new VmName("web"));
        var phase = ClusterShutdown.Phase.POWERING_OFF;
        var node = new ClusterShutdown.Participant(ALPHA, "boot", true);
        samples.put(
                "cluster.state.Shutdown/1",
                new ClusterShutdown(phase, TIMESTAMP, within, vms, List.of(node)));
        samples.put(
                "cluster.ShutdownBegan/1", new ClusterShutdown.ShutdownBegan(TIMESTAMP, within));
        samples.put(
                "cluster.ShutdownVmsRecorded/1",
                new ClusterShutdown.ShutdownVmsRecorded(TIMESTAMP, vms));
        samples.put(
                "cluster.ShutdownNodeReported/1",
                new ClusterShutdown.ShutdownNodeReported(TIMESTAMP, node));
        samples.put(
                "cluster.ShutdownAdvanced/1",
                new ClusterShutdown.ShutdownAdvanced(TIMESTAMP, phase));
        samples.put(
                "cluster.ShutdownShortened/1",
                new ClusterShutdown.ShutdownShortened(TIMESTAMP, within));
        var task =
                new TaskRecord(
                        7,
                        ALPHA,
                        Optional.of("ada"),
                        "backUpVm",
                        "Back up web",
                        Optional.of(new VmName("web")),
                        TIMESTAMP,
                        TaskState.RUNNING,
                        40,
                        "slow");
        samples.put("cluster.state.Tasks/1", new ClusterTasks(List.of(task), List.of(7L)));
        samples.put("cluster.TaskReported/1", new ClusterTasks.TaskReported(TIMESTAMP, task));
        samples.put(
                "cluster.TaskCancelRequested/1",
                new ClusterTasks.TaskCancelRequested(TIMESTAMP, 7));
        samples.put("vm.PendingChangeHeld/1", new VmEvent.PendingChangeHeld(TIMESTAMP));
        var code = new SecretHash("0a1b");
        var factor = new SecondFactors.Factor("ada", new Secret("GEZDGNBV"), 59, List.of(code));
        samples.put(
                "access.RoleChanged/1",
                new AccessEvent.RoleChanged(TIMESTAMP, "ada", Permissions.ALL));
        samples.put("access.state.SecondFactors/1", new SecondFactors(true, List.of(factor)));
        samples.put("access.TotpEnabled/1", new SecondFactors.TotpEnabled(TIMESTAMP, factor));
        samples.put("access.TotpDisabled/1", new SecondFactors.TotpDisabled(TIMESTAMP, "ada"));
        samples.put("access.CodeUsed/1", new SecondFactors.CodeUsed(TIMESTAMP, "ada", 60));
        samples.put(
                "access.RecoveryCodeUsed/1",
                new SecondFactors.RecoveryCodeUsed(TIMESTAMP, "ada", code));
        samples.put(
                "access.TotpRequirementSet/1",
                new SecondFactors.TotpRequirementSet(TIMESTAMP, true));
        var directory =
                new Directory(
                        "example.test",
                        List.of("ldaps://dc1"),
                        Optional.of("PEM"),
                        "dc=example",
                        "cn=belay",
                        new Secret("s"),
                        "uid",
                        List.of(new LoginProvider.GroupRole("cn=admins", Permissions.ALL)));
        samples.put(
                "access.state.LoginProviders/1",
                new LoginProviders(
                        List.of(
                                directory,
                                new OidcProvider(
                                        "sso",
                                        "https://sso",
                                        Optional.empty(),
                                        "belay",
                                        Optional.of(new Secret("s")),
                                        List.of("groups"),
                                        "groups",
                                        directory.groups()))));
        samples.put("access.ProviderSet/1", new LoginProviders.ProviderSet(TIMESTAMP, directory));
        samples.put(
                "access.ProviderRemoved/1",
                new LoginProviders.ProviderRemoved(TIMESTAMP, "example.test"));
        samples.put(
                "access.ExternalUserVerified/1",
                new AccessEvent.ExternalUserVerified(
                        TIMESTAMP, "ada@example.test", Permissions.ALL));
        var webhook =
                new AlertReceivers.WebhookReceiver("chat", new Secret("https://chat/1"), "auto");
        var mail =
                new AlertReceivers.MailReceiver(
                        "ops",
                        "ops@example.org",
                        "mail",
                        587,
                        "starttls",
                        "belay",
                        new Secret("s"),
                        "");
        samples.put("cluster.state.AlertReceivers/1", new AlertReceivers(List.of(webhook, mail)));
        samples.put("cluster.ReceiverSet/1", new AlertReceivers.ReceiverSet(TIMESTAMP, webhook));
        samples.put(
                "cluster.ReceiverRemoved/1", new AlertReceivers.ReceiverRemoved(TIMESTAMP, "chat"));
        samples.put(
                "cluster.ActivityForwarded/1",
                new AlertReceivers.ActivityForwarded(
                        TIMESTAMP, "logs", new ForwardedActivity(9, List.of(7L))));
        var plainSpec = VmSpec.of(new VmName("shop"), 256);
        samples.put(
                "vm.ChangeDeferred/1",
                new VmEvent.ChangeDeferred(TIMESTAMP, Optional.of(plainSpec)));
        samples.put("vm.HotplugRequested/1", new VmEvent.HotplugRequested(TIMESTAMP));
        samples.put("vm.HotplugBegan/1", new VmEvent.HotplugBegan(TIMESTAMP));
        samples.put("vm.HotplugEnded/1", new VmEvent.HotplugEnded(TIMESTAMP, "no space"));
        samples.put(
                "vm.VmRenamed/1", new VmEvent.VmRenamed(TIMESTAMP, plainSpec, Optional.empty()));
        samples.put(
                "vm.NicsReconnected/1",
                new VmEvent.NicsReconnected(
                        TIMESTAMP,
                        List.of(new NicSpec("br1", "52:54:00:00:00:01", Optional.empty()))));
        samples.put(
                "vm.RenameCompleted/1",
                new VmEvent.RenameCompleted(
                        TIMESTAMP,
                        new VmName("web"),
                        Optional.of(
                                new OrphanedDisks(
                                        List.of(),
                                        Set.of(),
                                        List.of(
                                                new DiskHistory.EpochRange(
                                                        new Epoch(4), new Epoch(6))),
                                        false,
                                        List.of(
                                                new FormerName(
                                                        new VmName("www"),
                                                        new DiskHistory.EpochRange(
                                                                Epoch.NONE, new Epoch(1)),
                                                        4)))),
                        new Handover(
                                List.of(),
                                2,
                                List.of(),
                                CopyHealth.UNKNOWN,
                                true,
                                false,
                                Optional.empty())));
        samples.put(
                "cluster.BackupGapsAcknowledged/1",
                new BackupJobs.BackupGapsAcknowledged(
                        TIMESTAMP, "all", List.of(new VmName("web"))));
        var site =
                new Sites.Site(
                        "berlin",
                        new Sites.Settings(
                                List.of(new Sites.Mapping("br0", "br1")),
                                List.of(new Sites.Mapping("/a", "/b")),
                                100,
                                List.of("here:7362")),
                        Optional.of(
                                new Sites.Peer(
                                        List.of("there:7362"), "fingerprint", new Secret("token"))),
                        Optional.of(new Sites.Invitation(new Secret("invitation"), TIMESTAMP)));
        samples.put(
                "cluster.state.Sites/1",
                new Sites(Optional.of(new Secret("key")), List.of(site), 3));
        samples.put(
                "cluster.SiteCertificateSet/1",
                new Sites.SiteCertificateSet(TIMESTAMP, new Secret("key")));
        samples.put("cluster.SiteSet/1", new Sites.SiteSet(TIMESTAMP, site));
        samples.put("cluster.SiteRemoved/1", new Sites.SiteRemoved(TIMESTAMP, "berlin"));
        samples.put("cluster.SiteBarrierPassed/1", new Sites.SiteBarrierPassed(TIMESTAMP));
        samples.put(
                "vm.ReplicationChanged/1",
                new VmEvent.ReplicationChanged(
                        TIMESTAMP,
                        new Replication(
                                "id",
                                "berlin",
                                300,
                                2,
                                Replication.Role.STANDBY,
                                List.of(new Replication.Trusted(ALPHA, new Incarnation(3))),
                                false,
                                Optional.of(BRAVO),
                                new Replication.Takeover(7, true, true, "canceled"),
                                Optional.of(TIMESTAMP),
                                Optional.of(new Replication.Lag(TIMESTAMP, "link down")),
                                11)));
        samples.put("cluster.BackupsPaused/1", new BackupJobs.BackupsPaused(TIMESTAMP));
        samples.put("cluster.BackupsResumed/1", new BackupJobs.BackupsResumed(TIMESTAMP));
        samples.put(
                "checkpoint.SavedJobMembers/1",
                new SavedModel.SavedJobMembers("all", List.of("a"), List.of("b")));
        samples.put("cluster.state.CapacityPolicy/1", new CapacityPolicy(true));
        samples.put(
                "cluster.CapacityPolicySet/1",
                new CapacityPolicy.CapacityPolicySet(TIMESTAMP, true));
        samples.putAll(backupJobSamples());
        return samples;
    }

    private static Map<String, Object> backupJobSamples() {
        var target =
                new NamedTarget(
                        "nas",
                        "/backup",
                        Optional.of(new OffsiteRepository("s3:host/bucket", "/etc/belay/offsite")));
        var job =
                new ScheduledJob(
                        "all",
                        "nas",
                        Optional.of("prod"),
                        6,
                        90,
                        4,
                        new CalendarRetention(7, 5, 12, "Europe/Berlin"));
        var attempt =
                new BackupPlan.BackupAttempt(
                        TIMESTAMP, TIMESTAMP, Optional.of("/backup/web-1"), "On alpha");
        return Map.of(
                "cluster.state.BackupJobs/1",
                new BackupJobs(List.of(target), List.of(job)),
                "cluster.BackupTargetSet/1",
                new BackupJobs.BackupTargetSet(TIMESTAMP, target),
                "cluster.BackupTargetRemoved/1",
                new BackupJobs.BackupTargetRemoved(TIMESTAMP, "nas"),
                "cluster.BackupJobScheduled/1",
                new BackupJobs.BackupJobScheduled(TIMESTAMP, job),
                "cluster.BackupJobRemoved/1",
                new BackupJobs.BackupJobRemoved(TIMESTAMP, "all"),
                "cluster.BackupJobAttempted/1",
                new BackupJobs.BackupJobAttempted(
                        TIMESTAMP,
                        new BackupJobs.JobAttempt(
                                "all", 2, new VmName("web"), true, attempt, false)));
    }

    private static Map<String, Object> conversionSamples() {
        return Map.of(
                "vm.ConversionBegan/1",
                new VmEvent.ConversionBegan(
                        TIMESTAMP,
                        PRIMARY_REPLICA_ID,
                        SECONDARY_REPLICA_ID,
                        new Epoch(12),
                        SyncStage.MEMORY,
                        MirrorStep.CONVERT),
                "vm.ConversionEnded/1",
                new VmEvent.ConversionEnded(
                        TIMESTAMP, PRIMARY_REPLICA_ID, SECONDARY_REPLICA_ID, true),
                "vm.RebootRequested/1",
                new VmEvent.RebootRequested(TIMESTAMP),
                "vm.LockstepAbandoned/1",
                new VmEvent.LockstepAbandoned(
                        TIMESTAMP,
                        PRIMARY_REPLICA_ID,
                        SECONDARY_REPLICA_ID,
                        "the disk has failed"));
    }
}
