package dev.belay.foreign;

/** Gives disk controllers the same names, whichever hypervisor describes them. */
final class Controllers {
    static final String VIRTIO = "virtio";
    static final String VIRTIO_SCSI = "virtio-scsi";
    static final String SATA = "SATA";
    static final String IDE = "IDE";
    static final String SCSI = "SCSI";
    static final String NVME = "NVMe";
    static final String XEN = "Xen";

    private Controllers() {}

    /** Returns the name for a bus or a controller model, or {@code otherwise}. */
    static String named(String model, String otherwise) {
        var word = Values.keyword(model);
        if (word.contains("virtio")) {
            return word.contains("scsi") ? VIRTIO_SCSI : VIRTIO;
        }
        if (word.contains("sata") || word.contains("ahci")) {
            return SATA;
        }
        if (word.contains("nvme")) {
            return NVME;
        }
        return switch (word) {
            case "ide" -> IDE;
            case "xen" -> XEN;
            case "usb" -> "USB";
            case "lsilogicsas", "lsisas1068", "lsisas1078" -> "LSI SAS";
            case "lsilogic", "lsi", "lsi53c810" -> "LSI";
            case "pvscsi", "vmpvscsi", "virtualscsi" -> "PVSCSI";
            case "buslogic" -> "BusLogic";
            case "megasas" -> "MegaRAID";
            default -> otherwise;
        };
    }
}
