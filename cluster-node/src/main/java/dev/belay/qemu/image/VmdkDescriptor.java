package dev.belay.qemu.image;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.input.FieldReader;
import java.nio.charset.Charset;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Parses the text descriptor of a VMDK to detect disks that QEMU would misread. QEMU ignores the
 * descriptor's encoding and sector size, and can silently skip or repeat extents (the files that
 * hold the data).
 */
public final class VmdkDescriptor {
    /** QEMU reads at most this many bytes of a descriptor. */
    public static final int MAX_BYTES = 1 << 20;

    private static final int SECTOR_BYTES = 512;
    private static final Pattern EXTENT =
            Pattern.compile("(RW|RDONLY|NOACCESS)\\s++(\\d{1,12})\\s++(\\w{1,20})");
    private static final Set<String> SUPPORTED_EXTENT_TYPES =
            Set.of("FLAT", "SPARSE", "VMFS", "VMFSSPARSE", "SESPARSE");

    private final boolean isEmbedded;
    private final boolean isExtentWithoutDescriptor;

    /** The values are undecoded, with one character per byte. */
    private final Map<String, String> settings = new HashMap<>();

    private long totalSectors;
    private Optional<String> unsupportedExtentType = Optional.empty();
    private boolean areExtentNamesUtf8 = true;

    /**
     * Parses a descriptor, which is either a file of its own or embedded in a sparse extent. A
     * sparse extent starts with a magic number, such as KDMV or COWD.
     *
     * @param head the first {@link #MAX_BYTES} bytes of the file
     */
    public VmdkDescriptor(byte[] head) {
        var text = new String(head, ISO_8859_1);
        isEmbedded = text.startsWith("KDMV");
        int start = isEmbedded ? Math.min(SECTOR_BYTES, text.length()) : 0;
        int end = text.indexOf('\0', start);
        text.substring(start, end < 0 ? text.length() : end)
                .lines()
                .map(String::strip)
                .forEach(this::parseLine);
        isExtentWithoutDescriptor =
                text.startsWith("COWD")
                        || text.startsWith("\u00be\u00ba\u00fe\u00ca")
                        || (isEmbedded && end == start);
    }

    private void parseLine(String line) {
        var extent = EXTENT.matcher(line);
        int equalsIndex = line.indexOf('=');
        if (extent.lookingAt()) {
            totalSectors += Long.parseLong(extent.group(2));
            areExtentNamesUtf8 &= isUtf8(line);
            if (!extent.group(1).equals("RW")
                    || !SUPPORTED_EXTENT_TYPES.contains(extent.group(3))) {
                unsupportedExtentType = Optional.of(extent.group(1) + " " + extent.group(3));
            }
        } else if (equalsIndex > 0) {
            settings.putIfAbsent(
                    line.substring(0, equalsIndex).strip().toLowerCase(Locale.ROOT),
                    line.substring(equalsIndex + 1).strip().replace("\"", ""));
        }
    }

    private static String decode(String undecodedText, Charset charset) {
        return new String(undecodedText.getBytes(ISO_8859_1), charset);
    }

    private static boolean isUtf8(String undecodedText) {
        return decode(undecodedText, UTF_8).indexOf('\ufffd') < 0;
    }

    /**
     * Returns whether the file is a VMDK descriptor or sparse extent. A flat extent has no header
     * and cannot be recognized.
     */
    boolean isVmdk() {
        return isEmbedded
                || isExtentWithoutDescriptor
                || (totalSectors > 0 && settings.containsKey("createtype"));
    }

    private String setting(String key) {
        return settings.getOrDefault(key, "");
    }

    private String encoding() {
        return setting("encoding").matches("[A-Za-z][\\w-]{0,39}")
                ? setting("encoding")
                : "UNKNOWN";
    }

    /**
     * Returns the parent disk's path as recorded by the host that created the VMDK, or empty if no
     * parent is recorded.
     */
    public Optional<String> parentPath() {
        var undecodedPath = setting("parentfilenamehint");
        var charset = isUtf8(undecodedPath) ? UTF_8 : Charset.forName(encoding(), UTF_8);
        return Optional.of(decode(undecodedPath, charset)).filter(name -> !name.isEmpty());
    }

    /**
     * The reason why a VMDK cannot be used.
     *
     * @param cause starts with a verb, so the caller must prepend the file's name
     */
    public record Defect(String cause, String remedy) {}

    private static Optional<Defect> defectOf(String cause, String remedy) {
        return Optional.of(new Defect(cause, remedy));
    }

    /** Returns any defect that is evident from the descriptor alone. */
    public Optional<Defect> defect() {
        if (isExtentWithoutDescriptor) {
            return defectOf(
                    "is only a part of a VMDK.",
                    "Use the small descriptor file, whose name has no suffix such as -delta, -sesparse or -s001.");
        }
        var sectorSize = settings.getOrDefault("ddb.logicalsectorsize", "512");
        if (!sectorSize.equals("512")) {
            return defectOf(
                    "has logical sectors of %s bytes, but Belay supports only 512-byte sectors."
                            .formatted(FieldReader.toDisplayText(sectorSize)),
                    "In the guest, copy the data to a new disk with 512-byte sectors.");
        }
        // A parent content ID (parentCID) other than all zeros or all ones normally indicates a
        // snapshot. The exception is a streamOptimized export, which is always self-contained.
        if (parentPath().isEmpty()
                && !setting("parentcid").matches("(?i)f*|0*")
                && !setting("createtype").equals("streamOptimized")) {
            return defectOf(
                    "is a snapshot, but does not name its parent.",
                    "Restore its parentFileNameHint, or merge the snapshots in VMware.");
        }
        if (isEmbedded) {
            return Optional.empty(); // The only extent is the file itself.
        }
        if (!areExtentNamesUtf8) {
            return defectOf(
                    "names its files in the encoding %s, which QEMU cannot read."
                            .formatted(encoding()),
                    "Convert this descriptor with iconv -f %s -t UTF-8.".formatted(encoding()));
        }
        return unsupportedExtentType.map(type ->
                new Defect(
                        "has an extent of type %s, which QEMU would leave out.".formatted(type),
                        "Clone the disk with vmkfstools -i, and use the clone."));
    }

    /**
     * Returns a defect if the disk size reported by QEMU differs from the total size of the
     * extents.
     */
    public Optional<Defect> sizeDefect(long qemuBytes) {
        return isEmbedded || qemuBytes == totalSectors * SECTOR_BYTES
                ? Optional.empty()
                : defectOf(
                        "lists extents of %d bytes in total, but QEMU reads %d."
                                .formatted(totalSectors * SECTOR_BYTES, qemuBytes),
                        "Remove any blank line directly before an extent, and check that the extent files belong to this disk.");
    }
}
