package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how the owner of a client socket is looked up in /proc. Some tests use a fake /proc. */
class SocketPeerTest {
    private static final Path PROC = Path.of("/proc/self");
    private static final InetSocketAddress CLIENT = new InetSocketAddress("127.0.0.1", 50_000);
    private static final InetSocketAddress SERVER = new InetSocketAddress("127.0.0.1", 7350);

    @TempDir private Path fakeProc;

    @Test
    void resolvesOwnerOnlyWhileSocketIsOpen() throws IOException {
        int uid = (int) Files.getAttribute(PROC, "unix:uid");
        try (var server = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
                var client = new Socket(server.getInetAddress(), server.getLocalPort());
                var accepted = server.accept()) {
            var remoteAddress = (InetSocketAddress) accepted.getRemoteSocketAddress();
            var localAddress = (InetSocketAddress) accepted.getLocalSocketAddress();
            assertThat(new SocketPeer(remoteAddress, localAddress, PROC).uid())
                    .isEqualTo(OptionalInt.of(uid));

            client.close();

            assertThat(new SocketPeer(remoteAddress, localAddress, PROC).uid()).isEmpty();
        }
    }

    private SocketPeer peerWithTcpEntry(String line) throws IOException {
        Files.createDirectories(fakeProc.resolve("net"));
        Files.writeString(fakeProc.resolve("net/tcp"), "  sl  local_address …\n" + line + "\n");
        return new SocketPeer(CLIENT, SERVER, fakeProc);
    }

    /**
     * Returns a line of /proc/net/tcp. Addresses and ports are hexadecimal, and state 01 means
     * ESTABLISHED.
     */
    private static String tcpEntry(String from, String to, String state, int uid, int inode) {
        return "   1: %s %s %s 00000000:00000000 00:00000000 00000000 %5d        0 %d 1 0 20 4 30 10 -1"
                .formatted(from, to, state, uid, inode);
    }

    @Test
    void recognizesRootOnlyOnEstablishedSocketWithInode() throws IOException {
        assertThat(
                        peerWithTcpEntry(tcpEntry("0100007F:C350", "0100007F:1CB6", "01", 0, 77))
                                .isRootOrNodeUser())
                .isTrue();
        assertThat(
                        peerWithTcpEntry(
                                        tcpEntry("0100007F:C350", "0100007F:1CB6", "01", 65534, 77))
                                .isRootOrNodeUser())
                .isFalse();
        assertThat(
                        peerWithTcpEntry(tcpEntry("0100007F:C350", "0100007F:1CB6", "01", 0, 0))
                                .isRootOrNodeUser())
                .isFalse();
        assertThat(
                        peerWithTcpEntry(tcpEntry("0100007F:C350", "0100007F:1CB6", "04", 0, 77))
                                .isRootOrNodeUser())
                .isFalse();
    }

    /**
     * The entry belongs to root and has the client's source port, but its destination is 127.0.0.2
     * instead of 127.0.0.1.
     */
    @Test
    void ignoresOtherConnectionFromSamePort() throws IOException {
        assertThat(
                        peerWithTcpEntry(tcpEntry("0100007F:C350", "0200007F:1CB6", "01", 0, 77))
                                .isRootOrNodeUser())
                .isFalse();
    }

    @Test
    void remoteClientIsNeverRoot() throws IOException {
        var remoteClient = new InetSocketAddress("192.0.2.7", 50_000);
        Files.createDirectories(fakeProc.resolve("net"));
        Files.writeString(
                fakeProc.resolve("net/tcp"),
                tcpEntry("070200C0:C350", "0100007F:1CB6", "01", 0, 77));

        assertThat(new SocketPeer(remoteClient, SERVER, fakeProc).isRootOrNodeUser()).isFalse();
    }
}
