package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.Tool;
import dev.belay.qemu.host.XenHost;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import dev.belay.replica.Replicas;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Checks the guarantees that {@link Replicas} gives on every hypervisor. A replica is one instance
 * of a VM, and each start has a higher epoch number. A server may run replicas only while it holds
 * a lease. This class is a standalone program, so that it can run on a simulated host.
 */
record ReplicasContract(QemuLab lab, VmSpec spec, Duration leaseDuration) {
    static final String SUCCESS_MESSAGE = "The contract holds.";
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    /**
     * Runs the checks, each of which continues from the state that the previous one left. The
     * argument selects the hypervisor: {@code own} is the QEMU that Belay launches itself, while
     * {@code qemu} and {@code xen} use libvirt.
     */
    public static void main(String[] args) throws Exception {
        var leaseDuration = Duration.ofSeconds(args[0].equals("xen") ? 20 : 5);
        try (var lab = new QemuLab(leaseDuration)) {
            var contract = new ReplicasContract(lab, createSpec(lab, args[0]), leaseDuration);
            contract.repeatedStartIsIgnored();
            contract.restartedNodeReattaches();
            if (!contract.spec().runsOnXen()) {
                contract.guestPausesUntilNextLease();
            }
            contract.newEpochTerminatesOldReplica();
            contract.guestStopsAtLeaseExpiryEvenIfNodeIsDown();
            contract.startFailsWithoutLease();
            contract.stopCancelsStartInProgress();
            contract.guestShutsDownOnRequest();
            contract.killAllRemovesRuntimeStateButKeepsDisk();
        }
        System.out.println(SUCCESS_MESSAGE);
    }

    private static VmSpec createSpec(QemuLab lab, String hypervisorType) throws IOException {
        var disk = Files.write(lab.dir.resolve("data.raw"), new byte[16 << 20]);
        var baseSpec =
                lab.spec(
                        "web",
                        0,
                        List.of(
                                new DiskSpec(
                                        "data",
                                        DiskKind.SHARED,
                                        Optional.of(disk.toString()),
                                        "raw",
                                        0)));
        if (hypervisorType.equals("own")) {
            return baseSpec;
        }
        var kernelBoot = baseSpec.kernelBoot().orElseThrow();
        boolean isXen = hypervisorType.equals("xen");
        var xenDir = System.getenv("BELAY_XEN");
        var device = isXen ? "xvda" : "vda";
        // Use copies, because libvirt changes the owner of the files that QEMU opens.
        var kernel =
                isXen
                        ? Path.of(xenDir, "vmlinux")
                        : Files.copy(Path.of(kernelBoot.kernel()), Path.of("/tmp/kernel"));
        var initrd =
                isXen
                        ? Path.of(xenDir, "guest.initrd")
                        : Files.copy(Path.of(kernelBoot.initrd()), Path.of("/tmp/initrd"));
        var xml =
                """
                <domain type='%s'><name>web</name><memory unit='MiB'>200</memory><features><acpi/></features>
                  <os><type>%s</type><kernel>%s</kernel><initrd>%s</initrd><cmdline>%s mitigations=off belay.disk=/dev/%s</cmdline></os>
                  <devices><disk type='file'><source file='%s'/><target dev='%s'/></disk>
                    <interface type='bridge'><source bridge='%s'/><model type='%s'/></interface></devices>
                </domain>
                """
                        .formatted(
                                hypervisorType,
                                isXen ? "linux" : "hvm",
                                kernel,
                                initrd,
                                kernelBoot.commandLine().replace("console=ttyS0 ", ""),
                                device,
                                disk,
                                device,
                                lab.bridge,
                                isXen ? "netfront" : "virtio");
        var virsh = Virsh.local();
        virsh.execute("define", Files.writeString(lab.dir.resolve("web.xml"), xml).toString());
        return virsh.definition("web").toSpec(baseSpec.name(), virsh::networkXml);
    }

    private void repeatedStartIsIgnored() throws Exception {
        startAndAppendLine(1, "1");
        var bootId = lab.bootId(0);
        awaitResult(start(1));
        assertThat(lab.bootId(0)).isEqualTo(bootId);
    }

    private void restartedNodeReattaches() throws Exception {
        var bootId = lab.bootId(0);
        assertThat(awaitResult(lab.simulateNodeRestart().replicas().reattach()))
                .singleElement()
                .matches(ReplicaStatus::running);
        assertThat(lab.bootId(0)).isEqualTo(bootId);
        assertThat(lab.events).isEmpty();
    }

    private void guestPausesUntilNextLease() throws Exception {
        var bootId = lab.bootId(0);
        lab.stopRenewingLease();
        awaitLeaseExpiry();
        lab.resumeRenewingLease();
        lab.awaitEcho(0);
        assertThat(lab.bootId(0)).isEqualTo(bootId);
        assertThat(lab.events).isEmpty();
    }

    private void awaitLeaseExpiry() {
        long deadline = System.nanoTime() + leaseDuration.toNanos();
        assertThat(Await.until(TIMEOUT, 20, () -> System.nanoTime() > deadline)).isTrue();
    }

    private void newEpochTerminatesOldReplica() throws Exception {
        var bootId = lab.bootId(0);
        startAndAppendLine(2, "2");
        assertThat(lab.bootId(0)).isNotEqualTo(bootId);
        assertEpochExitedOnce(1);
    }

    private void guestStopsAtLeaseExpiryEvenIfNodeIsDown() throws Exception {
        lab.stopRenewingLease();
        lab.hypervisor().close();
        awaitLeaseExpiry();
        var disk = lab.dir.resolve("data.raw");
        var lastModified = Files.getLastModifiedTime(disk);
        assertThatThrownBy(() -> lab.sendToGuest(0, 8, "too late", Duration.ofSeconds(5)))
                .isInstanceOf(IOException.class);
        assertThat(Files.getLastModifiedTime(disk)).isEqualTo(lastModified);
        if (!spec.runsOnXen()) {
            // The watchdogs end the pause on their own, which releases the disk lock.
            Await.until(
                    TIMEOUT,
                    100,
                    () -> ReplicaCleaner.findProcessesUsing(lab.settings.runDir()).isEmpty());
        }
        assertThat(ReplicaCleaner.findProcessesUsing(lab.settings.runDir())).isEmpty();
        if (spec.runsOnXen()) {
            assertThat(XenHost.guestState(Integer.parseInt(Virsh.local().query("domid", "web"))))
                    .isEqualTo(XenHost.GuestState.CRASHED);
        }
    }

    private void startFailsWithoutLease() {
        assertThatThrownBy(() -> awaitResult(start(3))).hasMessageContaining("no valid lease");
        lab.resumeRenewingLease();
        assertThat(awaitResult(lab.simulateNodeRestart().replicas().reattach()))
                .singleElement()
                .matches(status -> !status.running());
        assertNothingRuns();
    }

    private void stopCancelsStartInProgress() throws Exception {
        var startFuture = start(4).toCompletableFuture();
        assertThat(
                        Await.until(
                                TIMEOUT,
                                () ->
                                        Files.exists(
                                                ReplicaFiles.of(
                                                                lab.settings.runDir(),
                                                                spec.name(),
                                                                new Epoch(4))
                                                        .qmpSocket(ReplicaFiles.Role.STORAGE))))
                .isTrue();
        awaitResult(replicas().stop(spec.name(), new Epoch(4), StopMode.KILL));
        if (awaitResult(startFuture.handle((_, failure) -> failure == null))) {
            assertEpochExitedOnce(4);
        }
        assertThat(lab.events).isEmpty();
        assertNothingRuns();
    }

    private void guestShutsDownOnRequest() throws Exception {
        startAndAppendLine(5, "3");
        assertThat(awaitResult(replicas().stop(spec.name(), new Epoch(5), StopMode.SHUTDOWN)))
                .isEmpty();
        assertThat(assertEpochExitedOnce(5).detail()).contains("powered off");
    }

    private void killAllRemovesRuntimeStateButKeepsDisk() throws Exception {
        awaitResult(start(6));
        awaitResult(replicas().killAll());
        assertEpochExitedOnce(6);
        assertNothingRuns();
        assertThat(ReplicaFiles.listAll(lab.settings.runDir())).isEmpty();
        assertThat(lab.dir.resolve("data.raw")).exists();
        if (spec.adopted().isPresent()) {
            assertThat(Path.of("/run/belay-libvirt")).isEmptyDirectory();
            assertThat(Tool.run(TIMEOUT, List.of("losetup", "--all")).output())
                    .doesNotContain("belay-libvirt");
            assertThatThrownBy(() -> Virsh.local().execute("start", "web"))
                    .hasMessageContaining("belay vm start web");
        }
    }

    private void assertNothingRuns() {
        assertThat(replicas().runningReplicas()).isEmpty();
        assertThat(ReplicaCleaner.findProcessesUsing(lab.settings.runDir())).isEmpty();
        assertThat(TapNames.of(lab.settings).taps(spec)).noneMatch(Taps::exists);
        assertThat(
                        Await.until(
                                TIMEOUT,
                                () ->
                                        spec.adopted().isEmpty()
                                                || Virsh.local().statusXml("web").isEmpty()))
                .isTrue();
    }

    private ReplicaEvent.Exited assertEpochExitedOnce(int epoch) throws InterruptedException {
        var event = lab.nextEvent(TIMEOUT);
        assertThat(event.replicaId()).isEqualTo(lab.replicaId("web", epoch));
        assertThat(lab.events).isEmpty();
        return (ReplicaEvent.Exited) event;
    }

    /**
     * Port 8 of the guest appends a line to the disk and replies with the number of lines stored so
     * far.
     */
    private void startAndAppendLine(int epoch, String expectedLineCount) throws Exception {
        awaitResult(start(epoch));
        lab.awaitEcho(0);
        assertThat(lab.sendToGuest(0, 8, "line", TIMEOUT)).isEqualTo(expectedLineCount);
    }

    private CompletionStage<ReplicaStatus> start(int epoch) {
        System.out.println("Starting epoch " + epoch);
        return replicas().start(lab.replicaId("web", epoch), spec, DiskHistory.NONE);
    }

    private Replicas replicas() {
        return lab.hypervisor().replicas();
    }
}
