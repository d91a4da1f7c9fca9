package dev.belay.qemu.relay;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.TimeMark;
import dev.belay.qemu.lockstep.RelayProcess;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs a real relay process, and plays the part of both QEMUs on its sockets. */
@Timeout(120)
@SuppressWarnings("NullAway.Init")
class RelayTest {
    private static final Duration LONG = Duration.ofMinutes(10);
    private static final int READY = 0;
    private static final int REQUEST = 1;
    private static final int REPLY = 2;
    private static final int STATE = 0x300;
    private static final int RECEIVED = 5;
    private static final int LOADED = 6;
    private static final int DISK_WRITE = 77;

    private final TestFrames frames = TestFrames.of(new Random(1));
    private final List<Closeable> sockets = new ArrayList<>();

    @TempDir private Path directory;
    private RelayProcess relay;
    private SocketChannel primary;
    private SocketChannel primaryDisk;
    private SocketChannel primaryInput;
    private SocketChannel primaryOutput;
    private SocketChannel fromNetwork;
    private SocketChannel toNetwork;
    private SocketChannel secondary;
    private SocketChannel secondaryDisk;
    private SocketChannel secondaryInput;
    private SocketChannel secondaryOutput;
    private SocketChannel markers;

    /** The secondary needs only one port, because the relay connects in a known order. */
    private void enterLockstep(boolean primaryHasRewriter) throws IOException {
        var server =
                track(
                        ServerSocketChannel.open()
                                .bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0)));
        int port = server.socket().getLocalPort();
        var files = new RelayFiles(directory);
        var nic = new RelayOptions.SecondaryNic(port, port, port);
        relay = new RelayProcess(files);
        relay.start(
                new RelayOptions(
                        files,
                        ProcessHandle.current().pid(),
                        primaryHasRewriter,
                        LONG,
                        LONG,
                        "127.0.0.1",
                        port,
                        port,
                        List.of(nic)),
                List.of(),
                () -> {});
        secondaryInput = track(server.accept());
        secondaryOutput = track(server.accept());
        markers = track(server.accept());
        fromNetwork = connect(files.nicSocket(0, NicStream.FROM_NETWORK));
        toNetwork = connect(files.nicSocket(0, NicStream.TO_NETWORK));
        primaryInput = connect(files.nicSocket(0, NicStream.TO_GUEST));
        primaryOutput = connect(files.nicSocket(0, NicStream.FROM_GUEST));
        primaryDisk = connect(files.diskSocket());
        secondaryDisk = track(server.accept());
        primary = connect(files.migrationSocket());
        send(primary, code(STATE));
        secondary = track(server.accept());
        expect(secondary, code(STATE));
        send(secondary, code(READY));
        expect(primary, code(READY));
    }

    @AfterEach
    void stop() throws IOException {
        relay.kill();
        for (var socket : sockets) {
            socket.close();
        }
    }

    @Test
    void checkpointOrdersInputOutputAndDiskWrites() throws IOException {
        enterLockstep(false);
        var earlyInput = frames.udp(1, "early");
        send(fromNetwork, earlyInput);
        expect(secondaryInput, earlyInput);
        var covered = frames.udp(2, "covered");
        requestCheckpointFor(covered);

        var lateInput = frames.udp(1, "late");
        send(fromNetwork, lateInput);
        send(secondary, code(REPLY));
        expectSilence(primary);
        expect(primaryInput, earlyInput);
        expectSilence(primaryInput);
        stopAndResumePrimary();
        expect(primaryInput, lateInput);

        // The secondary's equal frame precedes the marker, so it proves nothing.
        var uncovered = frames.udp(2, "uncovered");
        send(primaryOutput, uncovered);
        send(secondaryOutput, uncovered);
        send(secondaryOutput, read(markers, 88));
        send(primaryDisk, code(DISK_WRITE));
        expectSilence(toNetwork, secondaryDisk, secondaryInput);
        send(secondary, code(RECEIVED));
        expect(toNetwork, covered);
        expectSilence(toNetwork, secondaryDisk, secondaryInput);

        send(secondary, code(LOADED));
        expect(secondaryDisk, code(DISK_WRITE));
        expect(secondaryInput, lateInput);
        expectSilence(toNetwork, primary);
        send(secondaryOutput, uncovered);
        expect(toNetwork, uncovered);
        assertThat(relay.status(LONG).onDemandCheckpoints()).isEqualTo(1);
    }

    @Test
    void holdIsConfirmedOnlyBetweenCheckpoints() throws IOException {
        enterLockstep(false);
        requestCheckpointFor(frames.udp(2, "covered"));
        var control = connect(relay.files().controlSocket());
        send(control, ByteBuffer.wrap(new byte[] {Relay.HOLD_COMMAND}));
        send(secondary, code(REPLY));
        stopAndResumePrimary();
        send(secondary, code(RECEIVED));
        expectSilence(control);

        send(secondary, code(LOADED));

        assertThat(read(control, 1).get()).as("the checkpoint count").isEqualTo((byte) '1');
    }

    @Test
    void holdDelaysTheNextCheckpointUntilItExpires() throws IOException {
        enterLockstep(false);
        send(primary, code(REQUEST));
        expect(secondary, code(REQUEST).limit(3));
        var beforeHold = TimeMark.now();
        assertThat(relay.holdCheckpoints()).isTrue();

        send(primaryOutput, frames.udp(2, "waits"));

        expect(secondary, code(REQUEST).position(3));
        assertThat(beforeHold.elapsed()).isGreaterThan(Duration.ofSeconds(1));
    }

    @Test
    void diskWritesStillPassOnceCheckpointsHaveEnded() throws IOException {
        enterLockstep(false);
        relay.endCheckpoints(LONG);

        send(primary, code(REQUEST));
        send(primaryOutput, frames.udp(2, "primary"));
        send(secondaryOutput, frames.udp(2, "differs"));
        send(primaryDisk, code(DISK_WRITE));

        expect(secondaryDisk, code(DISK_WRITE));
        expect(secondary, code(REQUEST).limit(3));
        expectSilence(secondary, toNetwork);
    }

    @Test
    void lostDiskConnectionEndsPairAndOutputWaitsForWinner() throws IOException {
        enterLockstep(false);
        var frame = frames.udp(2, "held");
        requestCheckpointFor(frame);
        send(secondary, code(REPLY));
        stopAndResumePrimary();
        secondaryDisk.close();
        assertThat(primary.read(code(0))).isNegative();
        assertThat(secondary.read(code(0))).isNegative();
        assertThat(relay.status(LONG).failure().orElseThrow()).contains("disk connection");
        expectSilence(toNetwork);
        relay.releaseFrames();
        expect(toNetwork, frame);
    }

    @Test
    void rejectedWriteStopsOutputAndDisconnectsOnlyPrimary() throws IOException {
        enterLockstep(false);
        send(
                secondaryDisk,
                ByteBuffer.wrap(HexFormat.of().parseHex(NbdErrorDetectorTest.SIMPLE_ERROR)));
        assertThat(primaryDisk.read(code(0))).isNegative();
        assertThat(primary.read(code(0))).isNegative();
        var confirmation = frames.udp(2, "saved");
        send(secondaryOutput, confirmation);
        send(primaryOutput, confirmation);
        expectSilence(toNetwork, secondary);
    }

    @Test
    void markerOfEarlierCheckpointDoesNotCount() throws IOException {
        enterLockstep(false);
        var frame = frames.udp(2, "same");
        for (int checkpoint = 0; checkpoint < 2; checkpoint++) {
            requestCheckpointFor(frame);
            send(secondaryOutput, frame);
            send(secondary, code(REPLY));
            stopAndResumePrimary();
            expectSilence(toNetwork);
            send(secondary, code(RECEIVED));
            send(secondary, code(LOADED));
            expect(toNetwork, frame);
        }
        send(secondaryOutput, read(markers, 88));
        send(secondaryOutput, frame);
        send(primaryOutput, frame);
        expectSilence(toNetwork);
    }

    @Test
    void primaryWithRewriterGetsNoInputUntilCheckpointIsLoaded() throws IOException {
        enterLockstep(true);
        requestCheckpointFor(frames.udp(2, "output"));
        var input = frames.udp(1, "input");
        send(fromNetwork, input);
        send(secondary, code(REPLY));
        stopAndResumePrimary();
        send(secondary, code(RECEIVED));
        expectSilence(primaryInput);

        send(secondary, code(LOADED));

        expect(primaryInput, input);
    }

    /** The flood is larger than all the memory that the relay may use. */
    @Test
    void inputFloodDuringCheckpointIsDropped() throws IOException {
        enterLockstep(false);
        var output = frames.udp(2, "output");
        requestCheckpointFor(output);
        var input = frames.udp(1, "x".repeat(60_000));
        for (int count = 0; count < 10_000; count++) {
            send(fromNetwork, input);
        }
        expectSilence(primaryInput, secondaryInput);

        send(secondary, code(REPLY));
        stopAndResumePrimary();
        send(secondary, code(RECEIVED));

        expect(toNetwork, output);
        expect(primaryInput, input);
    }

    private void requestCheckpointFor(ByteBuffer frame) throws IOException {
        send(primary, code(REQUEST));
        expect(secondary, code(REQUEST).limit(3));
        expectSilence(secondary);
        send(primaryOutput, frame);
        expect(secondary, code(REQUEST).position(3));
    }

    private void stopAndResumePrimary() throws IOException {
        expect(primary, code(REPLY));
        // A part of the state can look like a request.
        send(primary, code(REQUEST));
        expect(primary, code(RECEIVED));
        expect(primary, code(LOADED));
        send(primary, code(STATE));
        expect(secondary, code(REQUEST));
        expect(secondary, code(STATE));
    }

    /** By its second reply, the relay has handled everything that was sent before. */
    private void expectSilence(SocketChannel... channels) throws IOException {
        var _ = relay.status(LONG);
        var _ = relay.status(LONG);
        for (var channel : channels) {
            channel.configureBlocking(false);
            assertThat(channel.read(code(0))).isZero();
            channel.configureBlocking(true);
        }
    }

    private static ByteBuffer code(int value) {
        return ByteBuffer.allocate(4).putInt(0, value);
    }

    private static void send(SocketChannel channel, ByteBuffer data) throws IOException {
        channel.write(data.duplicate());
    }

    private static void expect(SocketChannel channel, ByteBuffer data) throws IOException {
        assertThat(read(channel, data.remaining())).isEqualTo(data);
    }

    private static ByteBuffer read(SocketChannel channel, int count) throws IOException {
        return ByteBuffer.wrap(Channels.newInputStream(channel).readNBytes(count));
    }

    private SocketChannel connect(Path socket) throws IOException {
        return track(SocketChannel.open(UnixDomainSocketAddress.of(socket)));
    }

    private <T extends Closeable> T track(T socket) {
        sockets.add(socket);
        return socket;
    }
}
