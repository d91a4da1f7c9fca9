package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmSpec;
import dev.belay.os.Tool;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.XenHost;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.Remains;
import dev.belay.qemu.replica.ReplicaFiles;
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
 * What {@link Replicas} promises on every hypervisor. It is a program, so that it can run on a
 * simulated host.
 */
record ReplicasContract(QemuLab lab, VmSpec spec, Duration lease) {
    static final String PASSED = "The contract holds.";
    private static final Duration PATIENCE = Duration.ofMinutes(3);

    /** The argument is {@code own}, {@code qemu} or {@code xen}. */
    public static void main(String[] args) throws Exception {
        var lease = Duration.ofSeconds(args[0].equals("xen") ? 20 : 5);
        try (var lab = new QemuLab(lease)) {
            var contract = new ReplicasContract(lab, spec(lab, args[0]), lease);
            contract.aRepeatedStartStartsNothing();
            contract.aNewProcessReattaches();
            contract.aNewerEpochEndsTheOlderOne();
            contract.withoutTheNodeTheGuestEndsByTheDeadline();
            contract.nothingStartsWithoutALease();
            contract.aStopOvertakesAStart();
            contract.aGuestShutsDownOnRequest();
            contract.cleanLeavesOnlyWhatIsNotBelays();
        }
        System.out.println(PASSED);
    }

    private static VmSpec spec(QemuLab lab, String kind) throws IOException {
        var disk = Files.write(lab.dir.resolve("data.raw"), new byte[16 << 20]);
        var own =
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
        if (kind.equals("own")) {
            return own;
        }
        var boot = own.boot().orElseThrow();
        boolean isXen = kind.equals("xen");
        var xen = System.getenv("BELAY_XEN");
        var device = isXen ? "xvda" : "vda";
        // libvirt changes the owner of the files that it gives QEMU.
        var kernel =
                isXen
                        ? Path.of(xen, "vmlinux")
                        : Files.copy(Path.of(boot.kernel()), Path.of("/tmp/kernel"));
        var initrd =
                isXen
                        ? Path.of(xen, "guest.initrd")
                        : Files.copy(Path.of(boot.initrd()), Path.of("/tmp/initrd"));
        var xml =
                """
                <domain type='%s'><name>web</name><memory unit='MiB'>200</memory><features><acpi/></features>
                  <os><type>%s</type><kernel>%s</kernel><initrd>%s</initrd><cmdline>%s mitigations=off belay.disk=/dev/%s</cmdline></os>
                  <devices><disk type='file'><source file='%s'/><target dev='%s'/></disk>
                    <interface type='bridge'><source bridge='%s'/><model type='%s'/></interface></devices>
                </domain>
                """
                        .formatted(
                                kind,
                                isXen ? "linux" : "hvm",
                                kernel,
                                initrd,
                                boot.commandLine().replace("console=ttyS0 ", ""),
                                device,
                                disk,
                                device,
                                lab.bridge,
                                isXen ? "netfront" : "virtio");
        var virsh = Virsh.local();
        virsh.change("define", Files.writeString(lab.dir.resolve("web.xml"), xml).toString());
        return virsh.definition("web").spec(own.name(), virsh::network);
    }

    private void aRepeatedStartStartsNothing() throws Exception {
        boot(1, "1");
        var boot = lab.bootId(0);
        get(start(1));
        assertThat(lab.bootId(0)).isEqualTo(boot);
    }

    private void aNewProcessReattaches() throws Exception {
        var boot = lab.bootId(0);
        assertThat(get(lab.reopen().replicas().adopt()))
                .singleElement()
                .matches(ReplicaStatus::running);
        assertThat(lab.bootId(0)).isEqualTo(boot);
        assertThat(lab.events).isEmpty();
    }

    private void aNewerEpochEndsTheOlderOne() throws Exception {
        var boot = lab.bootId(0);
        boot(2, "2");
        assertThat(lab.bootId(0)).isNotEqualTo(boot);
        endedOnce(1);
    }

    private void withoutTheNodeTheGuestEndsByTheDeadline() throws Exception {
        lab.stopRenewing();
        lab.hypervisor().close();
        long deadline = System.nanoTime() + lease.toNanos();
        assertThat(Waiting.until(PATIENCE, 20, () -> System.nanoTime() > deadline)).isTrue();
        var disk = lab.dir.resolve("data.raw");
        var written = Files.getLastModifiedTime(disk);
        assertThatThrownBy(() -> lab.ask(0, 8, "too late", Duration.ofSeconds(5)))
                .isInstanceOf(IOException.class);
        assertThat(Files.getLastModifiedTime(disk)).isEqualTo(written);
        assertThat(Remains.under(lab.settings.runDir())).isEmpty();
        if (spec.runsOnXen()) {
            assertThat(XenHost.state(Integer.parseInt(Virsh.local().query("domid", "web"))))
                    .isEqualTo(XenHost.State.CRASHED);
        }
    }

    private void nothingStartsWithoutALease() {
        assertThatThrownBy(() -> get(start(3))).hasMessageContaining("no valid lease");
        lab.renewAgain();
        assertThat(get(lab.reopen().replicas().adopt()))
                .singleElement()
                .matches(status -> !status.running());
        assertNothingRuns();
    }

    private void aStopOvertakesAStart() throws Exception {
        var started = start(4).toCompletableFuture();
        assertThat(
                        Waiting.until(
                                PATIENCE,
                                () ->
                                        Files.exists(
                                                ReplicaFiles.of(
                                                                lab.settings.runDir(),
                                                                spec.name(),
                                                                new Epoch(4))
                                                        .qmp(ReplicaFiles.Role.STORAGE))))
                .isTrue();
        get(replicas().stop(spec.name(), new Epoch(4), StopMode.KILL));
        if (get(started.handle((_, failure) -> failure == null))) {
            endedOnce(4);
        }
        assertThat(lab.events).isEmpty();
        assertNothingRuns();
    }

    private void aGuestShutsDownOnRequest() throws Exception {
        boot(5, "3");
        assertThat(get(replicas().stop(spec.name(), new Epoch(5), StopMode.SHUTDOWN))).isEmpty();
        assertThat(endedOnce(5).detail()).contains("powered off");
    }

    private void cleanLeavesOnlyWhatIsNotBelays() throws Exception {
        get(start(6));
        get(replicas().clean());
        endedOnce(6);
        assertNothingRuns();
        assertThat(ReplicaFiles.all(lab.settings.runDir())).isEmpty();
        assertThat(lab.dir.resolve("data.raw")).exists();
        if (spec.adopted().isPresent()) {
            assertThat(Path.of("/run/belay-libvirt")).isEmptyDirectory();
            assertThat(Tool.run(PATIENCE, List.of("losetup", "--all")).output())
                    .doesNotContain("belay-libvirt");
            assertThatThrownBy(() -> Virsh.local().change("start", "web"))
                    .hasMessageContaining("belay vm start web");
        }
    }

    private void assertNothingRuns() {
        assertThat(replicas().running()).isEmpty();
        assertThat(Remains.under(lab.settings.runDir())).isEmpty();
        assertThat(TapNames.of(lab.settings).taps(spec)).noneMatch(Taps::exists);
        assertThat(
                        Waiting.until(
                                PATIENCE,
                                () ->
                                        spec.adopted().isEmpty()
                                                || Virsh.local().status("web").isEmpty()))
                .isTrue();
    }

    private ReplicaEvent.Ended endedOnce(int epoch) throws InterruptedException {
        var event = lab.nextEvent(PATIENCE);
        assertThat(event.right()).isEqualTo(lab.right("web", epoch));
        assertThat(lab.events).isEmpty();
        return (ReplicaEvent.Ended) event;
    }

    private void boot(int epoch, String nextLine) throws Exception {
        get(start(epoch));
        lab.awaitEcho(0);
        assertThat(lab.ask(0, 8, "line", PATIENCE)).isEqualTo(nextLine);
    }

    private CompletionStage<ReplicaStatus> start(int epoch) {
        System.out.println("Starting epoch " + epoch);
        return replicas().start(lab.right("web", epoch), spec, Past.NONE);
    }

    private Replicas replicas() {
        return lab.hypervisor().replicas();
    }
}
