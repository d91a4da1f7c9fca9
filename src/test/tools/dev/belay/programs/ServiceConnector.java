package dev.belay.programs;

import dev.belay.lab.GuestConnection;
import java.io.IOException;

/** How a client gets to one of the guest's programs. */
@FunctionalInterface
public interface ServiceConnector {
    GuestConnection open(DebianGuest guest) throws IOException;

    /** The same for a client that connects anew for each question, as strangers do. */
    static ServiceConnector perRequest(ServiceConnector connector) {
        return guest ->
                new GuestConnection() {
                    @Override
                    public boolean exchange(long number) throws IOException {
                        try (var connection = connector.open(guest)) {
                            return connection.exchange(1);
                        }
                    }

                    @Override
                    public void close() {}
                };
    }
}
