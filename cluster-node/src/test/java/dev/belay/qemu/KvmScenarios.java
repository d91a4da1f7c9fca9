package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.CpuFlags;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.PairPurpose;
import dev.belay.model.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.network.VlanPort;
import dev.belay.qemu.pair.Takeover;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.GuestCpu;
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
 * The body of {@link KvmTest}. It is a program of its own, so that it can run on an emulated host.
 */
final class KvmScenarios {
    static final String RESULT = "RESULT ";
    private static final Duration PATIENCE = Duration.ofMinutes(1);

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
    private List<Chatter> clients = List.of();

    private KvmScenarios(PairLab lab) {
        this.lab = lab;
    }

    /** Reads one scenario's name per line, and ends its output with a line of the result. */
    public static void main(String[] args) throws IOException {
        var names = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.out.println(RESULT + "ready");
        for (var name = names.readLine(); name != null; name = names.readLine()) {
            var result = "passed";
            try (var lab = new PairLab()) {
                new KvmScenarios(lab).runOrShowLogs(Scenario.valueOf(name));
            } catch (Exception | AssertionError e) {
                e.printStackTrace(System.out);
                result = e.toString().replace('\n', ' ');
            }
            System.out.println(RESULT + result);
        }
    }

    private void runOrShowLogs(Scenario scenario) throws Exception {
        try {
            run(scenario);
        } catch (Exception | AssertionError e) {
            System.out.println(
                    Tool.run(
                                    PATIENCE,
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
            case SERVER_CHECKS -> serverChecks();
            case MIRROR -> withGuest(spec.at(Level.RESTART), PairPurpose.MIRROR, this::mirror);
            // With the hardware of a VM from an earlier release.
            case MIGRATION ->
                    withGuest(lab.spec().at(Level.RESTART), PairPurpose.MIGRATION, this::migration);
            case WATCHDOG -> withGuest(spec, PairPurpose.LOCKSTEP, () -> watchdog(1));
            case VHOST_AND_FAST_PATH -> {
                var nic = spec.nics().getFirst();
                withGuest(
                        spec.at(Level.COMPONENT)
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
                        this::vhost);
            }
            case TAKEOVER ->
                    withGuest(
                            spec.withScreen(Optional.of(true)),
                            PairPurpose.LOCKSTEP,
                            this::takeoverAndBack);
            case VLAN -> vlan(spec);
            case CPU_FLAGS -> cpuFlags(spec);
            case TWO_VCPUS -> withGuest(spec.withCpus(2), PairPurpose.LOCKSTEP, this::takeover);
            case UEFI ->
                    withGuest(
                            spec.withFirmware(Firmware.UEFI).withMemoryMiB(256),
                            PairPurpose.LOCKSTEP,
                            this::takeover);
        }
    }

    /** One connection counts in the guest's memory and one on its disk, so any lost state shows. */
    private void withGuest(VmSpec spec, PairPurpose purpose, Steps steps) throws Exception {
        lab.becomes(spec, purpose);
        lab.start(lab.a, 1);
        assertConfinedKvm(lab.a, 1);
        try (var memory = new Chatter(lab.guestAddress(), 7);
                var disk = new Chatter(lab.guestAddress(), 8)) {
            clients = List.of(memory, disk);
            awaitReplies();
            steps.run();
            System.out.printf(
                    "measured: %d replies, longest wait %d ms%n",
                    memory.answered() + disk.answered(),
                    Math.max(memory.longestMillis(), disk.longestMillis()));
        }
    }

    private void awaitReplies() throws InterruptedException {
        for (var client : clients) {
            client.awaitMore(10);
        }
    }

    private void assertConfinedKvm(QemuLab on, int epoch) throws IOException {
        assertThat(lab.qmp(on, epoch).run("query-accelerators").path("enabled").asText())
                .isEqualTo("kvm");
        RealConfinementTest.assertConfined(lab.qemu(on, epoch));
    }

    private void serverChecks() throws IOException {
        var settings = lab.a.settings;
        assertThat(KvmCheck.with(settings.system()).orElseThrow().failure()).isEmpty();

        // No CPU has all features of both models, and one of them is from the other vendor.
        var cpus =
                Stream.of("Skylake-Server", "EPYC")
                        .map(model ->
                                GuestCpu.of(
                                        QemuSettingsBuilder.builder(settings).cpu(model).build()))
                        .toList();
        var cpuInfo = Files.readString(Path.of("/proc/cpuinfo"));
        for (var cpu : cpus) {
            assertThat(cpu.accelerator()).isEqualTo("kvm");
            assertThat(cpuInfo).contains("vendor_id\t: " + cpu.identity().vendor() + "\n");
            assertThat(cpu.identity().tscKhz()).isBetween(500_000L, 10_000_000L);
        }
        assertThat(cpus).anyMatch(cpu -> !cpu.identity().missing().isEmpty());

        try (var selfTest = new TrialPair(settings, settings.machine())) {
            selfTest.run(LockstepProof.LIMIT);
        }
    }

    private void cpuFlags(VmSpec spec) throws Exception {
        var cpu = new Installation(lab.a.settings).cpu().identity();
        System.out.println("measured: " + cpu.text());
        assertThat(cpu.flags()).containsAll(CpuFlags.HYPER_V);
        assertThat(cpu.scalesTsc())
                .isEqualTo(Files.readString(Path.of("/proc/cpuinfo")).contains(" tsc_scal"));
        withGuest(
                spec.withSystem(GuestSystem.WINDOWS)
                        .withHardware(
                                Hardware.LEGACY
                                        .withCpu(Optional.of("x86-64-v2"))
                                        .withFlags(cpu.flags())),
                PairPurpose.LOCKSTEP,
                this::takeover);
    }

    private void mirror() throws Exception {
        lab.pair(lab.a, 1, lab.b, 2);
        awaitReplies();
        long acknowledged = clients.getLast().total();
        lab.kill(lab.a, 1);
        lab.start(lab.b, 3);
        assertConfinedKvm(lab.b, 3);
        assertThat(lab.records()).isGreaterThanOrEqualTo(acknowledged);
    }

    private void migration() throws Exception {
        lab.pair(lab.a, 1, lab.b, 2);
        lab.kill(lab.a, 1);
        continueAlone(lab.b, 2, 1);
    }

    private void vhost() throws Exception {
        migration();
        lab.pair(lab.b, 2, lab.a, 3);
        lab.kill(lab.b, 2);
        continueAlone(lab.a, 3, 2);
        var nic =
                lab.qmp(lab.a, 3)
                        .run(
                                "x-query-virtio-status",
                                QmpClient.arguments()
                                        .put("path", "/machine/peripheral/e0/virtio-backend"));
        assertThat(nic.path("vhost-started").asBoolean()).isTrue();

        // The packet filter sees vhost's output: with the rules of level system, it drops IPv6.
        await().atMost(PATIENCE).until(() -> lab.answersIpv6(Duration.ofSeconds(1)));
        lab.a.hypervisor().pairs().levelIs(lab.right(3), Level.SYSTEM);
        await().atMost(PATIENCE).until(() -> !lab.answersIpv6(Duration.ofSeconds(1)));
        awaitReplies();
        watchdog(3);
    }

    /** The client is only on the VLAN. The VM also has a new VM's CPU and devices, and a TPM. */
    private void vlan(VmSpec plain) throws Exception {
        var nic = plain.nics().getFirst().withVlan(VlanNetwork.VLAN);
        var spec =
                plain.withNics(List.of(nic))
                        .withBoot(PairLab.boot(plain, "belay.shell=10"))
                        .withSettled(
                                Hardware.LEGACY
                                        .withCpu(Optional.of("x86-64-v2"))
                                        .withRng(Optional.of(true))
                                        .withTpm(Optional.of(true)));
        try (var network = new VlanNetwork(lab.a, () -> Takeover.announce(lab.qmp(lab.a, 1), 1))) {
            VlanNetwork.ip("link add name taken link up0 type vlan id 20\n");
            assertThat(VlanPort.problem(nic).orElseThrow()).contains("taken takes the frames");
            VlanNetwork.ip("link del taken\n");
            assertThat(VlanPort.problem(nic)).isEmpty();
            withGuest(
                    spec.at(Level.RESTART),
                    PairPurpose.MIGRATION,
                    () -> {
                        network.failUplink();
                        awaitReplies();
                        // Full-size frames must fit the tunnel with their tag.
                        var line = "head -c 20000 /dev/zero | tr '\\0' x; echo";
                        assertThat(lab.a.ask(1, 10, line, PATIENCE)).hasSize(20_000);
                        assertThat(lab.a.ask(1, 7, "x".repeat(9000), PATIENCE)).hasSize(9002);
                        network.repairUplink();
                        awaitReplies();

                        // Proxmox's bridges are often VLAN-aware.
                        VlanNetwork.ip(
                                "link set dev %s type bridge vlan_filtering 1\n"
                                        .formatted(lab.a.bridge));
                        Tool.run(
                                PATIENCE,
                                List.of("bridge", "vlan", "add", "dev", "up0", "vid", "20"));
                        migration();
                        lab.becomes(spec, PairPurpose.LOCKSTEP);
                        lockstep(lab.b, 2, lab.a, 3);
                        failOver(lab.b, 2, lab.a, 3);
                    });
        }
        lab.kill(lab.a, 3);
        assertThat(Taps.named(TapNames.of(lab.a.settings).prefix())).isEmpty();
    }

    private void watchdog(int epoch) throws Exception {
        var qemu = lab.qemu(lab.a, epoch);
        lab.a.stopRenewing();
        await().atMost(PATIENCE)
                .until(() ->
                        Files.readString(Path.of("/proc/" + qemu.pid() + "/stat"))
                                .contains(") T "));
        assertThat(lab.answersIpv4(Duration.ofSeconds(2))).isFalse();
        lab.a.renewAgain();
        awaitReplies();

        // Without a node to clean up, only the kernel can end it.
        lab.a.hypervisor().close();
        qemu.parent().orElseThrow().destroyForcibly();
        await().atMost(PATIENCE).until(() -> !qemu.isAlive());
        lab.a.reopen();
    }

    private void takeover() throws Exception {
        lockstep(lab.a, 1, lab.b, 2);
        failOver(lab.a, 1, lab.b, 2);
    }

    /**
     * A connection that hangs some time after a failover, or at the return to lockstep, fails this.
     */
    private void takeoverAndBack() throws Exception {
        lockstep(lab.a, 1, lab.b, 2);
        try (var idle = Talk.to(lab.guestAddress(), 7, (int) PATIENCE.toMillis())) {
            idle.goesOn();
            get(lab.a.hypervisor().pairs().passCheckpoint(lab.right(1), lab.right(2)));
            failOver(lab.a, 1, lab.b, 2);
            long end =
                    System.nanoTime()
                            + Duration.ofSeconds(Boolean.getBoolean("belay.deep") ? 100 : 15)
                                    .toNanos();
            lockstep(lab.b, 2, lab.a, 3);
            while (System.nanoTime() < end) {
                awaitReplies();
            }
            idle.goesOn();
            failOver(lab.b, 2, lab.a, 3);
            idle.goesOn();
        }
    }

    private void lockstep(QemuLab from, int own, QemuLab to, int other)
            throws InterruptedException {
        lab.pair(from, own, to, other);
        await().atMost(PATIENCE).until(() -> from.hypervisor().checkpoints(lab.right(own)) >= 3);
        awaitReplies();
    }

    private void failOver(QemuLab from, int loser, QemuLab to, int winner) throws Exception {
        lab.qemu(from, loser).destroyForcibly();
        RealPairTest.await(to, ReplicaEvent.PartnerLost.class);
        continueAlone(to, winner, loser);
    }

    private void continueAlone(QemuLab on, int winner, int loser) throws Exception {
        get(on.hypervisor().pairs().goSolo(lab.right(winner), lab.right(loser)));
        assertConfinedKvm(on, winner);
        awaitReplies();
    }
}
