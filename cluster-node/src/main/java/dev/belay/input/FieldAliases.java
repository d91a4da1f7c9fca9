package dev.belay.input;

import dev.belay.model.spec.DiskKind;
import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Maps the field names of other products to Belay's, so that the error for an unknown field can
 * suggest a replacement.
 */
final class FieldAliases {
    /**
     * For each section of a VM specification, maps an alias to Belay's field name. Aliases consist
     * of lowercase letters only.
     */
    private static final Map<Section, Map<String, String>> ALIASES =
            Map.of(
                    Section.VM,
                    parseAliases(
                            "name = vmname, hostname, title, id, metadata",
                            "cpus = vcpu, vcpus, cores, smp, processors, numcpus, cpucount, cpucores, sockets",
                            "memoryMiB = memory, mem, ram, memorymb, memsize, maxmem, maxmemory, memorygb, memorygib",
                            "disks = disk, drive, drives, volume, volumes, storage, hdd, harddisk, harddisks, image, imagepath, disksize",
                            "cdroms = cdrom, iso, dvd, installer",
                            "nics = nic, net, network, networks, interface, interfaces, networkinterfaces, ethernet, bridge, netdev, vif, ports",
                            "kernel = vmlinuz, kernelpath",
                            "initrd = ramdisk, initramfs, initrdpath",
                            "commandLine = cmdline, append, args, kernelargs, bootargs, kernelparams, extra",
                            "placement = host, hosts, server, servers, node, nodes, affinity",
                            "level = ha, sla, protection, replication, faulttolerance"),
                    Section.DISK,
                    parseAliases(
                            "name = id, label, target, device, dev",
                            "kind = type, storage, pool",
                            "path = file, filename, location, volume",
                            "image = imagepath, source, src, base, backingfile, template, clone",
                            "format = driver, imageformat, diskformat",
                            "sizeMiB = size, capacity, disksize, sizegb, sizegib, sizemb",
                            "readOnly = ro, readonlydisk"),
                    Section.NIC,
                    parseAliases(
                            "bridge = network, source, switch, vswitch, vmbr, br, link, net, parent, name",
                            "vlan = vlanid, vlantag, tag",
                            "mac = macaddress, macaddr, hwaddr, hwaddress, ethernetaddress",
                            "address = ip, ipaddress, ipaddr, ipv4, addresses"),
                    Section.OTHER,
                    Map.of());

    /**
     * Advice for aliases that have no direct equivalent in Belay, grouped by the type of object.
     * Each type is identified by one of its fields. For example, the outer key "bridge" stands for
     * a NIC.
     */
    private static final Map<String, Map<String, String>> ADVICE =
            Map.of(
                    "bridge",
                            parseAliases(
                                    "add a NIC with 'vlan' for each VLAN = trunks",
                                    "set it in the guest or through DHCP = mtu",
                                    "set it in cloudInit, next to address = gateway, gw, dns"),
                    "firmware",
                            parseAliases(
                                    "use firmware: uefi-secure = secureboot, enablesecureboot, preenrolledkeys",
                                    "use firmware: bios, uefi or uefi-secure = bios, uefi, efi, ovmf, efidisk, generation, loader",
                                    "move it into cloudInit = sshkeys, userdata, networkconfig"),
                    "sshKeys",
                            parseAliases(
                                    "use sshKeys = sshauthorizedkeys, authorizedkeys, sshkey, sshpublickeys, publickeys, keys",
                                    "use address and gateway, or networkConfig = ip, ipconfig, ipaddress, addresses, network, networkdata",
                                    "use dns = nameserver, nameservers",
                                    "move it into userData, below #cloud-config = user, users, password, packages, runcmd, writefiles"));

    private static final long KIB = 1024;

    /** A memory size this large cannot be in MiB, so it is probably in bytes. */
    private static final long LIKELY_BYTES_THRESHOLD = KIB * KIB * KIB;

    /**
     * A memory size this large is probably in KiB, because 512 MiB is more plausible than 512 GiB.
     */
    private static final long LIKELY_KIB_THRESHOLD = KIB * KIB / 2;

    private FieldAliases() {}

    enum Section {
        VM,
        DISK,
        NIC,
        OTHER;

        static Section of(String objectPath) {
            return objectPath.isEmpty()
                    ? VM
                    : objectPath.matches("disks\\[\\d+]\\.")
                            ? DISK
                            : objectPath.matches("nics\\[\\d+]\\.") ? NIC : OTHER;
        }
    }

    /**
     * Returns the Belay field for an alias, or for a name that differs only in case, punctuation or
     * digits.
     *
     * @param object the object that contains the unknown field
     */
    static Optional<String> findIntendedField(
            Section section, String alias, Iterable<String> knownFields, JsonNode object) {
        var normalized = normalize(alias);
        for (var field : knownFields) {
            if (normalize(field).equals(normalized)) {
                return Optional.of(field);
            }
        }
        return Optional.ofNullable(ALIASES.getOrDefault(section, Map.of()).get(normalized))
                .map(field -> field.equals("path") && isCreatedByBelay(object) ? "image" : field);
    }

    static Optional<String> errorWithAdvice(String alias, Set<String> knownFields) {
        return knownFields.stream()
                .flatMap(field ->
                        Stream.ofNullable(
                                ADVICE.getOrDefault(field, Map.of()).get(normalize(alias))))
                .findFirst()
                .map("unknown field; "::concat);
    }

    /**
     * A disk that Belay creates has no {@code path} field. A user who gives a file for such a disk
     * presumably means its initial {@code image}.
     */
    private static boolean isCreatedByBelay(JsonNode disk) {
        return EnumChoice.DISK_KIND
                .parse(disk.path("kind").asString(""))
                .filter(DiskKind::isCreatedByBelay)
                .isPresent();
    }

    /**
     * Suggests how to write the field in Belay. The suggestion includes the given value where that
     * value can be carried over.
     */
    static String suggestReplacement(Section section, String field, String alias, JsonNode object) {
        var value = object.path(alias);
        var text = value.isValueNode() ? FieldReader.toDisplayText(value.asString("")) : "";
        return switch (field) {
            case String _ when text.isEmpty() -> "use " + field;
            case "cpus" -> "use cpus: " + cpuCount(object, text);
            case "memoryMiB", "sizeMiB" -> suggestSize(field, alias, text);
            case "disks" ->
                    isIso(text) ? suggestCdrom(text) : "use " + suggestDisks(text).orElse(field);
            case "cdroms" -> suggestCdrom(text);
            case "nics" -> "use " + suggestNics(text).orElse(field);
            case "placement" -> "use placement: {only: [%s]}".formatted(text);
            case "level" -> "use " + field;
            case "kind" -> "use " + (text.matches("(?i)raw|qcow2") ? "format: " + text : field);
            default -> "use " + field + ": " + text;
        };
    }

    private static boolean isIso(String text) {
        return text.toLowerCase(Locale.ROOT).endsWith(".iso");
    }

    private static String suggestCdrom(String file) {
        return "use cdroms: [{name: install, image: %s}]".formatted(file);
    }

    /**
     * Suggests a correction when the user wrote a string instead of a list or object.
     *
     * @return a suffix for the error message; an empty string if there is no suggestion
     */
    static String wrongTypeHint(String objectPath, String field, JsonNode value) {
        var typo =
                value.isString()
                        ? YamlTypos.diagnoseToken(value.asString(""))
                        : Optional.<String>empty();
        if (!value.isString() || !objectPath.isEmpty() || typo.isPresent()) {
            return typo.map("; "::concat).orElse("");
        }
        var text = FieldReader.toDisplayText(value.asString(""));
        var suggestion =
                switch (field.replaceFirst("\\[.*", "")) {
                    case "disks" -> suggestDisks(text);
                    case "nics" -> suggestNics(text);
                    case "placement" -> Optional.of("placement: {only: [%s]}".formatted(text));
                    default -> Optional.<String>empty();
                };
        return suggestion.map("; use "::concat).orElse("");
    }

    private static Optional<String> suggestDisks(String text) {
        return Amounts.parseMebibytes(text)
                .map(size -> "sizeMiB: " + size.toBigInteger())
                .or(() ->
                        Optional.of(text)
                                .filter(path -> path.startsWith("/"))
                                .map("image: "::concat))
                .map("disks: [{name: root, kind: mirrored, %s}]"::formatted);
    }

    private static Optional<String> suggestNics(String text) {
        return Optional.of(text)
                .filter(name -> name.matches("[a-zA-Z][a-zA-Z0-9_.-]{0,14}"))
                .map("nics: [{bridge: %s}]"::formatted);
    }

    /** Multiplies the sockets, cores and threads that other products specify separately. */
    private static String cpuCount(JsonNode object, String givenCount) {
        var factors =
                Stream.of("sockets", "cores", "threads")
                        .map(key -> Amounts.parseInteger(object.path(key).asString("")))
                        .flatMap(Optional::stream)
                        .toList();
        return factors.size() < 2
                ? givenCount
                : factors.stream().reduce(BigDecimal.ONE, BigDecimal::multiply).toPlainString();
    }

    /**
     * Suggests a size in MiB. An implausibly large number is assumed to be in bytes or KiB, which
     * are the default units of other products.
     */
    private static String suggestSize(String field, String alias, String text) {
        var number = Amounts.parseInteger(text).map(BigDecimal::longValue).orElse(0L);
        var unit = normalize(alias).matches(".*gi?b") ? "G" : "";
        long bytesThreshold =
                field.equals("sizeMiB") ? Amounts.MAX_DISK_MIB : LIKELY_BYTES_THRESHOLD;
        if (unit.isEmpty() && number >= bytesThreshold) {
            return "use %s: %d if you meant %d bytes".formatted(field, number / KIB / KIB, number);
        }
        if (unit.isEmpty() && number >= LIKELY_KIB_THRESHOLD && field.equals("memoryMiB")) {
            return "use %s: %d if you meant %d KiB".formatted(field, number / KIB, number);
        }
        return Amounts.parseMebibytes(text + unit)
                .map(size -> "use " + field + ": " + size.toBigInteger())
                .orElse("use " + field);
    }

    private static String normalize(String name) {
        return name.replaceAll("[^a-zA-Z]", "").toLowerCase(Locale.ROOT);
    }

    /**
     * Parses lines of the form {@code "value = alias, alias"} into a map from each alias to the
     * value.
     */
    private static Map<String, String> parseAliases(String... lines) {
        return Map.ofEntries(
                Stream.of(lines)
                        .flatMap(line -> {
                            var parts = line.split(" = ", 2);
                            return List.of(parts[1].split(", ")).stream()
                                    .map(alias -> Map.entry(alias, parts[0]));
                        })
                        .<Map.Entry<String, String>>toArray(Map.Entry[]::new));
    }
}
