package dev.belay.http;

import dev.belay.input.NicAddresses;
import dev.belay.tls.Fingerprint;
import dev.belay.tls.SelfSignedCertificate;
import java.net.InetAddress;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/**
 * Where a node answers, and whom.
 *
 * @param address what to listen on; {@code 0.0.0.0} for all
 * @param port 0 for any free one
 * @param tls empty: it speaks HTTP, otherwise HTTPS only
 * @param remoteAccess where people on other machines log in, if that is elsewhere
 * @param joinPortFingerprint the fingerprint of the certificate at the port where machines join, if there is
 *     one
 */
public record Endpoint(
        String address,
        int port,
        SharedTokenAuth sharedToken,
        Optional<SSLContext> tls,
        Optional<RemoteAccess> remoteAccess,
        Optional<Fingerprint> joinPortFingerprint) {
    /**
     * The same port of the address by which other machines reach this node.
     *
     * @param certificate which the node has made itself
     */
    public record RemoteAccess(String address, SelfSignedCertificate certificate) {}

    public Endpoint(String address, int port, SharedTokenAuth sharedToken, Optional<SSLContext> tls) {
        this(address, port, sharedToken, tls, Optional.empty(), Optional.empty());
    }

    public Endpoint withRemoteAccess(RemoteAccess remote) {
        return new Endpoint(address, port, sharedToken, tls, Optional.of(remote), joinPortFingerprint);
    }

    public Endpoint withJoinPortFingerprint(Fingerprint fingerprint) {
        return new Endpoint(address, port, sharedToken, tls, remoteAccess, Optional.of(fingerprint));
    }

    /** The endpoint for other machines. */
    public Optional<Endpoint> remoteEndpoint() {
        return remoteAccess.map(remote ->
                new Endpoint(
                        remote.address(),
                        port,
                        sharedToken,
                        Optional.of(remote.certificate().sslContext()),
                        remoteAccess,
                        joinPortFingerprint));
    }

    /** What people have to type to get there; empty: the configuration says it, if anything. */
    public Optional<String> remoteUrl() {
        return remoteAccess.map(remote ->
                "https://%s:%d"
                        .formatted(
                                remote.address().contains(":")
                                        ? "[" + remote.address() + "]"
                                        : remote.address(),
                                port));
    }

    /** Whether only this machine reaches it, and it needs no certificate for that. */
    public boolean isPlainLoopback() {
        return isLoopback() && tls.isEmpty();
    }

    /** Whether anybody who reaches the API from another machine gets an answer. */
    public boolean isOpenToAll() {
        return sharedToken.isDisabled() && !isLoopback();
    }

    /**
     * Whether only this machine reaches the address. Names are not looked up: that may take long,
     * and a lease does not wait for it.
     */
    private boolean isLoopback() {
        return address.equals("localhost")
                || (NicAddresses.isIpAddress(address) && InetAddress.ofLiteral(address).isLoopbackAddress());
    }

    public String scheme() {
        return tls.isPresent() ? "https" : "http";
    }

    /** Returns where other machines reach the console; empty if they cannot. */
    public Optional<String> consoleUrl(String nodeHost, boolean allowsRemoteLogin) {
        if (isLoopback()) {
            return remoteUrl().filter(_ -> allowsRemoteLogin);
        }
        var host = address.contains(":") ? "[" + address + "]" : address;
        return Optional.of(
                "%s://%s:%d"
                        .formatted(scheme(), address.matches("[0.:]+") ? nodeHost : host, port));
    }
}
