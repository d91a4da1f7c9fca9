package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;

/**
 * Stores a test server's VM disks on a simulated drive that can lose power or hang. The drive
 * consists of two nested file systems. The inner file system, "data", holds the VM disks. The outer
 * file system, "platter", holds the image file of "data". The page cache of "platter" acts as the
 * drive's volatile write cache.
 */
record SimulatedDrive(QemuLab server) implements AutoCloseable {
    /**
     * The {@code fail} function calls the ioctl {@code EXT4_IOC_SHUTDOWN}, which stops a file
     * system without flushing it.
     */
    private static final String SHELL_FUNCTIONS =
            """
            set -e; cd "$0"; PATH=$PATH:/usr/sbin
            format() { truncate -s 2G $1; mkfs.ext4 -q -N 256 -J size=16 $1; }
            attach() { mount -o loop,nobarrier drive platter; }
            fail() { perl -e 'open(D, $ARGV[0]) && ioctl(D, 0x8004587d, $how = pack("L", 2)) or die $!' $1; }
            """;

    static SimulatedDrive mountFor(QemuLab server) {
        var drive = new SimulatedDrive(server);
        drive.runScript(
                "mkdir -p platter data; format drive; attach; format platter/disk; mount -o loop platter/disk data");
        return drive;
    }

    /** Simulates a power cut: no further data becomes durable, and all I/O fails. */
    void cutPower() {
        runScript("fail platter; fail data");
    }

    void powerOn() {
        runScript(
                "umount -l data platter; while losetup -j drive | grep -q .; do sleep 0.01; done; attach; mount -o loop platter/disk data");
    }

    void hang() {
        runScript("fsfreeze -f data");
    }

    void endHang() {
        runScript("fsfreeze -u data || true");
    }

    private void runScript(String script) {
        var result =
                Tool.run(
                        Duration.ofMinutes(1),
                        List.of("sh", "-c", SHELL_FUNCTIONS + script, server.dir.toString()));
        assertThat(result.isSuccess()).as("%s: %s", script, result.output()).isTrue();
    }

    @Override
    public void close() {
        endHang();
        runScript("umount -l data platter");
    }
}
