package dev.belay.qemu.storage;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Looks up block devices in sysfs. */
public final class BlockDevices {
    private static final int SECTOR_BYTES = 512;
    private static final int FILE_TYPE_MASK = 0xF000;
    private static final int BLOCK_DEVICE_TYPE = 0x6000;

    private BlockDevices() {}

    public static boolean isBlockDevice(Path file) {
        try {
            return ((Integer) Files.getAttribute(file, "unix:mode") & FILE_TYPE_MASK)
                    == BLOCK_DEVICE_TYPE;
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * The device that reaches a LUN.
     *
     * @param vendor as the storage reports it
     */
    record LunDevice(Path path, boolean isMultipath, String vendor, long sizeBytes) {}

    static LunDevice findLun(String wwid) {
        // The first digit of a WWID is its type, which the kernel spells out.
        var kernelId = (wwid.startsWith("3") ? "naa." : "eui.") + wwid.substring(1);
        var paths = devicesWith("device/wwid", kernelId);
        var maps = devicesWith("dm/uuid", "mpath-" + wwid);
        if (maps.isEmpty() && paths.size() != 1) {
            throw new HypervisorException(
                    paths.isEmpty()
                            ? "This server does not see the LUN. Log in to its target or map it to this server, and rescan."
                            : "This server has %d paths to the LUN, but no multipath device. Set up multipath-tools."
                                    .formatted(paths.size()),
                    true);
        }
        var device = (maps.isEmpty() ? paths : maps).getFirst();
        var sectors = read(device.resolve("size"));
        return new LunDevice(
                Path.of("/dev", device.getFileName().toString()),
                !maps.isEmpty(),
                paths.isEmpty() ? "" : read(paths.getFirst().resolve("device/vendor")),
                sectors.isEmpty() ? 0 : Long.parseLong(sectors) * SECTOR_BYTES);
    }

    /** LVM names the device below a thin volume VG-POOL-tpool. */
    static boolean isThinVolume(Path device) {
        return sysfsDirectory(device).stream()
                .flatMap(directory -> list(directory.resolve("slaves")).stream())
                .anyMatch(below -> read(below.resolve("dm/name")).endsWith("-tpool"));
    }

    /** Returns the devices that kpartx has put on a device, unless something else holds it too. */
    static List<Path> partitionMappings(Path device) {
        var holders =
                sysfsDirectory(device)
                        .map(directory -> list(directory.resolve("holders")))
                        .orElse(List.of());
        return holders.stream()
                        .allMatch(
                                holder -> read(holder.resolve("dm/uuid")).matches("part[0-9]+-.*"))
                ? holders.stream()
                        .map(holder -> Path.of("/dev", holder.getFileName().toString()))
                        .toList()
                : List.of();
    }

    static boolean isUnopenedMapping(Path mapping) throws IOException {
        var name =
                sysfsDirectory(mapping)
                        .map(directory -> read(directory.resolve("dm/name")))
                        .orElse("");
        var result =
                Tool.run(
                        Duration.ofSeconds(30),
                        List.of("dmsetup", "info", "-c", "--noheadings", "-o", "open", "--", name));
        return !name.isEmpty() && result.isSuccess() && result.output().strip().equals("0");
    }

    /** Returns a text that is equal for all names of a device, and for all paths to a LUN. */
    static Optional<String> identityOf(Path device) {
        return sysfsDirectory(device)
                .map(directory -> {
                    var paths =
                            read(directory.resolve("dm/uuid")).startsWith("mpath-")
                                    ? list(directory.resolve("slaves"))
                                    : List.of(directory);
                    return paths.stream()
                            .map(path -> read(path.resolve("device/wwid")))
                            .filter(wwid -> !wwid.isEmpty())
                            .findFirst()
                            .orElse(directory.toString());
                });
    }

    /** Without udev, a path need not lead to the kernel's name for the device. */
    private static Optional<Path> sysfsDirectory(Path device) {
        try {
            long number = (Long) Files.getAttribute(device, "unix:rdev");
            long major = (number >> 8) & 0xFFF;
            long minor = (number & 0xFF) | ((number >> 12) & 0xFFF00);
            return Optional.of(Path.of("/sys/dev/block/%d:%d".formatted(major, minor)));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private static List<Path> devicesWith(String attribute, String value) {
        return list(Path.of("/sys/block")).stream()
                .filter(device -> read(device.resolve(attribute)).equals(value))
                .toList();
    }

    private static List<Path> list(Path parent) {
        try (var entries = Files.list(parent)) {
            return entries.sorted().toList();
        } catch (IOException _) {
            return List.of();
        }
    }

    private static String read(Path attribute) {
        try {
            return Files.readString(attribute, ISO_8859_1).strip();
        } catch (IOException _) {
            return "";
        }
    }
}
