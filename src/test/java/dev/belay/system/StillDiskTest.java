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
class StillDiskTest {
    private static final String SERVER = "alpha";
    private static final String OTHER = "bravo";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "stilldisk", options -> options.withSettings("belay.node.disks-dir = \"\""));

    private static NodeFolder disk;
    private static Twin twin;

    @BeforeAll
    static void raiseAVm() throws Exception {
        disk = new NodeFolder(LAB.lab(), SERVER, LAB.lab().data(SERVER));
        disk.withoutTheNode(
                """
                truncate -s 512M $0.img && mkfs.ext4 -q $0.img
                mv $0 $0.moved && mkdir $0
                mount -o loop $0.img $0
                cp -a $0.moved/. $0 && rm -r $0.moved
                """);
        LAB.lab().awaitReady(Cluster.PATIENCE);
        twin = Twin.raise(LAB.lab());
    }

    @AfterAll
    static void hangUp() {
        if (twin != null) {
            twin.close();
        }
    }

    @AfterEach
    void allIsProtectedAgain() {
        twin.awaitAllIsWell();
    }

    @Test
    void theVmGoesOnWithoutTheDiskOfItsSecondCopy() throws Exception {
        letRunFirstOn(OTHER);
        goesOnWithoutTheDisk();
    }

    @Test
    void theSecondCopyGoesOnWhenTheDiskOfTheFirstStandsStill() throws Exception {
        letRunFirstOn(SERVER);
        goesOnWithoutTheDisk();
    }

    private static void letRunFirstOn(String server) {
        if (!twin.primary().equals(server)) {
            twin.goesUnnoticed(twin::switchOver, server);
            twin.awaitLockstep();
        }
    }

    private static void goesOnWithoutTheDisk() throws Exception {
        try {
            twin.goesUnnoticed(StillDiskTest::freeze, OTHER);
        } finally {
            disk.run("fsfreeze --unfreeze $0");
        }
    }

    private static void freeze() {
        try {
            disk.run("fsfreeze --freeze $0");
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
