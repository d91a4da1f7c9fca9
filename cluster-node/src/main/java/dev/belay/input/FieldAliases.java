package dev.belay.input;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.DiskKind;
import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** What other products call a field, so that whoever comes from there is told its name here. */
final class FieldAliases {
    /**
     * Our fields by other products' words, for each object that has them. The words have only
     * letters, in lower case.
     */
    private static final Map<Place, Map<String, String>> WORDS =
            Map.of(
                    Place.VM,
                    words(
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
                    Place.DISK,
                    words(
                            "name = id, label, target, device, dev",
                            "kind = type, storage, pool",
                            "path = file, filename, location, volume",
                            "image = imagepath, source, src, base, backingfile, template, clone",
                            "format = driver, imageformat, diskformat",
                            "sizeMiB = size, capacity, disksize, sizegb, sizegib, sizemb",
                            "readOnly = ro, readonlydisk"),
                    Place.NIC,
                    words(
                            "bridge = network, source, switch, vswitch, vmbr, br, link, net, parent, name",
                            "vlan = vlanid, vlantag, tag",
                            "mac = macaddress, macaddr, hwaddr, hwaddress, ethernetaddress",
                            "address = ip, ipaddress, ipaddr, ipv4, addresses"),
                    Place.OTHER,
                    Map.of());

    /** Advice for fields that have no direct equivalent, by a field that identifies the object. */
    private static final Map<String, Map<String, String>> ADVICE =
            Map.of(
                    "bridge",
                            words(
                                    "add a NIC with 'vlan' for each VLAN = trunks",
                                    "set it in the guest or through DHCP = mtu",
                                    "set it in cloudInit, next to address = gateway, gw, dns"),
                    "firmware",
                            words(
                                    "use firmware: uefi-secure = secureboot, enablesecureboot, preenrolledkeys",
                                    "use firmware: bios, uefi or uefi-secure = bios, uefi, efi, ovmf, efidisk, generation, loader",
                                    "move it into cloudInit = sshkeys, userdata, networkconfig"),
                    "sshKeys",
                            words(
                                    "use sshKeys = sshauthorizedkeys, authorizedkeys, sshkey, sshpublickeys, publickeys, keys",
                                    "use address and gateway, or networkConfig = ip, ipconfig, ipaddress, addresses, network, networkdata",
                                    "use dns = nameserver, nameservers",
                                    "move it into userData, below #cloud-config = user, users, password, packages, runcmd, writefiles"));

    private static final long KIB = 1024;

    /** No VM has so many MiB of memory. */
    private static final long BYTES = KIB * KIB * KIB;

    /** Hardly a VM has so many MiB of memory, and nearly each has more KiB. */
    private static final long KIBIBYTES = KIB * KIB / 2;

    private FieldAliases() {}

    enum Place {
        VM,
        DISK,
        NIC,
        OTHER;

        static Place of(String path) {
            return path.isEmpty()
                    ? VM
                    : path.matches("disks\\[\\d+]\\.")
                            ? DISK
                            : path.matches("nics\\[\\d+]\\.") ? NIC : OTHER;
        }
    }

    /**
     * Our field that was meant. It may also be our own word in another spelling.
     *
     * @param object that has their word
     */
    static Optional<String> ours(
            Place place, String theirs, Iterable<String> known, JsonNode object) {
        var plain = plain(theirs);
        for (var field : known) {
            if (plain(field).equals(plain)) {
                return Optional.of(field);
            }
        }
        return Optional.ofNullable(WORDS.getOrDefault(place, Map.of()).get(plain))
                .map(field -> field.equals("path") && isMade(object) ? "image" : field);
    }

    /** Returns the fault for an unknown field about which there is advice. */
    static Optional<String> advice(String theirs, Set<String> known) {
        return known.stream()
                .flatMap(field ->
                        Stream.ofNullable(ADVICE.getOrDefault(field, Map.of()).get(plain(theirs))))
                .findFirst()
                .map("unknown field; "::concat);
    }

    /** Whether a disk is one that Belay makes: its file is what it begins as. */
    private static boolean isMade(JsonNode disk) {
        return Choice.DISK_KIND.of(disk.path("kind").asText()).filter(DiskKind::isMade).isPresent();
    }

    /** Says how a field is written here, with the value that was given if that is plain. */
    static String written(Place place, String field, String theirs, JsonNode object) {
        var value = object.path(theirs);
        var text = value.isValueNode() ? Fields.shown(value.asText()) : "";
        return switch (field) {
            case String _ when text.isEmpty() -> "use " + field;
            case "cpus" -> "use cpus: " + processors(object, text);
            case "memoryMiB", "sizeMiB" -> size(field, theirs, text);
            case "disks" ->
                    isInstaller(text) ? installer(text) : "use " + disks(text).orElse(field);
            case "cdroms" -> installer(text);
            case "nics" -> "use " + nics(text).orElse(field);
            case "placement" -> "use placement: {only: [%s]}".formatted(text);
            case "level" -> "use " + field;
            case "kind" -> "use " + (text.matches("(?i)raw|qcow2") ? "format: " + text : field);
            default -> "use " + field + ": " + text;
        };
    }

    private static boolean isInstaller(String text) {
        return text.toLowerCase(Locale.ROOT).endsWith(".iso");
    }

    private static String installer(String file) {
        return "use cdroms: [{name: install, image: %s}]".formatted(file);
    }

    /** What to write in place of a text where a list or an object should be; may be empty. */
    static String hint(String path, String field, JsonNode value) {
        var slip = value.isTextual() ? YamlTypos.inWord(value.asText()) : Optional.<String>empty();
        if (!value.isTextual() || !path.isEmpty() || slip.isPresent()) {
            return slip.map("; "::concat).orElse("");
        }
        var text = Fields.shown(value.asText());
        var whole =
                switch (field.replaceFirst("\\[.*", "")) {
                    case "disks" -> disks(text);
                    case "nics" -> nics(text);
                    case "placement" -> Optional.of("placement: {only: [%s]}".formatted(text));
                    default -> Optional.<String>empty();
                };
        return whole.map("; use "::concat).orElse("");
    }

    private static Optional<String> disks(String text) {
        return Amounts.mebibytes(text)
                .map(size -> "sizeMiB: " + size.toBigInteger())
                .or(() -> Optional.of(text).filter(t -> t.startsWith("/")).map("image: "::concat))
                .map("disks: [{name: root, kind: mirrored, %s}]"::formatted);
    }

    private static Optional<String> nics(String text) {
        return Optional.of(text)
                .filter(name -> name.matches("[a-zA-Z][a-zA-Z0-9_.-]{0,14}"))
                .map("nics: [{bridge: %s}]"::formatted);
    }

    /** Others count sockets, the cores of each, and sometimes the threads of each core. */
    private static String processors(JsonNode object, String text) {
        var parts =
                Stream.of("sockets", "cores", "threads")
                        .map(part -> Amounts.whole(object.path(part).asText()))
                        .flatMap(Optional::stream)
                        .toList();
        return parts.size() < 2
                ? text
                : parts.stream().reduce(BigDecimal.ONE, BigDecimal::multiply).toPlainString();
    }

    /**
     * Others write bytes, or KiB as libvirt does, and do not say so. A number that would be
     * hundreds of GiB is taken for one of these.
     */
    private static String size(String field, String theirs, String text) {
        var number = Amounts.whole(text).map(BigDecimal::longValue).orElse(0L);
        var unit = plain(theirs).matches(".*gi?b") ? "G" : "";
        long bytes = field.equals("sizeMiB") ? Amounts.MOST_DISK_MIB : BYTES;
        if (unit.isEmpty() && number >= bytes) {
            return "use %s: %d if you meant %d bytes".formatted(field, number / KIB / KIB, number);
        }
        if (unit.isEmpty() && number >= KIBIBYTES && field.equals("memoryMiB")) {
            return "use %s: %d if you meant %d KiB".formatted(field, number / KIB, number);
        }
        return Amounts.mebibytes(text + unit)
                .map(size -> "use " + field + ": " + size.toBigInteger())
                .orElse("use " + field);
    }

    private static String plain(String word) {
        return word.replaceAll("[^a-zA-Z]", "").toLowerCase(Locale.ROOT);
    }

    private static Map<String, String> words(String... lines) {
        return Map.ofEntries(
                Stream.of(lines)
                        .flatMap(line -> {
                            var parts = line.split(" = ", 2);
                            return List.of(parts[1].split(", ")).stream()
                                    .map(theirs -> Map.entry(theirs, parts[0]));
                        })
                        .<Map.Entry<String, String>>toArray(Map.Entry[]::new));
    }
}
