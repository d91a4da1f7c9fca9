package dev.belay.qemu.network;

import dev.belay.model.spec.NicSpec;
import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * Adds VLAN tags to the frames of one guest NIC. The NIC's tap is the access port of a private
 * VLAN-aware bridge. A veth pair connects that bridge to the server's bridge, such as {@code br0}:
 *
 * <pre>
 *  tap (untagged) - private bridge - inner end (tagged) = outer end - br0 - physical NIC
 * </pre>
 *
 * <p>The outer end of the veth pair is named like a tap and replaces the tap in {@code br0}, so
 * code that moves taps between bridges needs no special handling for VLANs. The packet filter and
 * QEMU see only untagged frames. Methods may block briefly.
 */
public final class VlanPort {
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);
    private static final Path INTERFACES_DIR = Path.of("/sys/class/net");
    private static final Path VLAN_CONFIG_FILE = Path.of("/proc/net/vlan/config");

    /** The private bridge has no default VLAN, so it passes no frames to the server itself. */
    private static final String BRIDGE_OPTIONS =
            "type bridge vlan_filtering 1 vlan_default_pvid 0 mcast_snooping 0";

    private static final String PROBE_BRIDGE = "blyvlanprobe";
    private static boolean supportConfirmed;

    private VlanPort() {}

    /** Returns the device to attach to the server's bridge. */
    static String portOf(String tap, NicSpec nic) {
        return nic.vlan().isPresent() ? outerEnd(tap) : tap;
    }

    /**
     * Returns the devices that must be deleted with a tap. Deleting the outer end also deletes the
     * inner end.
     */
    static List<String> devicesOf(String tap) {
        return tap.matches(".+\\.\\d") ? List.of(outerEnd(tap), privateBridge(tap)) : List.of();
    }

    /**
     * Returns the tap's name with its final digit replaced by a letter: 0 becomes a, 1 becomes b,
     * and so on.
     */
    private static String outerEnd(String tap) {
        int lastIndex = tap.length() - 1;
        return tap.substring(0, lastIndex) + (char) ('a' + tap.charAt(lastIndex) - '0');
    }

    private static String innerEnd(String tap) {
        return tap.replace('.', 'i');
    }

    static String privateBridge(String tap) {
        return tap.replace('.', 'b');
    }

    /**
     * Deletes the tap's private bridge and veth pair, and recreates them if the NIC has a VLAN.
     * Does not attach the veth pair to the server's bridge.
     */
    public static void recreateDevices(String tap, NicSpec nic) {
        deleteDevices(tap);
        if (nic.vlan().isEmpty()) {
            return;
        }
        runBatchOrThrow(
                "ip",
                nic,
                """
                link add name %2$s mtu %5$d %6$s
                link add name %4$s address %7$s mtu %5$d type veth peer name %3$s mtu %5$d
                link set dev %2$s addrgenmode none
                link set dev %3$s addrgenmode none
                link set dev %4$s addrgenmode none
                link set dev %3$s master %2$s up
                link set dev %1$s mtu %5$d master %2$s up
                link set dev %2$s up
                """
                        .formatted(
                                tap,
                                privateBridge(tap),
                                innerEnd(tap),
                                outerEnd(tap),
                                mtu(nic),
                                BRIDGE_OPTIONS,
                                HexFormat.ofDelimiter(":")
                                        .formatHex(Taps.portMacAddress(outerEnd(tap)))));
        runBatchOrThrow(
                "bridge",
                nic,
                "vlan add dev %1$s vid %3$d pvid untagged\nvlan add dev %2$s vid %3$d\n"
                        .formatted(tap, innerEnd(tap), nic.vlan().get()));
    }

    public static void deleteDevices(String tap) {
        Taps.delete(devicesOf(tap));
    }

    private static int mtu(NicSpec nic) {
        try {
            return Taps.mtu(nic.bridge());
        } catch (IOException e) {
            throw new HypervisorException(
                    "This server has no bridge '%s'.".formatted(nic.bridge()), true);
        }
    }

    /**
     * Allows the NIC's VLAN on the outer end of the veth pair, because a VLAN-aware bridge drops
     * all VLANs that are not explicitly allowed. The caller must first attach the outer end to the
     * server's bridge.
     */
    static void allowOnBridge(String tap, NicSpec nic) {
        if (nic.vlan().isPresent() && isVlanAware(nic.bridge())) {
            runBatchOrThrow(
                    "bridge",
                    nic,
                    "vlan add dev %s vid %d\n".formatted(outerEnd(tap), nic.vlan().get()));
        }
    }

    static boolean isIntact(String tap) {
        return Taps.exists(outerEnd(tap))
                && Files.exists(
                        INTERFACES_DIR.resolve(privateBridge(tap)).resolve("brif").resolve(tap));
    }

    private static boolean isVlanAware(String bridge) {
        return readLines(INTERFACES_DIR.resolve(bridge).resolve("bridge/vlan_filtering"))
                .contains("1");
    }

    /** Returns why the NIC's VLAN would not work on this server. */
    public static Optional<String> findProblem(NicSpec nic) {
        if (nic.vlan().isEmpty()) {
            return Optional.empty();
        }
        if (!isSupported()) {
            return Optional.of(
                    "This server's kernel has no VLAN filtering for bridges (CONFIG_BRIDGE_VLAN_FILTERING). Use a distribution kernel, or remove vlan from the VM's NICs.");
        }
        var ports = INTERFACES_DIR.resolve(nic.bridge()).resolve("brif");
        return readLines(VLAN_CONFIG_FILE).stream()
                .map(line -> List.of(line.split(" *\\| *", -1)))
                .filter(row -> row.size() == 3 && row.get(1).equals(nic.vlan().get().toString()))
                .filter(row -> Files.exists(ports.resolve(row.get(2).strip())))
                .findFirst()
                .map(row ->
                        "On this server, %s takes the frames of VLAN %s before they reach bridge '%s'. Attach the NIC to a bridge on %1$s, without vlan."
                                .formatted(row.get(0), row.get(1), nic.bridge()));
    }

    private static synchronized boolean isSupported() {
        if (!supportConfirmed) {
            Taps.delete(List.of(PROBE_BRIDGE));
            supportConfirmed =
                    runBatch(
                                    "ip",
                                    "link add name %1$s %2$s\nlink del %1$s\n"
                                            .formatted(PROBE_BRIDGE, BRIDGE_OPTIONS))
                            .isSuccess();
        }
        return supportConfirmed;
    }

    private static List<String> readLines(Path file) {
        try {
            return Files.readAllLines(file);
        } catch (IOException _) {
            // The kernel lacks the feature, or its module is not loaded.
            return List.of();
        }
    }

    private static void runBatchOrThrow(String program, NicSpec nic, String commands) {
        var result = runBatch(program, commands);
        if (!result.isSuccess()) {
            throw new HypervisorException(
                    "Could not set up VLAN %d on bridge %s: %s"
                            .formatted(
                                    nic.vlan().orElseThrow(), nic.bridge(), result.errorMessage()),
                    true);
        }
    }

    private static Tool.Result runBatch(String program, String commands) {
        return Tool.run(COMMAND_TIMEOUT, commands, List.of(program, "-batch", "-"));
    }
}
