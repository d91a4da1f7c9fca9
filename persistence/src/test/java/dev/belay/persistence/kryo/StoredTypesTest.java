package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.CopyStage;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Evidence;
import dev.belay.decision.Failover;
import dev.belay.decision.Past;
import dev.belay.decision.Proof;
import dev.belay.decision.Qemu;
import dev.belay.decision.Remains;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Allowance;
import dev.belay.decision.access.Asked;
import dev.belay.decision.access.RevokedSessions;
import dev.belay.decision.access.RevokedSessions.SessionRevoked;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.Secret;
import dev.belay.decision.access.TokenSession;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.Disarming;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.image.Images;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.server.Losses;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ClusterImage;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.KernelBoot;
import dev.belay.model.LeaseTerms;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.OnPowerOff;
import dev.belay.model.Placement;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.Shutdown;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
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

/** What every released version stored can be read by this one. */
class StoredTypesTest {
    private static final List<KryoTypes> TYPES =
            List.of(new ModelTypes(), new DecisionTypes(), new MessageTypes());
    private static final Path GOLDEN = Path.of("src/test/resources/golden/belay");
    private static final Instant AT = Instant.parse("2026-11-23T22:21:20.123456Z");
    private static final VmName WEB = new VmName("web");
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final RunRight RIGHT =
            new RunRight(WEB, new Epoch(7), ALPHA, new Incarnation(3));
    private static final VmSpec SPEC =
            VmSpec.of(WEB, 2048)
                    .withCpus(2)
                    .withBoot(Optional.of(new KernelBoot("/boot/vmlinuz", "/boot/initrd", "quiet")))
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

    private static final VmSpec ENDING =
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
                    .withLevel(Level.COMPONENT)
                    .withShutdown(new Shutdown(OnPowerOff.RESTART, 1800));

    private static final List<Evidence> EVIDENCE =
            List.of(new Evidence(AT, "witness", "no heartbeats from alpha"));
    private static final Proof PROOF = new Proof(Proof.Kind.LEASE, "its lease was waited out", AT);
    private static final Failover REPORT =
            new Failover(
                    2,
                    "server alpha is lost",
                    ALPHA,
                    Optional.of(BRAVO),
                    AT,
                    Optional.of(AT.plusMillis(4100)),
                    List.of(new Failover.Step(AT, "bravo", "QEMU started", 120)));
    private static final List<Refusal> REFUSALS = List.of(new Refusal(BRAVO, "it is full", true));
    private static final RunRight SECONDARY =
            new RunRight(WEB, new Epoch(8), BRAVO, new Incarnation(5));
    private static final Vm VM =
            new Vm(
                    new Vm.Wish(SPEC, Desired.RUNNING, false, Optional.empty()),
                    new Epoch(8),
                    new Vm.Tries(1, 2, Optional.of(REPORT), List.of(REPORT)),
                    new Vm.Copies(Set.of(BRAVO, ALPHA), new Past(new Epoch(3), false)),
                    new Vm.Second(
                            new Vm.Pursuit(2, REFUSALS), Optional.of(SECONDARY), List.of(RIGHT)),
                    Optional.empty());

    private static final Remains REMAINS =
            new Remains(
                    List.of(new DiskSpec("logs", DiskKind.MIRRORED, Optional.empty(), "raw", 2048)),
                    Set.of(BRAVO, ALPHA),
                    List.of(new Past.Span(new Epoch(2), new Epoch(3))),
                    true);

    /** With all that format 1 did not have. */
    private static final Vm TROUBLED =
            new Vm(
                    new Vm.Wish(ENDING, Desired.RUNNING, false, Optional.empty()),
                    new Epoch(8),
                    new Vm.Tries(1, 2, Optional.of(REPORT), List.of(REPORT)),
                    new Vm.Copies(
                            Set.of(BRAVO, ALPHA),
                            new Past(
                                    new Epoch(3),
                                    false,
                                    List.of(new Past.Span(Epoch.NONE, new Epoch(2))),
                                    List.of("data"),
                                    List.of(REMAINS),
                                    Optional.of(
                                            new Past.Legacy(new VmName("shop"), REMAINS.of())))),
                    new Vm.Second(
                            new Vm.Pursuit(2, REFUSALS), Optional.of(SECONDARY), List.of(RIGHT)),
                    Optional.of(new Vm.Trouble(AT, "its guest resets itself")));

    /** With something in every component, and no two alike. */
    private static final Vm FULL =
            TROUBLED.withWish(
                    TROUBLED.wish()
                            .withSpec(
                                    ENDING.withBoot(SPEC.boot())
                                            .withNics(SPEC.nics())
                                            .withPlacement(
                                                    new Placement(
                                                            List.of(ALPHA, BRAVO),
                                                            List.of(BRAVO),
                                                            List.of(ALPHA)))
                                            .withLatencyBudgetMillis(Optional.of(40))));

    private static final LeaseTerms TERMS =
            new LeaseTerms(Duration.ofSeconds(3), Duration.ofMillis(500), Duration.ofMillis(250));
    private static final ServerState.Server SERVER =
            new ServerState.Server(ALPHA, new Incarnation(3), "4f1c", 65536, Optional.of(TERMS));

    private static final Qemu QEMU =
            new Qemu(
                    "11.1.3",
                    "pc-i440fx-11.1",
                    "kvm",
                    "host (AMD EPYC 9354)",
                    Optional.of("it was never tried"));

    private static final Optional<ServerState.Maintenance> MAINTENANCE =
            Optional.of(new ServerState.Maintenance(AT, true));

    private static final List<Component> COMPONENTS =
            List.of(
                    new Component(
                            Component.Kind.UPLINK,
                            "br0",
                            Component.Health.FAILED,
                            "eth0 has no carrier"),
                    new Component(Component.Kind.MEMORY, "mc0", Component.Health.HEALTHY, ""));

    private static final Map<VmName, String> LACKS =
            Map.of(WEB, "This server has no bridge 'br7'.");

    private static final Losses LOSSES = new Losses(4, List.of(2L, 3L, 4L), true);
    private static final Disarming DISARMING =
            new Disarming(AT, Duration.ofMinutes(30), "ada", "new switch");

    @Test
    void everyStoredTypeReadsBackWhatEarlierVersionsWrote() {
        GoldenFiles.check(TYPES, GOLDEN, samples());
    }

    /** So nodes of that release read what this one stores, and a cluster can go back to it. */
    @Test
    void whatHoldsAVmIsWrittenAsTheSecondReleaseDid() throws IOException {
        var codec = KryoCodec.of(TYPES);
        var written = new ArrayList<String>();
        for (var sample : samples().entrySet()) {
            var manifest = sample.getKey();
            if (codec.isUpcast(manifest) && codec.manifest(sample.getValue()).equals(manifest)) {
                var file = GOLDEN.resolve(manifest.replace('/', '-') + ".bin");
                assertThat(codec.toBytes(sample.getValue()))
                        .as(manifest)
                        .isEqualTo(Files.readAllBytes(file));
                written.add(manifest);
            }
        }
        assertThat(written).hasSize(16).contains("vm.VmCreated/3", "vm.state.Running/6");
    }

    private static Map<String, Object> samples() {
        var samples = new HashMap<String, Object>();
        samples.putAll(serverEventSamples());
        samples.putAll(serverStateSamples());
        samples.putAll(clusterSamples());
        samples.putAll(rosterSamples());
        samples.putAll(accessSamples());
        samples.putAll(sessionSamples());
        samples.putAll(encryptionSamples());
        samples.putAll(imageSamples());
        samples.putAll(drillSamples());
        samples.putAll(backupSamples());
        samples.putAll(vmEventSamples());
        samples.putAll(pairEventSamples());
        samples.putAll(vmStateSamples());
        return samples;
    }

    /** They are stored by name, and not each is in a sample. */
    @Test
    void everyConstantKeepsItsName() throws IOException {
        var constants =
                TypeTable.of(TYPES).classes().entrySet().stream()
                        .filter(part -> part.getValue().isEnum())
                        .flatMap(part ->
                                Arrays.stream(part.getValue().getEnumConstants())
                                        .map(constant ->
                                                part.getKey() + " " + ((Enum<?>) constant).name()));
        assertThat(constants)
                .as("add new ones to the file, but take none away")
                .containsExactlyInAnyOrderElementsOf(
                        Files.readAllLines(Path.of("src/test/resources/golden/constants.txt")));
    }

    private static Map<String, Object> serverEventSamples() {
        return Map.ofEntries(
                Map.entry("server.ServerAdmitted/2", new ServerEvent.ServerAdmitted(AT, SERVER)),
                Map.entry("server.TermsTold/1", new ServerEvent.TermsTold(AT, TERMS)),
                Map.entry("server.MemoryChanged/1", new ServerEvent.MemoryChanged(AT, 4096)),
                Map.entry(
                        "server.MemoryReserved/1",
                        new ServerEvent.MemoryReserved(AT, WEB, new Epoch(7), 2048)),
                Map.entry("server.MemoryReleased/1", new ServerEvent.MemoryReleased(AT, WEB)),
                Map.entry(
                        "server.ServerFenced/1",
                        new ServerEvent.ServerFenced(AT, ALPHA, new Incarnation(3), EVIDENCE)),
                Map.entry(
                        "server.ServerDoubted/1",
                        new ServerEvent.ServerDoubted(AT, ALPHA, new Incarnation(3), 9, EVIDENCE)),
                Map.entry(
                        "server.DoubtEnded/1",
                        new ServerEvent.DoubtEnded(
                                AT, ALPHA, new Incarnation(3), "it was heard again")),
                Map.entry(
                        "server.FenceAgentFailed/1",
                        new ServerEvent.FenceAgentFailed(AT, "timed out")),
                Map.entry(
                        "server.FencingProved/1",
                        new ServerEvent.FencingProved(AT, new Incarnation(3), PROOF)),
                Map.entry("server.QemuTold/1", new ServerEvent.QemuTold(AT, QEMU)),
                Map.entry(
                        "server.ComponentsChanged/1",
                        new ServerEvent.ComponentsChanged(AT, COMPONENTS)),
                Map.entry("server.LacksChanged/1", new ServerEvent.LacksChanged(AT, LACKS)),
                Map.entry("server.MaintenanceBegan/1", new ServerEvent.MaintenanceBegan(AT, true)),
                Map.entry(
                        "server.ProofVoided/1",
                        new ServerEvent.ProofVoided(AT, new Incarnation(3), "it spoke")),
                Map.entry("server.MaintenanceEnded/1", new ServerEvent.MaintenanceEnded(AT)),
                Map.entry("server.LossCounted/1", new ServerEvent.LossCounted(AT, 4)),
                Map.entry("server.LossForgotten/1", new ServerEvent.LossForgotten(AT, 4)),
                Map.entry("server.QuarantineBegan/1", new ServerEvent.QuarantineBegan(AT, 3)),
                Map.entry(
                        "server.QuarantineEnded/1",
                        new ServerEvent.QuarantineEnded(AT, "an operator said so")),
                Map.entry("server.FreezeBegan/1", new ServerEvent.FreezeBegan(AT, 2, 3)),
                Map.entry("server.FreezeEnded/1", new ServerEvent.FreezeEnded(AT)));
    }

    private static Map<String, Object> serverStateSamples() {
        return Map.of(
                "server.state.Doubted/1",
                new ServerState.Doubted(live(Optional.empty(), List.of(), Map.of()), 9, EVIDENCE),
                "server.state.Doubted/2",
                new ServerState.Doubted(live(Optional.empty(), COMPONENTS, Map.of()), 9, EVIDENCE),
                "server.state.Doubted/3",
                new ServerState.Doubted(live(Optional.empty(), COMPONENTS, LACKS), 9, EVIDENCE),
                "server.state.Unknown/1",
                new ServerState.Unknown(),
                "server.state.Live/3",
                live(Optional.of(new ServerState.Freeze(2, 3)), List.of(), Map.of()),
                "server.state.Live/4",
                live(Optional.of(new ServerState.Freeze(2, 3)), COMPONENTS, Map.of()),
                "server.state.Live/5",
                live(Optional.of(new ServerState.Freeze(2, 3)), COMPONENTS, LACKS),
                "server.state.Fencing/3",
                new ServerState.Fencing(
                        SERVER,
                        List.of(WEB),
                        EVIDENCE,
                        Optional.of("timed out"),
                        LOSSES,
                        MAINTENANCE),
                "server.state.Fenced/3",
                new ServerState.Fenced(SERVER, PROOF, LOSSES, MAINTENANCE));
    }

    private static ServerState.Live live(
            Optional<ServerState.Freeze> freeze,
            List<Component> components,
            Map<VmName, String> lacks) {
        return new ServerState.Live(
                SERVER,
                Map.of(WEB, new ServerState.Reservation(new Epoch(7), 2048)),
                LOSSES,
                freeze,
                MAINTENANCE,
                Optional.of(QEMU),
                components,
                lacks);
    }

    private static Map<String, Object> rosterSamples() {
        var seat = new MemberList.Member(ALPHA, true, "10.0.0.11", "alpha.2");
        return Map.of(
                "cluster.ClusterFounded/1",
                new MembershipEvent.ClusterFounded(AT, seat),
                "cluster.TokenMade/1",
                new MembershipEvent.TokenMade(AT, "ab12", AT.plusSeconds(3600)),
                "cluster.NodeAdded/1",
                new MembershipEvent.NodeAdded(
                        AT, ALPHA, "ab12", Optional.of(ALPHA), List.of(seat), 2),
                "cluster.NodeRemoved/1",
                new MembershipEvent.NodeRemoved(AT, ALPHA, List.of(seat), 2),
                "cluster.VotersChosen/1",
                new MembershipEvent.VotersChosen(AT, 5, List.of(seat), 2),
                "cluster.state.Roster/1",
                new MemberList(
                        7,
                        List.of(seat),
                        2,
                        5,
                        List.of(new MemberList.Invitation("ab12", AT, Optional.of(ALPHA))),
                        List.of(ALPHA)));
    }

    private static Map<String, Object> accessSamples() {
        var may = new Allowance(Role.OPERATOR, List.of("web*"));
        var pass = new Accounts.Pass("desk", new Secret("ab12"), AT);
        return Map.of(
                "access.Asked/1",
                new Asked(AT, "ada", "192.0.2.7", "login desk", "Stop"),
                "access.UserAdded/1",
                new AccessEvent.UserAdded(AT, "ada", may, pass),
                "access.PasswordSet/1",
                new AccessEvent.PasswordSet(AT, "ada", new Secret("c2FsdA==$aGFzaA==")),
                "access.LoggedIn/1",
                new AccessEvent.LoggedIn(AT, "ada", pass),
                "access.LoggedOut/1",
                new AccessEvent.LoggedOut(AT, "ada", new Secret("ab12")),
                "access.UserRemoved/1",
                new AccessEvent.UserRemoved(AT, "ada"),
                "access.TokenIssued/1",
                new AccessEvent.TokenIssued(AT, pass, may),
                "access.TokenRemoved/1",
                new AccessEvent.TokenRemoved(AT, "prometheus"),
                "access.state.Accounts/1",
                new Accounts(
                        7,
                        List.of(
                                new Accounts.User(
                                        "ada",
                                        may,
                                        Optional.of(new Secret("c2FsdA==$aGFzaA==")),
                                        Optional.of(pass),
                                        List.of(pass))),
                        List.of(new Accounts.Token(pass, may))));
    }

    private static Map<String, Object> sessionSamples() {
        var session = new TokenSession("ab12", AT);
        return Map.of(
                "access.SessionRevoked/1",
                new SessionRevoked(AT, session),
                "access.state.RevokedSessions/1",
                new RevokedSessions(List.of(session)));
    }

    private static Map<String, Object> imageSamples() {
        var image = new ClusterImage("debian-13", "5".repeat(64), false, 312_475_648, 3072);
        return Map.of(
                "cluster.ImageAdded/1",
                new ImageEvent.ImageAdded(AT, image),
                "cluster.ImageRemoved/1",
                new ImageEvent.ImageRemoved(AT, "debian-13"),
                "cluster.state.Images/1",
                new Images(3, List.of(image)));
    }

    private static Map<String, Object> backupSamples() {
        var vm = new VmName("web");
        var daily = new BackupPlan.Daily("/backup", 7, 3, 30, "Europe/Berlin");
        var saved =
                new BackupPlan.BackupTry(
                        AT, AT.plusSeconds(60), Optional.of("/backup/web-20261101-120000"), "");
        var failed = new BackupPlan.BackupTry(AT, AT.plusSeconds(1), Optional.empty(), "No room");
        var snapshot = new SnapshotRecord("1", "id", "pre", AT, ALPHA, "", "");
        var lock = new BackupLocks.BackupLocked(AT, "1", "/backup/web-1", true);
        var samples = new HashMap<String, Object>();
        samples.put(
                "cluster.SnapshotStarted/1", new BackupPlanEvent.SnapshotStarted(AT, vm, snapshot));
        samples.put(
                "cluster.SnapshotSaved/1",
                new BackupPlanEvent.SnapshotSaved(
                        AT, vm, snapshot.savedIn(ALPHA, "/backup/web-1")));
        samples.put(
                "cluster.SnapshotFailed/1",
                new BackupPlanEvent.SnapshotFailed(AT, vm, snapshot.failedWith("full")));
        samples.put(
                "cluster.BackupRemoved/1",
                new BackupPlanEvent.BackupRemoved(AT, vm, "id", "pre", "/backup/web-1"));
        samples.put("cluster.BackupLocked/1", lock);
        samples.put("cluster.BackupUnlocked/1", new BackupLocks.BackupUnlocked(AT, "1"));
        samples.put("cluster.state.BackupLocks/1", new BackupLocks(List.of(lock)));
        samples.putAll(
                Map.of(
                        "cluster.BackupsPlanned/1",
                        new BackupPlanEvent.BackupsPlanned(AT, vm, Optional.of(daily)),
                        "cluster.BackupStored/1",
                        new BackupPlanEvent.BackupStored(
                                AT,
                                vm,
                                new StoredBackup(
                                        new ServerName("alpha"),
                                        "/backup/web-20261101-120000",
                                        "/backup",
                                        "nfs4 nas:/backup",
                                        List.of("web-20261031-120000"))),
                        "cluster.BackupTried/1",
                        new BackupPlanEvent.BackupTried(AT, vm, saved),
                        "cluster.state.BackupPlans/1",
                        new BackupPlans(
                                List.of(
                                        new BackupPlan(
                                                vm,
                                                daily,
                                                AT,
                                                Optional.of(saved),
                                                Optional.of(failed),
                                                2)))));
        return samples;
    }

    private static Map<String, Object> drillSamples() {
        var monthly = Optional.of(new DrillPlan.TimeOfDay(3, 30, "Europe/Berlin", false));
        return Map.of(
                "cluster.DrillsPlanned/1",
                new DrillPlanEvent.DrillsPlanned(AT, monthly),
                "cluster.DrillBegan/1",
                new DrillPlanEvent.DrillBegan(AT, ALPHA),
                "cluster.DrillEnded/1",
                new DrillPlanEvent.DrillEnded(
                        AT, ALPHA, DrillPlan.Course.OTHERWISE, "Not as was forecast: web"),
                "cluster.state.DrillPlan/1",
                new DrillPlan(
                        monthly,
                        AT,
                        List.of(
                                new DrillPlan.Held(
                                        ALPHA, AT, DrillPlan.Course.REFUSED, "web stays down"))));
    }

    private static Map<String, Object> encryptionSamples() {
        var key =
                new Encryption.NodeKey(
                        ALPHA,
                        "10.0.0.11",
                        "mCMyGhqaUu3jQVqGyqnkYpmXyfyKXPsXIZmBOnWfYVY=",
                        true,
                        false,
                        Optional.of("Cx8kmBDKJYlQCdWnYqJX6uAQ3dZ0Qc2e0yNqzqf5kTg="));
        return Map.of(
                "cluster.KeyRenewalAsked/1",
                new EncryptionEvent.KeyRenewalAsked(AT, ALPHA),
                "cluster.EncryptionChosen/1",
                new EncryptionEvent.EncryptionChosen(AT, true),
                "cluster.NodeKeyTold/1",
                new EncryptionEvent.NodeKeyTold(AT, key),
                "cluster.NodeKeyForgotten/1",
                new EncryptionEvent.NodeKeyForgotten(AT, ALPHA),
                "cluster.PortsClosed/1",
                new EncryptionEvent.PortsClosed(AT),
                "cluster.state.Encryption/1",
                new Encryption(5, true, true, List.of(key), List.of(ALPHA)));
    }

    private static Map<String, Object> clusterSamples() {
        return Map.of(
                "cluster.ClusterDisarmed/1",
                new ClusterEvent.ClusterDisarmed(AT, 3, DISARMING),
                "cluster.ClusterArmed/1",
                new ClusterEvent.ClusterArmed(AT, "its time is over"),
                "cluster.LeaseTermsSet/1",
                new ClusterEvent.LeaseTermsSet(AT, TERMS),
                "cluster.state.Armed/2",
                new ClusterState.Armed(3, Optional.of(TERMS)),
                "cluster.state.Disarmed/2",
                new ClusterState.Disarmed(3, DISARMING, Optional.of(TERMS)));
    }

    private static Map<String, Object> vmEventSamples() {
        return Map.ofEntries(
                Map.entry("vm.VmCreated/2", new VmEvent.VmCreated(AT, SPEC, Desired.RUNNING)),
                Map.entry("vm.VmCreated/3", new VmEvent.VmCreated(AT, ENDING, Desired.RUNNING)),
                Map.entry(
                        "vm.VmCreated/4", new VmEvent.VmCreated(AT, FULL.spec(), Desired.RUNNING)),
                Map.entry(
                        "vm.DesireChanged/1", new VmEvent.DesireChanged(AT, Desired.STOPPED, true)),
                Map.entry("vm.RevertRequested/1", new VmEvent.RevertRequested(AT, SPEC, true)),
                Map.entry("vm.VmReverted/1", new VmEvent.VmReverted(AT)),
                Map.entry("vm.DiskGrowthBegan/1", new VmEvent.DiskGrowthBegan(AT)),
                Map.entry(
                        "vm.DiskJobBegan/1",
                        new VmEvent.DiskJobBegan(AT, new DiskJob(DiskJob.Kind.BACKUP, RIGHT, AT))),
                Map.entry(
                        "vm.DiskJobEnded/1",
                        new VmEvent.DiskJobEnded(
                                AT, new DiskJob(DiskJob.Kind.SNAPSHOT, RIGHT, AT))),
                Map.entry("vm.DiskGrowthEnded/1", new VmEvent.DiskGrowthEnded(AT)),
                Map.entry("vm.MoveAsked/1", new VmEvent.MoveAsked(AT, Optional.of(ALPHA))),
                Map.entry("vm.PlacementTried/1", new VmEvent.PlacementTried(AT, ALPHA, REFUSALS)),
                Map.entry("vm.NoServerFound/1", new VmEvent.NoServerFound(AT, REFUSALS)),
                Map.entry("vm.RightGranted/1", new VmEvent.RightGranted(AT, RIGHT)),
                Map.entry("vm.VmStarted/1", new VmEvent.VmStarted(AT, RIGHT, "pid 4711")),
                Map.entry(
                        "vm.StopBegan/1",
                        new VmEvent.StopBegan(AT, RIGHT, true, false, "as desired")),
                Map.entry(
                        "vm.ReplicaEnded/1", new VmEvent.ReplicaEnded(AT, RIGHT, "signal 9", true)),
                Map.entry("vm.StartFailed/1", new VmEvent.StartFailed(AT, RIGHT, "no image", true)),
                Map.entry("vm.GuestSwitchedOff/1", new VmEvent.GuestSwitchedOff(AT, RIGHT)),
                Map.entry(
                        "vm.TroubleBegan/1",
                        new VmEvent.TroubleBegan(AT, RIGHT, "its disk 'data' has no room")),
                Map.entry("vm.TroubleEnded/1", new VmEvent.TroubleEnded(AT, RIGHT)),
                Map.entry(
                        "vm.BackOffBegan/1",
                        new VmEvent.BackOffBegan(AT, RIGHT, Duration.ofSeconds(2))),
                Map.entry("vm.VmSettled/1", new VmEvent.VmSettled(AT, new Epoch(7))),
                Map.entry(
                        "vm.FailoverBegan/1",
                        new VmEvent.FailoverBegan(AT, 2, "alpha is lost", RIGHT, true)),
                Map.entry(
                        "vm.FailoverAdvanced/1", new VmEvent.FailoverAdvanced(AT, REPORT.steps())),
                Map.entry("vm.LossProved/1", new VmEvent.LossProved(AT, RIGHT, PROOF)),
                Map.entry("vm.FailoverEnded/1", new VmEvent.FailoverEnded(AT, REPORT)),
                Map.entry("vm.VmStopped/1", new VmEvent.VmStopped(AT)),
                Map.entry("vm.SpecChanged/1", new VmEvent.SpecChanged(AT, ENDING)),
                Map.entry("vm.SpecChanged/2", new VmEvent.SpecChanged(AT, FULL.spec())),
                Map.entry(
                        "vm.DisksInherited/1",
                        new VmEvent.DisksInherited(AT, REMAINS, Optional.of(WEB))),
                Map.entry(
                        "vm.DisksInherited/2",
                        new VmEvent.DisksInherited(AT, REMAINS, Optional.of(WEB))),
                Map.entry("vm.VmDeleted/1", new VmEvent.VmDeleted(AT, new Epoch(7))));
    }

    private static Map<String, Object> pairEventSamples() {
        return Map.ofEntries(
                Map.entry("vm.LevelChanged/1", new VmEvent.LevelChanged(AT, Level.SYSTEM)),
                Map.entry(
                        "vm.PairingTried/2",
                        new VmEvent.PairingTried(
                                AT, BRAVO, REFUSALS, Optional.of(CopyStage.MIRROR))),
                Map.entry("vm.NoPartnerFound/1", new VmEvent.NoPartnerFound(AT, REFUSALS)),
                Map.entry("vm.PairGranted/1", new VmEvent.PairGranted(AT, RIGHT, SECONDARY)),
                Map.entry(
                        "vm.RaiseProgressed/1",
                        new VmEvent.RaiseProgressed(AT, SECONDARY, CopyStage.DISKS, 30)),
                Map.entry(
                        "vm.LockstepReached/1", new VmEvent.LockstepReached(AT, RIGHT, SECONDARY)),
                Map.entry(
                        "vm.PairEnded/1",
                        new VmEvent.PairEnded(AT, RIGHT, SECONDARY, "its QEMU ended", true)),
                Map.entry(
                        "vm.SoloGranted/1",
                        new VmEvent.SoloGranted(AT, SECONDARY, RIGHT, "alpha is lost")),
                Map.entry("vm.SoloReached/1", new VmEvent.SoloReached(AT, SECONDARY)),
                Map.entry(
                        "vm.PairLost/1",
                        new VmEvent.PairLost(AT, RIGHT, SECONDARY, "both are lost")),
                Map.entry("vm.MirrorReached/1", new VmEvent.MirrorReached(AT, RIGHT, SECONDARY)),
                Map.entry(
                        "vm.MirrorEnded/1",
                        new VmEvent.MirrorEnded(AT, RIGHT, SECONDARY, "signal 9")),
                Map.entry(
                        "vm.OwnDiskLeft/1",
                        new VmEvent.OwnDiskLeft(AT, RIGHT, SECONDARY, "disk root failed: EIO")),
                Map.entry("vm.LoserEnded/1", new VmEvent.LoserEnded(AT, RIGHT, "killed")));
    }

    private static Map<String, Object> vmStateSamples() {
        var samples = new HashMap<String, Object>();
        samples.put("vm.state.Absent/1", new VmState.Absent(new Epoch(7)));
        var absent = new VmState.Absent(new Epoch(7), List.of(REMAINS));
        samples.put("vm.state.Absent/2", absent);
        samples.put("vm.state.Absent/3", absent);
        samples.putAll(statesOf(VM, 4));
        samples.putAll(statesOf(TROUBLED, 5));
        samples.putAll(statesOf(FULL, 6));
        return samples;
    }

    /**
     * @param pairs the version of the states of two servers, which came later than the others
     */
    private static Map<String, Object> statesOf(Vm vm, int pairs) {
        int others = pairs + 1;
        return Map.ofEntries(
                Map.entry("vm.state.Stopped/" + others, new VmState.Stopped(vm)),
                Map.entry("vm.state.Waiting/" + others, new VmState.Waiting(vm, REFUSALS)),
                Map.entry("vm.state.Placing/" + others, new VmState.Placing(vm, BRAVO, REFUSALS)),
                Map.entry("vm.state.Starting/" + others, new VmState.Starting(vm, RIGHT)),
                Map.entry("vm.state.Running/" + others, new VmState.Running(vm, RIGHT)),
                Map.entry(
                        "vm.state.Stopping/" + others,
                        new VmState.Stopping(vm, RIGHT, true, false)),
                Map.entry("vm.state.FailingOver/" + others, new VmState.FailingOver(vm, RIGHT)),
                Map.entry(
                        "vm.state.BackingOff/" + others,
                        new VmState.BackingOff(vm, RIGHT, Duration.ofSeconds(2))),
                Map.entry(
                        "vm.state.Pairing/" + others,
                        new VmState.Pairing(vm, RIGHT, BRAVO, REFUSALS, CopyStage.MIRROR)),
                Map.entry(
                        "vm.state.Raising/" + pairs,
                        new VmState.Copying(vm, RIGHT, SECONDARY, CopyStage.MEMORY, 40)),
                Map.entry("vm.state.Lockstep/" + pairs, new VmState.Lockstep(vm, RIGHT, SECONDARY)),
                Map.entry(
                        "vm.state.GoingSolo/" + pairs,
                        new VmState.GoingSolo(vm, SECONDARY, RIGHT)));
    }
}
