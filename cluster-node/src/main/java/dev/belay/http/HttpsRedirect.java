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
 * protocols on one port, so this class wraps the TLS engine to intercept plain HTTP.
 *
 * <p>Plain HTTP requests to the API fail instead. With a redirect, a misconfigured client would
 * appear to work and would keep sending its token unencrypted.
 */
final class HttpsRedirect extends SSLEngine {
    private static final Pattern HOST_HEADER =
            Pattern.compile("(?i)\r\nHost: *([a-z0-9_.:\\[\\]-]{1,260})\r\n");

    private final SSLEngine delegate;
    private boolean isFirstRead = true;
    private Optional<String> redirectHost = Optional.empty();
    private boolean redirected;

    HttpsRedirect(SSLContext context) {
        delegate = context.createSSLEngine();
        delegate.setUseClientMode(false);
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
            return delegate.unwrap(in, out, offset, length);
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
            return delegate.wrap(in, offset, length, out);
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
        return delegate.getDelegatedTask();
    }

    @Override
    public boolean isInboundDone() {
        return redirected || delegate.isInboundDone();
    }

    @Override
    public boolean isOutboundDone() {
        return redirected || delegate.isOutboundDone();
    }

    @Override
    public String[] getSupportedCipherSuites() {
        return delegate.getSupportedCipherSuites();
    }

    @Override
    public String[] getEnabledCipherSuites() {
        return delegate.getEnabledCipherSuites();
    }

    @Override
    public String[] getSupportedProtocols() {
        return delegate.getSupportedProtocols();
    }

    @Override
    public String[] getEnabledProtocols() {
        return delegate.getEnabledProtocols();
    }

    @Override
    public SSLSession getSession() {
        return delegate.getSession();
    }

    @Override
    public HandshakeStatus getHandshakeStatus() {
        return redirectHost.isPresent() && !redirected
                ? HandshakeStatus.NEED_WRAP
                : delegate.getHandshakeStatus();
    }

    @Override
    public boolean getUseClientMode() {
        return delegate.getUseClientMode();
    }

    @Override
    public boolean getNeedClientAuth() {
        return delegate.getNeedClientAuth();
    }

    @Override
    public boolean getWantClientAuth() {
        return delegate.getWantClientAuth();
    }

    @Override
    public boolean getEnableSessionCreation() {
        return delegate.getEnableSessionCreation();
    }

    @Override
    public void setEnabledCipherSuites(String[] value) {
        delegate.setEnabledCipherSuites(value);
    }

    @Override
    public void setEnabledProtocols(String[] value) {
        delegate.setEnabledProtocols(value);
    }

    @Override
    public void setUseClientMode(boolean value) {
        delegate.setUseClientMode(value);
    }

    @Override
    public void setNeedClientAuth(boolean value) {
        delegate.setNeedClientAuth(value);
    }

    @Override
    public void setWantClientAuth(boolean value) {
        delegate.setWantClientAuth(value);
    }

    @Override
    public void setEnableSessionCreation(boolean value) {
        delegate.setEnableSessionCreation(value);
    }

    @Override
    public void closeInbound() throws SSLException {
        delegate.closeInbound();
    }

    @Override
    public void closeOutbound() {
        delegate.closeOutbound();
    }

    @Override
    public void beginHandshake() throws SSLException {
        delegate.beginHandshake();
    }
}
