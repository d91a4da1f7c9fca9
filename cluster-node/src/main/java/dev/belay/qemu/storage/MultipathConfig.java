package dev.belay.qemu.storage;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** The configuration of multipath-tools. */
record MultipathConfig(Path etc) {
    static final MultipathConfig SYSTEM = new MultipathConfig(Path.of("/etc"));

    private static final Pattern KEY_FILE =
            Pattern.compile("(?m)^[ \\t]*reservation_key[ \\t]+\"?file\\b");

    /** Without this setting, mpathpersist can read keys but not register one. */
    void requireKeyFile() {
        try {
            for (var file : files()) {
                if (Files.isRegularFile(file)
                        && KEY_FILE.matcher(Files.readString(file, ISO_8859_1)).find()) {
                    return;
                }
            }
        } catch (IOException e) {
            throw new HypervisorException("Cannot read the multipath configuration: " + e, true);
        }
        throw new HypervisorException(
                "This server cannot reserve a multipath device. Set reservation_key file in /etc/multipath.conf, and run: multipathd reconfigure",
                true);
    }

    private List<Path> files() throws IOException {
        var files = new ArrayList<>(List.of(etc.resolve("multipath.conf")));
        var directory = etc.resolve("multipath/conf.d");
        if (Files.isDirectory(directory)) {
            try (var entries = Files.newDirectoryStream(directory, "*.conf")) {
                entries.forEach(files::add);
            }
        }
        return files;
    }
}
