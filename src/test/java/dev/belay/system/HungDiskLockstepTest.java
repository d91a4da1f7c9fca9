package dev.belay.system;

import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Makes all writes to one server's disk hang, as a failing drive or controller would. The test VM
 * runs in lockstep on a primary and a secondary server, and writes to the disks of both. The hung
 * disk also holds its server's Raft log.
 */
@Tag("disks")
class HungDiskLockstepTest {
    private static final String SERVER_WITH_HUNG_DISK = "alpha";
    private static final String HEALTHY_SERVER = "bravo";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "stilldisk", options -> options.withSettings("belay.node.disks-dir = \"\""));

    /**
     * The data directory of the server whose disk hangs. Scripts receive its path as {@code $0}.
     */
    private static LabNodeDirectory dataDirectory;

    private static LockstepVmDriver lockstepVm;

    @BeforeAll
    static void createVm() throws Exception {
        dataDirectory =
                new LabNodeDirectory(
                        LAB.lab(),
                        SERVER_WITH_HUNG_DISK,
                        LAB.lab().dataDirectory(SERVER_WITH_HUNG_DISK));
        dataDirectory.runWithNodeStopped(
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
    static void closeVmDriver() {
        if (lockstepVm != null) {
            lockstepVm.close();
        }
    }

    @AfterEach
    void restoreHealth() {
        lockstepVm.restoreHealth();
    }

    @Test
    void primaryContinuesWhenDiskOfSecondaryHangs() throws Exception {
        ensurePrimaryOn(HEALTHY_SERVER);
        assertSurvivesHungDisk();
    }

    @Test
    void secondaryTakesOverWhenDiskOfPrimaryHangs() throws Exception {
        ensurePrimaryOn(SERVER_WITH_HUNG_DISK);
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
            lockstepVm.assertUninterruptedWithWrites(
                    HungDiskLockstepTest::freezeFileSystem, HEALTHY_SERVER);
        } finally {
            dataDirectory.run("fsfreeze --unfreeze $0");
        }
    }

    private static void freezeFileSystem() {
        try {
            dataDirectory.run("fsfreeze --freeze $0");
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
