package dev.belay.qemu.disk;

import dev.belay.os.Threads;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Checks that the preloaded library sees a QEMU build's writes on this server's file system (safety
 * rule 40).
 */
public final class ChangeMapSelfTest {
    private static final long DISK_BYTES = 16 * QemuImg.MIB;

    /** A failure is not remembered, because a full or failing disk can cause it. */
    private static final Set<List<Path>> PASSED = ConcurrentHashMap.newKeySet();

    private ChangeMapSelfTest() {}

    /** Throws unless the build passes. The first call for a build blocks for a moment. */
    public static synchronized void require(QemuSettings settings) throws IOException {
        var key = List.of(settings.qemuImg(), settings.disksDir());
        if (PASSED.contains(key)) {
            return;
        }
        var map = ChangeMap.of(new DiskCopyPaths(settings).root().resolve(".self-test"));
        try (var disk = new RandomAccessFile(map.diskFile().toFile(), "rw")) {
            disk.setLength(DISK_BYTES);
            map.open();
            run(settings, map);
            PASSED.add(key);
        } finally {
            map.delete();
            Files.deleteIfExists(map.diskFile());
        }
    }

    /** Runs the test ahead of time, so that a failover does not wait for it. */
    public static void runInBackground(QemuSettings settings) {
        Threads.daemon("change-map-test")
                .start(() -> {
                    try {
                        require(settings);
                    } catch (IOException _) {
                        // The next start repeats the test, and reports the failure.
                    }
                });
    }

    /** Tries a plain write, a write with forced unit access, and a write of zeros. */
    private static void run(QemuSettings settings, ChangeMap map) throws IOException {
        boolean isDirect = DiskFiles.supportsDirectIo(map.diskFile());
        var plain = isDirect ? "-i native -t none" : "-i threads -t writeback";
        var forced = isDirect ? "-i native -t directsync" : "-i threads -t writethrough";
        var start = map.advance();
        long offset = 0;
        for (var options :
                List.of(plain + " --pattern 1", forced + " --pattern 1", plain + " --pattern 0")) {
            var command =
                    new ArrayList<>(
                            List.of(
                                    "env",
                                    "LD_PRELOAD=" + settings.lseekPreloadLibrary(),
                                    ChangeMap.environmentVariable(List.of(map)),
                                    settings.qemuImg().toString()));
            command.addAll(
                    List.of(
                            "bench -w -c 1 -s 4096 -o %s %s --image-opts"
                                    .formatted(offset, options)
                                    .split(" ", -1)));
            command.add(
                    "driver=file,discard=unmap,detect-zeroes=unmap,filename="
                            + map.diskFile().toString().replace(",", ",,"));
            var result = Tool.run(settings.timeout(), command);
            offset += DiskChecksums.chunkSize(DISK_BYTES);
            if (!result.isSuccess()
                    || map.access(file -> file.changesSince(start)).bytes() != offset) {
                throw new IOException(
                        "a test write (%s) was not marked: %s"
                                .formatted(options, result.errorMessage()));
            }
        }
    }
}
