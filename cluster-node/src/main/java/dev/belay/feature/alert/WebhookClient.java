package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.os.Threads;
import dev.belay.tls.ClientTls;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLDecoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.channels.UnresolvedAddressException;
import java.security.cert.CertPathBuilderException;
import java.util.Base64;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;

/**
 * Calls a webhook or heartbeat URL. Like curl, this client trusts the operating system's CAs and
 * takes credentials from the URL.
 */
final class WebhookClient {

    private static final int MAX_RESPONSE_BYTES = 2000;

    /**
     * URL segments below this length are not redacted from error messages, because they may be
     * ordinary words.
     */
    private static final int MIN_SECRET_LENGTH = 10;

    private static final Pattern USER_INFO = Pattern.compile("^(https?://)([^/?#]*)@");

    private WebhookClient() {}

    /**
     * An HTTP request to send.
     *
     * @param body empty for a GET
     */
    record Payload(String url, Map<String, String> headers, String body) {
        static Payload httpGet(String url) {
            return new Payload(url, Map.of(), "");
        }
    }

    /**
     * Returns an empty string on success, and otherwise an error message with the URL's secrets
     * redacted.
     */
    static String send(Payload payload) throws InterruptedException {
        // Use a platform thread, because a DNS lookup would block a virtual thread's carrier.
        var call = new FutureTask<>(() -> sendAndReturnAnyError(payload));
        Threads.daemon("web-call").start(call);
        try {
            return redact(
                    call.get(AlertTransports.SEND_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS),
                    payload.url());
        } catch (ExecutionException e) {
            return redact(
                    describeFailure(Objects.requireNonNullElse(e.getCause(), e)), payload.url());
        } catch (TimeoutException _) {
            return "timed out after %d s".formatted(AlertTransports.SEND_TIMEOUT.toSeconds());
        } finally {
            call.cancel(true);
        }
    }

    private static String sendAndReturnAnyError(Payload payload)
            throws IOException, InterruptedException {
        var userInfo = USER_INFO.matcher(payload.url());
        var request = HttpRequest.newBuilder().header("User-Agent", "Belay");
        if (userInfo.find()) {
            var credentials =
                    URLDecoder.decode(userInfo.group(2).replace("+", "%2B"), UTF_8)
                            + (userInfo.group(2).contains(":") ? "" : ":");
            request.header(
                    "Authorization",
                    "Basic " + Base64.getEncoder().encodeToString(credentials.getBytes(UTF_8)));
        }
        request.uri(URI.create(userInfo.replaceFirst("$1")));
        payload.headers().forEach(request::header);
        if (!payload.body().isEmpty()) {
            request.POST(BodyPublishers.ofString(payload.body()));
        }
        // Follow redirects only for a GET. A redirected POST would turn into a GET and lose its
        // body.
        var client =
                HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .sslContext(ClientTls.systemDefault())
                        .followRedirects(
                                payload.body().isEmpty()
                                        ? HttpClient.Redirect.NORMAL
                                        : HttpClient.Redirect.NEVER)
                        .build();
        try {
            var response = client.send(request.build(), BodyHandlers.ofInputStream());
            try (var body = response.body()) {
                if (response.statusCode() / 100 == 2) {
                    return "";
                }
                var location = response.headers().firstValue("Location");
                var detail =
                        location.isPresent()
                                ? "use the redirect target instead: " + location.get()
                                : new String(body.readNBytes(MAX_RESPONSE_BYTES), UTF_8);
                return "HTTP status "
                        + response.statusCode()
                        + (detail.isBlank() ? "" : ": " + detail);
            }
        } finally {
            client.shutdownNow();
        }
    }

    private static String describeFailure(Throwable failure) {
        for (var cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof CertPathBuilderException) {
                return "the TLS certificate is not trusted. Copy the CA certificate to /usr/local/share/ca-certificates and run update-ca-certificates";
            }
            if (cause instanceof UnresolvedAddressException) {
                return "the host name cannot be resolved. Check the URL and DNS";
            }
        }
        return switch (failure) {
            case ConnectException _ -> "cannot connect. Check the host, port and firewall";
            case IllegalArgumentException _ ->
                    "the URL is invalid. Percent-encode special characters";
            case SSLException _ -> "TLS failed: " + failure.getMessage();
            default -> "the connection failed: " + failure.getMessage();
        };
    }

    /**
     * Removes the long segments of the URL's path and query from a message, because they may be
     * secrets. Error pages often repeat the URL, and read-only users can see the message in the
     * cluster status.
     */
    private static String redact(String text, String url) {
        var result = text;
        for (var segment : url.replaceFirst("^https?://[^/?#]*", "").split("[/?&=]", -1)) {
            result = segment.length() < MIN_SECRET_LENGTH ? result : result.replace(segment, "…");
        }
        return AlertText.toSingleLine(result);
    }
}
