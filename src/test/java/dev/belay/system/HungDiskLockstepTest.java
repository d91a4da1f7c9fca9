package dev.belay.system;

import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A server's disk neither works nor fails, as a dying one does, or one behind a controller that
 * hangs: whoever writes to it waits. A VM in lockstep writes to both servers' disks. The server has
 * no other disk, so its journal is on it, too.
 */
@Tag("disks")
class HungDiskLockstepTest {
    private static final String HUNG_SERVER = "alpha";
    private static final String HEALTHY_SERVER = "bravo";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "stilldisk", options -> options.withSettings("belay.node.disks-dir = \"\""));

    private static LabNodeDirectory disk;
    private static LockstepVmDriver lockstepVm;

    @BeforeAll
    static void createVm() throws Exception {
        disk = new LabNodeDirectory(LAB.lab(), HUNG_SERVER, LAB.lab().dataDirectory(HUNG_SERVER));
        disk.runWithNodeStopped(
                """
                truncate -s 512M $0.img && mkfs.ext4 -q $0.img
                mv $0 $0.moved && mkdir $0
                mount -o loop $0.img $0
                cp -a $0.moved/. $0 && rm -r $0.moved
                """);
        LAB.lab().awaitReady(ClusterDriver.TIMEOUT);
        lockstepVm = LockstepVmDriver.create(LAB.lab());
    }

    @AfterAll
    static void closeClient() {
        if (lockstepVm != null) {
            lockstepVm.close();
        }
    }

    @AfterEach
    void restoreProtection() {
        lockstepVm.restoreHealth();
    }

    @Test
    void primaryContinuesWhenSecondaryDiskHangs() throws Exception {
        ensurePrimaryOn(HEALTHY_SERVER);
        assertSurvivesHungDisk();
    }

    @Test
    void secondaryTakesOverWhenPrimaryDiskHangs() throws Exception {
        ensurePrimaryOn(HUNG_SERVER);
        assertSurvivesHungDisk();
    }

    private static void ensurePrimaryOn(String server) {
        if (!lockstepVm.primary().equals(server)) {
            lockstepVm.assertUninterruptedWithWrites(lockstepVm::switchOver, server);
            lockstepVm.awaitLockstep();
        }
    }

    private static void assertSurvivesHungDisk() throws Exception {
        try {
            lockstepVm.assertUninterruptedWithWrites(HungDiskLockstepTest::freezeFileSystem, HEALTHY_SERVER);
        } finally {
            disk.run("fsfreeze --unfreeze $0");
        }
    }

    private static void freezeFileSystem() {
        try {
            disk.run("fsfreeze --freeze $0");
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
