package dev.belay.qemu.backup;

import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.storage.DiskStorage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A raw disk to back up.
 *
 * @param blockdevOptions QEMU's block device options
 */
public record RawDisk(Map<String, Object> blockdevOptions) {
    /**
     * Returns a disk that is read from a file. The file is not locked, because a lock would keep
     * the VM from starting.
     */
    static RawDisk ofFile(Path file) {
        return ofProtocol(Map.of("driver", "file", "filename", file.toString(), "locking", "off"));
    }

    /** Returns a shared disk, which is not locked either. */
    static RawDisk ofShared(DiskStorage storage, String format) {
        var protocol = new TreeMap<>(storage.node());
        protocol.replace("locking", "off");
        protocol.remove("aio");
        return ofProtocol(Map.of("driver", format, "file", protocol));
    }

    static RawDisk ofNbdExport(String host, int port, String export) {
        var server = Map.of("type", "inet", "host", host, "port", Integer.toString(port));
        return ofProtocol(Map.of("driver", "nbd", "server", server, "export", export));
    }

    private static RawDisk ofProtocol(Map<String, Object> protocol) {
        return new RawDisk(Map.of("driver", "raw", "file", protocol));
    }

    /** Returns empty unless the disk is read directly from a file. */
    Optional<Path> file() {
        return blockdevOptions.get("file") instanceof Map<?, ?> protocol
                        && protocol.get("filename") instanceof String name
                ? Optional.of(Path.of(name))
                : Optional.empty();
    }

    /** Returns the {@code json:} file name to pass to qemu-img. */
    String jsonFileName() throws IOException {
        return "json:" + StoredJson.MAPPER.writeValueAsString(blockdevOptions);
    }
}
