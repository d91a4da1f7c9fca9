package dev.belay.model.spec;

import dev.belay.model.WireName;

/**
 * The libvirt domain of an adopted VM. libvirt launches such a VM, but Belay decides where and when
 * it runs.
 *
 * @param domainName the domain's name in libvirt
 * @param definition the domain's XML. It may contain passwords, so it must not appear in the API or
 *     in logs
 * @param flashBytes the size of the UEFI variable store, or 0 if there is none
 */
public record AdoptedDomain(
        Driver driver,
        @WireName("domain") String domainName,
        String uuid,
        String definition,
        long flashBytes) {
    /** The hypervisor that libvirt manages. */
    public enum Driver {
        QEMU,
        XEN
    }

    @Override
    public String toString() {
        return driver + " domain " + domainName;
    }
}
