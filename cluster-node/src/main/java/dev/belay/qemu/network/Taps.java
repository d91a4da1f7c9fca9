package dev.belay.qemu.network;

import dev.belay.os.Tool;
import dev.belay.os.Waiting;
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
    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final int UP = 1;
    private static final short DELETE_LINK = 17;
    private static final short SET_LINK = 19;
    private static final short MTU = 4;
    private static final short MASTER = 10;

    /** The length of an attribute that is a number. */
    private static final short NUMBER_LENGTH = 8;

    private static final int LINK_LENGTH = Netlink.HEADER + 16;
    private static final int NO_SUCH_DEVICE = 19;
    private static final int TIMED_OUT = 110;
    private static final Path INTERFACES = Path.of("/sys/class/net");

    /** Not virtual: the kernel may keep them waiting, and with them their carrier. */
    private static final Executor KERNEL =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("taps").factory());

    private Taps() {}

    /** Makes them, down and in no bridge; what somebody left under the name goes first. */
    public static void create(List<String> taps) {
        create(taps, false);
    }

    /**
     * @param forConfined whether a confined QEMU is to open them
     */
    public static void create(List<String> taps, boolean forConfined) {
        if (taps.isEmpty()) {
            return;
        }
        delete(taps);
        ip(
                taps.stream()
                        .map(tap ->
                                "tuntap add dev %1$s mode tap%3$s\nlink set dev %1$s address %2$s addrgenmode none\n"
                                        .formatted(
                                                tap,
                                                HexFormat.ofDelimiter(":").formatHex(address(tap)),
                                                forConfined
                                                        ? " group " + ConfinementSettings.GROUP
                                                        : ""))
                        .collect(Collectors.joining()),
                "Could not create the tap device for a NIC");
    }

    /**
     * The MAC of a port of this name, higher than any card's: a bridge without an address of its
     * own takes the lowest of its ports', and the server is to keep it.
     */
    public static byte[] address(String port) {
        return ByteBuffer.allocate(6).putShort((short) 0xfe00).putInt(port.hashCode()).array();
    }

    public static void makeBridge(String name) {
        ip(
                "link add name %1$s type bridge\nlink set dev %1$s addrgenmode none\n"
                        .formatted(name),
                "Bridge " + name + " could not be created");
    }

    /**
     * Up and in that bridge, also when it is so already, and with the bridge's MTU: the smallest of
     * its ports would change that of the bridge. In the kernel's own words: a takeover waits for
     * it, and to start {@code ip} takes longer than the rest of it.
     */
    public static void join(String tap, String bridge) {
        try {
            var error =
                    change(
                            link(SET_LINK, index(tap), 2 * NUMBER_LENGTH)
                                    .putShort(NUMBER_LENGTH)
                                    .putShort(MTU)
                                    .putInt(mtu(bridge))
                                    .putShort(NUMBER_LENGTH)
                                    .putShort(MASTER)
                                    .putInt(index(bridge)));
            if (error != 0) {
                throw new IOException("the kernel rejected the change, error " + error);
            }
        } catch (IOException e) {
            throw failed(
                    "Tap device " + tap + " could not be attached to bridge " + bridge,
                    e.getMessage());
        }
    }

    /** A message to which its attributes are added; of the device's flags only UP is set. */
    private static ByteBuffer link(short type, int device, int attributes) {
        return ByteBuffer.allocate(LINK_LENGTH + attributes)
                .order(ByteOrder.nativeOrder())
                .putInt(LINK_LENGTH + attributes)
                .putShort(type)
                .putShort((short) (Netlink.REQUEST | Netlink.ACKNOWLEDGE))
                .putInt(1)
                .putInt(0)
                // Any family, any type of device.
                .putInt(0)
                .putInt(device)
                .putInt(UP)
                .putInt(UP);
    }

    /** Returns the kernel's error, or 0. */
    private static int change(ByteBuffer message) throws IOException {
        var answer = new CompletableFuture<Integer>();
        KERNEL.execute(() -> {
            try (var kernel = Netlink.open(Netlink.Subsystem.ROUTE, LIMIT)) {
                kernel.send(message.flip());
                answer.complete(kernel.outcome(1, 1));
            } catch (IOException e) {
                answer.completeExceptionally(new UncheckedIOException(e));
            } catch (RuntimeException | Error e) {
                answer.completeExceptionally(e);
            }
        });
        try {
            return Waiting.reply(
                    answer.completeOnTimeout(TIMED_OUT, LIMIT.toMillis(), TimeUnit.MILLISECONDS));
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    public static int index(String device) throws IOException {
        return number(device, "ifindex");
    }

    static int mtu(String device) throws IOException {
        return number(device, "mtu");
    }

    private static int number(String device, String what) throws IOException {
        return Integer.parseInt(Files.readString(INTERFACES.resolve(device).resolve(what)).strip());
    }

    /**
     * Whether a tap is in the bridge and lets through what fits into it, or is led around the
     * bridge's dead uplink. One with a larger MTU than the bridge does no harm, and a bridge that
     * had a small port for a while grows again only if no tap followed it down.
     */
    static boolean isJoined(String tap, String bridge) throws IOException {
        var master = INTERFACES.resolve(tap).resolve("master");
        if (!Files.exists(master)) {
            return false;
        }
        var name = master.toRealPath().getFileName().toString();
        return TapNames.isBelays(name) || (name.equals(bridge) && mtu(tap) >= mtu(bridge));
    }

    /** In no bridge: nobody outside hears it. */
    public static void up(List<String> taps) {
        if (!taps.isEmpty()) {
            ip(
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
                        taps.stream().flatMap(tap -> VlanPort.devicesOf(tap).stream()),
                        taps.stream());
        for (var tap : devices.toList()) {
            try {
                var error = change(link(DELETE_LINK, index(tap), 0));
                if (error != 0 && error != NO_SUCH_DEVICE) {
                    throw new IOException("the kernel rejected the change, error " + error);
                }
            } catch (NoSuchFileException e) {
                // It is gone already.
            } catch (IOException e) {
                throw failed("Tap device " + tap + " could not be removed", e.getMessage());
            }
        }
    }

    public static boolean existsForConfined(String tap) {
        try {
            return number(tap, "group") == ConfinementSettings.GROUP;
        } catch (IOException _) {
            return false;
        }
    }

    public static boolean exists(String tap) {
        return Files.exists(INTERFACES.resolve(tap));
    }

    public static boolean isBridge(String name) {
        return Files.isDirectory(INTERFACES.resolve(name).resolve("bridge"));
    }

    /** Every interface whose name starts so, to find what nobody remembers. */
    public static List<String> named(String prefix) throws IOException {
        try (var all = Files.list(INTERFACES)) {
            return all.map(path -> path.getFileName().toString())
                    .filter(name -> name.startsWith(prefix))
                    .sorted()
                    .toList();
        }
    }

    private static void ip(String commands, String otherwise) {
        var result = Tool.run(LIMIT, commands, List.of("ip", "-batch", "-"));
        if (!result.ok()) {
            throw failed(otherwise, result.complaint());
        }
    }

    private static HypervisorException failed(String what, @Nullable String why) {
        return new HypervisorException(
                what
                        + ": "
                        + why
                        + ". The node must run as root (or with CAP_NET_ADMIN) on a kernel with tun support.",
                true);
    }

    /** Returns the bridges that are not Belay's own. */
    public static List<String> bridgesForVms() throws IOException {
        return named("").stream()
                .filter(name -> isBridge(name) && !TapNames.isBelays(name))
                .sorted()
                .toList();
    }
}
