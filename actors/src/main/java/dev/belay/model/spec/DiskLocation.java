package dev.belay.model.spec;

import java.util.Optional;
import java.util.regex.Pattern;

/** What the path of a shared or local disk refers to. */
public sealed interface DiskLocation {
    String CEPH_PREFIX = "rbd:";
    String LUN_PREFIX = "lun:";

    record File(String path) implements DiskLocation {}

    /** A device without SCSI reservations, such as a logical volume. */
    record BlockDevice(String path) implements DiskLocation {}

    /**
     * An RBD image.
     *
     * @param namespace empty for the pool's default namespace
     */
    record CephImage(String pool, String namespace, String image) implements DiskLocation {
        private static final String NAME = "[A-Za-z0-9_][A-Za-z0-9_.-]{0,95}";
        private static final Pattern PATTERN =
                Pattern.compile(CEPH_PREFIX + "(%1$s)/(?:(%1$s)/)?(%1$s)".formatted(NAME));

        @Override
        public String toString() {
            return CEPH_PREFIX + pool + (namespace.isEmpty() ? "/" : "/" + namespace + "/") + image;
        }
    }

    /**
     * A whole SCSI logical unit.
     *
     * @param wwid in the form that {@code scsi_id} and {@code multipath} print
     */
    record Lun(String wwid) implements DiskLocation {
        private static final Pattern PATTERN =
                Pattern.compile(LUN_PREFIX + "([23][0-9a-f]{16,32})");

        @Override
        public String toString() {
            return LUN_PREFIX + wwid;
        }
    }

    /** Returns empty unless the text is an absolute path, a Ceph image or a LUN. */
    static Optional<DiskLocation> parse(String text) {
        if (text.startsWith("/")) {
            boolean isDevice = text.startsWith("/dev/") && !text.startsWith("/dev/shm/");
            return Optional.of(isDevice ? new BlockDevice(text) : new File(text));
        }
        var image = CephImage.PATTERN.matcher(text);
        if (image.matches()) {
            var namespace = Optional.ofNullable(image.group(2)).orElse("");
            return Optional.of(new CephImage(image.group(1), namespace, image.group(3)));
        }
        var lun = Lun.PATTERN.matcher(text);
        return lun.matches() ? Optional.of(new Lun(lun.group(1))) : Optional.empty();
    }

    /** Returns whether the text is meant as a Ceph image or a LUN, even if it is malformed. */
    static boolean hasScheme(String text) {
        return text.startsWith(CEPH_PREFIX) || text.startsWith(LUN_PREFIX);
    }

    /** Describes the valid form of a text for which {@link #hasScheme} is true. */
    static String expectedForm(String text) {
        return text.startsWith(CEPH_PREFIX)
                ? "rbd:POOL/IMAGE or rbd:POOL/NAMESPACE/IMAGE, with letters, digits, '.', '_' and '-'"
                : "lun:WWID, with the WWID that /lib/udev/scsi_id -g DEVICE prints: a 2 or 3, then 16 to 32 lowercase hexadecimal digits";
    }
}
