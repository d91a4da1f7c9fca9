package dev.belay.server;

import dev.belay.model.ServerName;
import java.util.concurrent.CompletableFuture;

/**
 * Cuts the power to a failed server, for example through IPMI, a switched power strip or the
 * hypervisor that hosts the server.
 */
public interface FenceAgent {
    /**
     * The outcome of a power-off attempt.
     *
     * @param poweredOff whether the server is confirmed to be off; an unconfirmed command does not
     *     count as fencing (safety rule 15)
     */
    record Result(boolean poweredOff, String detail) {}

    boolean isConfiguredFor(ServerName server);

    /**
     * Powers off the server. Unless the future is canceled, it completes normally within a bounded
     * time. Canceling it aborts the remaining steps.
     */
    CompletableFuture<Result> powerOff(ServerName server);
}
