package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Gives a lab's servers a file system with reflinks. */
public final class XfsDisks {
    private static final String SCRIPT =
            """
            set -e; PATH=$PATH:/usr/sbin; cd "$0"
            truncate -s 60G "$1"; mkfs.xfs -q "$1"
            device=$(losetup --find --show --direct-io=on "$1"); rm "$1"
            mount "$device" "$0"; losetup --detach "$device"
            cp -a . "$0"
            """;

    private static final int CLONED_BYTES = 32 << 20;

    private XfsDisks() {}

    /**
     * Fills a file on XFS with data, by cloning its start over the rest. Every file gets the same
     * data, and reading it takes real I/O. The file's size must be whole GiB.
     */
    static void fillByCloning(Path file) throws IOException {
        var data = new byte[CLONED_BYTES];
        new Random(1).nextBytes(data);
        Files.write(file, data, StandardOpenOption.WRITE);
        // A relative name avoids quoting in the commands of xfs_io.
        var command =
                new ArrayList<>(List.of("env", "-C", String.valueOf(file.getParent()), "xfs_io"));
        long size = Files.size(file);
        for (long offset = CLONED_BYTES; offset < size; offset += CLONED_BYTES) {
            command.add("-c");
            command.add(
                    "reflink -q %s 0 %s %s".formatted(file.getFileName(), offset, CLONED_BYTES));
        }
        command.addAll(List.of("-c", "fsync", file.toString()));
        var result = Tool.run(Duration.ofMinutes(2), command);
        if (!result.isSuccess()) {
            throw new LabException("cannot fill %s: %s".formatted(file, result.errorMessage()));
        }
    }

    /** Covers each server's disk with XFS until the lab ends. The servers must not have VMs yet. */
    public static void mount(Lab lab) {
        for (var server : lab.servers()) {
            var result =
                    Tool.run(
                            Duration.ofMinutes(2),
                            List.of(
                                    "sh",
                                    "-c",
                                    SCRIPT,
                                    lab.disksDirectory(server).toString(),
                                    lab.sharedDirectory().resolveSibling("xfs.img").toString()));
            if (!result.isSuccess()) {
                throw new LabException(
                        "cannot mount XFS; is xfsprogs installed? " + result.errorMessage());
            }
        }
    }
}
