package dev.belay.importer;

import static dev.belay.importer.DescriptionValues.firstNonEmpty;
import static dev.belay.importer.DescriptionValues.isTrue;
import static dev.belay.importer.DescriptionValues.normalize;

import dev.belay.model.spec.GuestOs;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Reads {@code ova.xml}, the VM description in a XenServer or XCP-ng export (XVA). The file is an
 * XML-RPC value that lists database records. Records refer to each other by IDs such as {@code
 * Ref:7}. In Xen's terms, a VBD is a drive, a VDI is a disk image and a VIF is a NIC.
 */
final class XvaReader {
    private static final Pattern VDI_ID = Pattern.compile("Ref:\\d{1,18}");

    private final Map<String, ConfigNode> recordsById = new HashMap<>();
    private final Set<String> attachedVdiIds = new HashSet<>();

    private XvaReader() {}

    static List<ForeignVm> read(ConfigNode root) {
        var reader = new XvaReader();
        var vmRecords = new ArrayList<ConfigNode>();
        boolean hasSnapshots = false;
        for (var object : decode("", root).atPath("objects").children()) {
            reader.recordsById.put(object.text("id"), object);
            // The format stores the fields of every object under "snapshot", which is unrelated to
            // VM snapshots.
            var fields = object.atPath("snapshot");
            if (object.text("class").equals("VM") && !isTrue(fields.text("is_control_domain"))) {
                if (isTrue(fields.text("is_a_snapshot"))) {
                    hasSnapshots = true;
                } else {
                    vmRecords.add(fields);
                }
            }
        }
        ForeignVmBuilder.checkVmCount(vmRecords.size());
        var vms = new ArrayList<ForeignVm>();
        for (var fields : vmRecords) {
            vms.add(reader.readVm(fields, hasSnapshots));
        }
        return List.copyOf(vms);
    }

    /**
     * Converts an XML-RPC value to a node whose children are the struct members or array elements.
     * The recursion is bounded by {@link ConfigNode#MAX_DEPTH}.
     */
    private static ConfigNode decode(String name, ConfigNode value) {
        var node = new ConfigNode(name);
        if (value.children().isEmpty()) {
            node.setText(value.text());
            return node;
        }
        var typedValue = value.children().getFirst();
        switch (typedValue.name()) {
            case "struct" ->
                    typedValue
                            .findChildren("member")
                            .forEach(member ->
                                    node.addChild(
                                            decode(member.text("name"), member.atPath("value"))));
            case "array" ->
                    typedValue
                            .atPath("data")
                            .findChildren("value")
                            .forEach(item -> node.addChild(decode("", item)));
            default -> node.setText(typedValue.text());
        }
        return node;
    }

    private Optional<ConfigNode> findRecord(String type, String id) {
        return Optional.ofNullable(recordsById.get(id))
                .filter(object -> object.text("class").equals(type))
                .map(object -> object.atPath("snapshot"));
    }

    private ConfigNode requireRecord(String type, String id) {
        return findRecord(type, id)
                .orElseThrow(() ->
                        new ImportException(
                                "The export refers to the %s %s, but does not contain it."
                                        .formatted(type, DescriptionValues.quote(id)),
                                DescriptionValues.REMEDY_EXPORT_AGAIN));
    }

    private List<ConfigNode> resolveSorted(ConfigNode references, String type, String sortField) {
        return references.children().stream()
                .map(reference -> requireRecord(type, reference.text()))
                .distinct()
                .sorted(
                        Comparator.comparingLong(device ->
                                DescriptionValues.parseNumber(device.text(sortField))
                                        .orElse(Long.MAX_VALUE)))
                .toList();
    }

    private ForeignVm readVm(ConfigNode fields, boolean hasSnapshots) {
        // Older exports have no domain_type. In those, an empty boot policy indicates a
        // paravirtualized guest.
        var domainType = firstNonEmpty(normalize(fields.text("domain_type")), "unspecified");
        if (domainType.equals("unspecified")
                ? fields.text("HVM_boot_policy").isEmpty()
                : !domainType.equals("hvm")) {
            throw ForeignVmBuilder.paravirtualizedGuestError();
        }
        var builder = new ForeignVmBuilder();
        builder.name(fields.text("name_label"));
        builder.uuid(fields.text("uuid"));
        var cpus = firstNonEmpty(fields.text("VCPUs_at_startup"), fields.text("VCPUs_max"));
        builder.cpus(DescriptionValues.parseAmount(cpus, 1, "CPU count"));
        builder.memory(fields.text("memory_static_max"), 1);
        builder.guestOs(detectGuestOs(fields));
        builder.xenFirmware(
                fields.text("HVM_boot_params", "firmware"), fields.text("platform", "secureboot"));
        builder.tpm(
                !fields.atPath("VTPMs").children().isEmpty()
                        || DescriptionValues.parseFlag(fields.text("platform", "vtpm"), "vtpm"));
        resolveSorted(fields.atPath("VBDs"), "VBD", "userdevice")
                .forEach(vbd -> readDrive(builder, vbd));
        for (var vif : resolveSorted(fields.atPath("VIFs"), "VIF", "device")) {
            var network =
                    findRecord("network", vif.text("network"))
                            .map(networkRecord -> networkRecord.text("name_label"))
                            .orElse("");
            builder.addNic(network, vif.text("MAC"), "netfront", "");
            // Xen configures the VLAN on the host's interface, which is not part of the export.
            builder.warnIf(!network.isEmpty(), ImportWarnings.possibleVlan(network));
        }
        builder.warnIf(hasSnapshots, ImportWarnings.SNAPSHOTS);
        builder.warnIf(
                normalize(fields.text("power_state")).equals("suspended"),
                ImportWarnings.SAVED_MEMORY);
        var pci = fields.text("other_config", "pci");
        builder.warnIf(!pci.isEmpty(), ImportWarnings.passthrough("PCI", pci));
        builder.warnIf(
                !fields.atPath("VGPUs").children().isEmpty(),
                ImportWarnings.passthrough("GPU", ""));
        builder.warnIf(
                !fields.atPath("VUSBs").children().isEmpty(),
                ImportWarnings.passthrough("USB", ""));
        return builder.build();
    }

    /**
     * Detects the guest OS. Viridian (Hyper-V emulation) indicates Windows, except with the
     * template "Other install media", which always enables it.
     */
    private Optional<GuestOs> detectGuestOs(ConfigNode fields) {
        var osVersion =
                findRecord("VM_guest_metrics", fields.text("guest_metrics"))
                        .map(metrics -> metrics.atPath("os_version"))
                        .orElseGet(() -> new ConfigNode(""));
        var template =
                firstNonEmpty(
                        fields.text("other_config", "base_template_name"),
                        fields.text("reference_label"));
        boolean viridian =
                isTrue(fields.text("platform", "viridian"))
                        && !normalize(template).startsWith("other");
        return GuestOsDetector.fromLabels(
                osVersion.text("distro"),
                osVersion.text("name"),
                template,
                viridian ? "windows" : "");
    }

    private void readDrive(ForeignVmBuilder builder, ConfigNode vbd) {
        var vdiId = vbd.text("VDI");
        if (isTrue(vbd.text("empty"))) {
            return;
        }
        if (!DescriptionValues.requireEmptyOrOneOf(
                        normalize(vbd.text("type")), "a drive's type", "disk", "cd", "floppy")
                .equals("disk")) {
            findRecord("VDI", vdiId)
                    .ifPresent(vdi ->
                            builder.warn(ImportWarnings.attachedIso(vdi.text("name_label"))));
            return;
        }
        var vdi = requireRecord("VDI", vdiId);
        if (!VDI_ID.matcher(vdiId).matches()) {
            throw DescriptionValues.invalidValue("disk reference", vdiId);
        }
        if (!attachedVdiIds.add(vdiId)) {
            throw new ImportException(
                    "The disk %s is attached twice.".formatted(DescriptionValues.quote(vdiId)),
                    "Detach it from all but one drive, and export the VM again.");
        }
        var slot =
                DescriptionValues.parseNumber(vbd.text("userdevice"))
                        .filter(number -> number < 26)
                        .map(number -> "xvd" + (char) ('a' + number))
                        .orElse(firstNonEmpty(vbd.text("device"), vbd.text("userdevice")));
        var diskId =
                builder.addDisk(
                        slot,
                        new ForeignVm.XvaChunks(vdiId),
                        DiskControllerNames.XEN,
                        Optional.of(
                                DescriptionValues.parseAmount(
                                        vdi.text("virtual_size"), 1, "disk size")),
                        DescriptionValues.parseFlag(vbd.text("bootable"), "bootable")
                                ? Optional.of(0L)
                                : Optional.empty());
        builder.warnIf(isTrue(vdi.text("sharable")), ImportWarnings.sharedDisk(diskId));
    }
}
