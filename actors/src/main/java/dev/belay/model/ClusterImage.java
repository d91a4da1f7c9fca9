package dev.belay.model;

import java.util.regex.Pattern;

/**
 * A file as which disks begin, or a medium for CD drives. All servers have the same bytes of it.
 *
 * @param name unique in the cluster
 * @param checksum SHA-256 of its bytes, in hexadecimal
 * @param iso whether it is for CD drives
 * @param bytes as long is its file
 * @param sizeMiB as large is a disk that begins as it, at least
 */
public record ClusterImage(String name, @WireName("sum") String checksum, @WireName("medium") boolean iso, long bytes, int sizeMiB) {
    /** Nobody takes such a name for a path, nor for that of a file. */
    public static final Pattern NAME_PATTERN = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,59}");

    private static final char CHECKSUM_SEPARATOR = '@';
    private static final Pattern REFERENCE_PATTERN = Pattern.compile(NAME_PATTERN + "@[0-9a-f]{64}\\.(iso|qcow2)");

    /**
     * What a VM's specification has in place of a path. With the sum, so that the VM gets these
     * bytes and no others, whatever has that name later.
     */
    public String reference() {
        return name + CHECKSUM_SEPARATOR + checksum + (iso ? ".iso" : ".qcow2");
    }

    public static boolean isReference(String text) {
        return REFERENCE_PATTERN.matcher(text).matches();
    }

    /** Whether a specification names an image of the cluster there, and no file of its servers. */
    public static boolean isClusterImage(String path) {
        return !path.startsWith("/");
    }

    /** What people call the thing that a specification names: an image's name, or a path. */
    public static String displayName(String path) {
        int end = isClusterImage(path) ? path.indexOf(CHECKSUM_SEPARATOR) : -1;
        return end < 0 ? path : path.substring(0, end);
    }
}
