package dev.belay.qemu.relay;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/**
 * Gives one NIC's input to both guests, and releases the primary's output once the secondary has
 * sent the same or has received a checkpoint that includes it (safety rule 23).
 */
final class NicRelay {
    /** Longer than a virtio header, which QEMU declares for the marker when it returns it. */
    private static final int MARKER_BYTES = 80;

    private final EventLoop loop;
    private final Connection fromNetwork;
    private final Connection toNetwork;
    private final Connection fromPrimary;
    private final Connection toPrimary;
    private final Connection markerConnection;
    private final GuestInput primaryInput;
    private final GuestInput secondaryInput;
    private final boolean primaryHasRewriter;

    /** A counter followed by random bytes, which a guest cannot guess. */
    private final ByteBuffer marker;

    private boolean isAwaitingMarker;
    private OutputComparison comparison = new OutputComparison(this::release);
    private List<Frame> framesInCheckpoint = List.of();

    NicRelay(
            EventLoop loop,
            RelayOptions options,
            int index,
            PairConnections pair,
            Consumer<String> onUnplugged)
            throws IOException {
        this.loop = loop;
        var ports = options.nics().get(index);
        primaryHasRewriter = options.primaryHasRewriter();
        try (var random = Files.newInputStream(Path.of("/dev/urandom"))) {
            marker = ByteBuffer.wrap(random.readNBytes(MARKER_BYTES));
        }

        var files = options.files();
        fromNetwork = listen(loop, files.nicSocket(index, NicStream.FROM_NETWORK), onUnplugged);
        toNetwork = listen(loop, files.nicSocket(index, NicStream.TO_NETWORK), onUnplugged);
        fromPrimary = listen(loop, files.nicSocket(index, NicStream.FROM_GUEST), onUnplugged);
        toPrimary = listen(loop, files.nicSocket(index, NicStream.TO_GUEST), onUnplugged);
        fromNetwork.onData(new FrameReader(this::onInput)::onData);
        fromPrimary.onData(new FrameReader(this::onPrimaryOutput)::onData);
        primaryInput = new GuestInput(toPrimary);

        var toSecondary = pair.connectionToSecondary("network input");
        var fromSecondary = pair.connectionToSecondary("network output");
        markerConnection = pair.connectionToSecondary("marker port");
        secondaryInput = new GuestInput(toSecondary);
        toSecondary.connect(options.host(), ports.input());
        fromSecondary.connect(options.host(), ports.output());
        markerConnection.connect(options.host(), ports.marker());
        fromSecondary.onData(new FrameReader(this::onSecondaryOutput)::onData);
    }

    private static Connection listen(EventLoop loop, Path socket, Consumer<String> onLost)
            throws IOException {
        var connection = new Connection(loop, onLost);
        loop.listen(socket, connection::attach);
        return connection;
    }

    /** Drops a frame for both guests or for neither, because different input costs a checkpoint. */
    private void onInput(ByteBuffer message) {
        if (primaryInput.isFull() || secondaryInput.isFull()) {
            return;
        }
        primaryInput.add(message);
        secondaryInput.add(message);
    }

    private void onPrimaryOutput(ByteBuffer message) {
        comparison.onPrimaryFrame(FrameParser.parse(message), loop.now());
    }

    private void onSecondaryOutput(ByteBuffer message) {
        if (isAwaitingMarker) {
            isAwaitingMarker = !FrameReader.body(message).equals(marker);
        } else {
            comparison.onSecondaryFrame(FrameParser.parse(message), loop.now());
        }
    }

    private void release(Frame frame) {
        if (toNetwork.queuedBytes() < OutputComparison.MAX_STORED_BYTES) {
            toNetwork.write(frame.message());
        }
    }

    long checkpointDueAt(long maxWaitForSecondary) {
        return comparison.checkpointDueAt(maxWaitForSecondary);
    }

    void onCheckpointRequested() {
        comparison.suspend();
        primaryInput.hold();
        secondaryInput.hold();
    }

    /**
     * Sends a marker through the secondary's output. Whatever arrives before it comes from the
     * state that the checkpoint discards.
     */
    void onSecondaryStopped() {
        isAwaitingMarker = true;
        markerConnection.write(FrameReader.message(0, marker.putLong(0, marker.getLong(0) + 1)));
    }

    boolean hasPrimaryReadInput() {
        return toPrimary.isConsumed();
    }

    void onPrimaryStopped() {
        fromPrimary.drain();
        framesInCheckpoint = comparison.heldFrames();
        comparison = new OutputComparison(this::release);
        // QEMU queues input until the guest resumes, but a rewriter would keep it even longer.
        if (!primaryHasRewriter) {
            primaryInput.deliver();
        }
    }

    void releaseCheckpointedFrames() {
        framesInCheckpoint.forEach(this::release);
        framesInCheckpoint = List.of();
    }

    void onSecondaryRunning() {
        primaryInput.deliver();
        secondaryInput.deliver();
        comparison.start(loop.now());
    }

    void onPairBroken() {
        comparison.suspend();
    }

    /** Passes on all frames. The primary must have won, and QEMU must no longer capture frames. */
    void releaseAll() {
        fromNetwork.drain();
        fromPrimary.drain();
        releaseCheckpointedFrames();
        comparison.heldFrames().forEach(this::release);
        comparison = new OutputComparison(this::release);
        primaryInput.deliver();
    }

    boolean hasQemuReadEverything() {
        return toPrimary.isConsumed() && toNetwork.isConsumed();
    }
}
