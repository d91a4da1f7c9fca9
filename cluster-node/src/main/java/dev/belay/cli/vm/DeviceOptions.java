package dev.belay.cli.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.input.Amounts;
import dev.belay.model.FieldError;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The options of {@code belay vm change} for disks and NICs. */
final class DeviceOptions {
    private static final Pattern NETWORK = Pattern.compile("(?:([0-9])=)?([^:]*)(?::(.*))?");
    private static final Pattern DEVICE_FIELD = Pattern.compile("(disks|nics)(\\[.*)?");

    @Option(
            names = "--disk",
            paramLabel = "<disk>=[+]<size>",
            description =
                    "Grow a mirrored disk to this size, or by it with +. A new name adds a disk")
    private Map<String, String> diskSizes = new LinkedHashMap<>();

    @Option(
            names = "--network",
            paramLabel = "[<number>=]<bridge>[:<vlan>]",
            description =
                    "Connect a NIC to this bridge and VLAN. Default: the first, then the second. The next free number adds a NIC")
    private List<String> networks = new ArrayList<>();

    boolean isAnySet() {
        return !diskSizes.isEmpty() || !networks.isEmpty();
    }

    /** Returns the body of the request. */
    Content addTo(ObjectNode fields, Session session, String vmName) throws InterruptedException {
        for (int i = 0; i < networks.size(); i++) {
            var parts = NETWORK.matcher(networks.get(i));
            var nic =
                    fields.withArrayProperty("nics")
                            .addObject()
                            .put("number", i + 1)
                            .put("bridge", networks.get(i));
            if (parts.matches()) {
                nic.put("bridge", parts.group(2));
                Optional.ofNullable(parts.group(1)).ifPresent(number -> nic.put("number", number));
                Optional.ofNullable(parts.group(3)).ifPresent(vlan -> nic.put("vlan", vlan));
            }
        }
        if (diskSizes.isEmpty()) {
            return Content.json(fields);
        }
        var vm = session.client().get(ApiPaths.vm(vmName)).body();
        for (var entry : diskSizes.entrySet()) {
            var disk =
                    fields.withArrayProperty("disks")
                            .addObject()
                            .put("name", entry.getKey())
                            .put("sizeMiB", entry.getValue());
            var existing =
                    vm.path("disks")
                            .valueStream()
                            .filter(each -> each.path("name").asString("").equals(entry.getKey()))
                            .findFirst();
            if (entry.getValue().startsWith("+")) {
                var size =
                        currentMiB(
                                session,
                                vmName,
                                existing.orElseThrow(() ->
                                        new CliException(
                                                "VM '%s' has no disk '%s'. Nothing was changed."
                                                        .formatted(vmName, entry.getKey()),
                                                "See: belay vm show " + vmName)));
                disk.put("sizeMiB", size.add(parseIncrease(entry.getValue())).toBigInteger());
            } else if (existing.isEmpty()) {
                disk.put("add", true);
                session.report(
                        "VM '%s' has no disk '%s', so this adds one."
                                .formatted(vmName, entry.getKey()));
            }
        }
        return Content.json(fields);
    }

    /** Rewords the API's refusal of the fields from {@link #addTo}, which the user never typed. */
    CliException withOptionNames(CliException refusal) {
        var faults = refusal.faults();
        if (faults.isEmpty() || !faults.stream().allMatch(fault -> optionOf(fault).isPresent())) {
            return refusal;
        }
        return refusal.withText(
                faults.stream()
                        .map(fault -> optionOf(fault).orElseThrow() + ": " + fault.reason())
                        .collect(joining("; ", "", ". Nothing was changed.")),
                "See: belay vm change --help");
    }

    private Optional<String> optionOf(FieldError fault) {
        var field = DEVICE_FIELD.matcher(fault.field());
        if (!field.matches()) {
            return Optional.empty();
        }
        boolean isDisk = field.group(1).equals("disks");
        var values =
                isDisk
                        ? diskSizes.entrySet().stream()
                                .map(disk -> disk.getKey() + "=" + disk.getValue())
                                .toList()
                        : networks;
        // Later checks count the VM's devices instead, so an index is not always an option's.
        var value = values.size() == 1 ? " " + values.getFirst() : "";
        return Optional.of((isDisk ? "--disk" : "--network") + value)
                .filter(_ -> !values.isEmpty());
    }

    /** A number alone would mean MiB here, but bytes or GiB in other tools. */
    private static BigDecimal parseIncrease(String size) {
        return Amounts.parseMebibytes(size.substring(1))
                .filter(_ -> !Character.isDigit(size.charAt(size.length() - 1)))
                .orElseThrow(() ->
                        new CliException(
                                "The increase must be a size with a unit. Nothing was changed.",
                                "For example: --disk data=+10G"));
    }

    /** A disk that was created from an image has no size in the specification. */
    private static BigDecimal currentMiB(Session session, String vmName, JsonNode disk)
            throws InterruptedException {
        if (disk.path("sizeMiB").asInt(0) > 0) {
            return disk.path("sizeMiB").decimalValue();
        }
        return session.client()
                .get("/disks")
                .body()
                .path("disks")
                .valueStream()
                .filter(file ->
                        file.path("vm").asString("").equals(vmName)
                                && file.path("disk").equals(disk.path("name"))
                                && !file.path("free").asBoolean(false))
                .map(file -> file.path("sizeMiB").decimalValue())
                .max(Comparator.naturalOrder())
                .orElseThrow(() ->
                        new CliException(
                                "The size of disk '%s' is not known. Nothing was changed."
                                        .formatted(disk.path("name").asString("")),
                                "Give the new size without +."));
    }
}
