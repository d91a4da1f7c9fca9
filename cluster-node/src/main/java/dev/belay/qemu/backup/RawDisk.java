package dev.belay.qemu.backup;

import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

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

    static RawDisk ofNbdExport(String host, int port, String export) {
        var server = Map.of("type", "inet", "host", host, "port", Integer.toString(port));
        return ofProtocol(Map.of("driver", "nbd", "server", server, "export", export));
    }

    private static RawDisk ofProtocol(Map<String, Object> protocol) {
        return new RawDisk(Map.of("driver", "raw", "file", protocol));
    }

    /** Returns the {@code json:} file name to pass to qemu-img. */
    String jsonFileName() throws IOException {
        return "json:" + StoredJson.MAPPER.writeValueAsString(blockdevOptions);
    }
}
