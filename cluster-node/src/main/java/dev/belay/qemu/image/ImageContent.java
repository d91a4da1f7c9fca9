package dev.belay.qemu.image;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.os.Tool;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/**
 * The type of a file's content. It is detected from the first bytes, because the file name may be
 * misleading.
 */
public sealed interface ImageContent {
    /** Enough to cover every known signature. */
    int HEAD_BYTES = 512;

    record Qcow2() implements ImageContent {}

    /**
     * Content that must be converted, unpacked or downloaded again before use.
     *
     * @param description the kind of content, such as "a ZIP archive"
     * @param remedy a command that produces a usable file
     */
    record Unsupported(String description, String remedy) implements ImageContent {}

    /**
     * A VHD that holds only the changes relative to a parent disk, such as a Hyper-V checkpoint.
     */
    record DifferencingVhd() implements ImageContent {
        static final String REMEDY =
                "Merge it with its parent first: in Hyper-V delete the checkpoint or use Merge-VHD; in XenServer export the whole disk.";
        static final String PROBLEM =
                "is a differencing VHD and does not contain its parent's data. " + REMEDY;
    }

    /** Content without a known signature, which may be a raw disk. */
    record Unrecognized() implements ImageContent {}

    /** Detects the type of the file's content. This method blocks. */
    static ImageContent of(Path file) throws IOException {
        try (var in = new RandomAccessFile(file.toFile(), "r")) {
            var head = new byte[HEAD_BYTES];
            int length = Math.max(0, in.read(head));
            return of(Arrays.copyOf(head, length), file.toString());
        }
    }

    static ImageContent of(byte[] head, String file) {
        // The old qcow format (version 1) starts with the same four bytes as qcow2.
        if (hasMagic(head, 0, "QFI\u00fb") && !hasMagic(head, 0, Signature.QCOW.magic)) {
            return new Qcow2();
        }
        // VHD disk type 4 is a differencing disk. QEMU would read zeros in place of the parent's
        // data.
        if (hasMagic(head, 0, Signature.VHD.magic) && hasMagic(head, 60, "\0\0\0\4")) {
            return new DifferencingVhd();
        }
        for (var signature : Signature.values()) {
            if (hasMagic(head, signature.offset, signature.magic)) {
                return new Unsupported(signature.description, signature.remedy(file));
            }
        }
        var text = new String(head, ISO_8859_1).stripLeading();
        return text.toLowerCase(Locale.ROOT).matches("(?s)<(!doctype )?html.*")
                ? new Unsupported(
                        "a web page, not an image",
                        "curl -fLo %s <address>".formatted(Tool.shellQuote(file)))
                : new Unrecognized();
    }

    private static boolean hasMagic(byte[] head, int offset, String magic) {
        var bytes = magic.getBytes(ISO_8859_1);
        return head.length >= offset + bytes.length
                && Arrays.equals(head, offset, offset + bytes.length, bytes, 0, bytes.length);
    }

    /** The magic bytes of unsupported formats, written as ISO 8859-1 strings. */
    enum Signature {
        QCOW(0, "QFI\u00fb\0\0\0\1", "an old qcow image (version 1)", convertCommand("qcow")),
        QED(0, "QED\0", "a QED image", convertCommand("qed")),
        PARALLELS(0, "WithoutFreeSpace", "a Parallels image", convertCommand("parallels")),
        PARALLELS_LARGE(0, "WithouFreSpacExt", "a Parallels image", convertCommand("parallels")),
        VMDK(0, "KDMV", "a VMDK image", convertCommand("vmdk")),
        VMDK_ESX(0, "COWD", "a VMDK image", convertCommand("vmdk")),
        VMDK_TEXT(0, "# Disk DescriptorFile", "a VMDK image", convertCommand("vmdk")),
        VHDX(0, "vhdxfile", "a VHDX image", convertCommand("vhdx")),
        VHD(0, "conectix", "a VHD image", convertCommand("vpc")),
        VDI(0x40, "\u007f\u0010\u00da\u00be", "a VDI image", convertCommand("vdi")),
        XZ(0, "\u00fd7zXZ\0", "compressed", "unxz -k %s"),
        GZIP(0, "\u001f\u008b\b", "compressed", "gunzip -k %s"),
        LZ4(0, "\u0004\"M\u0018", "compressed", "unlz4 %s"),
        ZSTD(0, "(\u00b5/\u00fd", "compressed", "unzstd %s"),
        BZIP2(0, "BZh", "compressed", "bunzip2 -k %s"),
        ZIP(0, "PK\u0003\u0004", "a ZIP archive", "unzip %s"),
        SEVEN_ZIP(0, "7z\u00bc\u00af'\u001c", "a 7z archive", "7z x %s"),
        TAR(257, "ustar", "a tar archive", "tar -xf %s");

        private final int offset;
        private final String magic;
        private final String description;
        private final String remedyTemplate;

        Signature(int offset, String magic, String description, String remedyTemplate) {
            this.offset = offset;
            this.magic = magic;
            this.description = description;
            this.remedyTemplate = remedyTemplate;
        }

        private static String convertCommand(String format) {
            return "qemu-img convert -f " + format + " -O qcow2 %s %s";
        }

        private String remedy(String file) {
            var qcow2Name = file.replaceAll("\\.[A-Za-z0-9]{1,5}$", "") + ".qcow2";
            var target = qcow2Name.equals(file) ? file + ".converted.qcow2" : qcow2Name;
            var args = List.of(Tool.shellQuote(file), Tool.shellQuote(target));
            return remedyTemplate.formatted(args.toArray());
        }
    }
}
