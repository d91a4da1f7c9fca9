package dev.belay.cluster.liveness;

import dev.belay.os.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Exchanges large packets with other servers, so that an otherwise idle link can be measured. A bad
 * cable may pass small packets such as heartbeats.
 */
public final class LinkExerciser {
    static final String REQUEST = LivenessPort.PROTOCOL + " echo ";

    /** The liveness port limits the length of a line, so it takes several to fill a packet. */
    private static final byte[] PACKET =
            (REQUEST + "x".repeat(180) + "\n").repeat(7).getBytes(LivenessPort.ASCII);

    private static final int TIMEOUT_MILLIS = 5000;
    private static final int INTERVAL_MILLIS = 20;
    private static final int PACKETS_PER_CONNECTION = 250;

    private final int port;
    private final Set<String> activeAddresses = ConcurrentHashMap.newKeySet();

    public LinkExerciser(int livenessPort) {
        this.port = livenessPort;
    }

    /** Starts a few seconds of traffic in the background, unless that is already in progress. */
    public void exercise(String address) {
        if (activeAddresses.add(address)) {
            Thread.ofVirtual().name("link-test").start(() -> exchangePackets(address));
        }
    }

    private void exchangePackets(String address) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, port), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            for (int i = 0; i < PACKETS_PER_CONNECTION && Await.sleepMillis(INTERVAL_MILLIS); i++) {
                socket.getOutputStream().write(PACKET);
                socket.getInputStream().skipNBytes(PACKET.length);
            }
        } catch (IOException _) {
            // Without traffic, the link stays recorded as slow, so the caller tries again.
        } finally {
            activeAddresses.remove(address);
        }
    }
}
