package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.programs.LibvirtServer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A libvirt VM for tests of adoption, in which Belay takes control of an existing VM. Most methods
 * perform an administrative operation or inject a fault, and then verify the outcome. The VM is
 * created with {@code virt-install} on server "alpha".
 */
record AdoptedVm(ClusterDriver cluster, String name, GuestClient guest) {
    static AdoptedVm install(ClusterDriver cluster, String name, Object directory, String options) {
        return new AdoptedVm(
                cluster,
                name,
                new GuestClient(
                        new LibvirtServer(cluster.lab(), "alpha")
                                .defineVm(name, directory + "/" + name + ".qcow2", options)));
    }

    LibvirtServer libvirtOn(String server) {
        return new LibvirtServer(cluster.lab(), server);
    }

    String virsh(String server, String command) {
        return libvirtOn(server).run("virsh -q " + command + " " + name);
    }

    String runBelayVmCommand(String server, String command) {
        return libvirtOn(server).run(libvirtOn(server).belayCommand("vm " + command + " " + name));
    }

    String runFailingBelayVmCommand(String server, String command) {
        var result =
                libvirtOn(server)
                        .tryRun(libvirtOn(server).belayCommand("vm " + command + " " + name));
        assertThat(result.isSuccess()).as(result.output()).isFalse();
        return result.output();
    }

    MirroredVmDriver driver() {
        return new MirroredVmDriver(cluster, name, guest);
    }

    void bootInLibvirt(String server) {
        virsh(server, "start");
        cluster.awaitReachable(guest);
    }

    void shutDownInLibvirt(String server) {
        virsh(server, "shutdown");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> virsh(server, "domstate").equals("shut off"));
    }

    void start() {
        runBelayVmCommand("alpha", "start --wait");
        awaitProtected();
    }

    void awaitProtected() {
        awaitVmJsonContains("\"protection\":\"PROTECTED\"");
        cluster.awaitReachable(guest);
    }

    void awaitVmJsonContains(String text) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> assertThat(cluster.vm(name).toString()).contains(text));
    }

    /**
     * Runs libvirt commands that an administrator or a legacy backup job might apply to a running
     * VM.
     */
    void assertSurvivesManualLibvirtCommands() {
        var libvirt = libvirtOn(cluster.serverOf(name));
        assertThat(libvirt.tryRun("virsh backup-begin " + name).output())
                .contains("error:", "block node");
        driver().assertUninterrupted(() ->
                libvirt.run(
                        "kill -KILL $(cat /run/libvirtd.pid); until libvirtd --daemon; do sleep 0.1; done; virsh domstate "
                                + name));
        virsh(libvirt.name(), "suspend");
        awaitVmJsonContains("virsh resume " + name);
        virsh(libvirt.name(), "resume");
        awaitProtected();
    }

    /** Migrates the VM while {@code virsh resume} runs in a loop on the source server. */
    void migrateDespiteVirshResume() {
        var from = cluster.serverOf(name);
        var to = cluster.otherServer(from);
        var virshOutput = new StringBuilder();
        driver().assertUninterrupted(() -> {
            var isDone = new AtomicBoolean();
            var resumeLoop =
                    CompletableFuture.runAsync(() -> {
                        while (!isDone.get()) {
                            virshOutput.append(
                                    libvirtOn(from)
                                            .tryRun(
                                                    "yes resume %s | head -n 2000 | virsh 2>&1 | grep -oE 'already running|resumed|not finalized|still in use' | uniq"
                                                            .formatted(name))
                                            .output());
                        }
                    });
            try {
                driver().postAction("/move?to=" + to);
                awaitVmJsonContains("\"primary\":\"" + to);
            } finally {
                isDone.set(true);
                resumeLoop.join();
            }
        });
        awaitProtected();
        // A resume command may succeed at first. This is harmless, because it only ends the brief
        // pause that occurs when disk mirroring stops. Once QEMU has refused a resume command, it
        // must refuse all later ones.
        assertThat(virshOutput)
                .contains("already running")
                .doesNotContainPattern("(?s)(not finalized|still in use).*resumed");
        assertThat(virsh(to, "domstate")).isEqualTo("running");
    }

    void assertSurvivesPowerCut() {
        var server = cluster.serverOf(name);
        long epoch = cluster.epoch(name);
        driver().assertNoWriteLost(() -> {
            cluster.lab().cutPower(server);
            cluster.awaitNewerEpoch(name, epoch, guest);
        });
        cluster.lab().start(server);
        awaitProtected();
    }

    void assertSurvivesDiskFailure() {
        var server = cluster.serverOf(name);
        driver().assertUninterrupted(() -> {
            cluster.lab().injectFault(server, ComponentFault.DISK_ERROR);
            awaitVmJsonContains("\"primary\":\"" + cluster.otherServer(server));
        });
        cluster.repair(server);
        awaitProtected();
    }

    /**
     * Deletes the VM from Belay, waits until Belay has removed its claim on the libvirt domain, and
     * redefines the domain on alpha from the XML file that Belay saved.
     */
    void deleteAndRedefine() {
        var pathPrefix = "/var/lib/libvirt/belay/" + virsh("alpha", "domuuid");
        runBelayVmCommand("alpha", "stop --wait");
        cluster.deleteVm(name);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        libvirtOn("alpha")
                                .tryRun("test ! -e " + pathPrefix + ".claim")
                                .isSuccess());
        libvirtOn("alpha").run("virsh define " + pathPrefix + ".removed.xml");
    }

    /**
     * Releases the VM from Belay and boots it with libvirt on bravo. That server never had the VM's
     * original files. The test guest serves a summary of its disk contents on port 8.
     */
    void releaseAndBootInLibvirt() {
        var diskSummaryBeforeRelease = guest.request(8, "?");
        runBelayVmCommand("alpha", "stop --wait");
        runBelayVmCommand("bravo", "release");
        bootInLibvirt("bravo");
        assertThat(guest.request(8, "?")).isPresent().isEqualTo(diskSummaryBeforeRelease);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> !libvirtOn("alpha").tryRun("virsh domstate " + name).isSuccess());
    }
}
