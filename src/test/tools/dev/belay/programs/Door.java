package dev.belay.programs;

import dev.belay.lab.Conversation;
import java.io.IOException;

/** How a client gets to one of the guest's programs. */
@FunctionalInterface
public interface Door {
    Conversation open(DebianGuest guest) throws IOException;

    /** The same for a client that connects anew for each question, as strangers do. */
    static Door anew(Door door) {
        return guest ->
                new Conversation() {
                    @Override
                    public boolean ask(long number) throws IOException {
                        try (var once = door.open(guest)) {
                            return once.ask(1);
                        }
                    }

                    @Override
                    public void close() {}
                };
    }
}
