package dev.belay.http;

import dev.belay.input.Addresses;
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
 * @param outer where people on other machines log in, if that is elsewhere
 * @param joinPort the fingerprint of the certificate at the port where machines join, if there is
 *     one
 */
public record Endpoint(
        String address,
        int port,
        Gate gate,
        Optional<SSLContext> tls,
        Optional<Outer> outer,
        Optional<Fingerprint> joinPort) {
    /**
     * The same port of the address by which other machines reach this node.
     *
     * @param certificate which the node has made itself
     */
    public record Outer(String address, SelfSignedCertificate certificate) {}

    public Endpoint(String address, int port, Gate gate, Optional<SSLContext> tls) {
        this(address, port, gate, tls, Optional.empty(), Optional.empty());
    }

    public Endpoint with(Outer next) {
        return new Endpoint(address, port, gate, tls, Optional.of(next), joinPort);
    }

    public Endpoint withJoinPort(Fingerprint certificate) {
        return new Endpoint(address, port, gate, tls, outer, Optional.of(certificate));
    }

    /** The endpoint for other machines. */
    public Optional<Endpoint> outside() {
        return outer.map(it ->
                new Endpoint(
                        it.address(),
                        port,
                        gate,
                        Optional.of(it.certificate().tls()),
                        outer,
                        joinPort));
    }

    /** What people have to type to get there; empty: the configuration says it, if anything. */
    public Optional<String> outsideUrl() {
        return outer.map(it ->
                "https://%s:%d"
                        .formatted(
                                it.address().contains(":")
                                        ? "[" + it.address() + "]"
                                        : it.address(),
                                port));
    }

    /** Whether only this machine reaches it, and it needs no certificate for that. */
    public boolean isPlainLoopback() {
        return isLoopback() && tls.isEmpty();
    }

    /** Whether anybody who reaches the API from another machine gets an answer. */
    public boolean isOpenToAll() {
        return gate.isOpen() && !isLoopback();
    }

    /**
     * Whether only this machine reaches the address. Names are not looked up: that may take long,
     * and a lease does not wait for it.
     */
    private boolean isLoopback() {
        return address.equals("localhost")
                || (Addresses.isIp(address) && InetAddress.ofLiteral(address).isLoopbackAddress());
    }

    public String scheme() {
        return tls.isPresent() ? "https" : "http";
    }

    /** Returns where other machines reach the console; empty if they cannot. */
    public Optional<String> consoleUrl(String nodeHost, boolean allowsRemoteLogin) {
        if (isLoopback()) {
            return outsideUrl().filter(_ -> allowsRemoteLogin);
        }
        var host = address.contains(":") ? "[" + address + "]" : address;
        return Optional.of(
                "%s://%s:%d"
                        .formatted(scheme(), address.matches("[0.:]+") ? nodeHost : host, port));
    }
}
