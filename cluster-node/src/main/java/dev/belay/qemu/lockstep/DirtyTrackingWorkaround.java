package dev.belay.qemu.lockstep;

import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import java.util.Map;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Works around a bug in QEMU 11.1 and earlier that loses track of an emulated guest's memory
 * writes. KVM is unaffected, because there the kernel tracks writes.
 *
 * <p>When QEMU syncs its dirty bitmap, it re-arms write tracking only if it finds a newly dirty
 * page (physical_memory_sync_dirty_bitmap in migration/ram.c). The last sync of a migration often
 * finds no such page. Some writes then go untracked until the guest next switches address spaces.
 * That is harmless in a normal migration. In lockstep, however, the source guest keeps running, and
 * its untracked writes would be missing from the secondary's memory.
 *
 * <p>A virtual CPU re-arms tracking whenever the memory map changes. This class therefore remaps a
 * BIOS memory window of the paused guest, and then restores the mapping.
 */
public final class DirtyTrackingWorkaround {
    private static final Logger log = LoggerFactory.getLogger(DirtyTrackingWorkaround.class);

    /**
     * The I/O port for selecting a PCI register. The register is then accessed through {@link
     * #PCI_CONFIG_DATA}.
     */
    private static final int PCI_CONFIG_ADDRESS = 0xcf8;

    private static final int PCI_CONFIG_DATA = 0xcfc;
    private static final long HOST_BRIDGE_ADDRESS = 0x8000_0000L;

    /**
     * Maps the PCI ID of each QEMU chipset to the host bridge register that controls a BIOS window.
     */
    private static final Map<Long, Integer> BIOS_WINDOW_REGISTERS =
            Map.of(0x1237_8086L, 0x5d, 0x29c0_8086L, 0x95);

    /**
     * Each register controls two windows. These bits select whether each window is read from RAM.
     */
    private static final long READ_ENABLE_BITS = 0x11;

    private final PairQmp qmp;

    /** Assumed to be true until {@link #detectEmulation} has run. */
    private boolean emulated = true;

    public DirtyTrackingWorkaround(PairQmp qmp) {
        this.qmp = qmp;
    }

    /**
     * Asks QEMU whether the guest is emulated. Call this before pausing the guest, to keep the
     * pause short.
     */
    public void detectEmulation() {
        emulated = !qmp.run("query-accelerators").path("enabled").asString("").equals("kvm");
    }

    /**
     * Re-arms write tracking for all pages. The caller must pause the guest first. This method
     * blocks, and leaves the guest paused.
     */
    public void rearmTracking() {
        if (!emulated) {
            return;
        }
        // Preserve the guest's register selection, because the guest may have been paused between
        // selecting a register and accessing it.
        var savedAddress =
                parsePortValue(runMonitorCommands(portReadCommand('w', PCI_CONFIG_ADDRESS)));
        try {
            var register =
                    BIOS_WINDOW_REGISTERS.get(
                            parsePortValue(
                                    runMonitorCommands(
                                            portWriteCommand(
                                                    'w', PCI_CONFIG_ADDRESS, HOST_BRIDGE_ADDRESS),
                                            portReadCommand('w', PCI_CONFIG_DATA))));
            if (register == null) {
                log.warn(
                        "Unknown chipset for this machine type; under emulation, the secondary may diverge from the primary");
                return;
            }
            var port = PCI_CONFIG_DATA + (register & 3);
            var savedMapping =
                    parsePortValue(
                            runMonitorCommands(
                                    portWriteCommand(
                                            'w',
                                            PCI_CONFIG_ADDRESS,
                                            HOST_BRIDGE_ADDRESS | (register & ~3)),
                                    portReadCommand('b', port)));
            runMonitorCommands(
                    portWriteCommand('b', port, savedMapping ^ READ_ENABLE_BITS),
                    portWriteCommand('b', port, savedMapping));
        } finally {
            runMonitorCommands(portWriteCommand('w', PCI_CONFIG_ADDRESS, savedAddress));
        }
    }

    /**
     * Returns the monitor command that reads an I/O port. The size is 'b' for 8 bits or 'w' for 32
     * bits.
     */
    private static String portReadCommand(char size, int port) {
        return "i /%s %#x".formatted(size, port);
    }

    private static String portWriteCommand(char size, int port, long value) {
        return "o /%s %#x %#x".formatted(size, port, value);
    }

    private static long parsePortValue(String reply) {
        try {
            return Long.decode(reply.substring(reply.indexOf('=') + 1).strip());
        } catch (NumberFormatException e) {
            throw QmpException.refused("reading a port", e.getClass().getSimpleName(), reply);
        }
    }

    /** Runs all commands, even if some fail, and returns the reply to the last command. */
    private String runMonitorCommands(String... commands) {
        var replies =
                qmp
                        .runAll(
                                Stream.of(commands)
                                        .map(command ->
                                                new Command(
                                                        "human-monitor-command",
                                                        QmpClient.arguments()
                                                                .put("command-line", command))))
                        .stream()
                        .map(item -> item.asString(""))
                        .toList();
        for (int i = 0; i < commands.length; i++) {
            if (commands[i].startsWith("o") && !replies.get(i).isBlank()) {
                log.warn("QEMU rejected '{}': {}", commands[i], replies.get(i));
            }
        }
        return replies.getLast();
    }
}
