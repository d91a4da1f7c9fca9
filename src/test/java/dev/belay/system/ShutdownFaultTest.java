package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.ComponentFault;
import java.io.IOException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Takes a disk copy from a guest that has been asked to shut down, and is still writing. */
@Tag("disks")
class ShutdownFaultTest {
    private static final String VM_NAME = "ending";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());
    private GuestClient guest;
    private String primary;
    private String peer;

    @AfterEach
    void deleteVm() {
        cluster.lab().servers().forEach(cluster::repair);
        cluster.deleteVm(VM_NAME);
    }

    @ParameterizedTest
    @CsvSource({"component, DISK_ERROR", "system, DISK_HANG"})
    void guestFinishesItsShutdownOnTheMirrorsDisk(String level, ComponentFault fault)
            throws IOException {
        createVm(level);
        beginSlowShutdown("stop");

        cluster.lab().injectFault(primary, fault);

        finishShutdownAfterAWrite();
        assertStoppedCleanly();
        cluster.belay("vm start " + VM_NAME);
        assertRunsWithLines(peer, 2);
    }

    @Test
    void guestFinishesItsRebootWithoutAHungMirror() throws IOException {
        createVm("component");
        var bootId = guest.bootId();
        beginSlowShutdown("reboot");

        cluster.lab().injectFault(peer, ComponentFault.DISK_HANG);

        finishShutdownAfterAWrite();
        cluster.awaitField(VM_NAME, "state", "Running");
        assertRunsWithLines(primary, 2);
        assertThat(guest.bootId()).isNotEqualTo(bootId);
    }

    @Test
    void guestFinishesItsShutdownAfterAPowerCutOfTheMirror() throws IOException {
        createVm("component");
        beginSlowShutdown("stop");

        cluster.lab().cutPower(peer);

        try {
            finishShutdownAfterAWrite();
            assertStoppedCleanly();
        } finally {
            cluster.lab().start(peer);
            cluster.lab().awaitReady(peer, ClusterDriver.TIMEOUT);
        }
        cluster.belay("vm start " + VM_NAME);
        assertRunsWithLines(primary, 2);
    }

    /** In lockstep, a hang takes seconds to detect, so the stop arrives first. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void busyLockstepVmStopsJustAfterADiskHangs(boolean isPrimarysDisk) throws IOException {
        createVm("system");
        guest.runShell(
                "(while ps | grep '[g]uestd serve';"
                        + " do date >/data/busy; sync; done) >/dev/null 2>&1 &");

        cluster.lab().injectFault(isPrimarysDisk ? primary : peer, ComponentFault.DISK_HANG);
        var stop = RawApi.call(cluster.lab(), "POST", "/api/v1/vms/" + VM_NAME + "/stop", "");

        assertThat(stop.status()).isEqualTo(202);
        assertStoppedCleanly();
        cluster.belay("vm start " + VM_NAME);
        assertRunsWithLines(isPrimarysDisk ? peer : primary, 1);
    }

    @Test
    void stoppedLockstepVmStartsWithoutItsLastServer() throws IOException {
        createVm("system");
        cluster.belay("vm stop " + VM_NAME);
        assertStoppedCleanly();

        cluster.belay("server maintenance " + primary);
        try {
            cluster.belay("vm start " + VM_NAME);
            assertRunsWithLines(peer, 1);
        } finally {
            cluster.postServerAction(primary, "/activate");
        }
    }

    private void createVm(String level) throws IOException {
        guest = cluster.createVmWithShell(VM_NAME, "{'level': '%s'}".formatted(level));
        cluster.awaitField(VM_NAME, "protection", "^PROTECTED$");
        primary = cluster.serverOf(VM_NAME);
        peer = cluster.otherServer(primary);
        assertThat(guest.appendLineToDisk("line")).isPresent();
    }

    private void beginSlowShutdown(String command) throws IOException {
        signalPowerButtonHandler("STOP");
        cluster.belay("vm %s %s".formatted(command, VM_NAME));
        cluster.awaitField(VM_NAME, "state", "Stopping");
    }

    private void finishShutdownAfterAWrite() throws IOException {
        assertThat(guest.appendLineToDisk("line")).as("a write during the shutdown").isPresent();
        assertThat(cluster.vm(VM_NAME).path("state").asString()).isEqualTo("Stopping");
        signalPowerButtonHandler("CONT");
    }

    private void signalPowerButtonHandler(String signal) throws IOException {
        guest.runShell(
                "kill -%s $(ps | awk '/[g]uestd power-button/ {print $1}')".formatted(signal));
    }

    private void assertStoppedCleanly() {
        cluster.awaitField(VM_NAME, "state", "Stopped");
        assertThat(cluster.vm(VM_NAME).path("explanation").asString())
                .startsWith("Stopped as requested");
    }

    private void assertRunsWithLines(String server, int lineCount) {
        cluster.awaitField(VM_NAME, "primary", server);
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(lineCount);
    }
}
