package dev.belay.cluster;

import java.io.IOException;
import java.net.ConnectException;

/** What a connection that failed proves: only a refusal says that the kernel there lives. */
public final class ConnectErrors {
    private ConnectErrors() {}

    /**
     * Whether the connection was refused. "No route to host" is the same exception, and proves
     * nothing.
     */
    public static boolean isRefused(IOException e) {
        return e instanceof ConnectException && String.valueOf(e.getMessage()).contains("refused");
    }
}
