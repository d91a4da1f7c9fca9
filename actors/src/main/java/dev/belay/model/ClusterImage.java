package dev.belay.model;

import java.util.regex.Pattern;

/**
 * An ISO or a base disk image. Its content is identical on all servers.
 *
 * @param name unique in the cluster
 * @param checksum the SHA-256 of the file, in hexadecimal
 * @param iso whether the image is an ISO for CD drives
 * @param bytes the length of the file
 * @param sizeMiB the minimum size of a disk that is created from the image
 */
public record ClusterImage(
        String name,
        @WireName("sum") String checksum,
        @WireName("medium") boolean iso,
        long bytes,
        int sizeMiB) {
    /**
     * Excludes '/' and '@', so that a name cannot be mistaken for a path or for a {@link
     * #reference}.
     */
    public static final Pattern NAME_PATTERN = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,59}");

    private static final char CHECKSUM_SEPARATOR = '@';
    private static final Pattern REFERENCE_PATTERN =
            Pattern.compile(NAME_PATTERN + "@[0-9a-f]{64}\\.(iso|qcow2)");

    /**
     * Returns the string that a VM spec stores in place of a path. It includes the checksum, so
     * that the VM gets exactly this content even if the name is reused later.
     */
    public String reference() {
        return name + CHECKSUM_SEPARATOR + checksum + (iso ? ".iso" : ".qcow2");
    }

    public static boolean isReference(String text) {
        return REFERENCE_PATTERN.matcher(text).matches();
    }

    /**
     * Returns whether a path in a VM spec refers to a cluster image rather than to a file on a
     * server, a Ceph image or a LUN.
     */
    public static boolean isClusterImage(String path) {
        return !path.startsWith("/") && !path.contains(":");
    }

    /** Returns the image name if {@code path} is a reference, and otherwise the path itself. */
    public static String displayName(String path) {
        int end = isClusterImage(path) ? path.indexOf(CHECKSUM_SEPARATOR) : -1;
        return end < 0 ? path : path.substring(0, end);
    }
}
