package dev.belay.judge;

import java.util.Optional;

/**
 * What a client asked a guest.
 *
 * @param from where the client was: {@code outside}, or a server's name for its own network
 * @param connection no two have the same
 * @param answer empty: what became of it is unknown
 * @param lost when the connection was lost over it
 */
record Question(
        String vm,
        String from,
        String connection,
        int port,
        String text,
        long asked,
        Optional<Answer> answer,
        Optional<Loss> lost) {
    static final int ECHO = 7;
    static final int DISK = 8;
    static final int LIFE = 9;
    static final String OUTSIDE = "outside";

    record Answer(long at, String text) {}

    record Loss(long at, String why) {}

    Question answered(Answer reply) {
        return new Question(
                vm, from, connection, port, text, asked, Optional.of(reply), Optional.empty());
    }

    Question lost(Loss loss) {
        return new Question(
                vm, from, connection, port, text, asked, Optional.empty(), Optional.of(loss));
    }
}
