package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The options that define a simple VM without a specification file. */
final class VmFlags {
    @Option(
            names = "--memory",
            paramLabel = "<size>",
            description = "Without a file: memory, such as 4G. Default: 2G")
    private Optional<String> memory = Optional.empty();

    @Option(
            names = "--cpus",
            paramLabel = "<number>",
            description = "Without a file: number of CPUs. Default: 1")
    private Optional<String> cpus = Optional.empty();

    @Option(
            names = "--disk",
            paramLabel = "<size>",
            description =
                    "Without a file: size of the mirrored disk, such as 32G. Default: the image's size, or 20G")
    private Optional<String> diskSize = Optional.empty();

    @Option(
            names = "--image",
            paramLabel = "<image>",
            description = "Without a file: image to create the disk from")
    private Optional<String> image = Optional.empty();

    @Option(
            names = "--iso",
            paramLabel = "<image>",
            description = "Without a file: ISO to install from")
    private Optional<String> iso = Optional.empty();

    @Option(
            names = "--network",
            paramLabel = "<bridge>[:<vlan>]",
            description = "Without a file: add a NIC. Repeatable")
    private List<String> networks = new ArrayList<>();

    @Option(
            names = "--level",
            paramLabel = "<level>",
            description = "Without a file: restart (default), component or system")
    private Optional<String> level = Optional.empty();

    @Option(
            names = "--system",
            paramLabel = "<system>",
            description = "Without a file: linux (default) or windows")
    private Optional<String> guestOs = Optional.empty();

    @Option(
            names = "--firmware",
            paramLabel = "<firmware>",
            description = "Without a file: bios (default), uefi or uefi-secure")
    private Optional<String> firmware = Optional.empty();

    boolean isAnySet() {
        return !networks.isEmpty()
                || Stream.of(memory, cpus, diskSize, image, iso, level, guestOs, firmware)
                        .anyMatch(Optional::isPresent);
    }

    ApiClient.Content toSpecification(String name) {
        // A size without a unit is ambiguous: it means GiB in Proxmox and virt-install, but MiB in
        // a Belay specification.
        if (diskSize.filter(size -> size.strip().matches("[0-9]+")).isPresent()) {
            throw new CliException(
                    "The disk size needs a unit. Nothing was changed.",
                    "For example: --disk %sG".formatted(diskSize.orElseThrow().strip()));
        }
        var spec =
                ApiClient.MAPPER
                        .createObjectNode()
                        .put("name", name)
                        .put("memoryMiB", memory.orElse("2G"));
        Map.of("cpus", cpus, "level", level, "system", guestOs, "firmware", firmware)
                .forEach((field, value) -> value.ifPresent(text -> spec.put(field, text)));
        // Windows gets emulated devices, because its installer has no VirtIO drivers.
        boolean isWindows = guestOs.filter("windows"::equalsIgnoreCase).isPresent();
        var rootDisk =
                spec.putArray("disks")
                        .addObject()
                        .put("name", "root")
                        .put("kind", "mirrored")
                        .put("bus", isWindows ? "sata" : "virtio");
        image.ifPresent(text -> rootDisk.put("image", text));
        diskSize.or(() -> Optional.of("20G").filter(_ -> image.isEmpty()))
                .ifPresent(size -> rootDisk.put("sizeMiB", size));
        iso.ifPresent(text ->
                spec.putArray("cdroms").addObject().put("name", "install").put("image", text));
        for (var network : networks) {
            var bridgeAndVlan = network.split(":", 2);
            var nic =
                    spec.withArrayProperty("nics")
                            .addObject()
                            .put("bridge", bridgeAndVlan[0])
                            .put("model", isWindows ? "e1000e" : "virtio");
            if (bridgeAndVlan.length == 2) {
                nic.put("vlan", bridgeAndVlan[1]);
            }
        }
        return ApiClient.Content.json(spec);
    }
}
