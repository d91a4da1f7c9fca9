package dev.belay.judge;

import java.util.Optional;

/**
 * What a client asked a guest.
 *
 * @param network where the client was: {@code outside}, or a server's name for its own network
 * @param connection no two have the same
 * @param reply empty: what became of it is unknown
 * @param loss when the connection was lost over it
 */
record ClientRequest(
        String vm,
        String network,
        String connection,
        int port,
        String text,
        long sentAt,
        Optional<Reply> reply,
        Optional<ConnectionLoss> loss) {
    static final int ECHO_PORT = 7;
    static final int DISK_PORT = 8;
    static final int BOOT_ID_PORT = 9;
    static final String EXTERNAL_NETWORK = "outside";

    record Reply(long at, String text) {}

    record ConnectionLoss(long at, String reason) {}

    ClientRequest withReply(Reply newReply) {
        return new ClientRequest(
                vm, network, connection, port, text, sentAt, Optional.of(newReply), Optional.empty());
    }

    ClientRequest withLoss(ConnectionLoss newLoss) {
        return new ClientRequest(
                vm, network, connection, port, text, sentAt, Optional.empty(), Optional.of(newLoss));
    }
}
