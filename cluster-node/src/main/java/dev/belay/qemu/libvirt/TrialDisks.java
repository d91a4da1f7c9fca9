package dev.belay.qemu.libvirt;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.model.spec.VmSpec;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Provides empty disks for a {@link TrialStart}, which tests whether libvirt can start a VM on this
 * server. This class also adds dummy block nodes, to test that libvirt's QEMU has every block
 * driver that the real VM will need.
 */
final class TrialDisks implements Closeable {
    private static final long SIZE_BYTES = 1 << 20;
    private static final int HANDSHAKE_BYTES = 152;
    private static final int MAX_REQUEST_BYTES = 4096;

    private final ServerSocket nbdSocket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());

    TrialDisks() throws IOException {
        Thread.ofVirtual().name("trial-nbd").start(this::serveHandshake);
    }

    /**
     * Returns QEMU's arguments.
     *
     * <p>The drivers for disk mirroring are tested only when Belay first adopts (takes control of)
     * the VM. Later trials skip these drivers, so that a missing driver cannot block a VM that
     * could run without mirroring.
     */
    List<String> qemuArguments(VmSpec spec, boolean isAdoption) {
        var blockNodes = new ArrayList<String>();
        for (int i = 0; i < spec.disks().size(); i++) {
            blockNodes.add("null-co,read-zeroes=on,node-name=vd" + i);
        }
        blockNodes.add(
                "nbd,node-name=remote,server.type=inet,server.host=%s,server.port=%d"
                        .formatted(
                                nbdSocket.getInetAddress().getHostAddress(),
                                nbdSocket.getLocalPort()));
        if (isAdoption && !spec.mirroredDiskIndexes().isEmpty()) {
            blockNodes.add("blkdebug,node-name=gap,image.driver=null-co,image.size=" + SIZE_BYTES);
            blockNodes.add(
                    "quorum,node-name=both,vote-threshold=2,children.0=remote,children.1=gap");
        }
        return blockNodes.stream().flatMap(blockNode -> Stream.of("-blockdev", blockNode)).toList();
    }

    /**
     * Acts as an NBD server for QEMU. A minimal handshake is enough, because no guest device uses
     * the NBD block node.
     */
    private void serveHandshake() {
        var handshake =
                ByteBuffer.allocate(HANDSHAKE_BYTES)
                        .put("NBDMAGICIHAVEOPT".getBytes(US_ASCII))
                        .putShort((short) 0)
                        .putLong(SIZE_BYTES)
                        .putShort((short) 1); // NBD_FLAG_HAS_FLAGS
        try (var client = nbdSocket.accept()) {
            client.getOutputStream().write(handshake.array());
            client.getInputStream().skipNBytes(MAX_REQUEST_BYTES);
        } catch (IOException _) {
            // The trial has ended. QEMU reports any failure itself.
        }
    }

    @Override
    public void close() throws IOException {
        nbdSocket.close();
    }
}
