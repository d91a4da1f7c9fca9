package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.programs.LibvirtServer;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Checks that Belay can adopt (take control of) a libvirt VM and mirror its disks on the oldest
 * supported versions: libvirt 9.0 and QEMU 7.2.
 */
@Tag("libvirt")
class OldestLibvirtTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "oldlibvirt",
                    options ->
                            LibvirtServer.withLibvirt(options)
                                    .withSettings("belay.calm.cool-down = 1s")
                                    .withEnvironment(
                                            Map.of(
                                                    "BELAY_LIBVIRT",
                                                    System.getenv("BELAY_LIBVIRT_OLDEST"))));

    @Test
    void adoptedVmSurvivesMigrationDiskFailureAndPowerCut() {
        var vm =
                AdoptedVm.install(
                        new ClusterDriver(LAB.lab()),
                        "web",
                        LibvirtTest.IMAGE_DIRECTORY,
                        "--disk path=/var/lib/libvirt/images/scsi.raw,size=0.01,format=raw,bus=scsi --controller scsi,model=virtio-scsi --disk path=/var/lib/libvirt/images/sata.qcow2,size=0.01,bus=sata --disk device=cdrom");
        vm.runBelayVmCommand("alpha", "adopt --mirror");
        vm.start();
        var alpha = vm.libvirtOn("alpha");
        var backupDirectory = LAB.lab().sharedDirectory() + "/backups";
        alpha.run("mkdir " + backupDirectory);
        vm.runBelayVmCommand("alpha", "backup --to " + backupDirectory);
        assertThat(
                        alpha.tryRun(
                                        alpha.belayCommand(
                                                "vm restore --replace "
                                                        + backupDirectory
                                                        + "/web-*"))
                                .output())
                .contains("would remove it from libvirt");
        vm.assertSurvivesManualLibvirtCommands();
        vm.migrateDespiteVirshResume();
        vm.assertSurvivesDiskFailure();
        vm.assertSurvivesPowerCut();
        vm.releaseAndBootInLibvirt();
    }
}
