package dev.belay.http;

import dev.belay.input.NicAddresses;
import dev.belay.tls.Fingerprint;
import dev.belay.tls.RenewableCertificate;
import dev.belay.tls.SelfSignedCertificate;
import java.net.InetAddress;
import java.util.Optional;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/**
 * The address, authentication and TLS settings with which a node serves the HTTP API.
 *
 * @param address the address to listen on; {@code 0.0.0.0} for all interfaces
 * @param port the port to listen on; 0 for any free port
 * @param tls supplies the context for each HTTPS connection, or empty for plain HTTP
 * @param remoteAccess the separate listener for logins from other machines, if any
 * @param joinPortFingerprint the fingerprint of the certificate that this node presents to joining
 *     nodes; empty if it has no join port
 */
public record Endpoint(
        String address,
        int port,
        SharedTokenAuth tokenAuth,
        Optional<Supplier<SSLContext>> tls,
        Optional<RemoteAccess> remoteAccess,
        Optional<Fingerprint> joinPortFingerprint) {
    /**
     * An additional HTTPS listener on the node's externally reachable address. It uses the same
     * port number as the main listener.
     */
    public record RemoteAccess(String address, SelfSignedCertificate certificate) {}

    public Endpoint(
            String address,
            int port,
            SharedTokenAuth tokenAuth,
            Optional<Supplier<SSLContext>> tls) {
        this(address, port, tokenAuth, tls, Optional.empty(), Optional.empty());
    }

    public Endpoint withRemoteAccess(RemoteAccess remote) {
        return new Endpoint(
                address, port, tokenAuth, tls, Optional.of(remote), joinPortFingerprint);
    }

    public Endpoint withJoinPortFingerprint(Fingerprint fingerprint) {
        return new Endpoint(address, port, tokenAuth, tls, remoteAccess, Optional.of(fingerprint));
    }

    public Optional<Endpoint> remoteEndpoint() {
        return remoteAccess.map(remote -> {
            var context = remote.certificate().sslContext();
            return new Endpoint(
                    remote.address(),
                    port,
                    tokenAuth,
                    Optional.of(() -> context),
                    remoteAccess,
                    joinPortFingerprint);
        });
    }

    /** Returns empty unless the settings name a certificate. */
    public Optional<RenewableCertificate> configuredCertificate() {
        return tls.filter(RenewableCertificate.class::isInstance)
                .map(RenewableCertificate.class::cast);
    }

    public Optional<String> remoteUrl() {
        return remoteAccess.map(remote ->
                "https://%s:%d"
                        .formatted(
                                remote.address().contains(":")
                                        ? "[" + remote.address() + "]"
                                        : remote.address(),
                                port));
    }

    public boolean isPlainHttpOnLoopback() {
        return isLoopback() && tls.isEmpty();
    }

    public boolean isExposedWithoutToken() {
        return tokenAuth.isDisabled() && !isLoopback();
    }

    /**
     * Does not resolve host names, because a slow DNS lookup could block this node until its lease
     * expires.
     */
    private boolean isLoopback() {
        return address.equals("localhost")
                || (NicAddresses.isIpAddress(address)
                        && InetAddress.ofLiteral(address).isLoopbackAddress());
    }

    public String scheme() {
        return tls.isPresent() ? "https" : "http";
    }

    /** Returns the URL at which other machines reach the web console, or empty if they cannot. */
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
