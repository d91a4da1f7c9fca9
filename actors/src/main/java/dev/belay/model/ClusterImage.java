package dev.belay.model;

import java.util.regex.Pattern;

/**
 * A file as which disks begin, or a medium for CD drives. All servers have the same bytes of it.
 *
 * @param name unique in the cluster
 * @param sum SHA-256 of its bytes, in hexadecimal
 * @param medium whether it is for CD drives
 * @param bytes as long is its file
 * @param sizeMiB as large is a disk that begins as it, at least
 */
public record ClusterImage(String name, String sum, boolean medium, long bytes, int sizeMiB) {
    /** Nobody takes such a name for a path, nor for that of a file. */
    public static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,59}");

    private static final char SUM_FOLLOWS = '@';
    private static final Pattern REFERENCE = Pattern.compile(NAME + "@[0-9a-f]{64}\\.(iso|qcow2)");

    /**
     * What a VM's specification has in place of a path. With the sum, so that the VM gets these
     * bytes and no others, whatever has that name later.
     */
    public String reference() {
        return name + SUM_FOLLOWS + sum + (medium ? ".iso" : ".qcow2");
    }

    public static boolean isReference(String text) {
        return REFERENCE.matcher(text).matches();
    }

    /** Whether a specification names an image of the cluster there, and no file of its servers. */
    public static boolean isNamed(String path) {
        return !path.startsWith("/");
    }

    /** What people call the thing that a specification names: an image's name, or a path. */
    public static String shown(String path) {
        int end = isNamed(path) ? path.indexOf(SUM_FOLLOWS) : -1;
        return end < 0 ? path : path.substring(0, end);
    }
}
