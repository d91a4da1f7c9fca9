package dev.belay.qemu.runtime;

import dev.belay.replica.HypervisorException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;

/**
 * Permission for a sandboxed process to use one file or socket. The valid kinds and targets are
 * described in {@code deployment/leash/README.md}.
 */
public record AccessGrant(String kind, String target) {
    public AccessGrant {
        if (target.indexOf(0) >= 0) {
            throw new IllegalArgumentException("A path cannot contain a NUL character");
        }
    }

    /**
     * Allows reading a file.
     *
     * @param path the exact string that QEMU will use to open the file
     */
    public static AccessGrant read(String path) {
        return new AccessGrant("read", path);
    }

    public static AccessGrant write(String path) {
        return new AccessGrant("write", path);
    }

    public static AccessGrant write(Path path) {
        return write(path.toString());
    }

    public static AccessGrant disk(Path path, boolean readOnly) {
        return readOnly ? read(path.toString()) : write(path);
    }

    /**
     * Allows TCP connections to a subnet.
     *
     * @param subnet ADDRESS/PREFIX
     * @param ports LOW-HIGH
     */
    public static AccessGrant network(String subnet, String ports) {
        return new AccessGrant("network", subnet + " " + ports);
    }

    /** Allows listening on a Unix socket and connecting to it. */
    public static AccessGrant socket(Path path) {
        return new AccessGrant("socket", path.toString());
    }

    /** Allows TCP connections to one port. */
    public static AccessGrant connect(String host, int port) {
        try {
            var addressWithoutScopeId =
                    InetAddress.getByAddress(InetAddress.getByName(host).getAddress());
            return new AccessGrant("connect", addressWithoutScopeId.getHostAddress() + ":" + port);
        } catch (UnknownHostException e) {
            throw new HypervisorException("Cannot resolve the address " + host + ".", true);
        }
    }
}
