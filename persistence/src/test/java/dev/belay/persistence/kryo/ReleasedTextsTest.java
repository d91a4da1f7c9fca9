package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.Failover;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.StartReport;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.BackupOptions;
import dev.belay.model.CalendarRetention;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairAddress.NicPorts;
import dev.belay.model.PairAddress.RelayPorts;
import dev.belay.model.PairAddress.SecondaryNic;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.CpuLevel;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.HealthVerdict;
import dev.belay.model.spec.VmSpec;
import dev.belay.vm.VmEntity;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests both directions: the texts of 0.4.0 yield typed values, and this build's texts say the same
 * as its typed values. Otherwise a value could not be stored or sent during an update from 0.4.0.
 */
class ReleasedTextsTest {
    private static final KryoCodec CODEC =
            KryoCodec.of(List.of(new ModelTypes(), new DecisionTypes(), new MessageTypes()));
    private static final Instant NOW = Instant.parse("2027-01-01T00:00:00Z");
    private static final VmName WEB = new VmName("web");
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ReplicaId REPLICA =
            new ReplicaId(WEB, new Epoch(1), ALPHA, new Incarnation(1));
    private static final List<String> AWKWARD_TEXTS =
            List.of(
                    "",
                    "silent",
                    "a) failed: b",
                    "x\ny",
                    ") does not pass: ",
                    "the health check (",
                    "é");

    private final Random random = new Random(47);

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private static void assertWritableDuringUpdate(Object value) {
        assertThat(CODEC.requiredVersion(value))
                .as("the cluster version for %s", value)
                .isLessThanOrEqualTo(ClusterVersion.OLDEST);
    }

    private static Object roundTrip(Object value) throws Exception {
        return CODEC.fromBytes(CODEC.toBytes(value), CODEC.manifest(value));
    }

    private static HealthCheck tcpCheck(int port, String address, int timeoutSeconds) {
        return new HealthCheck(
                HealthCheck.Type.TCP,
                Optional.of(port),
                Optional.of(address),
                timeoutSeconds,
                600,
                true,
                3);
    }

    @Test
    void storedHangJustifiesRestartOnlyUnderSameCheck() {
        var verdict =
                ReleasedTexts.healthVerdict(
                                "the health check (TCP port 80 of fd00::5) failed for 20 s: no answer. Also, a disk is full")
                        .orElseThrow();

        assertThat(tcpCheck(80, "fd00::5", 20).isHang(verdict)).isTrue();
        assertThat(tcpCheck(81, "fd00::5", 20).isHang(verdict)).isFalse();
        assertThat(tcpCheck(80, "fd00::6", 20).isHang(verdict)).isFalse();
        assertThat(tcpCheck(80, "fd00::5", 30).isHang(verdict)).isFalse();
        assertThat(
                        ReleasedTexts.healthVerdict(
                                        "the health check (guest agent) does not pass: silent")
                                .map(HealthVerdict::kind))
                .contains(HealthVerdict.Kind.DOUBT);
        assertThat(ReleasedTexts.healthVerdict("disk 'data' is full")).isEmpty();
    }

    @Test
    void healthReportsAreWritableDuringUpdate() {
        for (int run = 0; run < 1000; run++) {
            var check =
                    new HealthCheck(
                            pick(List.of(HealthCheck.Type.values())),
                            Optional.of(1 + random.nextInt(65_535)),
                            pick(
                                    List.of(
                                            Optional.empty(),
                                            Optional.of("10.0.0.1"),
                                            Optional.of("fd00::1"),
                                            Optional.of("a (b)"))),
                            random.nextInt(86_401),
                            random.nextInt(86_401),
                            true,
                            3);
            var reason = pick(AWKWARD_TEXTS);
            var problem =
                    pick(List.of(check.hang(reason), check.failedBoot(reason), check.doubt(reason)))
                            .and(reason);

            assertWritableDuringUpdate(
                    new VmInput.GuestHealthReported(REPLICA, Optional.of(problem)));
            assertWritableDuringUpdate(
                    new VmEvent.ProblemBegan(
                            NOW, REPLICA, problem.description(), problem.verdict()));
            assertWritableDuringUpdate(
                    new VmEvent.FailoverBegan(NOW, 1, problem.description(), REPLICA, false, true));
        }
    }

    private static VmState stateWith(GuestProblem problem) {
        var failover =
                new Failover(
                        1,
                        problem.description(),
                        ALPHA,
                        Optional.empty(),
                        NOW,
                        Optional.empty(),
                        List.of(),
                        problem.verdict().isPresent());
        return new VmState.Running(
                Vm.create(VmSpec.of(WEB, 64), DesiredState.RUNNING, Epoch.NONE)
                        .withFailover(failover)
                        .withProblem(
                                Optional.of(
                                        new Vm.Problem(
                                                NOW, problem.description(), problem.verdict()))),
                REPLICA);
    }

    @Test
    void verdictSurvivesFormatOfFirstVersion() throws Exception {
        var state = stateWith(tcpCheck(80, "10.0.0.1", 20).hang("silent"));

        assertThat(CODEC.isLegacyManifest(CODEC.manifest(state))).isTrue();
        assertThat(roundTrip(state)).isEqualTo(state);
    }

    @Test
    void verdictSurvivesAnyWordingFromVersion5() throws Exception {
        var hang = tcpCheck(80, "10.0.0.1", 20).hang("silent");

        for (var problem :
                List.of(
                        new GuestProblem("it hangs", hang.verdict()),
                        GuestProblem.of(hang.description()))) {
            var state = stateWith(problem);
            assertThat(CODEC.requiredVersion(state)).isEqualTo(5);
            assertThat(roundTrip(state)).isEqualTo(state);
        }
    }

    @Test
    void readsStoredEventWithLayoutOfVersion5() throws Exception {
        var event =
                new VmEvent.ProblemBegan(
                        NOW, REPLICA, "it hangs", tcpCheck(80, "::1", 20).hang("").verdict());
        var bytes = HexFormat.of().formatHex(CODEC.toBytes(event));

        assertThat(CODEC.manifest(event)).isEqualTo("vm.TroubleBegan/1@5");
        assertThat(bytes)
                .isEqualTo(
                        "0180d9dbd906000101020102010105616c706861010103776562010869742068616e677301ce080103033a3a31010448414e470102a001280103544350");
        assertThat(roundTrip(event)).isEqualTo(event);
    }

    @Test
    void readsStoredBackupJobEventsWithLayoutOfVersion5() throws Exception {
        var job =
                new ScheduledJob(
                        "a",
                        "b",
                        Optional.empty(),
                        24,
                        0,
                        1,
                        new CalendarRetention(1, 2, 3, "UTC"),
                        Optional.of(7),
                        0);
        var scheduled = new BackupJobs.BackupJobScheduled(NOW, job);
        var verified =
                new BackupJobs.BackupJobAttempted(
                        NOW,
                        new BackupJobs.JobAttempt(
                                "a",
                                1,
                                new JobResults.Step(
                                        new VmName("web"), JobResults.Kind.VERIFICATION),
                                new BackupPlan.BackupAttempt(NOW, NOW, Optional.of("/b"), "")));

        assertThat(CODEC.manifest(scheduled)).isEqualTo("cluster.BackupJobScheduled/1@5");
        assertThat(CODEC.manifest(verified)).isEqualTo("cluster.BackupJobAttempted/1@5");
        assertThat(
                        List.of(
                                HexFormat.of().formatHex(CODEC.toBytes(scheduled)),
                                HexFormat.of().formatHex(CODEC.toBytes(verified))))
                .containsExactly(
                        "0180d9dbd9060001300200010161010206040103555443010001016201020e00",
                        "0180d9dbd9060001010180d9dbd906000180d9dbd906000103022f620100000100010161000201010377656201");
        assertThat(roundTrip(scheduled)).isEqualTo(scheduled);
        assertThat(roundTrip(verified)).isEqualTo(verified);
    }

    @Test
    void refusalsAreWritableDuringUpdate() {
        for (var reason :
                List.of(
                        RefusalReason.maintenance(ALPHA),
                        RefusalReason.lackOfMemory(-5, 4096, 512),
                        RefusalReason.lackOfMemory(1_000_000, 2_000_000, 1_500_000),
                        RefusalReason.other("not responding"),
                        RefusalReason.other(
                                RefusalReason.maintenance(new ServerName("bravo")).text()))) {
            assertWritableDuringUpdate(new PlacementRefusal(ALPHA, reason, true));
            assertWritableDuringUpdate(new VmInput.ReservationRefused(ALPHA, Epoch.NONE, reason));
            assertWritableDuringUpdate(
                    new VmEvent.PairAborted(NOW, REPLICA, REPLICA, reason, true));
        }
        assertThat(ReleasedTexts.refusalKind(ALPHA, "it is in maintenance and takes no VMs"))
                .isEqualTo(RefusalReason.Kind.MAINTENANCE);
    }

    @Test
    void startReportsAreWritableDuringUpdate() {
        for (var report :
                List.of(
                        StartReport.PASSED,
                        StartReport.TRIAL_START_PENDING,
                        StartReport.passedWithNotice("It was edited."),
                        StartReport.of(List.of("No bridge.", "No kernel.")))) {
            var reports = Map.of(WEB, report);
            assertWritableDuringUpdate(
                    new ServerInput.MissingPrerequisitesReported(Incarnation.NONE, reports));
            assertWritableDuringUpdate(new ServerEvent.MissingPrerequisitesChanged(NOW, reports));
        }
    }

    @Test
    void readsStoredCpu() {
        var text =
                "host (Xeon); vendor GenuineIntel; missing hle rtm; TSC 2400000 kHz; level x86-64-v3; host 0a1b; flags pcid ssbd; TSC scaling; Secure Boot in lockstep";

        assertThat(ReleasedTexts.cpuIdentity(text))
                .isEqualTo(
                        new CpuIdentity(
                                "host (Xeon)",
                                "GenuineIntel",
                                List.of("hle", "rtm"),
                                2400000,
                                Optional.of(CpuLevel.V3),
                                "0a1b",
                                List.of("pcid", "ssbd"),
                                true));
        assertThat(ReleasedTexts.offersSecureBootInLockstep(text)).isTrue();
        for (int length = 0; length < text.length(); length++) {
            assertThat(text)
                    .startsWith(ReleasedTexts.cpuIdentity(text.substring(0, length)).model());
        }
    }

    @Test
    void cpuReportsAreWritableDuringUpdate() {
        for (int run = 0; run < 1000; run++) {
            var cpu =
                    new CpuIdentity(
                            pick(List.of("default", "host (Xeon(R) @ 2.40GHz)", "max,-sse4.1")),
                            pick(List.of("AuthenticAMD", "  Shanghai  ", "")),
                            random.ints(random.nextInt(4), 0, 50).mapToObj(n -> "f-" + n).toList(),
                            random.nextBoolean() ? 0 : random.nextInt(6_000_000),
                            Optional.of(pick(List.of(CpuLevel.values())))
                                    .filter(_ -> random.nextBoolean()),
                            pick(List.of("", "0a1b2c3d")),
                            CpuFlags.ALL.subList(0, random.nextInt(4)),
                            random.nextBoolean());
            var info = new QemuInfo("11.1.4", "pc", "kvm", cpu, Optional.empty());

            assertWritableDuringUpdate(info);
            assertWritableDuringUpdate(info.withSecureBootInLockstep());
        }
    }

    @Test
    void backupOptionsAreWritableDuringUpdate() {
        var retention = new CalendarRetention(7, 4, 12, "Europe/Berlin");

        assertThat(ReleasedTexts.series("job:nightly 7 4 12 Europe/Berlin"))
                .isEqualTo("job:nightly");
        assertThat(ReleasedTexts.retention("job:nightly 7 4 12 Europe/Berlin")).contains(retention);
        List.of(
                        BackupOptions.ofJob("nightly", retention),
                        BackupOptions.DAILY,
                        BackupOptions.ofSnapshot("a"))
                .forEach(ReleasedTextsTest::assertWritableDuringUpdate);
    }

    @Test
    void relayPortsAreWritableDuringUpdate() {
        for (int count = 0; count <= 4; count++) {
            var nics =
                    IntStream.range(0, count)
                            .mapToObj(i -> new SecondaryNic(10 + i, 20 + i, 30 + i))
                            .toList();
            assertWritableDuringUpdate(new PairAddress("10.0.0.1", 1, 2, new RelayPorts(nics, 40)));
        }
        assertWritableDuringUpdate(PairAddress.forMirror("10.0.0.1", 2));
        assertThat(ReleasedTexts.relayPorts(List.of(new NicPorts(10, 20))))
                .as("a secondary of 0.3.0")
                .isEmpty();
    }

    @Test
    void prematureShutdownStepIsWritableDuringUpdate() {
        assertWritableDuringUpdate(VmEntity.SHUTDOWN_STEP_NOT_DUE);
    }
}
