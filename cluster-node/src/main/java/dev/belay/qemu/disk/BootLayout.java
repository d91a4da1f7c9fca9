package dev.belay.qemu.disk;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.model.spec.Firmware;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.QemuImgCommand;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/** Classifies a disk by the firmware that can boot it, based on its partition table. */
public enum BootLayout {
    /** The disk has an EFI system partition (ESP), and its MBR has no boot code. */
    UEFI_ONLY,
    /** The disk has an ESP and MBR boot code, but no BIOS-bootable partition. */
    PROBABLY_UEFI_ONLY,
    /** The disk has MBR boot code, and no partition that UEFI could boot from. */
    BIOS_ONLY,
    EITHER_OR_UNKNOWN;

    private static final int HEAD_BYTES = 64 * 1024;
    private static final int SECTOR_BYTES = 512;
    private static final int BOOT_CODE_BYTES = 440;
    private static final int MBR_TABLE_OFFSET = 446;
    private static final int GPT_ENTRY_BYTES = 128;
    private static final int LEGACY_BOOTABLE_FLAG = 4;
    private static final int MBR_ESP_TYPE = 0xEF;
    private static final Set<Integer> MBR_UEFI_READABLE_TYPES =
            Set.of(0x01, 0x04, 0x06, 0x0B, 0x0C, 0x0E, 0xEE, MBR_ESP_TYPE);
    private static final String ESP_GUID = "c12a7328-f81f-11d2-ba4b-00a0c93ec93b";
    private static final String BIOS_BOOT_GUID = "21686148-6449-6e6f-744e-656564454649";

    /** Classifies a disk image by reading its first sectors. This method blocks. */
    public static BootLayout of(QemuSettings settings, String image, String format) {
        try {
            var head = Files.createTempFile("belay-boot", ".raw");
            try {
                var result =
                        QemuImgCommand.of(settings, "dd", "-U", "-f", format, "-O", "raw")
                                .withArgs(
                                        "bs=" + HEAD_BYTES, "count=1", "if=" + image, "of=" + head)
                                .run(settings.timeout());
                return result.isSuccess() ? of(Files.readAllBytes(head)) : EITHER_OR_UNKNOWN;
            } finally {
                Files.deleteIfExists(head);
            }
        } catch (IOException _) {
            return EITHER_OR_UNKNOWN;
        }
    }

    static BootLayout of(byte[] head) {
        var disk = ByteBuffer.wrap(Arrays.copyOf(head, HEAD_BYTES)).order(ByteOrder.LITTLE_ENDIAN);
        boolean hasBootCode =
                IntStream.range(0, BOOT_CODE_BYTES).anyMatch(offset -> disk.get(offset) != 0);
        if (disk.getShort(SECTOR_BYTES - 2) != (short) 0xAA55) {
            return EITHER_OR_UNKNOWN;
        }
        if (new String(disk.array(), SECTOR_BYTES, 8, ISO_8859_1).equals("EFI PART")) {
            return ofGpt(disk, hasBootCode);
        }
        var partitionTypes =
                IntStream.range(0, 4)
                        .map(i -> Byte.toUnsignedInt(disk.get(MBR_TABLE_OFFSET + 16 * i + 4)))
                        .filter(type -> type != 0)
                        .boxed()
                        .toList();
        if (!hasBootCode) {
            return partitionTypes.contains(MBR_ESP_TYPE) ? UEFI_ONLY : EITHER_OR_UNKNOWN;
        }
        return !partitionTypes.isEmpty()
                        && partitionTypes.stream().noneMatch(MBR_UEFI_READABLE_TYPES::contains)
                ? BIOS_ONLY
                : EITHER_OR_UNKNOWN;
    }

    /**
     * The GPT header stores the partition table's sector at offset 72 and the entry count at offset
     * 80. Each entry has its attribute flags at offset 48.
     */
    private static BootLayout ofGpt(ByteBuffer disk, boolean hasBootCode) {
        int tableOffset =
                Math.clamp(disk.getLong(SECTOR_BYTES + 72), 0, HEAD_BYTES / SECTOR_BYTES)
                        * SECTOR_BYTES;
        int entryCount =
                Math.clamp(
                        disk.getInt(SECTOR_BYTES + 80),
                        0,
                        (HEAD_BYTES - tableOffset) / GPT_ENTRY_BYTES);
        var entries =
                IntStream.range(0, entryCount)
                        .mapToObj(
                                i -> disk.slice(tableOffset + i * GPT_ENTRY_BYTES, GPT_ENTRY_BYTES))
                        .toList();
        boolean hasBiosPartition =
                entries.stream()
                        .anyMatch(entry ->
                                hasPartitionType(entry, BIOS_BOOT_GUID)
                                        || (entry.get(48) & LEGACY_BOOTABLE_FLAG) != 0);
        if (entries.stream().noneMatch(entry -> hasPartitionType(entry, ESP_GUID))) {
            return hasBootCode && hasBiosPartition ? BIOS_ONLY : EITHER_OR_UNKNOWN;
        }
        if (!hasBootCode) {
            return UEFI_ONLY;
        }
        return hasBiosPartition ? EITHER_OR_UNKNOWN : PROBABLY_UEFI_ONLY;
    }

    private static boolean hasPartitionType(ByteBuffer entry, String typeGuid) {
        return entry.slice(0, 16).equals(ByteBuffer.wrap(UefiVariables.guid(typeGuid)));
    }

    /**
     * Returns why the given firmware cannot boot the disk, or empty if no problem is known. The
     * text starts with a verb, so the caller must prepend the disk's name.
     */
    public Optional<String> mismatchReason(Firmware firmware) {
        boolean isBios = firmware == Firmware.BIOS;
        return switch (this) {
            case UEFI_ONLY, PROBABLY_UEFI_ONLY ->
                    Optional.of(
                                    "boots only with UEFI: it has an EFI system partition and no BIOS boot loader. Set firmware: uefi in the VM specification.")
                            .filter(_ -> isBios);
            case BIOS_ONLY ->
                    Optional.of(
                                    "boots only with BIOS: it has no EFI system partition. Set firmware: bios in the VM specification.")
                            .filter(_ -> !isBios);
            case EITHER_OR_UNKNOWN -> Optional.empty();
        };
    }
}
