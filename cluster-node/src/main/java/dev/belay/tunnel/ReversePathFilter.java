package dev.belay.tunnel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * In strict mode, reverse path filtering drops a packet if the reply would leave through a
 * different device.
 */
public final class ReversePathFilter {
    private static final Path CONF_DIR = Path.of("/proc/sys/net/ipv4/conf");
    private static final String STRICT = "1";
    private static final String LOOSE = "2";

    private ReversePathFilter() {}

    /** Switches the devices from strict to loose mode. */
    public static void loosen(List<String> devices) throws IOException {
        boolean isStrictGlobally = mode("all").equals(STRICT);
        for (var device : devices) {
            var mode = mode(device);
            if (mode.equals(STRICT) || (isStrictGlobally && !mode.equals(LOOSE))) {
                if (!Files.isWritable(file(device))) {
                    throw new IOException(
                            "%s filters strictly; set net.ipv4.conf.all.rp_filter=2 on the host"
                                    .formatted(device));
                }
                Files.writeString(file(device), LOOSE);
            }
        }
    }

    private static String mode(String device) throws IOException {
        return Files.readString(file(device)).strip();
    }

    private static Path file(String device) {
        return CONF_DIR.resolve(device).resolve("rp_filter");
    }
}
