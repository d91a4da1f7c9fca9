package dev.belay.feature.status;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;

/**
 * Measures the traffic on the network interfaces that have the given addresses. Not thread-safe.
 */
final class InterfaceTraffic {
    private static final Path COUNTERS = Path.of("/proc/net/dev");
    private static final int RECEIVED_BYTES_COLUMN = 1;
    private static final int SENT_BYTES_COLUMN = 9;

    private final Supplier<List<String>> addresses;
    private TimeMark lastReadAt = TimeMark.now();
    private long lastBytes;

    InterfaceTraffic(Supplier<List<String>> addresses) {
        this.addresses = addresses;
    }

    /** Returns the bytes per second in both directions since the last call, or 0 if unknown. */
    long rateSinceLastCall() {
        long bytes = addresses.get().stream().mapToLong(InterfaceTraffic::readBytes).sum();
        long newBytes = lastBytes == 0 ? 0 : Math.max(0, bytes - lastBytes);
        long millis = Math.max(1, lastReadAt.elapsed().toMillis());
        lastBytes = bytes;
        lastReadAt = TimeMark.now();
        return newBytes * 1000 / millis;
    }

    private static long readBytes(String address) {
        try {
            var device = NetworkInterface.getByInetAddress(InetAddress.getByName(address));
            return device == null ? 0 : totalBytes(Files.readAllLines(COUNTERS), device.getName());
        } catch (IOException _) {
            return 0;
        }
    }

    static long totalBytes(List<String> lines, String device) {
        return lines.stream()
                .map(line -> line.strip().split("[:\\s]+", -1))
                .filter(columns -> columns[0].equals(device))
                .mapToLong(columns ->
                        Long.parseLong(columns[RECEIVED_BYTES_COLUMN])
                                + Long.parseLong(columns[SENT_BYTES_COLUMN]))
                .sum();
    }
}
