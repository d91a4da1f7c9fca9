package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A VM whose disks hold every kind of volume. Each readable one has the same {@code plan.bin},
 * which a guest wrote just before it lost power, so that ext4 and XFS have it only in their
 * journals.
 */
final class GuestVolumes {
    static final String MARKUP_NAME = "<img src=x onerror=alert(1)>.txt";
    static final int MANY = 2500;
    static final List<String> READABLE =
            List.of("system-part1", "system-part2", "data", "lvm-vg0-srv");

    private static final int MIB = 1 << 20;
    private static final int PARTITION_MIB = 32;
    private static final String GUEST_SCRIPT =
            """
            export PATH=/sbin:/bin
            mount -t proc none /proc; mount -t sysfs none /sys; mount -t devtmpfs none /dev
            for module in $(cat /modules/order); do insmod /modules/$module.ko; done
            echo 'devices { obtain_device_list_from_udev = 0 } activation { udev_sync = 0 udev_rules = 0 }' >/etc/lvm/lvm.conf
            set -e
            lvm vgcreate vg0 /dev/vdc /dev/vdd
            lvm lvcreate -Zn -i 2 -L 32M -n srv vg0
            dd if=/dev/vde of=/dev/mapper/vg0-srv bs=1M
            mkdir /a /b /c /d
            mount -t ext4 /dev/vda1 /a; ntfs-3g /dev/vda2 /b; mount -t xfs /dev/vdb /c; mount -t ext4 /dev/mapper/vg0-srv /d
            for root in /a /b /c /d; do mkdir -p $root/docs; cp /a/payload $root/docs/plan.bin; done
            cd /a/docs
            for name in '%s' 'line\\nbreak\\033[2J' '..\\\\..\\\\up' 'latin\\344' '100%%%%' 'Büro'; do echo text >"$(printf "$name")"; done
            : >empty; ln -s /etc/passwd link; ln -s / root; mkfifo pipe
            umount /b; sync; echo VOLUMES-READY; poweroff -f
            """
                    .formatted(MARKUP_NAME);

    private GuestVolumes() {}

    /** Creates the VM, which has no system to boot, backs it up, and returns the file's content. */
    static byte[] createAndBackUp(ClusterDriver cluster, String vm, Path directory)
            throws IOException {
        var payload = new byte[3 * MIB + 17];
        new Random(109).nextBytes(payload);
        writeDisks(directory, payload);
        fillInGuest(directory);
        var disks =
                Stream.of("system", "data", "pv1", "pv2")
                        .map(name ->
                                "{name: %s, kind: mirrored, format: raw, image: %s}"
                                        .formatted(name, directory.resolve(name)))
                        .collect(Collectors.joining(", "));
        cluster.belay(
                "vm create --wait -f "
                        + Files.writeString(
                                directory.resolve("vm.yaml"),
                                "{name: %s, memoryMiB: 64, disks: [%s]}".formatted(vm, disks)));
        cluster.awaitField(vm, "protection", "^PROTECTED");
        cluster.belay(
                "vm backup %s --to %s"
                        .formatted(vm, Files.createDirectory(directory.resolve("backups"))));
        return payload;
    }

    private static void writeDisks(Path directory, byte[] payload) throws IOException {
        var content = directory.resolve("content");
        Files.createDirectories(content.resolve("many"));
        Files.write(content.resolve("payload"), payload);
        for (int number = 0; number < MANY; number++) {
            Files.createFile(content.resolve("many/file-" + number));
        }
        Script.run(
                "sh",
                "-ec",
                """
                cd "$0"
                truncate -s 32M ext4 ntfs luks damaged spare pv1 pv2; truncate -s 300M data
                mke2fs -q -t ext4 -d content ext4; mke2fs -q -t ext4 damaged; mke2fs -q -t ext4 spare
                mkntfs -q -F -Q ntfs; mkfs.xfs -q data
                printf 'LUKS\\272\\276\\0\\1' | dd of=luks conv=notrunc
                dd if=/dev/zero of=damaged bs=1k seek=2 count=2048 conv=notrunc
                truncate -s 1M system; cat ext4 ntfs luks damaged >>system
                """,
                directory.toString());
        var table = ByteBuffer.allocate(66).order(ByteOrder.LITTLE_ENDIAN);
        for (int index = 0; index < 4; index++) {
            table.putInt(0)
                    .putInt(0x83)
                    .putInt((1 + index * PARTITION_MIB) * (MIB / 512))
                    .putInt(PARTITION_MIB * (MIB / 512));
        }
        try (var disk = new RandomAccessFile(directory.resolve("system").toFile(), "rw")) {
            disk.seek(446);
            disk.write(table.putShort((short) 0xaa55).array());
        }
    }

    /** This machine's kernel may have neither LVM nor FUSE, so the rescue guest's does the work. */
    private static void fillInGuest(Path directory) throws IOException {
        Files.writeString(directory.resolve("fill"), GUEST_SCRIPT);
        assertThat(
                        Script.run(
                                "sh",
                                "-ec",
                                """
                                cd "$0"
                                { cat "$BELAY_RESCUE_GUEST/initrd"; echo fill | cpio -o -H newc; } >initrd
                                "$BELAY_QEMU" -m 512 -nodefaults -display none -serial stdio -no-reboot -kernel "$BELAY_RESCUE_GUEST/vmlinuz" -initrd initrd \\
                                  -append 'console=ttyS0 quiet panic=-1 no_timer_check rdinit=/bin/sh -- /fill' \\
                                  $(printf -- '-drive if=virtio,format=raw,file=%s ' system data pv1 pv2 spare) </dev/null
                                """,
                                directory.toString()))
                .contains("VOLUMES-READY");
    }
}
