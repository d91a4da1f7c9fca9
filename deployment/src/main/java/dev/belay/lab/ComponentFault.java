package dev.belay.lab;

import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * How one part of a lab's node fails while the rest goes on. Each is done below the node, so that
 * it meets what a real one would meet.
 */
public enum ComponentFault {
    /** Whatever is read or written fails at once. */
    DISK_ERROR(Component.DISK, "error"),
    /** All writes wait. What is there can still be read. */
    DISK_HANG(Component.DISK, "hang"),
    /** There is no room for anything new; what has its place can be written over. */
    DISK_FULL(Component.DISK, "full"),
    /** The kernel has found the file system damaged, and lets nobody write. */
    DISK_READ_ONLY(Component.DISK, "read-only"),
    /** The node's end of the cable has no carrier. */
    UPLINK_CARRIER(Component.UPLINK, "carrier"),
    /** The carrier is there, but nothing gets through, either way. */
    UPLINK_SILENT(Component.UPLINK, "silent");

    /** What can fail by itself. */
    public enum Component {
        /** The disk of the server's VMs; the node's own data are on another one. */
        DISK("disk"),
        /** The cable to the clients' network. */
        UPLINK("uplink");

        private final String label;

        Component(String label) {
            this.label = label;
        }

        public String label() {
            return label;
        }
    }

    private final Component component;
    private final String mode;

    ComponentFault(Component component, String mode) {
        this.component = component;
        this.mode = mode;
    }

    public Component component() {
        return component;
    }

    /** How the part fails, in a word. */
    public String mode() {
        return mode;
    }

    /** The fault of this part that the user names, or else its usual one. */
    static ComponentFault of(Component component, Optional<String> mode) {
        var faults = Arrays.stream(values()).filter(fault -> fault.component == component).toList();
        return mode.isEmpty()
                ? faults.getFirst()
                : faults.stream()
                        .filter(fault -> fault.mode.equals(mode.get()))
                        .findFirst()
                        .orElseThrow(() ->
                                new LabUsageException(
                                        "the %s failure mode must be one of %s, not '%s'"
                                                .formatted(
                                                        component.label,
                                                        faults.stream()
                                                                .map(ComponentFault::mode)
                                                                .collect(Collectors.joining(", ")),
                                                        mode.get())));
    }
}
