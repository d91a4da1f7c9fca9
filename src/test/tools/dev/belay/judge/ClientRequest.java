package dev.belay.judge;

import java.util.Optional;

/**
 * A request from a test client to a guest, and the request's outcome.
 *
 * @param network {@link #EXTERNAL_NETWORK}, or a server's name if the client ran on that server's
 *     own network
 */
record ClientRequest(
        String vm,
        String network,
        String connectionId,
        int port,
        String text,
        long sentAt,
        Optional<Reply> reply,
        Optional<ConnectionLoss> connectionLoss) {
    static final int ECHO_PORT = 7;
    static final int DISK_PORT = 8;
    static final int BOOT_ID_PORT = 9;
    static final String EXTERNAL_NETWORK = "outside";

    record Reply(long at, String text) {}

    record ConnectionLoss(long at, String reason) {}

    ClientRequest withReply(Reply newReply) {
        return new ClientRequest(
                vm,
                network,
                connectionId,
                port,
                text,
                sentAt,
                Optional.of(newReply),
                Optional.empty());
    }

    ClientRequest withConnectionLoss(ConnectionLoss newLoss) {
        return new ClientRequest(
                vm,
                network,
                connectionId,
                port,
                text,
                sentAt,
                Optional.empty(),
                Optional.of(newLoss));
    }
}
