package dev.belay.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSession;

/**
 * Redirects a browser to HTTPS if it sends plain HTTP to the HTTPS port. Pekko cannot serve both
 * protocols on one port, so this class wraps the TLS engine. Plain HTTP requests to the API fail
 * instead of being redirected, so that no client keeps sending its token unencrypted.
 */
final class HttpsRedirect extends SSLEngine {
    private static final Pattern HOST_HEADER =
            Pattern.compile("(?i)\r\nHost: *([a-z0-9_.:\\[\\]-]{1,260})\r\n");

    private final SSLEngine tls;
    private boolean isFirstRead = true;
    private Optional<String> redirectHost = Optional.empty();
    private boolean redirected;

    HttpsRedirect(SSLContext context) {
        tls = context.createSSLEngine();
        tls.setUseClientMode(false);
    }

    @Override
    public SSLEngineResult unwrap(ByteBuffer in, ByteBuffer[] out, int offset, int length)
            throws SSLException {
        if (isFirstRead && in.hasRemaining()) {
            isFirstRead = false;
            var text = ISO_8859_1.decode(in.duplicate()).toString();
            if (text.startsWith("GET / ") || text.startsWith("HEAD / ")) {
                redirectHost =
                        HOST_HEADER
                                .matcher(text)
                                .results()
                                .findFirst()
                                .map(header -> header.group(1));
            }
        }
        if (redirectHost.isEmpty()) {
            return tls.unwrap(in, out, offset, length);
        }
        int consumed = in.remaining();
        in.position(in.limit());
        return new SSLEngineResult(
                SSLEngineResult.Status.OK, HandshakeStatus.NEED_WRAP, consumed, 0);
    }

    @Override
    public SSLEngineResult wrap(ByteBuffer[] in, int offset, int length, ByteBuffer out)
            throws SSLException {
        if (redirectHost.isEmpty()) {
            return tls.wrap(in, offset, length, out);
        }
        var response =
                redirected
                        ? ""
                        : "HTTP/1.1 307 Temporary Redirect\r\nLocation: https://"
                                + redirectHost.get()
                                + "/\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
        redirected = true;
        out.put(response.getBytes(US_ASCII));
        return new SSLEngineResult(
                SSLEngineResult.Status.CLOSED,
                HandshakeStatus.NOT_HANDSHAKING,
                0,
                response.length());
    }

    @Override
    public Runnable getDelegatedTask() {
        return tls.getDelegatedTask();
    }

    @Override
    public boolean isInboundDone() {
        return redirected || tls.isInboundDone();
    }

    @Override
    public boolean isOutboundDone() {
        return redirected || tls.isOutboundDone();
    }

    @Override
    public String[] getSupportedCipherSuites() {
        return tls.getSupportedCipherSuites();
    }

    @Override
    public String[] getEnabledCipherSuites() {
        return tls.getEnabledCipherSuites();
    }

    @Override
    public String[] getSupportedProtocols() {
        return tls.getSupportedProtocols();
    }

    @Override
    public String[] getEnabledProtocols() {
        return tls.getEnabledProtocols();
    }

    @Override
    public SSLSession getSession() {
        return tls.getSession();
    }

    @Override
    public HandshakeStatus getHandshakeStatus() {
        return redirectHost.isPresent() && !redirected
                ? HandshakeStatus.NEED_WRAP
                : tls.getHandshakeStatus();
    }

    @Override
    public boolean getUseClientMode() {
        return tls.getUseClientMode();
    }

    @Override
    public boolean getNeedClientAuth() {
        return tls.getNeedClientAuth();
    }

    @Override
    public boolean getWantClientAuth() {
        return tls.getWantClientAuth();
    }

    @Override
    public boolean getEnableSessionCreation() {
        return tls.getEnableSessionCreation();
    }

    @Override
    public void setEnabledCipherSuites(String[] value) {
        tls.setEnabledCipherSuites(value);
    }

    @Override
    public void setEnabledProtocols(String[] value) {
        tls.setEnabledProtocols(value);
    }

    @Override
    public void setUseClientMode(boolean value) {
        tls.setUseClientMode(value);
    }

    @Override
    public void setNeedClientAuth(boolean value) {
        tls.setNeedClientAuth(value);
    }

    @Override
    public void setWantClientAuth(boolean value) {
        tls.setWantClientAuth(value);
    }

    @Override
    public void setEnableSessionCreation(boolean value) {
        tls.setEnableSessionCreation(value);
    }

    @Override
    public void closeInbound() throws SSLException {
        tls.closeInbound();
    }

    @Override
    public void closeOutbound() {
        tls.closeOutbound();
    }

    @Override
    public void beginHandshake() throws SSLException {
        tls.beginHandshake();
    }
}
