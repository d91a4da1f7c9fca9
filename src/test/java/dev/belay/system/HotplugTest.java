package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.SteadyClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Adds devices to real guests, uses them, and cuts the power. */
@Tag("guests")
class HotplugTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "hotplug", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @BeforeEach
    void finishUpdate() {
        cluster.finishUpdate();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            textBlock =
                    """
                    restart   | 'firmware': 'bios'
                    component | 'firmware': 'uefi', 'tpm': true
                    system    | 'firmware': 'bios'
                    system    | 'firmware': 'uefi'
                    """)
    void addedDevicesSurviveMigrationAndPowerCut(String level, String hardware) throws IOException {
        var name = level + (hardware.contains("uefi") ? "-uefi" : "");
        var vm =
                ChecksummedVm.create(
                        cluster,
                        name,
                        "{'level': '%s', 'maxCpus': 2, 'memoryMiB': 256, %s}"
                                .formatted(level, hardware));
        var guest = vm.guest();
        var bootId = guest.bootId();
        var secondAddress = lab.reserveAddress(name + "-second");
        boolean isLockstep = level.equals("system");
        String devices;
        try (var client = new SteadyClient(guest.address())) {
            assertThat(
                            cluster.belay(
                                    "vm change %s --disk extra=16M --network 2=br0 --cpus 2 --memory 272"
                                            .formatted(name)))
                    .containsPattern(
                            "got this without a restart: cpus from 1 to 2; disks\\[extra].*nics")
                    .contains("Pending until the next start: memoryMiB from 256 to 272.");
            devices = useDevices(guest, secondAddress);
            write(guest, 0, "alone");
            vm.awaitProtected();
            write(guest, 1, "paired");
            cluster.belay(
                    (isLockstep ? "vm switchover %s --wait" : "vm migrate %s --wait")
                            .formatted(name));
            vm.awaitProtected();
            assertThat(useDevices(guest, secondAddress)).isEqualTo(devices);
            write(guest, 2, "moved");
            assertThat(client.awaitMoreReplies().isErrorFree()).isTrue();
            assertThat(guest.bootId()).isEqualTo(bootId);

            var server = cluster.serverOf(name);
            lab.cutPower(server);
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() ->
                            cluster.vm(name)
                                    .path("primary")
                                    .asString()
                                    .equals(cluster.otherServer(server)));
            cluster.awaitReachable(guest);
            assertThat(guest.bootId().equals(bootId)).isEqualTo(isLockstep);
            if (isLockstep) {
                assertThat(client.awaitMoreReplies().isErrorFree()).isTrue();
            }
            lab.start(server);
        }
        assertThat(useDevices(guest, secondAddress)).isEqualTo(devices);
        assertThat(guest.runShell("dd if=/dev/vdb bs=512 count=3 iflag=direct | tr -d '\\0'"))
                .isEqualTo("alone paired moved");
        vm.awaitProtected();
        assertThat(cluster.belay("vm verify " + name)).contains("identical");
        assertThat(cluster.belay("activity " + name)).contains("Add devices to " + name);
        cluster.deleteVm(name);
    }

    /** Brings the devices up, and returns where the guest sees them. */
    private static String useDevices(GuestClient guest, String address) throws IOException {
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        guest.runShell(
                                        "ls -d /sys/block/vdb /sys/class/net/eth1 /sys/devices/system/cpu/cpu1/online | wc -l")
                                .equals("3"));
        var gateway = address.replaceFirst("\\d+$", "1");
        guest.runShell(
                "echo 1 >/sys/devices/system/cpu/cpu1/online; echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore; ip link set eth1 up; ip address add %s/32 dev eth1"
                        .formatted(address));
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        guest.runShell(
                                        "ping -c 1 -W 2 -I eth1 %s >/dev/null; echo $?"
                                                .formatted(gateway))
                                .equals("0"));
        assertThat(guest.runShell("taskset 2 grep -c ^processor /proc/cpuinfo")).isEqualTo("2");
        return guest.runShell(
                "realpath /sys/block/vdb/device/.. /sys/class/net/eth1/device/..; cat /sys/class/net/eth1/address; ls /sys/block/vdb/mq");
    }

    private static void write(GuestClient guest, int sector, String word) throws IOException {
        assertThat(
                        guest.runShell(
                                "echo %s | dd of=/dev/vdb bs=512 seek=%d conv=sync,fsync oflag=direct; echo $?"
                                        .formatted(word, sector)))
                .isEqualTo("0");
    }

    @Test
    void deviceWaitsWhileDisarmedAndFailureLeavesVmProtected() throws IOException {
        var vm = ChecksummedVm.create(cluster, "web", "{}");
        var bootId = vm.guest().bootId();
        cluster.belay("disarm --for 10m --reason test");
        assertThat(cluster.belay("vm change web --disk extra=16M --network 2=br0"))
                .contains("as soon as possible", "wait while the cluster is disarmed")
                .doesNotContain("Pending");
        var disk = lab.disksDirectory(cluster.serverOf("web")).resolve("legs/web/extra.raw");
        var obstacle = Files.createDirectories(Path.of(disk + ".new").resolve("in-the-way"));

        cluster.belay("arm");

        cluster.awaitField("web", "explanation", "disk 'extra' could not be added");
        vm.awaitProtected();
        assertThat(cluster.vm("web").path("pending").findValuesAsString("field"))
                .containsExactly("disks[extra]");
        assertThat(vm.guest().runShell("ls /sys/class/net; ls -d /dev/vd*"))
                .isEqualTo("eth0 eth1 lo /dev/vda");
        cluster.belay("vm migrate web --wait");
        vm.awaitProtected();
        Files.deleteIfExists(obstacle);
        cluster.belay("vm change web --discard-pending");
        assertThat(cluster.belay("vm change web --disk extra=16M --disk data=+8M"))
                .contains("got this without a restart");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> vm.guest().runShell("cat /sys/block/vd?/size").equals("81920 32768"));
        vm.awaitProtected();
        assertThat(vm.guest().bootId()).isEqualTo(bootId);
        cluster.deleteVm("web");
    }
}
