package dev.belay.importer;

/** Maps each hypervisor's names for disk controllers to a common set of names. */
final class DiskControllerNames {
    static final String VIRTIO = "virtio";
    static final String VIRTIO_SCSI = "virtio-scsi";
    static final String SATA = "SATA";
    static final String IDE = "IDE";
    static final String SCSI = "SCSI";
    static final String NVME = "NVMe";
    static final String XEN = "Xen";

    private DiskControllerNames() {}

    /**
     * Returns the common name of a bus or controller model, or the fallback if the model is
     * unknown.
     */
    static String normalize(String model, String fallback) {
        var keyword = DescriptionValues.normalize(model);
        if (keyword.contains("virtio")) {
            return keyword.contains("scsi") ? VIRTIO_SCSI : VIRTIO;
        }
        if (keyword.contains("sata") || keyword.contains("ahci")) {
            return SATA;
        }
        if (keyword.contains("nvme")) {
            return NVME;
        }
        return switch (keyword) {
            case "ide" -> IDE;
            case "xen" -> XEN;
            case "usb" -> "USB";
            case "lsilogicsas", "lsisas1068", "lsisas1078" -> "LSI SAS";
            case "lsilogic", "lsi", "lsi53c810" -> "LSI";
            case "pvscsi", "vmpvscsi", "virtualscsi" -> "PVSCSI";
            case "buslogic" -> "BusLogic";
            case "megasas" -> "MegaRAID";
            default -> fallback;
        };
    }
}
