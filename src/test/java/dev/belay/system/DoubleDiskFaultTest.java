package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Makes the disk of an idle VM faulty while its second copy is faulty too, or has to go. The
 * cluster is disarmed meanwhile, or the guest would move before the second event.
 */
@Tag("disks")
class DoubleDiskFaultTest {
    private static final String VM_NAME = "double";

    /** Longer than a lease and {@code belay.mirror.silence} together. */
    private static final Duration NODE_OUTAGE = Duration.ofSeconds(5);

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());
    private GuestClient guest;
    private Optional<String> bootId;
    private String primary;
    private String peer;

    @BeforeEach
    void createVm() throws IOException {
        guest = cluster.createVmWithShell(VM_NAME, "{'level': 'component'}");
        cluster.awaitField(VM_NAME, "protection", "^PROTECTED$");
        primary = cluster.serverOf(VM_NAME);
        peer = cluster.otherServer(primary);
        bootId = guest.bootId();
        assertThat(guest.appendLineToDisk("line")).isPresent();
    }

    @AfterEach
    void deleteVm() throws IOException {
        cluster.belay("arm");
        cluster.lab().servers().forEach(cluster::repair);
        cluster.postServerAction(peer, "/activate");
        cluster.deleteVm(VM_NAME);
    }

    @Test
    void guestLeavesFullDiskAfterItsMirrorWasMountedAgain() throws IOException {
        disarmOnceIdle();
        fail(primary, ComponentFault.DISK_FULL);
        fail(peer, ComponentFault.DISK_ERROR);

        cluster.repair(peer);
        cluster.belay("arm");

        assertGuestMovesToPeer();
    }

    @Test
    void guestLeavesRemountedDiskAfterItsMirrorWasFull() throws IOException {
        disarmOnceIdle();
        fail(primary, ComponentFault.DISK_ERROR);
        fail(peer, ComponentFault.DISK_FULL);

        cluster.repair(primary);
        cluster.awaitField(VM_NAME, "explanation", "own disk copy, because .* mounted again");
        cluster.repair(peer);
        cluster.belay("arm");

        assertGuestMovesToPeer();
    }

    /** No open file works any more, so the first write ends the guest. */
    @Test
    void vmRestartsOnTheDiskThatIsRepairedFirst() throws IOException {
        disarmOnceIdle();
        long epoch = cluster.epoch(VM_NAME);
        fail(primary, ComponentFault.DISK_ERROR);
        fail(peer, ComponentFault.DISK_ERROR);

        cluster.repair(peer);
        cluster.awaitField(VM_NAME, "explanation", "second disk copy, because .* mounted again");
        cluster.belay("arm");
        assertThat(cluster.vm(VM_NAME).path("protection").asString()).isEqualTo("DEGRADED");
        assertThat(guest.bootId()).isEqualTo(bootId);
        assertThat(guest.withShortTimeout().appendLineToDisk("unacknowledged")).isEmpty();

        assertVmRestartsOnPeer(epoch);
    }

    /** The mirror's storage daemon is paused once its lease has expired. */
    @Test
    void guestOnDeadDiskOutlastsOutageOfTheMirrorsNodeProcess() throws IOException {
        disarmOnceIdle();
        fail(primary, ComponentFault.DISK_ERROR);

        crashPeersNodeProcess();
        startPeerAndArm();

        assertGuestMovesToPeer();
    }

    /** Both disks are full, or the guest would leave its deleted file at once. */
    @Test
    void guestOnDeletedFileOutlastsOutageOfTheMirrorsNodeProcess() throws IOException {
        disarmOnceIdle();
        fail(primary, ComponentFault.DISK_FULL);
        fail(peer, ComponentFault.DISK_FULL);
        Files.delete(cluster.lab().diskCopy(primary, VM_NAME).file());
        cluster.awaitField(VM_NAME, "explanation", "deleted");

        crashPeersNodeProcess();
        cluster.lab().repairNode(peer);
        startPeerAndArm();

        assertGuestMovesToPeer();
    }

    private void crashPeersNodeProcess() throws IOException {
        cluster.lab().crashWithoutRestart(peer);
        await().during(NODE_OUTAGE)
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> !cluster.lab().qemuProcesses(VM_NAME).isEmpty());
        assertThat(cluster.vm(VM_NAME).path("secondary").asString()).isEqualTo(peer);
    }

    @Test
    void lockstepVmWithDeadDiskRestartsOnItsSecondaryAfterACrashThere() throws IOException {
        enterLockstepAndDisarm();
        long epoch = cluster.epoch(VM_NAME);
        fail(primary, ComponentFault.DISK_ERROR);

        cluster.lab().qemuProcesses(VM_NAME).stream()
                .filter(qemu -> qemu.node().equals(peer))
                .forEach(qemu -> LockstepVmDriver.signal(qemu.pid(), "KILL"));
        cluster.awaitField(VM_NAME, "state", "Waiting");
        cluster.belay("arm");

        assertVmRestartsOnPeer(epoch);
    }

    @Test
    void secondaryTakesOverAtTheFirstWriteToADeadDisk() throws IOException {
        enterLockstepAndDisarm();
        fail(primary, ComponentFault.DISK_ERROR);

        assertThat(guest.appendLineToDisk("line")).isPresent();

        assertThat(cluster.serverOf(VM_NAME)).isEqualTo(peer);
        assertThat(guest.diskLineCount()).isEqualTo(2);
        assertThat(guest.bootId()).isEqualTo(bootId);
    }

    @Test
    void primaryOnDeadDiskYieldsToSecondaryThatWasBrieflySilent() throws IOException {
        enterLockstepAndDisarm();
        fail(primary, ComponentFault.DISK_ERROR);

        var log = cluster.lab().logFile(primary);
        int logLength = Files.readString(log).length();
        cluster.lab().pauseNodeProcess(peer);
        try {
            await().atMost(ClusterDriver.TIMEOUT)
                    .pollInterval(Duration.ofMillis(10))
                    .until(() ->
                            Files.readString(log).indexOf("requesting to continue alone", logLength)
                                    >= 0);
        } finally {
            cluster.lab().resumeNodeProcess(peer);
        }

        assertGuestMovesToPeer();
    }

    @Test
    void lockstepVmWithDeadDiskRestartsOnItsSecondaryAfterAPowerCutThere() throws IOException {
        enterLockstepAndDisarm();
        long epoch = cluster.epoch(VM_NAME);
        fail(primary, ComponentFault.DISK_ERROR);

        cluster.lab().cutPower(peer);
        cluster.awaitField(VM_NAME, "explanation", peer + " is not responding");
        startPeerAndArm();

        assertVmRestartsOnPeer(epoch);
    }

    private void enterLockstepAndDisarm() throws IOException {
        cluster.belay("vm protect %s --level system".formatted(VM_NAME));
        cluster.awaitField(VM_NAME, "state", "Lockstep");
        disarmOnceIdle();
    }

    @Test
    void vmWithDeadDiskRestartsOnItsMirrorAfterAPowerCutThere() throws IOException {
        disarmOnceIdle();
        long epoch = cluster.epoch(VM_NAME);
        fail(primary, ComponentFault.DISK_ERROR);

        cluster.lab().cutPower(peer);
        cluster.awaitField(VM_NAME, "state", "Waiting");
        startPeerAndArm();

        assertVmRestartsOnPeer(epoch);
    }

    @Test
    void guestOnAHungOnlyCopyKeepsAnsweringWhenItsMirrorsServerReturns() throws IOException {
        cluster.lab().cutPower(peer);
        assertThat(guest.appendLineToDisk("line")).as("a write without the mirror").isPresent();
        cluster.lab().injectFault(primary, ComponentFault.DISK_HANG);
        cluster.awaitField(VM_NAME, "explanation", "waiting for the hung disk");

        startPeerAndArm();

        cluster.awaitField(VM_NAME, "explanation", "cannot be copied there");
        assertThat(guest.bootId()).isEqualTo(bootId);
        assertThat(cluster.tryBelay("status").output()).contains(VM_NAME + " is possibly down");
        cluster.repair(primary);
        cluster.awaitField(VM_NAME, "protection", "^PROTECTED$");
        assertThat(guest.diskLineCount()).isEqualTo(2);
        assertThat(guest.bootId()).isEqualTo(bootId);
    }

    private void startPeerAndArm() throws IOException {
        cluster.lab().start(peer);
        cluster.lab().awaitReady(peer, ClusterDriver.TIMEOUT);
        cluster.belay("arm");
    }

    @ParameterizedTest
    @CsvSource({"component, Running, DISK_ERROR", "system, Lockstep, DISK_FULL"})
    void maintenanceKeepsTheOnlyCopyOnAWorkingDisk(String level, String state, ComponentFault fault)
            throws IOException {
        cluster.belay("vm protect %s --level %s".formatted(VM_NAME, level));
        cluster.awaitField(VM_NAME, "state", state);
        disarmOnceIdle();
        fail(primary, fault);

        var result = cluster.tryBelay("server maintenance " + peer);
        assertThat(result.exitCode()).isNotZero();
        assertThat(result.output()).contains("it needs its disk copy on server " + peer);
        assertThat(cluster.vm(VM_NAME).path("secondary").asString()).isEqualTo(peer);
        cluster.belay("server activate " + peer);
        cluster.belay("arm");

        assertGuestMovesToPeer();
    }

    private void disarmOnceIdle() throws IOException {
        new MirroredVmDriver(cluster, VM_NAME, guest).awaitIdle();
        cluster.belay("disarm --for 10m --reason test");
    }

    private void fail(String server, ComponentFault fault) {
        cluster.lab().injectFault(server, fault);
        cluster.awaitField(VM_NAME, "explanation", "because the disk on server " + server);
    }

    private void assertVmRestartsOnPeer(long oldEpoch) {
        cluster.awaitNewerEpoch(VM_NAME, oldEpoch, guest);
        assertThat(cluster.serverOf(VM_NAME)).isEqualTo(peer);
        assertThat(guest.diskLineCount()).isEqualTo(1);
    }

    private void assertGuestMovesToPeer() {
        cluster.awaitField(VM_NAME, "primary", peer);
        cluster.awaitReachable(guest);
        assertThat(guest.appendLineToDisk("line")).isPresent();
        assertThat(guest.diskLineCount()).isEqualTo(2);
        assertThat(guest.bootId()).isEqualTo(bootId);
    }
}
