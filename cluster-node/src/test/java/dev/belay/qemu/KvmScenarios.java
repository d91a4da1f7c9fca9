package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairPurpose;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.network.VlanPort;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.GuestCpu;
import dev.belay.qemu.replication.Takeover;
import dev.belay.replica.ReplicaEvent;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Implements the scenarios of {@link KvmTest} as a standalone program, so that they can run inside
 * an emulated host.
 *
 * <p>{@code lab.a} and {@code lab.b} are the two servers. In a call such as {@code lab.start(lab.a,
 * 1)}, the number is the epoch, which identifies one instance of the VM.
 */
final class KvmScenarios {
    static final String RESULT_PREFIX = "RESULT ";
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    enum Scenario {
        SERVER_CHECKS,
        MIRROR,
        MIGRATION,
        WATCHDOG,
        VHOST_AND_FAST_PATH,
        TAKEOVER,
        TWO_VCPUS,
        UEFI,
        CPU_FLAGS,
        VLAN
    }

    private interface Steps {
        void run() throws Exception;
    }

    private final PairLab lab;
    private List<SequenceCheckingClient> clients = List.of();

    private KvmScenarios(PairLab lab) {
        this.lab = lab;
    }

    /**
     * Reads one scenario name per line, runs the scenario, and prints a result line after its
     * output.
     */
    public static void main(String[] args) throws IOException {
        var stdin = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.out.println(RESULT_PREFIX + "ready");
        for (var name = stdin.readLine(); name != null; name = stdin.readLine()) {
            var result = "passed";
            try (var lab = new PairLab()) {
                new KvmScenarios(lab).runAndPrintLogsOnFailure(Scenario.valueOf(name));
            } catch (Exception | AssertionError e) {
                e.printStackTrace(System.out);
                result = e.toString().replace('\n', ' ');
            }
            System.out.println(RESULT_PREFIX + result);
        }
    }

    private void runAndPrintLogsOnFailure(Scenario scenario) throws Exception {
        try {
            run(scenario);
        } catch (Exception | AssertionError e) {
            System.out.println(
                    Tool.run(
                                    TIMEOUT,
                                    List.of(
                                            "find",
                                            lab.a.dir.toString(),
                                            lab.b.dir.toString(),
                                            "-name",
                                            "*.log",
                                            "-exec",
                                            "tail",
                                            "-v",
                                            "{}",
                                            "+"))
                            .output());
            throw e;
        }
    }

    private void run(Scenario scenario) throws Exception {
        var spec = lab.spec().withVapic(Optional.of(false));
        switch (scenario) {
            case SERVER_CHECKS -> testServerChecks();
            case MIRROR ->
                    withGuest(
                            spec.withLevel(ProtectionLevel.RESTART),
                            PairPurpose.MIRROR,
                            this::testMirror);
            // Only this scenario enables the VAPIC device, which is present in VMs that earlier
            // releases created.
            case MIGRATION ->
                    withGuest(
                            lab.spec().withLevel(ProtectionLevel.RESTART),
                            PairPurpose.MIGRATION,
                            this::testMigration);
            case WATCHDOG -> withGuest(spec, PairPurpose.LOCKSTEP, () -> testWatchdog(1));
            case VHOST_AND_FAST_PATH -> {
                var nic = spec.nics().getFirst();
                withGuest(
                        spec.withLevel(ProtectionLevel.COMPONENT)
                                .withDisks(List.of(PairLab.disk("root").withFastPath(true)))
                                .withNics(
                                        List.of(
                                                new NicSpec(
                                                        nic.bridge(),
                                                        nic.mac(),
                                                        nic.address(),
                                                        nic.model(),
                                                        true))),
                        PairPurpose.MIGRATION,
                        this::testVhost);
            }
            case TAKEOVER ->
                    withGuest(
                            spec.withScreen(Optional.of(true)),
                            PairPurpose.LOCKSTEP,
                            this::testTakeoverAndFailback);
            case VLAN -> testVlan(spec);
            case CPU_FLAGS -> testCpuFlags(spec);
            case TWO_VCPUS -> withGuest(spec.withCpus(2), PairPurpose.LOCKSTEP, this::testTakeover);
            case UEFI ->
                    withGuest(
                            spec.withFirmware(Firmware.UEFI).withMemoryMiB(256),
                            PairPurpose.LOCKSTEP,
                            this::testTakeover);
        }
    }

    /**
     * Runs the steps while two clients send lines that the guest counts, in memory (port 7) and on
     * its disk (port 8). The counts reveal any lost state.
     */
    private void withGuest(VmSpec spec, PairPurpose purpose, Steps steps) throws Exception {
        lab.useSpec(spec, purpose);
        lab.start(lab.a, 1);
        assertConfinedKvm(lab.a, 1);
        try (var memoryClient = new SequenceCheckingClient(lab.guestAddress(), 7);
                var diskClient = new SequenceCheckingClient(lab.guestAddress(), 8)) {
            clients = List.of(memoryClient, diskClient);
            awaitReplies();
            steps.run();
            System.out.printf(
                    "measured: %d replies, longest wait %d ms%n",
                    memoryClient.replyCount() + diskClient.replyCount(),
                    Math.max(
                            memoryClient.getAndResetMaxLatencyMillis(),
                            diskClient.getAndResetMaxLatencyMillis()));
        }
    }

    private void awaitReplies() throws InterruptedException {
        for (var client : clients) {
            client.awaitMoreReplies(10);
        }
    }

    private void assertConfinedKvm(QemuLab server, int epoch) throws IOException {
        assertThat(lab.qmp(server, epoch).run("query-accelerators").path("enabled").asString())
                .isEqualTo("kvm");
        RealConfinementTest.assertConfined(lab.qemuProcess(server, epoch));
    }

    private void testServerChecks() throws IOException {
        var settings = lab.a.settings;
        assertThat(KvmCheck.of(settings.qemuBinary()).orElseThrow().bootAndFindFailure()).isEmpty();

        // One CPU model is from Intel and the other from AMD, so the host cannot fully support
        // both.
        var cpus =
                Stream.of("Skylake-Server", "EPYC")
                        .map(model ->
                                GuestCpu.detect(
                                        QemuSettingsBuilder.builder(settings).cpu(model).build()))
                        .toList();
        var cpuInfo = Files.readString(Path.of("/proc/cpuinfo"));
        for (var cpu : cpus) {
            assertThat(cpu.accelerator()).isEqualTo("kvm");
            assertThat(cpuInfo).contains("vendor_id\t: " + cpu.identity().vendor() + "\n");
            assertThat(cpu.identity().tscKhz()).isBetween(500_000L, 10_000_000L);
        }
        assertThat(cpus).anyMatch(cpu -> !cpu.identity().missingFeatures().isEmpty());

        try (var selfTest = new LockstepTrial(settings, settings.machine())) {
            selfTest.run(LockstepSelfTest.TIMEOUT);
        }
    }

    private void testCpuFlags(VmSpec spec) throws Exception {
        var cpu = new QemuInstallation(lab.a.settings).guestCpu().identity();
        System.out.println("measured: " + cpu.text());
        assertThat(cpu.flags()).containsAll(CpuFlags.HYPER_V);
        assertThat(cpu.scalesTsc())
                .isEqualTo(Files.readString(Path.of("/proc/cpuinfo")).contains(" tsc_scal"));
        withGuest(
                spec.withGuestOs(GuestOs.WINDOWS)
                        .withHardware(
                                Hardware.UNSPECIFIED
                                        .withCpu(Optional.of("x86-64-v2"))
                                        .withCpuFlagsAndDependencies(cpu.flags())),
                PairPurpose.LOCKSTEP,
                this::testTakeover);
    }

    private void testMirror() throws Exception {
        lab.establishPair(lab.a, 1, lab.b, 2);
        awaitReplies();
        long acknowledgedLines = clients.getLast().lastSequenceNumber();
        lab.kill(lab.a, 1);
        lab.start(lab.b, 3);
        assertConfinedKvm(lab.b, 3);
        assertThat(lab.storedLineCount()).isGreaterThanOrEqualTo(acknowledgedLines);
    }

    private void testMigration() throws Exception {
        lab.establishPair(lab.a, 1, lab.b, 2);
        lab.kill(lab.a, 1);
        continueAlone(lab.b, 2, 1);
    }

    private void testVhost() throws Exception {
        testMigration();
        lab.establishPair(lab.b, 2, lab.a, 3);
        lab.kill(lab.b, 2);
        continueAlone(lab.a, 3, 2);
        var nicStatus =
                lab.qmp(lab.a, 3)
                        .run(
                                "x-query-virtio-status",
                                QmpClient.arguments()
                                        .put("path", "/machine/peripheral/e0/virtio-backend"));
        assertThat(nicStatus.path("vhost-started").asBoolean()).isTrue();

        // Check that vhost does not bypass the packet filter.
        await().atMost(TIMEOUT).until(() -> lab.isReachableOverIpv6(Duration.ofSeconds(1)));
        lab.dropIpv6InPacketFilter(lab.a);
        await().atMost(TIMEOUT).until(() -> !lab.isReachableOverIpv6(Duration.ofSeconds(1)));
        awaitReplies();
        testWatchdog(3);
    }

    /**
     * Tests a VM whose client is reachable only on a VLAN. The scenario also covers a TPM, and the
     * default CPU model and devices of new VMs. It first checks that Belay detects a competing VLAN
     * device (named "taken") on the uplink.
     */
    private void testVlan(VmSpec baseSpec) throws Exception {
        var nic = baseSpec.nics().getFirst().withVlan(VlanNetwork.VLAN);
        var spec =
                baseSpec.withNics(List.of(nic))
                        .withKernelBoot(PairLab.bootWithArgument(baseSpec, "belay.shell=10"))
                        .withResolvedHardware(
                                Hardware.UNSPECIFIED
                                        .withCpu(Optional.of("x86-64-v2"))
                                        .withRng(Optional.of(true))
                                        .withTpm(Optional.of(true)));
        try (var network =
                new VlanNetwork(lab.a, () -> Takeover.announceGuest(lab.qmp(lab.a, 1), 1))) {
            VlanNetwork.runIpBatch("link add name taken link up0 type vlan id 20\n");
            assertThat(VlanPort.findProblem(nic).orElseThrow()).contains("taken takes the frames");
            VlanNetwork.runIpBatch("link del taken\n");
            assertThat(VlanPort.findProblem(nic)).isEmpty();
            withGuest(
                    spec.withLevel(ProtectionLevel.RESTART),
                    PairPurpose.MIGRATION,
                    () -> {
                        network.failUplinkAndReroute();
                        awaitReplies();
                        // Traffic now goes through a tunnel, which must carry full-size frames
                        // including their VLAN tag.
                        var command = "head -c 20000 /dev/zero | tr '\\0' x; echo";
                        assertThat(lab.a.sendToGuest(1, 10, command, TIMEOUT)).hasSize(20_000);
                        assertThat(lab.a.sendToGuest(1, 7, "x".repeat(9000), TIMEOUT))
                                .hasSize(9002);
                        network.repairUplink();
                        awaitReplies();

                        // Proxmox's bridges are often VLAN-aware.
                        VlanNetwork.runIpBatch(
                                "link set dev %s type bridge vlan_filtering 1\n"
                                        .formatted(lab.a.bridge));
                        Tool.run(
                                TIMEOUT,
                                List.of("bridge", "vlan", "add", "dev", "up0", "vid", "20"));
                        testMigration();
                        lab.useSpec(spec, PairPurpose.LOCKSTEP);
                        establishLockstep(lab.b, 2, lab.a, 3);
                        failOver(lab.b, 2, lab.a, 3);
                    });
        }
        lab.kill(lab.a, 3);
        assertThat(Taps.devicesWithPrefix(TapNames.of(lab.a.settings).prefix())).isEmpty();
    }

    private void testWatchdog(int epoch) throws Exception {
        var qemu = lab.qemuProcess(lab.a, epoch);
        lab.a.stopRenewingLease();
        await().atMost(TIMEOUT)
                .until(() ->
                        Files.readString(Path.of("/proc/" + qemu.pid() + "/stat"))
                                .contains(") T "));
        assertThat(lab.isReachableOverIpv4(Duration.ofSeconds(2))).isFalse();
        lab.a.resumeRenewingLease();
        awaitReplies();

        // Close Belay's hypervisor first, so that only the kernel can kill QEMU when its parent,
        // the watchdog, dies.
        lab.a.hypervisor().close();
        qemu.parent().orElseThrow().destroyForcibly();
        await().atMost(TIMEOUT).until(() -> !qemu.isAlive());
        lab.a.simulateNodeRestart();
    }

    private void testTakeover() throws Exception {
        establishLockstep(lab.a, 1, lab.b, 2);
        failOver(lab.a, 1, lab.b, 2);
    }

    /**
     * Fails over and back. In between, the clients keep sending for a while, to detect connections
     * that hang only after a delay.
     */
    private void testTakeoverAndFailback() throws Exception {
        establishLockstep(lab.a, 1, lab.b, 2);
        try (var idleConnection =
                IdleEchoConnection.connect(lab.guestAddress(), 7, (int) TIMEOUT.toMillis())) {
            idleConnection.verifyEcho();
            failOver(lab.a, 1, lab.b, 2);
            long deadlineNanos =
                    System.nanoTime()
                            + Duration.ofSeconds(Boolean.getBoolean("belay.deep") ? 100 : 15)
                                    .toNanos();
            establishLockstep(lab.b, 2, lab.a, 3);
            while (System.nanoTime() < deadlineNanos) {
                awaitReplies();
            }
            idleConnection.verifyEcho();
            failOver(lab.b, 2, lab.a, 3);
            idleConnection.verifyEcho();
        }
    }

    private void establishLockstep(QemuLab from, int primaryEpoch, QemuLab to, int secondaryEpoch)
            throws InterruptedException {
        lab.establishPair(from, primaryEpoch, to, secondaryEpoch);
        await().atMost(TIMEOUT)
                .until(() -> from.hypervisor().checkpointCount(lab.replicaId(primaryEpoch)) >= 3);
        awaitReplies();
    }

    private void failOver(QemuLab from, int failedEpoch, QemuLab to, int survivorEpoch)
            throws Exception {
        lab.qemuProcess(from, failedEpoch).destroyForcibly();
        RealPairTest.awaitEvent(to, ReplicaEvent.PeerLost.class);
        continueAlone(to, survivorEpoch, failedEpoch);
    }

    private void continueAlone(QemuLab server, int survivorEpoch, int peerEpoch) throws Exception {
        awaitResult(
                server.hypervisor()
                        .pairs()
                        .goSolo(lab.replicaId(survivorEpoch), lab.replicaId(peerEpoch)));
        assertConfinedKvm(server, survivorEpoch);
        awaitReplies();
    }
}
