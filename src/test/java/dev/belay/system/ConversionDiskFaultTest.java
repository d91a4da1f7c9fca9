package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.programs.MemoryLoad;
import dev.belay.qemu.lockstep.RelayProcess;
import dev.belay.qemu.relay.Relay;
import dev.belay.qemu.relay.RelayFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Breaks a disk during a conversion, which the other copy must cover like at any other time. */
@Tag("disks")
class ConversionDiskFaultTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "convertdisk", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @ParameterizedTest
    @CsvSource({
        "raised, /protect?level=system, DISK_ERROR",
        "hung, /protect?level=system, DISK_HANG",
        "moved, /move, DISK_ERROR"
    })
    void guestContinuesOnTheMirror(String name, String request, ComponentFault fault)
            throws IOException {
        var lab = LAB.lab();
        var guest =
                new GuestClient(
                        lab.createVm(name, address -> MemoryLoad.spec(name, address, 320))
                                .address());
        var driver = new MirroredVmDriver(cluster, name, guest);
        driver.awaitMirrored();
        var server = cluster.serverOf(name);
        try (var load = new MemoryLoad(guest.address(), 160)) {
            // The copy then lasts longer than it takes to notice a hung disk.
            lab.limitBandwidth(server, 240);
            load.write(200, MemoryLoad.Change.WHOLE_PAGE);
            driver.assertUninterrupted(() -> {
                driver.postAction(request);
                cluster.awaitField(name, "explanation", "This step");
                lab.injectFault(server, fault);
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .untilAsserted(() ->
                                assertThat(cluster.serverOf(name))
                                        .isEqualTo(cluster.otherServer(server)));
            });
            assertThat(load.isMemoryIntact()).isTrue();
        } finally {
            lab.healNetwork(server);
            cluster.repair(server);
            cluster.deleteVm(name);
        }
    }

    /**
     * In lockstep, a hang takes seconds to detect, so the request arrives first. The hang blocks
     * either a checkpoint, and the secondary takes over, or else the conversion.
     */
    @ParameterizedTest
    @CsvSource({"true, false", "true, true", "false, false"})
    void guestLeavesLockstepJustAfterADiskHangs(
            boolean isPrimarysDisk, boolean isAfterLastCheckpoint) throws IOException {
        var name = "lowered";
        var guest = createLockstepVm(name);
        var driver = new MirroredVmDriver(cluster, name, guest);
        var primary = cluster.serverOf(name);
        var faulty = isPrimarysDisk ? primary : cluster.otherServer(primary);
        try {
            driver.assertUninterrupted(() -> {
                if (isAfterLastCheckpoint) {
                    endCheckpoints(name);
                }
                cluster.lab().injectFault(faulty, ComponentFault.DISK_HANG);
                driver.postAction("/protect?level=component");
                cluster.awaitField(name, "primary", cluster.otherServer(faulty));
                assertThat(guest.bootId()).as("a reply while the disk hangs").isPresent();
                cluster.awaitField(name, "state", "Running");
                // A process that is stuck on the hung disk cannot end.
                cluster.repair(faulty);
            });
        } finally {
            cluster.repair(faulty);
            cluster.deleteVm(name);
        }
    }

    /** Whichever the cluster learns of first, the request or the error, the guest keeps running. */
    @Test
    void guestLeavesLockstepWhileItsDiskReturnsErrors() throws IOException {
        var name = "failing";
        var guest = createLockstepVm(name);
        var driver = new MirroredVmDriver(cluster, name, guest);
        var faulty = cluster.serverOf(name);
        try {
            driver.assertUninterrupted(() -> {
                driver.postAction("/protect?level=component");
                cluster.lab().injectFault(faulty, ComponentFault.DISK_ERROR);
                cluster.awaitField(name, "primary", cluster.otherServer(faulty));
                cluster.awaitField(name, "state", "Running");
            });
        } finally {
            cluster.repair(faulty);
            cluster.deleteVm(name);
        }
    }

    private GuestClient createLockstepVm(String name) throws IOException {
        var guest = cluster.createVmWithShell(name, "{'level': 'system'}");
        cluster.awaitField(name, "state", "Lockstep");
        return guest;
    }

    private static void endCheckpoints(String name) {
        var process =
                LAB.lab().qemuProcesses(name).stream()
                        .flatMap(qemu -> qemu.relay().stream())
                        .findFirst()
                        .orElseThrow();
        var arguments = List.of(process.info().arguments().orElseThrow());
        var directory = arguments.get(arguments.indexOf(Relay.class.getName()) + 1);
        var relay =
                new RelayProcess(
                        new RelayFiles(Path.of("/proc/" + process.pid(), "root", directory)));
        try {
            relay.endCheckpoints(ClusterDriver.TIMEOUT);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        assertThat(relay.holdCheckpoints()).isTrue();
    }

    @Test
    void guestLeavesItsHungDiskAlthoughItsLevelIsRaisedMeanwhile() throws IOException {
        var name = "borrower";
        var guest = cluster.createVmWithShell(name, "{'level': 'component'}");
        var driver = new MirroredVmDriver(cluster, name, guest);
        driver.awaitMirrored();
        var faulty = cluster.serverOf(name);
        try {
            driver.assertUninterrupted(() -> {
                cluster.lab().injectFault(faulty, ComponentFault.DISK_HANG);
                await().atMost(ClusterDriver.TIMEOUT)
                        .pollInterval(Duration.ofMillis(20))
                        .until(() ->
                                !cluster.vm(name)
                                        .path("protection")
                                        .asString()
                                        .equals("PROTECTED"));
                driver.setProtectionLevel("system");
                cluster.awaitField(name, "primary", cluster.otherServer(faulty));
                cluster.repair(faulty);
                cluster.awaitField(name, "state", "Lockstep");
                driver.setProtectionLevel("component");
            });
        } finally {
            cluster.repair(faulty);
            cluster.deleteVm(name);
        }
    }

    /** The restart would otherwise depend on the disk that may have caused the crash. */
    @Test
    void primaryThatCrashesWhileLeavingLockstepDoesNotOutdateItsPeer() throws IOException {
        var name = "crashed";
        var guest = createLockstepVm(name);
        var primary = cluster.serverOf(name);
        var qemu =
                cluster.lab().qemuProcesses(name).stream()
                        .filter(process -> process.node().equals(primary))
                        .findFirst()
                        .orElseThrow();
        try {
            // If a checkpoint got stuck, the secondary would take over instead of the conversion.
            endCheckpoints(name);
            LockstepVmDriver.signal(qemu.pid(), "STOP");
            new MirroredVmDriver(cluster, name, guest).setProtectionLevel("component");
            await().atMost(ClusterDriver.TIMEOUT).until(() -> isBlockedInConversion(name, primary));
            LockstepVmDriver.signal(qemu.pid(), "KILL");

            cluster.awaitField(name, "protection", "^PROTECTED$");
            assertThat(cluster.belay("events " + name).lines())
                    .anyMatch(line -> line.contains("FailoverBegan"))
                    .noneMatch(line ->
                            line.matches(
                                    ".*SoloGranted +winner=\\S+ \\S+ server=" + primary + ".*"));
        } finally {
            cluster.deleteVm(name);
        }
    }

    /** On a slow machine, the secondary may take over before the conversion begins. */
    private boolean isBlockedInConversion(String name, String primary) throws IOException {
        return !cluster.serverOf(name).equals(primary)
                || Files.readString(cluster.lab().logFile(primary))
                        .lines()
                        .anyMatch(line -> line.matches(".* " + name + " e\\d+ on .* is hung.*"));
    }
}
