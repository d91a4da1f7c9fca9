package dev.belay.model;

/**
 * The libvirt domain of a VM that is protected in place.
 *
 * @param domain its name in libvirt
 * @param definition its XML. It may contain passwords, so neither the API nor a log shows it
 * @param flashBytes the size of its UEFI variable store; 0 without one
 */
public record AdoptedDomain(
        Driver driver, String domain, String uuid, String definition, long flashBytes) {
    /** The hypervisor below libvirt. */
    public enum Driver {
        QEMU,
        XEN
    }

    @Override
    public String toString() {
        return driver + " domain " + domain;
    }
}
