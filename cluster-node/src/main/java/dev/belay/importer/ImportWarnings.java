package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.quote;

/** Warnings about devices and settings that are not imported. All import formats use them. */
final class ImportWarnings {
    static final String SNAPSHOTS =
            "Snapshots are not imported, only the current state of each disk.";
    static final String SAVED_MEMORY =
            "Saved memory is not imported, so a suspended guest boots as it would after a power failure. To avoid that, shut it down at the source first.";
    static final String SHARED_DIRECTORY =
            "Directories that the host shares with the guest are not imported.";

    private ImportWarnings() {}

    static String passthrough(String kind, String device) {
        return "The passed-through %s device%s is not imported."
                .formatted(kind, device.isEmpty() ? "" : " " + quote(device));
    }

    static String attachedIso(String path) {
        return "The CD image %s is not imported. Add it under cdroms if the guest needs it."
                .formatted(quote(DescriptionValues.fileName(path)));
    }

    static String serialPort(String target) {
        return "The serial port's connection to %s is not imported.".formatted(quote(target));
    }

    static String sharedDisk(String id) {
        return "Disk %s may be shared with other VMs at the source. This VM gets a private copy."
                .formatted(id);
    }

    static String disconnectedDevice(String device) {
        return "%s is disconnected at the source, but will be connected.".formatted(device);
    }

    static String vlanTrunk(String nic, String vlans) {
        return "%s is a trunk for VLANs %s, so the guest tags its own frames."
                .formatted(nic, DescriptionValues.toDisplayText(vlans, 60));
    }

    static String possibleVlan(String network) {
        return "The source VM's description does not say whether network %s uses a VLAN. If it does, specify --network SOURCE=BRIDGE:VLAN."
                .formatted(quote(network));
    }

    static String unreadableVlan(String network) {
        return "A NIC on network %s has VLAN settings that Belay cannot read. Look them up with Get-VMNetworkAdapterVlan, and specify --network SOURCE=BRIDGE:VLAN."
                .formatted(quote(network));
    }
}
