package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;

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

    private XfsDisks() {}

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
