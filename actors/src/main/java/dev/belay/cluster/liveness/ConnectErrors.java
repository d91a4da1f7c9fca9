package dev.belay.cluster.liveness;

import java.io.IOException;
import java.net.ConnectException;

/**
 * Classifies connection errors. Only a refused connection proves that the remote kernel is running.
 */
public final class ConnectErrors {
    private ConnectErrors() {}

    /**
     * Returns whether the connection was refused. The message must be checked because "No route to
     * host" uses the same exception type.
     */
    public static boolean isRefused(IOException e) {
        return e instanceof ConnectException && String.valueOf(e.getMessage()).contains("refused");
    }
}
