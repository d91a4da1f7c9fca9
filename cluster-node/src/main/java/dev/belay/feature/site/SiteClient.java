package dev.belay.feature.site;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.decision.access.Secret;
import dev.belay.decision.site.Sites;
import dev.belay.http.ExceptionMapper;
import dev.belay.input.FieldReader;
import dev.belay.os.FutureFailures;
import dev.belay.os.TimeMark;
import dev.belay.qemu.site.SiteWire;
import dev.belay.tls.ClientTls;
import dev.belay.tls.Fingerprint;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLHandshakeException;

/** Calls any node of another site. This class is thread-safe, and its calls block. */
final class SiteClient implements AutoCloseable {
    static final String PATH = "/site/v1/";
    static final Duration TIMEOUT = Duration.ofSeconds(15);

    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);
    private static final int MAX_REASON_LENGTH = 400;

    private final HttpClient http;

    /** The node that answered last is asked first. */
    private final AtomicInteger preferred = new AtomicInteger();

    /** The other site has understood the call, and will not carry it out. */
    static final class RefusedException extends IOException {
        private static final long serialVersionUID = 1;

        RefusedException(String reason) {
            super(reason);
        }
    }

    /** The other site is up, but has too many calls. */
    static final class BusyException extends IOException {
        private static final long serialVersionUID = 1;

        BusyException(String reason) {
            super(reason);
        }
    }

    /** An answer without its compression, and what the call sent in both directions. */
    @SuppressWarnings("ArrayRecordComponent") // Answers are never compared.
    record Answer(byte[] body, long sentBytes) {
        <T> T as(Class<T> type) throws IOException {
            return SiteWire.parse(body, type);
        }
    }

    SiteClient(String fingerprint) {
        http =
                HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .sslContext(ClientTls.pinnedTo(new Fingerprint(fingerprint)))
                        .connectTimeout(CONNECT_TIMEOUT)
                        .build();
    }

    /** Tries one node after the other. Every call may therefore arrive twice. */
    Answer call(Sites.Peer peer, String name, Object body, Duration timeout) throws IOException {
        var json = SiteWire.toJson(body).getBytes(UTF_8);
        var deadline = TimeMark.after(timeout);
        var addresses = peer.addresses();
        var failure = "";
        for (int tries = 0; tries < addresses.size() && !deadline.hasPassed(); tries++) {
            int index = preferred.get();
            var address = addresses.get(Math.floorMod(index, addresses.size()));
            try {
                var response = send(address, peer.token(), name, json, deadline.remaining());
                if (response.statusCode() == 200) {
                    return new Answer(
                            SiteWire.decompress(response.body()),
                            (long) json.length + response.body().length);
                }
                var reason =
                        textOf(
                                new String(
                                        response.body(),
                                        0,
                                        Math.min(response.body().length, 4 * MAX_REASON_LENGTH),
                                        UTF_8));
                if (response.statusCode() == 409) {
                    throw new RefusedException(reason);
                }
                if (response.statusCode() == 429) {
                    throw new BusyException(reason);
                }
                failure = "%s answers: %s".formatted(address, reason);
            } catch (ExecutionException | TimeoutException | IllegalArgumentException e) {
                failure = describe(address, FutureFailures.unwrap(e));
            }
            preferred.compareAndSet(index, index + 1);
        }
        throw new IOException(failure);
    }

    /** Makes the other site's text safe to show. */
    static String textOf(String text) {
        return FieldReader.toDisplayText(text, MAX_REASON_LENGTH).replaceFirst("\\.$", "");
    }

    private HttpResponse<byte[]> send(
            String address, Secret token, String name, byte[] json, Duration timeout)
            throws ExecutionException, TimeoutException, InterruptedIOException {
        var request =
                HttpRequest.newBuilder(URI.create("https://" + address + PATH + name))
                        .header("Authorization", "Bearer " + token.value())
                        .POST(HttpRequest.BodyPublishers.ofByteArray(json))
                        .build();
        var response =
                http.sendAsync(
                        request,
                        HttpResponse.BodyHandlers.limiting(
                                HttpResponse.BodyHandlers.ofByteArray(),
                                SiteWire.MAX_ANSWER_BYTES));
        try {
            return response.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("The call was canceled");
        } finally {
            response.cancel(true);
        }
    }

    private static String describe(String address, Throwable failure) {
        return failure instanceof SSLHandshakeException
                        && String.valueOf(failure.getMessage()).contains("fingerprint")
                ? address + " has another certificate than the paired site"
                : "The other site cannot be reached. The last try was %s (%s)"
                        .formatted(
                                address,
                                failure instanceof ConnectException
                                        ? "no connection"
                                        : textOf(ExceptionMapper.summarize(failure)));
    }

    @Override
    public void close() {
        http.shutdownNow();
    }
}
