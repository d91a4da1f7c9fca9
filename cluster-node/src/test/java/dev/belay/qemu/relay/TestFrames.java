package dev.belay.qemu.relay;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;

/** Builds frames in which everything that may differ between two guests is random. */
record TestFrames(Random random, boolean isIpv6, int vlanTags, int virtioHeaderBytes) {
    static final int FIN = 0x01;
    static final int SYN = 0x02;
    static final int RST = 0x04;
    static final int ACK = 0x10;

    static TestFrames of(Random random) {
        return new TestFrames(
                random,
                random.nextBoolean(),
                random.nextInt(3),
                List.of(0, 10, 12, 24).get(random.nextInt(4)));
    }

    ByteBuffer tcp(int sequence, int acknowledgment, int flags, String payload) {
        boolean mustBeIdentical = (flags & (SYN | RST)) != 0;
        var segment = ByteBuffer.allocate(32 + payload.length());
        segment.putShort((short) 80).putShort((short) 4711).putInt(sequence).putInt(acknowledgment);
        segment.put((byte) 0x80).put((byte) flags);
        segment.putInt(mustBeIdentical ? 0 : random.nextInt())
                .putShort((short) 0); // window and checksum
        segment.putInt(0x0101080a).putLong(mustBeIdentical ? 0 : random.nextLong()); // timestamps
        return ip(6, segment.put(payload.getBytes(ISO_8859_1)).flip());
    }

    ByteBuffer udp(int ports, String payload) {
        var datagram = ByteBuffer.allocate(8 + payload.length()).putInt(ports).putInt(0);
        return ip(17, datagram.put(payload.getBytes(ISO_8859_1)).flip());
    }

    private ByteBuffer ip(int protocol, ByteBuffer payload) {
        var frame = ByteBuffer.allocate(70 + payload.limit()).position(12);
        for (int tag = 0; tag < vlanTags; tag++) {
            frame.putInt(0x81000005);
        }
        if (isIpv6) {
            frame.putShort((short) 0x86dd).putInt(0x60000000 | random.nextInt(1 << 20));
            frame.putShort((short) payload.limit()).put((byte) protocol).put(new byte[33]);
        } else {
            frame.putInt(0x08004500).putShort((short) (20 + payload.limit()));
            frame.putShort((short) random.nextInt()).putInt(0x40004000 | protocol);
            frame.putShort((short) random.nextInt()).putLong(0);
        }
        return FrameReader.message(virtioHeaderBytes, frame.put(payload).flip());
    }
}
