package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import java.io.IOException;
import java.nio.file.Files;
import java.util.concurrent.CompletableFuture;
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

    private record TestedVm(GuestClient guest, String primary, String peer) {}

    @AfterEach
    void deleteVm() {
        cluster.lab().servers().forEach(cluster::repair);
        cluster.deleteVm(VM_NAME);
    }

    @ParameterizedTest
    @CsvSource({"component, DISK_ERROR", "system, DISK_HANG"})
    void guestFinishesItsShutdownOnTheMirrorsDisk(String level, ComponentFault fault)
            throws IOException {
        var vm = createVm(level);
        beginSlowShutdown(vm.guest(), "stop");

        cluster.lab().injectFault(vm.primary(), fault);

        finishShutdownAfterAWrite(vm.guest());
        assertStoppedCleanly();
        cluster.belay("vm start " + VM_NAME);
        assertRunsWithLines(vm.guest(), vm.peer(), 2);
    }

    @Test
    void guestFinishesItsRebootWithoutAHungMirror() throws IOException {
        var vm = createVm("component");
        var bootId = vm.guest().bootId();
        beginSlowShutdown(vm.guest(), "reboot");

        cluster.lab().injectFault(vm.peer(), ComponentFault.DISK_HANG);

        finishShutdownAfterAWrite(vm.guest());
        cluster.awaitField(VM_NAME, "state", "Running");
        assertRunsWithLines(vm.guest(), vm.primary(), 2);
        assertThat(vm.guest().bootId()).isNotEqualTo(bootId);
    }

    @Test
    void guestFinishesItsShutdownAfterAPowerCutOfTheMirror() throws IOException {
        var vm = createVm("component");
        beginSlowShutdown(vm.guest(), "stop");

        cluster.lab().cutPower(vm.peer());

        try {
            finishShutdownAfterAWrite(vm.guest());
            assertStoppedCleanly();
        } finally {
            cluster.lab().start(vm.peer());
            cluster.lab().awaitReady(vm.peer(), ClusterDriver.TIMEOUT);
        }
        cluster.belay("vm start " + VM_NAME);
        assertRunsWithLines(vm.guest(), vm.primary(), 2);
    }

    /** A disarmed cluster does not migrate the guest away first. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void guestLosesADiskWhileItsServerShutsDown(boolean isPrimarysDisk) throws IOException {
        var lab = cluster.lab();
        var vm = createVm("component");
        signalPowerButtonHandler(vm.guest(), "STOP");
        cluster.belay("disarm --for 10m --reason test");
        int logLength = Files.readString(lab.logFile(vm.primary())).length();
        var shutdown = CompletableFuture.runAsync(() -> lab.shutDown(vm.primary()));
        try {
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() ->
                            Files.readString(lab.logFile(vm.primary()))
                                            .indexOf("-> Leaving", logLength)
                                    >= 0);
            lab.injectFault(isPrimarysDisk ? vm.primary() : vm.peer(), ComponentFault.DISK_ERROR);

            assertThat(vm.guest().appendLineToDisk("line"))
                    .as("a write during the shutdown")
                    .isPresent();
            signalPowerButtonHandler(vm.guest(), "CONT");
        } finally {
            shutdown.join();
            lab.repairAll();
            lab.start(vm.primary());
            lab.awaitReady(ClusterDriver.TIMEOUT);
            cluster.belay("arm");
        }
        cluster.awaitField(VM_NAME, "protection", "^PROTECTED$");
        cluster.awaitReachable(vm.guest());
        assertThat(vm.guest().diskLineCount()).isEqualTo(2);
        assertThat(vm.guest().runShell("dmesg | grep EXT4-fs"))
                .as("the boot after the guest's own shutdown")
                .contains("mounted filesystem")
                .doesNotContain("recovery");
    }

    /** In lockstep, a hang takes seconds to detect, so the stop arrives first. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void busyLockstepVmStopsJustAfterADiskHangs(boolean isPrimarysDisk) throws IOException {
        var vm = createVm("system");
        vm.guest()
                .runShell(
                        "(while ps | grep '[g]uestd serve';"
                                + " do date >/data/busy; sync; done) >/dev/null 2>&1 &");

        cluster.lab()
                .injectFault(isPrimarysDisk ? vm.primary() : vm.peer(), ComponentFault.DISK_HANG);
        var stop = RawApi.call(cluster.lab(), "POST", "/api/v1/vms/" + VM_NAME + "/stop", "");

        assertThat(stop.status()).isEqualTo(202);
        assertStoppedCleanly();
        cluster.belay("vm start " + VM_NAME);
        assertRunsWithLines(vm.guest(), isPrimarysDisk ? vm.peer() : vm.primary(), 1);
    }

    @Test
    void stoppedLockstepVmStartsWithoutItsLastServer() throws IOException {
        var vm = createVm("system");
        cluster.belay("vm stop " + VM_NAME);
        assertStoppedCleanly();

        cluster.belay("server maintenance " + vm.primary());
        try {
            cluster.belay("vm start " + VM_NAME);
            assertRunsWithLines(vm.guest(), vm.peer(), 1);
        } finally {
            cluster.postServerAction(vm.primary(), "/activate");
        }
    }

    private TestedVm createVm(String level) throws IOException {
        var guest = cluster.createVmWithShell(VM_NAME, "{'level': '%s'}".formatted(level));
        cluster.awaitField(VM_NAME, "protection", "^PROTECTED$");
        var primary = cluster.serverOf(VM_NAME);
        assertThat(guest.appendLineToDisk("line")).isPresent();
        return new TestedVm(guest, primary, cluster.otherServer(primary));
    }

    private void beginSlowShutdown(GuestClient guest, String command) throws IOException {
        signalPowerButtonHandler(guest, "STOP");
        cluster.belay("vm %s %s".formatted(command, VM_NAME));
        cluster.awaitField(VM_NAME, "state", "Stopping");
    }

    private void finishShutdownAfterAWrite(GuestClient guest) throws IOException {
        assertThat(guest.appendLineToDisk("line")).as("a write during the shutdown").isPresent();
        assertThat(cluster.vm(VM_NAME).path("state").asString()).isEqualTo("Stopping");
        signalPowerButtonHandler(guest, "CONT");
    }

    private static void signalPowerButtonHandler(GuestClient guest, String signal)
            throws IOException {
        guest.runShell(
                "kill -%s $(ps | awk '/[g]uestd power-button/ {print $1}')".formatted(signal));
    }

    private void assertStoppedCleanly() {
        cluster.awaitField(VM_NAME, "state", "Stopped");
        assertThat(cluster.vm(VM_NAME).path("explanation").asString())
                .startsWith("Stopped as requested");
    }

    private void assertRunsWithLines(GuestClient guest, String server, int lineCount) {
        cluster.awaitField(VM_NAME, "primary", server);
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(lineCount);
    }
}
