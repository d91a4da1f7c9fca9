package dev.belay.lab;

import static java.util.stream.Collectors.joining;

import java.util.Arrays;
import java.util.Optional;

/**
 * A failure of one component of a lab node. Faults are injected in the kernel, so the node sees the
 * same errors as on real hardware.
 */
public enum ComponentFault {
    /** Every read and write fails immediately. */
    DISK_ERROR(Component.DISK, "error"),
    /** Writes block, and so do the node's uncached reads. */
    DISK_HANG(Component.DISK, "hang"),
    /** New blocks cannot be allocated, but existing blocks can be overwritten. */
    DISK_FULL(Component.DISK, "full"),
    /** The kernel has detected corruption and made the file system read-only. */
    DISK_READ_ONLY(Component.DISK, "read-only"),
    /** The node's processes complete five writes per second in total. */
    DISK_SLOW(Component.DISK, "slow"),
    /** The link drops 10% of the packets in each direction. */
    LINK_LOSSY(Component.LINK, "lossy"),
    /** The link carries 50 Mbit/s in each direction, and queues excess traffic for 400 ms. */
    LINK_CONGESTED(Component.LINK, "congested"),
    /** A round trip over the link takes 500 ms. */
    LINK_DISTANT(Component.LINK, "distant"),
    /** The node's interface has no carrier. */
    UPLINK_CARRIER(Component.UPLINK, "carrier"),
    /** The link has a carrier, but drops all packets in both directions. */
    UPLINK_SILENT(Component.UPLINK, "silent");

    public enum Component {
        /** The disk that holds the server's VMs. The node's own data is on a separate disk. */
        DISK("disk"),
        /** The link to the client network. */
        UPLINK("uplink"),
        /** The link to the cluster network. */
        LINK("link");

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

    public String mode() {
        return mode;
    }

    /**
     * Returns the component's fault with the given mode. An empty mode selects the first fault
     * declared for the component.
     */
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
                                                                .collect(joining(", ")),
                                                        mode.get())));
    }
}
