package dev.belay.foreign.disk;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.foreign.ImportException;
import dev.belay.input.Fields;
import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import org.apache.commons.io.input.BoundedInputStream;

/**
 * A file, a block device, or a member of a tar file.
 *
 * @param name for messages
 */
record Slice(String name, Path file, long offset, long length, boolean isMember) {
    static Slice of(Path file) throws IOException {
        var kind = Files.readAttributes(file, BasicFileAttributes.class);
        boolean isBlockDevice = ((int) Files.getAttribute(file, "unix:mode") & 0xf000) == 0x6000;
        // Opening a FIFO would hang.
        if (!kind.isRegularFile() && !isBlockDevice) {
            throw new ImportException(
                    "%s is not a file or block device.".formatted(shown(file)), "Check the path.");
        }
        try (var open = FileChannel.open(file)) {
            return new Slice(shown(file), file, 0, open.size(), false);
        }
    }

    static String shown(Object text) {
        return Fields.shown(text.toString(), 300);
    }

    InputStream open() throws IOException {
        return BoundedInputStream.builder()
                .setInputStream(Channels.newInputStream(FileChannel.open(file).position(offset)))
                .setMaxCount(length)
                .get();
    }

    byte[] head(int bytes) throws IOException {
        try (var in = open()) {
            return in.readNBytes(bytes);
        }
    }

    /** Returns the options with which QEMU opens exactly these bytes. */
    ObjectNode options() {
        var whole =
                StoredJson.MAPPER
                        .createObjectNode()
                        .put("driver", Files.isRegularFile(file) ? "file" : "host_device")
                        .put("filename", file.toString());
        return isMember
                ? whole.objectNode()
                        .put("driver", "raw")
                        .put("offset", offset)
                        .put("size", length)
                        .set("file", whole)
                : whole;
    }
}
