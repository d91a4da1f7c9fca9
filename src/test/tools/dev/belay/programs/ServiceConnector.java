package dev.belay.programs;

import dev.belay.lab.GuestConnection;
import java.io.IOException;

/** Connects a client to a service in the guest. */
@FunctionalInterface
public interface ServiceConnector {
    GuestConnection open(DebianGuest guest) throws IOException;

    /** Returns a connector whose clients open a new connection for each request. */
    static ServiceConnector perRequest(ServiceConnector connector) {
        return guest ->
                new GuestConnection() {
                    @Override
                    public boolean sendAndCheckReply(long number) throws IOException {
                        try (var connection = connector.open(guest)) {
                            return connection.sendAndCheckReply(1);
                        }
                    }

                    @Override
                    public void close() {}
                };
    }
}
