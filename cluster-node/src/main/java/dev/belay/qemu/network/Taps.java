package dev.belay.qemu.network;

import static java.util.stream.Collectors.joining;

import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.os.Tool;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Manages the tap devices that connect guests to the server's bridges. Methods may block briefly.
 */
public final class Taps {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);
    private static final int IFF_UP = 1;
    private static final short RTM_DELLINK = 17;
    private static final short RTM_SETLINK = 19;
    private static final short IFLA_MTU = 4;
    private static final short IFLA_MASTER = 10;

    private static final short INT_ATTRIBUTE_BYTES = 8;

    private static final int LINK_MESSAGE_BYTES = Netlink.HEADER_BYTES + 16;
    private static final int ENODEV = 19;
    private static final int ETIMEDOUT = 110;
    private static final Path INTERFACES_DIR = Path.of("/sys/class/net");

    /**
     * Uses platform threads, because a call that blocks in the kernel would pin a carrier thread.
     */
    private static final Executor NETLINK_EXECUTOR =
            Executors.newCachedThreadPool(Threads.daemon("taps").factory());

    private Taps() {}

    /**
     * Creates the taps, down and unattached, replacing any leftover devices with the same names.
     */
    public static void create(List<String> taps) {
        create(taps, false);
    }

    /**
     * Creates the taps like {@link #create(List)}.
     *
     * @param forConfinedQemu whether a QEMU that runs as an unprivileged user must be able to open
     *     the taps
     */
    public static void create(List<String> taps, boolean forConfinedQemu) {
        if (taps.isEmpty()) {
            return;
        }
        delete(taps);
        runIp(
                taps.stream()
                        .map(tap ->
                                "tuntap add dev %1$s mode tap%3$s\nlink set dev %1$s address %2$s addrgenmode none\n"
                                        .formatted(
                                                tap,
                                                HexFormat.ofDelimiter(":")
                                                        .formatHex(portMacAddress(tap)),
                                                forConfinedQemu
                                                        ? " group " + ConfinementSettings.GROUP_ID
                                                        : ""))
                        .collect(joining()),
                "Could not create the tap device for a NIC");
    }

    /**
     * Returns a MAC address for a bridge port. By default, a bridge takes the lowest address among
     * its ports. The returned address is higher than any NIC's, so adding the port does not change
     * the bridge's address.
     */
    public static byte[] portMacAddress(String port) {
        return ByteBuffer.allocate(6).putShort((short) 0xfe00).putInt(port.hashCode()).array();
    }

    public static void createBridge(String name) {
        runIp(
                "link add name %1$s type bridge\nlink set dev %1$s addrgenmode none\n"
                        .formatted(name),
                "Bridge " + name + " could not be created");
    }

    /**
     * Brings the tap up and attaches it to the bridge. This method is idempotent. The tap gets the
     * bridge's MTU, because a smaller one would lower the MTU of the whole bridge.
     *
     * <p>A lockstep failover waits for this call, so it uses netlink directly: starting {@code ip}
     * would take longer than the rest of the failover.
     */
    public static void attach(String tap, String bridge) {
        try {
            var error =
                    sendRequest(
                            linkMessage(RTM_SETLINK, deviceIndex(tap), 2 * INT_ATTRIBUTE_BYTES)
                                    .putShort(INT_ATTRIBUTE_BYTES)
                                    .putShort(IFLA_MTU)
                                    .putInt(mtu(bridge))
                                    .putShort(INT_ATTRIBUTE_BYTES)
                                    .putShort(IFLA_MASTER)
                                    .putInt(deviceIndex(bridge)));
            if (error != 0) {
                throw new IOException("the kernel rejected the change, error " + error);
            }
        } catch (IOException e) {
            throw failure(
                    "Tap device " + tap + " could not be attached to bridge " + bridge,
                    e.getMessage());
        }
    }

    /**
     * Returns a link message that sets only the UP flag, with space for the caller to append
     * attributes.
     */
    private static ByteBuffer linkMessage(short type, int deviceIndex, int attributeBytes) {
        return ByteBuffer.allocate(LINK_MESSAGE_BYTES + attributeBytes)
                .order(ByteOrder.nativeOrder())
                .putInt(LINK_MESSAGE_BYTES + attributeBytes)
                .putShort(type)
                .putShort((short) (Netlink.NLM_F_REQUEST | Netlink.NLM_F_ACK))
                .putInt(1)
                .putInt(0)
                // Any family, any type of device.
                .putInt(0)
                .putInt(deviceIndex)
                .putInt(IFF_UP)
                .putInt(IFF_UP);
    }

    /** Sends the request and returns the kernel's error code, or 0 on success. */
    private static int sendRequest(ByteBuffer message) throws IOException {
        var reply = new CompletableFuture<Integer>();
        NETLINK_EXECUTOR.execute(() -> {
            try (var netlink = Netlink.open(Netlink.Subsystem.ROUTE, TIMEOUT)) {
                netlink.send(message.flip());
                reply.complete(netlink.awaitAck(1, 1));
            } catch (IOException e) {
                reply.completeExceptionally(new UncheckedIOException(e));
            } catch (RuntimeException | Error e) {
                reply.completeExceptionally(e);
            }
        });
        try {
            return Await.result(
                    reply.completeOnTimeout(ETIMEDOUT, TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private static int deviceIndex(String device) throws IOException {
        return readSysfsInt(device, "ifindex");
    }

    static int mtu(String device) throws IOException {
        return readSysfsInt(device, "mtu");
    }

    private static int readSysfsInt(String device, String attribute) throws IOException {
        return Integer.parseInt(
                Files.readString(INTERFACES_DIR.resolve(device).resolve(attribute)).strip());
    }

    /**
     * Returns whether the tap is correctly attached. It must be on the given bridge with at least
     * that bridge's MTU, or on a bridge that Belay created to bypass a failed uplink.
     *
     * <p>A larger MTU on the tap is accepted. A bridge takes the smallest MTU among its ports, so
     * another port can lower the bridge's MTU temporarily. Lowering the tap's MTU to match would
     * make that reduction permanent.
     */
    static boolean isAttached(String tap, String bridge) throws IOException {
        var master = INTERFACES_DIR.resolve(tap).resolve("master");
        if (!Files.exists(master)) {
            return false;
        }
        var name = master.toRealPath().getFileName().toString();
        return TapNames.isOwnedByBelay(name) || (name.equals(bridge) && mtu(tap) >= mtu(bridge));
    }

    /**
     * Brings the taps up without attaching them to a bridge, so their traffic does not reach the
     * network.
     */
    public static void bringUp(List<String> taps) {
        if (!taps.isEmpty()) {
            runIp(
                    taps.stream().map("link set dev %s up\n"::formatted).collect(joining()),
                    "Could not bring up a tap device");
        }
    }

    /**
     * Deletes the taps that exist. This method uses netlink, because starting {@code ip} could slow
     * down a concurrent failover of other VMs.
     */
    public static void delete(List<String> taps) {
        // Delete the VLAN devices first, so that a tap's absence proves that its VLAN devices are
        // deleted too.
        var devices =
                Stream.concat(
                        taps.stream().flatMap(device -> VlanPort.devicesOf(device).stream()),
                        taps.stream());
        for (var device : devices.toList()) {
            try {
                var error = sendRequest(linkMessage(RTM_DELLINK, deviceIndex(device), 0));
                if (error != 0 && error != ENODEV) {
                    throw new IOException("the kernel rejected the change, error " + error);
                }
            } catch (NoSuchFileException e) {
                // The device is already deleted.
            } catch (IOException e) {
                throw failure("Tap device " + device + " could not be removed", e.getMessage());
            }
        }
    }

    public static boolean existsForConfinedQemu(String tap) {
        try {
            return readSysfsInt(tap, "group") == ConfinementSettings.GROUP_ID;
        } catch (IOException _) {
            return false;
        }
    }

    public static boolean exists(String tap) {
        return Files.exists(INTERFACES_DIR.resolve(tap));
    }

    public static boolean isBridge(String name) {
        return Files.isDirectory(INTERFACES_DIR.resolve(name).resolve("bridge"));
    }

    public static List<String> devicesWithPrefix(String prefix) throws IOException {
        try (var paths = Files.list(INTERFACES_DIR)) {
            return paths.map(path -> path.getFileName().toString())
                    .filter(name -> name.startsWith(prefix))
                    .sorted()
                    .toList();
        }
    }

    private static void runIp(String commands, String failureMessage) {
        var result = Tool.run(TIMEOUT, commands, List.of("ip", "-batch", "-"));
        if (!result.isSuccess()) {
            throw failure(failureMessage, result.errorMessage());
        }
    }

    private static HypervisorException failure(String message, @Nullable String reason) {
        return new HypervisorException(
                message
                        + ": "
                        + reason
                        + ". The node must run as root (or with CAP_NET_ADMIN) on a kernel with tun support.",
                true);
    }

    /** Returns the bridges that Belay did not create. */
    public static List<String> bridgesForVms() throws IOException {
        return devicesWithPrefix("").stream()
                .filter(name -> isBridge(name) && !TapNames.isOwnedByBelay(name))
                .sorted()
                .toList();
    }
}
