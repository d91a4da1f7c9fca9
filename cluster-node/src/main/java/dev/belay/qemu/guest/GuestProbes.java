package dev.belay.qemu.guest;

import dev.belay.decision.replica.GuestHealth.Failed;
import dev.belay.decision.replica.GuestHealth.Passed;
import dev.belay.decision.replica.GuestHealth.Probe;
import dev.belay.model.spec.NicSpec;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Tests once whether a guest answers. All methods block. */
public final class GuestProbes {
    private static final Duration TIMEOUT = Duration.ofSeconds(4);

    private GuestProbes() {}

    public static Probe agent(Path socket) {
        try (var _ = GuestAgent.connect(socket, TIMEOUT)) {
            return new Passed();
        } catch (IOException _) {
            return new Failed("qemu-guest-agent does not answer", true);
        }
    }

    /** Opens a connection and sends nothing. */
    public static Probe tcp(String address, int port, List<NicSpec> nics) {
        var host = InetAddress.ofLiteral(address);
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(host, port), (int) TIMEOUT.toMillis());
            return new Passed();
        } catch (IOException _) {
            return nics.stream().anyMatch(nic -> isOnSameNetwork(nic, host))
                    ? new Failed(address + " does not accept connections", true)
                    : new Failed(
                            "the server cannot connect to %s. A router or firewall may be the cause, so the VM is not restarted. Give the servers an address on the guest's bridge, or use type: agent"
                                    .formatted(address),
                            false);
        }
    }

    /** Returns whether packets to the guest stay inside this server. */
    private static boolean isOnSameNetwork(NicSpec nic, InetAddress guest) {
        try {
            var bridge = NetworkInterface.getByName(nic.bridge());
            return bridge != null
                    && nic.vlan().isEmpty()
                    && bridge.getInterfaceAddresses().stream()
                            .anyMatch(own -> isInSubnet(own, guest));
        } catch (SocketException _) {
            return false;
        }
    }

    private static boolean isInSubnet(InterfaceAddress own, InetAddress guest) {
        var ownBytes = own.getAddress().getAddress();
        var guestBytes = guest.getAddress();
        return ownBytes.length == guestBytes.length
                && new BigInteger(1, ownBytes).xor(new BigInteger(1, guestBytes)).bitLength()
                        <= Byte.SIZE * ownBytes.length - own.getNetworkPrefixLength();
    }
}
