package dev.belay.qemu.libvirt;

import dev.belay.model.VmSpec;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Empty disks for a trial start, and a node of each block driver that the real VM will need. */
final class TrialDisks implements Closeable {
    private static final long SIZE_BYTES = 1 << 20;
    private static final int HANDSHAKE_BYTES = 152;
    private static final int MAX_REQUEST_BYTES = 4096;

    private final ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());

    TrialDisks() throws IOException {
        Thread.ofVirtual().name("trial-nbd").start(this::serve);
    }

    /**
     * Returns QEMU's options. Only an adoption requires the drivers for mirrors: a failed trial
     * prevents starts, and a VM that is already adopted can run without them.
     */
    List<String> arguments(VmSpec spec, boolean isAdoption) {
        var blockNodes = new ArrayList<String>();
        for (int k = 0; k < spec.disks().size(); k++) {
            blockNodes.add("null-co,read-zeroes=on,node-name=vd" + k);
        }
        blockNodes.add(
                "nbd,node-name=remote,server.type=inet,server.host=%s,server.port=%d"
                        .formatted(
                                server.getInetAddress().getHostAddress(), server.getLocalPort()));
        if (isAdoption && !spec.mirroredDiskIndexes().isEmpty()) {
            blockNodes.add("blkdebug,node-name=gap,image.driver=null-co,image.size=" + SIZE_BYTES);
            blockNodes.add("quorum,node-name=both,vote-threshold=2,children.0=remote,children.1=gap");
        }
        return blockNodes.stream().flatMap(blockNode -> Stream.of("-blockdev", blockNode)).toList();
    }

    /** Answers the NBD handshake without options. No device uses the export, so that is enough. */
    private void serve() {
        var handshake =
                ByteBuffer.allocate(HANDSHAKE_BYTES)
                        .put("NBDMAGICIHAVEOPT".getBytes(StandardCharsets.US_ASCII))
                        .putShort((short) 0)
                        .putLong(SIZE_BYTES)
                        .putShort((short) 1); // NBD_FLAG_HAS_FLAGS
        try (var client = server.accept()) {
            client.getOutputStream().write(handshake.array());
            client.getInputStream().skipNBytes(MAX_REQUEST_BYTES);
        } catch (IOException _) {
            // The trial has ended. If it failed, QEMU gives the cause.
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
    }
}
