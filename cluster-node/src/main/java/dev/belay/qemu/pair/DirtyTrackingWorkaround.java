package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.qemu.pair.PairQmp.Command;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import java.util.Map;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Has an emulated guest's writes noticed again, every one of them. When QEMU (up to 11.1) looks at
 * what was written since its last look, it only then has its processors report the next write to
 * each page when one of those pages was not known to be sent yet (physical_memory_sync_dirty_bitmap
 * in migration/ram.c). The last look of a migration often finds none; an ordinary migration ends
 * there, and a primary goes on. What it then writes to those pages, until it next changes its
 * address space, would be missing on the other side: a kernel of two moments.
 *
 * <p>A processor forgets what it may write unreported when the map of its memory changes. While the
 * guest is paused, a window of the BIOS is switched from memory to nothing, and back. With KVM
 * nothing is done: there the kernel reports.
 */
final class DirtyTrackingWorkaround {
    private static final Logger log = LoggerFactory.getLogger(DirtyTrackingWorkaround.class);

    /** Selects a register of the PCI bus; what comes next reads or writes it at DATA. */
    private static final int PCI_CONFIG_ADDRESS = 0xcf8;

    private static final int PCI_CONFIG_DATA = 0xcfc;
    private static final long HOST_BRIDGE = 0x8000_0000L;

    /** Of the chipsets that QEMU has: which of the host bridge's registers maps such a window. */
    private static final Map<Long, Integer> BIOS_WINDOW_REGISTERS =
            Map.of(0x1237_8086L, 0x5d, 0x29c0_8086L, 0x95);

    /** Of both windows in that register: that reads go to memory. */
    private static final long READ_ENABLE_BITS = 0x11;

    private final PairQmp qmp;

    /** For all that is known. */
    private boolean emulated = true;

    DirtyTrackingWorkaround(PairQmp qmp) {
        this.qmp = qmp;
    }

    /** Spares the pause that, while the guest runs. */
    void detectEmulation() {
        emulated = !qmp.run("query-accelerators").path("enabled").asText().equals("kvm");
    }

    /** The guest must be paused, and stays so. Blocks. */
    void rearmTracking() {
        if (!emulated) {
            return;
        }
        // The guest may have been about to use what it had selected.
        var savedAddress = parseNumber(runMonitorCommands(portReadCommand('w', PCI_CONFIG_ADDRESS)));
        try {
            var register =
                    BIOS_WINDOW_REGISTERS.get(parseNumber(runMonitorCommands(portWriteCommand('w', PCI_CONFIG_ADDRESS, HOST_BRIDGE), portReadCommand('w', PCI_CONFIG_DATA))));
            if (register == null) {
                log.warn(
                        "Unknown chipset for this machine type; under emulation, the secondary may diverge from the primary");
                return;
            }
            var port = PCI_CONFIG_DATA + (register & 3);
            var savedMapping =
                    parseNumber(
                            runMonitorCommands(
                                    portWriteCommand('w', PCI_CONFIG_ADDRESS, HOST_BRIDGE | (register & ~3)),
                                    portReadCommand('b', port)));
            runMonitorCommands(portWriteCommand('b', port, savedMapping ^ READ_ENABLE_BITS), portWriteCommand('b', port, savedMapping));
        } finally {
            runMonitorCommands(portWriteCommand('w', PCI_CONFIG_ADDRESS, savedAddress));
        }
    }

    private static String portReadCommand(char size, int port) {
        return "i /%s %#x".formatted(size, port);
    }

    private static String portWriteCommand(char size, int port, long value) {
        return "o /%s %#x %#x".formatted(size, port, value);
    }

    private static long parseNumber(String reply) {
        try {
            return Long.decode(reply.substring(reply.indexOf('=') + 1).strip());
        } catch (NumberFormatException e) {
            throw QmpException.refused("reading a port", e.getClass().getSimpleName(), reply);
        }
    }

    /** Takes all of these lines, whatever comes of one, and returns what is said to the last. */
    private String runMonitorCommands(String... lines) {
        var replies =
                qmp
                        .runAll(
                                Stream.of(lines)
                                        .map(line ->
                                                new Command(
                                                        "human-monitor-command",
                                                        QmpClient.arguments()
                                                                .put("command-line", line))))
                        .stream()
                        .map(JsonNode::asText)
                        .toList();
        for (int i = 0; i < lines.length; i++) {
            if (lines[i].startsWith("o") && !replies.get(i).isBlank()) {
                log.warn("QEMU rejected '{}': {}", lines[i], replies.get(i));
            }
        }
        return replies.getLast();
    }
}
