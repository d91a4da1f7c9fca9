package dev.belay.qemu.network;

import dev.belay.os.Tool;
import dev.belay.os.Await;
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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The taps between guests and the server's bridges. Blocks shortly. */
public final class Taps {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);
    private static final int IFF_UP = 1;
    private static final short RTM_DELLINK = 17;
    private static final short RTM_SETLINK = 19;
    private static final short IFLA_MTU = 4;
    private static final short IFLA_MASTER = 10;

    /** The length of an attribute that is a number. */
    private static final short INT_ATTRIBUTE_BYTES = 8;

    private static final int LINK_MESSAGE_BYTES = Netlink.HEADER_BYTES + 16;
    private static final int NO_SUCH_DEVICE = 19;
    private static final int TIMED_OUT = 110;
    private static final Path INTERFACES_DIR = Path.of("/sys/class/net");

    /** Not virtual: the kernel may keep them waiting, and with them their carrier. */
    private static final Executor NETLINK_EXECUTOR =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("taps").factory());

    private Taps() {}

    /** Makes them, down and in no bridge; what somebody left under the name goes first. */
    public static void create(List<String> taps) {
        create(taps, false);
    }

    /**
     * @param forConfinedQemu whether a confined QEMU is to open them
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
                                                HexFormat.ofDelimiter(":").formatHex(macAddress(tap)),
                                                forConfinedQemu
                                                        ? " group " + ConfinementSettings.GROUP_ID
                                                        : ""))
                        .collect(Collectors.joining()),
                "Could not create the tap device for a NIC");
    }

    /**
     * The MAC of a port of this name, higher than any card's: a bridge without an address of its
     * own takes the lowest of its ports', and the server is to keep it.
     */
    public static byte[] macAddress(String port) {
        return ByteBuffer.allocate(6).putShort((short) 0xfe00).putInt(port.hashCode()).array();
    }

    public static void createBridge(String name) {
        runIp(
                "link add name %1$s type bridge\nlink set dev %1$s addrgenmode none\n"
                        .formatted(name),
                "Bridge " + name + " could not be created");
    }

    /**
     * Up and in that bridge, also when it is so already, and with the bridge's MTU: the smallest of
     * its ports would change that of the bridge. In the kernel's own words: a takeover waits for
     * it, and to start {@code ip} takes longer than the rest of it.
     */
    public static void attach(String tap, String bridge) {
        try {
            var error =
                    sendRequest(
                            linkMessage(RTM_SETLINK, index(tap), 2 * INT_ATTRIBUTE_BYTES)
                                    .putShort(INT_ATTRIBUTE_BYTES)
                                    .putShort(IFLA_MTU)
                                    .putInt(mtu(bridge))
                                    .putShort(INT_ATTRIBUTE_BYTES)
                                    .putShort(IFLA_MASTER)
                                    .putInt(index(bridge)));
            if (error != 0) {
                throw new IOException("the kernel rejected the change, error " + error);
            }
        } catch (IOException e) {
            throw failure(
                    "Tap device " + tap + " could not be attached to bridge " + bridge,
                    e.getMessage());
        }
    }

    /** A message to which its attributes are added; of the device's flags only UP is set. */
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

    /** Returns the kernel's error, or 0. */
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
                    reply.completeOnTimeout(TIMED_OUT, TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    public static int index(String device) throws IOException {
        return readIntAttribute(device, "ifindex");
    }

    static int mtu(String device) throws IOException {
        return readIntAttribute(device, "mtu");
    }

    private static int readIntAttribute(String device, String attribute) throws IOException {
        return Integer.parseInt(Files.readString(INTERFACES_DIR.resolve(device).resolve(attribute)).strip());
    }

    /**
     * Whether a tap is in the bridge and lets through what fits into it, or is led around the
     * bridge's dead uplink. One with a larger MTU than the bridge does no harm, and a bridge that
     * had a small port for a while grows again only if no tap followed it down.
     */
    static boolean isAttached(String tap, String bridge) throws IOException {
        var master = INTERFACES_DIR.resolve(tap).resolve("master");
        if (!Files.exists(master)) {
            return false;
        }
        var name = master.toRealPath().getFileName().toString();
        return TapNames.isOwnedByBelay(name) || (name.equals(bridge) && mtu(tap) >= mtu(bridge));
    }

    /** In no bridge: nobody outside hears it. */
    public static void bringUp(List<String> taps) {
        if (!taps.isEmpty()) {
            runIp(
                    taps.stream()
                            .map("link set dev %s up\n"::formatted)
                            .collect(Collectors.joining()),
                    "Could not bring up a tap device");
        }
    }

    /** Those that are there. Also while others take over, so it is not left to {@code ip}. */
    public static void delete(List<String> taps) {
        // The tap goes last, so that whoever finds it missing has nothing left to delete.
        var devices =
                Stream.concat(
                        taps.stream().flatMap(device -> VlanPort.devicesOf(device).stream()),
                        taps.stream());
        for (var device : devices.toList()) {
            try {
                var error = sendRequest(linkMessage(RTM_DELLINK, index(device), 0));
                if (error != 0 && error != NO_SUCH_DEVICE) {
                    throw new IOException("the kernel rejected the change, error " + error);
                }
            } catch (NoSuchFileException e) {
                // It is gone already.
            } catch (IOException e) {
                throw failure("Tap device " + device + " could not be removed", e.getMessage());
            }
        }
    }

    public static boolean existsForConfinedQemu(String tap) {
        try {
            return readIntAttribute(tap, "group") == ConfinementSettings.GROUP_ID;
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

    /** Every interface whose name starts so, to find what nobody remembers. */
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

    /** Returns the bridges that are not Belay's own. */
    public static List<String> bridgesForVms() throws IOException {
        return devicesWithPrefix("").stream()
                .filter(name -> isBridge(name) && !TapNames.isOwnedByBelay(name))
                .sorted()
                .toList();
    }
}
