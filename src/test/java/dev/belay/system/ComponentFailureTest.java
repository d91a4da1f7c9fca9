package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Injects disk faults under a VM at protection level COMPONENT. At this level, the VM's disk is
 * mirrored to a second server (the "secondary" in the API), and the failure of one disk must not
 * affect clients.
 */
@Tag("disks")
class ComponentFailureTest {
    private static final String VM_NAME = "parts";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private static ClusterDriver cluster;
    private static MirroredVmDriver vm;

    @BeforeAll
    static void createVm() {
        cluster = new ClusterDriver(LAB.lab());
        vm = MirroredVmDriver.create(cluster, VM_NAME);
        vm.setProtectionLevel("component");
        vm.awaitMirrored();
    }

    @AfterEach
    void restoreProtection() {
        for (var server : cluster.lab().servers()) {
            cluster.lab().start(server);
            cluster.repair(server);
        }
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
        vm.awaitMirrored();
    }

    private static void awaitMigratedFrom(String server) {
        await("VM migrates to the healthy disk")
                .atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.serverOf(VM_NAME).equals(cluster.otherServer(server)));
    }

    @Test
    @Tag("smoke")
    void survivesLocalDiskErrors() {
        survivesLocalDiskFault(ComponentFault.DISK_ERROR);
    }

    /**
     * The VM first uses the mirror server's disk over the network, and then migrates to that
     * server.
     */
    @ParameterizedTest
    @EnumSource(names = {"DISK_HANG", "DISK_FULL", "DISK_READ_ONLY"})
    void survivesLocalDiskFault(ComponentFault fault) {
        var server = cluster.serverOf(VM_NAME);
        vm.assertUninterrupted(() -> {
            cluster.lab().injectFault(server, fault);
            awaitMigratedFrom(server);
        });
        cluster.awaitRunning(VM_NAME);
        assertThat(cluster.vm(VM_NAME).path("protection").asString()).isNotEqualTo("PROTECTED");
    }

    /** The guest leaves a hung disk before the server's sensor has reported it. */
    @Test
    void failoverReportNamesHungDisk() {
        var server = cluster.serverOf(VM_NAME);
        cluster.lab().injectFault(server, ComponentFault.DISK_HANG);
        awaitMigratedFrom(server);

        cluster.awaitField(VM_NAME, "explanation", "not responding");
        var failovers = cluster.lab().get("/api/v1/vms/" + VM_NAME + "/failovers").orElseThrow();
        assertThat(failovers.path(failovers.size() - 1).path("cause").asString())
                .containsPattern("server " + server + ".*(did not respond for|not responding)");
    }

    @ParameterizedTest
    @CsvSource({"DISK_HANG, timed out", "DISK_ERROR, input/output error"})
    void doctorNamesFailedDiskAndExits(ComponentFault fault, String finding) throws Exception {
        var server = cluster.otherServer(cluster.serverOf(VM_NAME));
        cluster.lab().injectFault(server, fault);

        var doctor =
                Script.processBuilder(
                                "ip",
                                "netns",
                                "exec",
                                cluster.lab().namespace(server),
                                "../../belay",
                                "doctor",
                                "--json",
                                "--config",
                                cluster.lab().configFile(server).toString())
                        .start();

        assertThat(doctor.waitFor(ClusterDriver.TIMEOUT)).as("doctor has exited").isTrue();
        assertThat(doctor.inputReader().readAllAsString())
                .containsPattern("\"disk [^\"]*/disks/%s\"[^}]*%s".formatted(server, finding));
    }

    @ParameterizedTest
    @EnumSource(names = {"DISK_ERROR", "DISK_HANG", "DISK_READ_ONLY"})
    void survivesMirrorDiskFault(ComponentFault fault) {
        var server = cluster.serverOf(VM_NAME);
        vm.assertUninterrupted(() -> {
            cluster.lab().injectFault(cluster.otherServer(server), fault);
            await("mirror is dropped")
                    .atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> cluster.vm(VM_NAME).path("secondary").isNull());
        });
        assertThat(cluster.serverOf(VM_NAME)).isEqualTo(server);
    }

    @Test
    void survivesMirrorRunningOutOfSpace() {
        var server = cluster.serverOf(VM_NAME);
        vm.assertUninterrupted(() ->
                cluster.lab().injectFault(cluster.otherServer(server), ComponentFault.DISK_FULL));
        assertThat(cluster.serverOf(VM_NAME)).isEqualTo(server);
    }

    @Test
    void failsOverWhenDiskAndThenServerFail() {
        var server = cluster.serverOf(VM_NAME);
        vm.assertFailsOver(() -> {
            cluster.lab().injectFault(server, ComponentFault.DISK_ERROR);
            cluster.lab().cutPower(server);
        });
    }

    /**
     * The VM stops when neither disk works. It restarts once the up-to-date copy is available
     * again.
     */
    @Test
    void keepsWritesWhenBothDisksFailInEitherOrder() {
        for (boolean localFailsFirst : new boolean[] {true, false}) {
            var server = cluster.serverOf(VM_NAME);
            var firstFailedServer = localFailsFirst ? server : cluster.otherServer(server);
            vm.assertNoWriteLost(() -> {
                cluster.lab().injectFault(firstFailedServer, ComponentFault.DISK_ERROR);
                await("VM runs without the failed disk")
                        .atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .until(() ->
                                cluster.serverOf(VM_NAME)
                                                .equals(cluster.otherServer(firstFailedServer))
                                        && cluster.vm(VM_NAME).path("secondary").isNull());
                cluster.lab()
                        .injectFault(
                                cluster.otherServer(firstFailedServer), ComponentFault.DISK_ERROR);
                await("QEMU has exited")
                        .atMost(ClusterDriver.TIMEOUT)
                        .until(() -> cluster.lab().qemuProcesses(VM_NAME).isEmpty());

                restoreProtection();
            });
        }
    }

    @Test
    void connectionSurvivesEveryLevelChange() {
        vm.assertUninterrupted(() -> {
            for (var level : new String[] {"system", "component", "restart", "system", "restart"}) {
                vm.setProtectionLevel(level);
                await(level)
                        .atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .until(() ->
                                cluster.vm(VM_NAME)
                                        .path("protection")
                                        .asString()
                                        .equals("PROTECTED"));
            }
            vm.setProtectionLevel("component");
        });
    }
}
