package dev.belay.foreign;

import static dev.belay.foreign.Values.first;
import static dev.belay.foreign.Values.isTrue;
import static dev.belay.foreign.Values.keyword;

import dev.belay.model.GuestSystem;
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
 * Reads the {@code ova.xml} of a XenServer or XCP-ng export. It is an XML-RPC value that lists
 * database records, which refer to each other by IDs such as {@code Ref:7}.
 */
final class Xva {
    private static final Pattern DIRECTORY = Pattern.compile("Ref:\\d{1,18}");

    private final Map<String, Node> objects = new HashMap<>();
    private final Set<String> directories = new HashSet<>();

    private Xva() {}

    static List<ForeignVm> read(Node root) {
        var xva = new Xva();
        var vms = new ArrayList<Node>();
        boolean snapshots = false;
        for (var object : decoded("", root).at("objects").children()) {
            xva.objects.put(object.text("id"), object);
            // Each object's fields are called its snapshot, whether or not it is one.
            var fields = object.at("snapshot");
            if (object.text("class").equals("VM") && !isTrue(fields.text("is_control_domain"))) {
                if (isTrue(fields.text("is_a_snapshot"))) {
                    snapshots = true;
                } else {
                    vms.add(fields);
                }
            }
        }
        Draft.checkVmCount(vms.size());
        var result = new ArrayList<ForeignVm>();
        for (var fields : vms) {
            result.add(xva.vm(fields, snapshots));
        }
        return List.copyOf(result);
    }

    /** Turns struct members and array elements into children. The XML's depth bounds the calls. */
    private static Node decoded(String name, Node value) {
        var node = new Node(name);
        if (value.children().isEmpty()) {
            node.setText(value.text());
            return node;
        }
        var typed = value.children().getFirst();
        switch (typed.name()) {
            case "struct" ->
                    typed.all("member")
                            .forEach(member ->
                                    node.add(decoded(member.text("name"), member.at("value"))));
            case "array" ->
                    typed.at("data").all("value").forEach(item -> node.add(decoded("", item)));
            default -> node.setText(typed.text());
        }
        return node;
    }

    private Optional<Node> find(String type, String id) {
        return Optional.ofNullable(objects.get(id))
                .filter(object -> object.text("class").equals(type))
                .map(object -> object.at("snapshot"));
    }

    private Node require(String type, String id) {
        return find(type, id)
                .orElseThrow(() ->
                        new ImportException(
                                "The export refers to the %s %s, but does not contain it."
                                        .formatted(type, Values.quoted(id)),
                                Values.EXPORT_AGAIN));
    }

    /** Returns the records that a list refers to, in the order of a numeric field. */
    private List<Node> sorted(Node references, String type, String field) {
        return references.children().stream()
                .map(reference -> require(type, reference.text()))
                .distinct()
                .sorted(
                        Comparator.comparingLong(
                                device -> Values.number(device.text(field)).orElse(Long.MAX_VALUE)))
                .toList();
    }

    private ForeignVm vm(Node fields, boolean snapshots) {
        // Older exports have only the boot policy, which is empty for PV.
        var type = first(keyword(fields.text("domain_type")), "unspecified");
        if (type.equals("unspecified")
                ? fields.text("HVM_boot_policy").isEmpty()
                : !type.equals("hvm")) {
            throw Draft.paravirtualized();
        }
        var vm = new Draft();
        vm.name(fields.text("name_label"));
        vm.uuid(fields.text("uuid"));
        var cpus = first(fields.text("VCPUs_at_startup"), fields.text("VCPUs_max"));
        vm.cpus(Values.amount(cpus, 1, "CPU count"));
        vm.memory(fields.text("memory_static_max"), 1);
        vm.system(system(fields));
        vm.xenFirmware(
                fields.text("HVM_boot_params", "firmware"), fields.text("platform", "secureboot"));
        vm.tpm(
                !fields.at("VTPMs").children().isEmpty()
                        || Values.flag(fields.text("platform", "vtpm"), "vtpm"));
        sorted(fields.at("VBDs"), "VBD", "userdevice").forEach(vbd -> drive(vm, vbd));
        for (var vif : sorted(fields.at("VIFs"), "VIF", "device")) {
            var network =
                    find("network", vif.text("network")).map(n -> n.text("name_label")).orElse("");
            vm.nic(network, vif.text("MAC"), "netfront", "");
            // The VLAN belongs to the host's interface, which is not exported.
            vm.warnIf(!network.isEmpty(), LeftBehind.possibleVlan(network));
        }
        vm.warnIf(snapshots, LeftBehind.SNAPSHOTS);
        vm.warnIf(keyword(fields.text("power_state")).equals("suspended"), LeftBehind.SAVED_MEMORY);
        var pci = fields.text("other_config", "pci");
        vm.warnIf(!pci.isEmpty(), LeftBehind.passthrough("PCI", pci));
        vm.warnIf(!fields.at("VGPUs").children().isEmpty(), LeftBehind.passthrough("GPU", ""));
        vm.warnIf(!fields.at("VUSBs").children().isEmpty(), LeftBehind.passthrough("USB", ""));
        return vm.finish();
    }

    /** The template "Other install media" enables Viridian for any system, so it proves nothing. */
    private Optional<GuestSystem> system(Node fields) {
        var reported =
                find("VM_guest_metrics", fields.text("guest_metrics"))
                        .map(metrics -> metrics.at("os_version"))
                        .orElseGet(() -> new Node(""));
        var template =
                first(
                        fields.text("other_config", "base_template_name"),
                        fields.text("reference_label"));
        boolean viridian =
                isTrue(fields.text("platform", "viridian"))
                        && !keyword(template).startsWith("other");
        return Systems.named(
                reported.text("distro"),
                reported.text("name"),
                template,
                viridian ? "windows" : "");
    }

    private void drive(Draft vm, Node vbd) {
        var id = vbd.text("VDI");
        if (isTrue(vbd.text("empty"))) {
            return;
        }
        if (!Values.oneOf(keyword(vbd.text("type")), "a drive's type", "disk", "cd", "floppy")
                .equals("disk")) {
            find("VDI", id).ifPresent(vdi -> vm.warn(LeftBehind.iso(vdi.text("name_label"))));
            return;
        }
        var vdi = require("VDI", id);
        if (!DIRECTORY.matcher(id).matches()) {
            throw Values.invalid("disk reference", id);
        }
        if (!directories.add(id)) {
            throw new ImportException(
                    "The disk %s is attached twice.".formatted(Values.quoted(id)),
                    "Detach it from all but one drive, and export the VM again.");
        }
        var slot =
                Values.number(vbd.text("userdevice"))
                        .filter(number -> number < 26)
                        .map(number -> "xvd" + (char) ('a' + number))
                        .orElse(first(vbd.text("device"), vbd.text("userdevice")));
        var disk =
                vm.disk(
                        slot,
                        new ForeignVm.Chunks(id),
                        Controllers.XEN,
                        Optional.of(Values.amount(vdi.text("virtual_size"), 1, "disk size")),
                        Values.flag(vbd.text("bootable"), "bootable")
                                ? Optional.of(0L)
                                : Optional.empty());
        vm.warnIf(isTrue(vdi.text("sharable")), LeftBehind.sharedDisk(disk));
    }
}
