package dev.belay.qemu.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;

/**
 * The relay's entry point. It connects the checkpoints, disks and NICs, and answers the node's
 * one-byte commands with a {@link RelayStatus}. After the pair breaks, it holds the primary's
 * output until the cluster has chosen a winner.
 */
public final class Relay {
    public static final byte STATUS_COMMAND = 's';

    /** Ends lockstep and passes on all held frames. The reply waits until QEMU has read them. */
    public static final byte RELEASE_COMMAND = 'r';

    /**
     * Briefly delays the next checkpoint. The reply waits until the current one has ended. A
     * refusal closes the connection.
     */
    public static final byte HOLD_COMMAND = 'h';

    /** Starts no further checkpoint. Disk writes and matching output still pass. */
    public static final byte END_CHECKPOINTS_COMMAND = 'e';

    private static final int MAX_DISK_BUFFER_BYTES = 256 << 10;
    private static final long QEMU_CHECK_INTERVAL_NANOS = 1_000_000_000;

    private final EventLoop loop;
    private final RelayOptions options;
    private final List<NicRelay> nics = new ArrayList<>();
    private final PairConnections pair;
    private final CheckpointRelay checkpoints;
    private final List<Connection> clientsAwaitingRelease = new ArrayList<>();
    private final List<Connection> clientsAwaitingHold = new ArrayList<>();
    private boolean isUnplugged;

    private Relay(EventLoop loop, RelayOptions options) throws IOException {
        this.loop = loop;
        this.options = options;
        this.pair = new PairConnections(loop, () -> nics.forEach(NicRelay::onPairBroken));
        for (int index = 0; index < options.nics().size(); index++) {
            nics.add(new NicRelay(loop, options, index, pair, _ -> isUnplugged = true));
        }
        this.checkpoints = new CheckpointRelay(loop, options, pair, nics);
        loop.listen(options.files().diskSocket(), this::relayDisk);
        loop.listen(options.files().controlSocket(), this::serveNode);
    }

    public static void main(String[] arguments) throws IOException {
        // This takes as long as the rest of the start, and is not needed until the memory is
        // copied.
        Thread.ofPlatform().daemon().start(SendQueue::warmUp);
        try (var loop = new EventLoop()) {
            new Relay(loop, RelayOptions.parse(List.of(arguments))).run();
        }
    }

    private void run() throws IOException {
        var qemu = ProcessHandle.of(options.qemuPid());
        while (!isUnplugged && qemu.filter(ProcessHandle::isAlive).isPresent()) {
            long nextCheckAt = loop.now() + QEMU_CHECK_INTERVAL_NANOS;
            while (!isUnplugged && loop.now() < nextCheckAt) {
                confirmHold();
                long deadline = Math.min(nextCheckAt, checkpoints.advance());
                loop.poll(clientsAwaitingRelease.isEmpty() ? deadline : loop.now());
                confirmRelease();
            }
        }
    }

    /**
     * Holds the primary's writes until the secondary has loaded the checkpoint. Loading discards
     * the secondary's overlays, so its guest would otherwise see data from its own future.
     */
    private void relayDisk(SocketChannel channel) throws IOException {
        var primary = pair.connectionToPrimary("disk connection");
        var secondary = pair.connectionToSecondary("disk connection");
        primary.onData(secondary::write);
        var detector = new NbdErrorDetector();
        secondary.onData(replies -> {
            if (detector.containsError(replies)) {
                // QEMU would report this write to the guest as successful.
                pair.failInFavorOfPrimary("a write to its disk failed");
            } else {
                primary.write(replies);
            }
        });
        primary.readOnlyWhile(() ->
                !checkpoints.isPrimaryAhead() && secondary.queuedBytes() < MAX_DISK_BUFFER_BYTES);
        secondary.readOnlyWhile(() -> primary.queuedBytes() < MAX_DISK_BUFFER_BYTES);
        primary.attach(channel);
        secondary.connect(options.host(), options.nbdPort());
    }

    private void serveNode(SocketChannel channel) throws IOException {
        var client = new Connection(loop, _ -> {});
        client.onData(data -> onCommand(client, data.get()));
        client.attach(channel);
    }

    private void onCommand(Connection client, byte command) {
        switch (command) {
            case RELEASE_COMMAND -> {
                pair.fail("the primary continues alone");
                nics.forEach(NicRelay::releaseAll);
                clientsAwaitingRelease.add(client);
            }
            case HOLD_COMMAND -> clientsAwaitingHold.add(client);
            case END_CHECKPOINTS_COMMAND -> {
                checkpoints.startNoMore();
                sendStatus(client);
            }
            default -> sendStatus(client);
        }
    }

    private void confirmHold() {
        boolean isBroken = pair.failure().isPresent();
        if (!clientsAwaitingHold.isEmpty() && (isBroken || checkpoints.isBetweenCheckpoints())) {
            boolean isHeld = !isBroken && checkpoints.tryHold();
            clientsAwaitingHold.forEach(isHeld ? this::sendStatus : Connection::close);
            clientsAwaitingHold.clear();
        }
    }

    private void confirmRelease() {
        if (!clientsAwaitingRelease.isEmpty()
                && nics.stream().allMatch(NicRelay::hasQemuReadEverything)) {
            clientsAwaitingRelease.forEach(this::sendStatus);
            clientsAwaitingRelease.clear();
        }
    }

    private void sendStatus(Connection client) {
        client.write(ByteBuffer.wrap((checkpoints.takeStatus().format() + "\n").getBytes(UTF_8)));
    }
}
