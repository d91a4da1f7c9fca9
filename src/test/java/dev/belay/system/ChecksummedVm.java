package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;

/** A VM whose guest changes its disk at random, and reports the disk's checksum. */
record ChecksummedVm(ClusterDriver cluster, String name, GuestClient guest) {

    /** The guest's file system uses this part, and may write to it at any time. */
    private static final int SKIPPED_MIB = 8;

    static ChecksummedVm create(ClusterDriver cluster, String name, String extraFieldsJson)
            throws IOException {
        var vm = new ChecksummedVm(cluster, name, cluster.createVmWithShell(name, extraFieldsJson));
        vm.awaitProtected();
        return vm;
    }

    void awaitProtected() {
        cluster.awaitReachable(guest);
        new DebianTestVm(cluster.lab(), name, "").awaitProtected();
    }

    void writeAtRandom(Random random) throws IOException {
        int blocks = Integer.parseInt(guest.runShell("cat /sys/block/vda/size")) / 8;
        for (var source : List.of("urandom", "zero")) {
            assertThat(
                            guest.runShell(
                                    "dd if=/dev/%s of=/dev/vda bs=4k seek=%d count=%d conv=fsync 2>/dev/null; echo $?"
                                            .formatted(
                                                    source,
                                                    random.nextInt(SKIPPED_MIB * 256, blocks - 100),
                                                    random.nextInt(1, 100))))
                    .isEqualTo("0");
        }
    }

    String checksum() throws IOException {
        return guest.runShell(
                        "dd if=/dev/vda bs=1M skip=%d iflag=direct | md5sum".formatted(SKIPPED_MIB))
                .substring(0, 32);
    }

    /** Converts a backup's disk to a raw file in the given directory. */
    static Path extract(String backup, Path directory) throws IOException {
        var raw = directory.resolve("extracted.raw");
        Script.run(
                System.getenv("BELAY_QEMU_IMG"),
                "convert",
                "-O",
                "raw",
                backup + "/data.qcow2",
                raw.toString());
        return raw;
    }

    static String checksumOf(Path raw) throws IOException {
        return Script.run(
                        "sh",
                        "-c",
                        "dd if=$0 bs=1M skip=%d status=none | md5sum".formatted(SKIPPED_MIB),
                        raw.toString())
                .substring(0, 32);
    }
}
