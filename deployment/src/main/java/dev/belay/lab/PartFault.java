package dev.belay.lab;

import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * How one part of a lab's node fails while the rest goes on. Each is done below the node, so that
 * it meets what a real one would meet.
 */
public enum PartFault {
    /** Whatever is read or written fails at once. */
    DISK_ERROR(Part.DISK, "error"),
    /** All writes wait. What is there can still be read. */
    DISK_HANG(Part.DISK, "hang"),
    /** There is no room for anything new; what has its place can be written over. */
    DISK_FULL(Part.DISK, "full"),
    /** The kernel has found the file system damaged, and lets nobody write. */
    DISK_READ_ONLY(Part.DISK, "read-only"),
    /** The node's end of the cable has no carrier. */
    UPLINK_CARRIER(Part.UPLINK, "carrier"),
    /** The carrier is there, but nothing gets through, either way. */
    UPLINK_SILENT(Part.UPLINK, "silent");

    /** What can fail by itself. */
    public enum Part {
        /** The disk of the server's VMs; the node's own data are on another one. */
        DISK("disk"),
        /** The cable to the clients' network. */
        UPLINK("uplink");

        private final String word;

        Part(String word) {
            this.word = word;
        }

        public String word() {
            return word;
        }
    }

    private final Part part;
    private final String how;

    PartFault(Part part, String how) {
        this.part = part;
        this.how = how;
    }

    public Part part() {
        return part;
    }

    /** How the part fails, in a word. */
    public String how() {
        return how;
    }

    /** The fault of this part that the user names, or else its usual one. */
    static PartFault of(Part part, Optional<String> how) {
        var all = Arrays.stream(values()).filter(fault -> fault.part == part).toList();
        return how.isEmpty()
                ? all.getFirst()
                : all.stream()
                        .filter(fault -> fault.how.equals(how.get()))
                        .findFirst()
                        .orElseThrow(() ->
                                new LabUsageException(
                                        "the %s failure mode must be one of %s, not '%s'"
                                                .formatted(
                                                        part.word,
                                                        all.stream()
                                                                .map(PartFault::how)
                                                                .collect(Collectors.joining(", ")),
                                                        how.get())));
    }
}
