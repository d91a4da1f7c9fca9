package dev.belay.qemu.libvirt;

import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.XenHost;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Checks whether an adopted VM (defined by libvirt, controlled by Belay) can run on this server.
 * The checks only read files and never call libvirt.
 */
public final class DomainCheck {
    public static final String RUNNING_OUTSIDE_BELAY =
            "The VM is running there outside Belay. Shut it down.";

    private DomainCheck() {}

    /**
     * Returns the reasons why this server's hypervisor cannot run the VM. For a VM that is not
     * adopted, this checks only the hypervisor type.
     *
     * <p>A VM also cannot run if it is already running outside Belay. libvirt keeps a status XML
     * for each running VM, and that XML contains {@code belay:start} only if Belay started the VM.
     */
    public static List<String> problems(VmSpec spec) {
        if (spec.runsOnXen() != XenHost.isDom0()) {
            return List.of(
                    spec.runsOnXen()
                            ? "This server does not run Xen."
                            : "A Xen server runs only adopted Xen guests.");
        }
        if (spec.adopted().isEmpty()) {
            return List.of();
        }
        if (!Virsh.isInstalled()) {
            return List.of("libvirt is not installed on this server.");
        }
        var adopted = spec.adopted().get();
        var virsh = Virsh.local();
        var problems = new ArrayList<String>();
        var storedXml = virsh.storedXml(adopted.domainName());
        var statusXml = virsh.statusXml(adopted.domainName());
        if (!storedXml.isEmpty() && !storedXml.contains(adopted.uuid())) {
            problems.add(
                    "libvirt has another VM named '%s' on this server. Rename one with virsh domrename."
                            .formatted(adopted.domainName()));
        } else if (!statusXml.isEmpty() && !statusXml.contains("<belay:start ")) {
            problems.add(RUNNING_OUTSIDE_BELAY);
        }
        DomainDefinition.of(spec).requiredFiles().stream()
                .filter(file -> !Files.exists(Path.of(file)))
                .forEach(file ->
                        problems.add(
                                "This server lacks %s. Install or copy it, or eject it if it is an ISO."
                                        .formatted(file)));
        return List.copyOf(problems);
    }

    /**
     * Returns a warning if the running VM was paused, or its devices were changed, directly in
     * libvirt. A device added that way bypasses Belay's disk mirroring and packet filtering.
     */
    public static Optional<String> externalChangeWarning(AdoptedDomain adopted, String statusXml) {
        if (statusXml.contains("<domstatus state='paused' reason='user'")) {
            return Optional.of(
                    "the VM was paused in libvirt. Resume it on its server: virsh resume "
                            + Tool.shellQuote(adopted.domainName()));
        }

        return Stream.of(statusXml)
                .filter(xml -> !xml.isEmpty())
                .flatMap(xml -> XmlElement.parse(xml).findAll("domain").stream())
                .filter(liveDomain ->
                        !deviceIds(liveDomain)
                                .equals(deviceIds(XmlElement.parse(adopted.definition()))))
                .findFirst()
                .map(_ ->
                        "a device or ISO was changed in libvirt while the VM is running, and is not protected. Undo that, or stop and start the VM");
    }

    private static List<String> deviceIds(XmlElement domain) {
        return Stream.of(
                        DomainDefinition.removableMediaPaths(domain),
                        domain.findAll("devices/disk/target").stream()
                                .map(target -> target.attribute("dev")),
                        domain.findAll("devices/interface/mac").stream()
                                .map(mac -> mac.attribute("address")),
                        Stream.of("hostdev", "filesystem", "memory", "shmem")
                                .flatMap(name -> domain.findAll("devices/" + name).stream())
                                .map(XmlElement::name))
                .flatMap(ids -> ids)
                .sorted()
                .toList();
    }
}
