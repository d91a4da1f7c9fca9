package dev.belay.qemu.libvirt;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.HypervisorException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The XML definition of a libvirt domain, as {@code virsh dumpxml} prints it. Belay reads it to
 * adopt the VM, that is, to take control of where and when the VM runs. This class does no I/O.
 */
public final class DomainDefinition {
    /**
     * This limit is several times the size of a typical definition, yet small enough for two
     * definitions to fit in one cluster message.
     */
    static final int MAX_BYTES = 32 * 1024;

    private final String xml;
    private final XmlElement domain;

    public DomainDefinition(String xml) {
        if (xml.getBytes(UTF_8).length > MAX_BYTES) {
            throw new HypervisorException(
                    "The VM's definition exceeds %d KiB. Shorten its description or metadata."
                            .formatted(MAX_BYTES / 1024),
                    false);
        }
        this.xml = xml;
        this.domain = XmlElement.parse(xml);
        // Validate the UUID and the name, because they are used in file names.
        if (!uuid().matches("[0-9a-f-]{36}") || !name().matches("[^/\\p{Cc}]+")) {
            throw new HypervisorException("The VM's definition lacks a valid name or UUID.", false);
        }
    }

    public static DomainDefinition of(VmSpec spec) {
        return new DomainDefinition(spec.adopted().orElseThrow().definition());
    }

    public String name() {
        return domain.text("name");
    }

    public String uuid() {
        return domain.text("uuid");
    }

    /**
     * Converts the definition to a VM spec. The domain's existing image files become disks of the
     * kind {@code SHARED}.
     *
     * @param networkLookup returns the XML of the libvirt network with a given name
     * @throws HypervisorException if the VM cannot be adopted; the message lists all reasons
     */
    public VmSpec toSpec(VmName vm, UnaryOperator<String> networkLookup) {
        var obstacles = AdoptionRules.findObstacles(domain, networkLookup);
        if (!obstacles.isEmpty()) {
            throw new HypervisorException(String.join(" ", obstacles), false);
        }
        boolean usesHostCpu =
                Set.of("host-model", "host-passthrough", "maximum")
                        .contains(domain.attribute("cpu", "mode"));
        return VmSpec.of(vm, (int) Math.ceilDiv(parseNumber(domain.text("memory")), 1024))
                .withCpus((int) parseNumber(domain.text("vcpu")))
                .withKernelBoot(
                        nonBlank(domain.text("os/kernel"))
                                .map(kernel ->
                                        new KernelBoot(
                                                kernel,
                                                domain.text("os/initrd"),
                                                domain.text("os/cmdline"))))
                .withDisks(disks())
                .withNics(
                        domain.findAll("devices/interface").stream()
                                .map(nic -> toNicSpec(nic, networkLookup))
                                .toList())
                .withGuestOs(xml.contains("microsoft.com/win/") ? GuestOs.WINDOWS : GuestOs.LINUX)
                // Use UEFI_SECURE for any VM with UEFI variables, even without Secure Boot. No
                // other firmware type has a variable store.
                .withFirmware(hasUefiVariables(domain) ? Firmware.UEFI_SECURE : Firmware.BIOS)
                .withHardware(
                        Hardware.UNSPECIFIED
                                .withUuid(Optional.of(uuid()))
                                .withCpu(Optional.of("host").filter(_ -> usesHostCpu))
                                .withGenerationId(nonBlank(domain.text("genid")))
                                .withTpm(Optional.of(true).filter(_ -> domain.has("devices/tpm"))))
                .withAdopted(
                        Optional.of(
                                new AdoptedDomain(
                                        isXen(domain)
                                                ? AdoptedDomain.Driver.XEN
                                                : AdoptedDomain.Driver.QEMU,
                                        name(),
                                        uuid(),
                                        xml,
                                        0)));
    }

    /**
     * Returns the guest's disks, followed by the files for UEFI variables and TPM state, which
     * Belay also treats as disks.
     */
    public List<DiskSpec> disks() {
        var disks = new ArrayList<DiskSpec>();
        for (var disk : diskElements(domain)) {
            disks.add(
                    new DiskSpec(
                            disk.attribute("target", "dev"),
                            DiskKind.SHARED,
                            Optional.of(sourcePath(disk)),
                            nonBlank(disk.attribute("driver", "type")).orElse("raw"),
                            0,
                            disk.has("readonly"),
                            Set.of("virtio", "xen").contains(disk.attribute("target", "bus"))
                                    ? DiskBus.VIRTIO
                                    : DiskBus.SATA));
        }
        if (hasUefiVariables(domain)) {
            disks.add(
                    DiskSpec.UEFI_VARIABLES
                            .withPath(nvramPath())
                            .withFormat(
                                    nonBlank(domain.attribute("os/nvram", "format"))
                                            .orElse("raw")));
        }
        if (domain.has("devices/tpm")) {
            disks.add(
                    DiskSpec.TPM_STATE.withPath(
                            "/var/lib/libvirt/swtpm/%s/tpm2/tpm2-00.permall".formatted(uuid())));
        }
        return disks;
    }

    /**
     * The profile named "null" counts as no profile, because it only selects the state format of
     * libtpms 0.9.
     */
    public Optional<String> tpmProfile() {
        return nonBlank(domain.attribute("devices/tpm/backend/profile", "name"))
                .filter(name -> !name.equals("null"));
    }

    public boolean usesHugePages() {
        return domain.has("memoryBacking/hugepages");
    }

    private String nvramPath() {
        return nonBlank(domain.attribute("os/nvram/source", "file"))
                .or(() -> nonBlank(domain.text("os/nvram")))
                .orElse("/var/lib/libvirt/qemu/nvram/%s_VARS.fd".formatted(name()));
    }

    /** Returns the programs, firmware and ISOs that each server needs. */
    List<String> requiredFiles() {
        return Stream.concat(
                        Stream.of(domain.text("devices/emulator"), domain.text("os/loader")),
                        removableMediaPaths(domain))
                .filter(path -> path.startsWith("/"))
                .toList();
    }

    /**
     * Returns the XML with its disk and NVRAM paths replaced.
     *
     * @param replacements maps each old path to a new file of the same format
     */
    public String xmlWithReplacedPaths(Map<String, Path> replacements) {
        var copy = XmlElement.parse(xml);
        for (var disk : diskElements(copy)) {
            Optional.ofNullable(replacements.get(sourcePath(disk)))
                    .ifPresent(file -> setSource(disk, "file", file));
        }
        Optional.ofNullable(replacements.get(nvramPath()))
                .ifPresent(file ->
                        copy.getOrAddChild("os")
                                .getOrAddChild("nvram")
                                .removeAttributes("type")
                                .setText(file.toString()));
        return copy.toXml();
    }

    private static NicSpec toNicSpec(XmlElement nic, UnaryOperator<String> networkLookup) {
        var model =
                Stream.of(NicModel.values())
                        .filter(candidate ->
                                candidate.name().equalsIgnoreCase(nic.attribute("model", "type")))
                        .findFirst()
                        .orElse(NicModel.VIRTIO);
        var spec =
                new NicSpec(
                        bridge(nic, networkLookup).orElseThrow(),
                        nic.attribute("mac", "address"),
                        Optional.empty(),
                        model);
        return nic.has("vlan")
                ? spec.withVlan((int) parseNumber(nic.attribute("vlan/tag", "id")))
                : spec;
    }

    /** Returns the NIC's bridge; empty if it is not on a plain Linux bridge. */
    static Optional<String> bridge(XmlElement nic, UnaryOperator<String> networkLookup) {
        return switch (nic.attribute("type")) {
            case "bridge" -> nonBlank(nic.attribute("source", "bridge"));
            case "network" ->
                    Optional.of(
                                    XmlElement.parse(
                                            networkLookup.apply(
                                                    nic.attribute("source", "network"))))
                            .filter(network ->
                                    network.attribute("forward", "mode").equals("bridge")
                                            && Stream.of("virtualport", "vlan", "portgroup", "port")
                                                    .noneMatch(network::has))
                            .flatMap(network -> nonBlank(network.attribute("bridge", "name")));
            default -> Optional.empty();
        };
    }

    static boolean isXen(XmlElement domain) {
        return domain.attribute("type").equals("xen");
    }

    static boolean hasUefiVariables(XmlElement domain) {
        return (domain.attribute("os", "firmware").equals("efi")
                        || domain.attribute("os/loader", "type").equals("pflash"))
                && !domain.attribute("os/loader", "stateless").equals("yes");
    }

    static List<XmlElement> diskElements(XmlElement domain) {
        return domain.findAll("devices/disk").stream()
                .filter(disk -> disk.attribute("device").equals("disk"))
                .toList();
    }

    static Stream<String> removableMediaPaths(XmlElement domain) {
        return domain.findAll("devices/disk").stream()
                .filter(disk -> !disk.attribute("device").equals("disk"))
                .map(DomainDefinition::sourcePath);
    }

    /**
     * Returns the path of the disk's file or block device. At most one of the attributes {@code
     * file} and {@code dev} is set.
     */
    static String sourcePath(XmlElement disk) {
        return disk.attribute("source", "file") + disk.attribute("source", "dev");
    }

    static void setSource(XmlElement disk, String type, Path path) {
        disk.setAttribute("type", type)
                .removeAll("source", "backingStore")
                .addChild("source")
                .setAttribute(type.equals("file") ? "file" : "dev", path.toString());
    }

    private static Optional<String> nonBlank(String text) {
        return Optional.of(text).filter(value -> !value.isBlank());
    }

    private static long parseNumber(String text) {
        if (!text.matches("\\d{1,12}")) {
            throw new HypervisorException("The VM's definition has an invalid number.", false);
        }
        return Long.parseLong(text);
    }
}
