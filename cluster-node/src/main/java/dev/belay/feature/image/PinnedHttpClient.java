package dev.belay.feature.image;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.apache.pekko.http.javadsl.ClientTransport;
import org.apache.pekko.http.javadsl.ConnectionContext;
import org.apache.pekko.http.javadsl.Http;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.http.javadsl.model.headers.RawRequestURI;
import org.apache.pekko.http.javadsl.settings.ClientConnectionSettings;
import org.apache.pekko.stream.Attributes;
import org.apache.pekko.stream.KillSwitches;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.StreamTcpException;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.stream.javadsl.StreamConverters;

/**
 * Sends a blocking GET request to a given IP address. The URL's host is used only for the Host
 * header and TLS. The JDK's HTTP clients are unsuitable because they resolve the host name again,
 * which permits DNS rebinding.
 */
record PinnedHttpClient(Materializer materializer, Supplier<SSLContext> sslContext) {
    /**
     * Header parsing is off, because the parser would normalize the URL in the {@code Location}
     * header, which breaks signed URLs.
     */
    private static final Config SETTINGS =
            ConfigFactory.parseString(
                    """
                    pekko.http.client {
                      user-agent-header = Belay
                      connecting-timeout = 55s
                      parsing {
                        modeled-header-parsing = off
                        illegal-header-warnings = off
                        conflicting-content-type-header-processing-mode = first
                        max-response-reason-length = 1k
                        max-header-count = 128
                        max-header-value-length = 32k
                        # Chunks are buffered whole, and the heap is small.
                        max-chunk-size = 2m
                      }
                    }
                    """);

    /** A streamed response. The length is negative if unknown. */
    record Response(
            int status,
            Optional<String> location,
            long length,
            InputStream body,
            Runnable disconnect)
            implements AutoCloseable {
        @Override
        public void close() throws IOException {
            disconnect.run();
            body.close();
        }
    }

    Response get(URI url, InetSocketAddress target) throws IOException, InterruptedException {
        var system = materializer.system();
        var builder =
                Http.get(system)
                        .connectionTo(url.getHost())
                        .toPort(target.getPort())
                        .withClientConnectionSettings(
                                ClientConnectionSettings.create(
                                                SETTINGS.withFallback(system.settings().config()))
                                        .withTransport(
                                                ClientTransport.withCustomResolver((_, _) ->
                                                        CompletableFuture.completedFuture(
                                                                target))));
        var connection =
                url.getScheme().equals("https")
                        ? builder.withCustomHttpsConnectionContext(
                                        ConnectionContext.httpsClient(sslContext.get()))
                                .https()
                        : builder.http();
        var killSwitch = KillSwitches.shared("download");
        Runnable disconnect = () -> killSwitch.abort(new IOException("the download has ended"));
        // The request stream stays open, because some servers treat a half-close as an abort.
        var pendingResponse =
                Source.single(buildRequest(url))
                        .concat(Source.<HttpRequest>never())
                        .via(killSwitch.flow())
                        .via(connection)
                        .runWith(Sink.head(), materializer);
        try {
            var response = await(pendingResponse);
            var entity = response.entity().withoutSizeLimit();
            return new Response(
                    response.status().intValue(),
                    response.getHeader("Location").map(HttpHeader::value),
                    entity.getContentLengthOption().orElse(-1),
                    entity.getDataBytes()
                            .runWith(
                                    StreamConverters.asInputStream(ImageTransfer.READ_TIMEOUT)
                                            .addAttributes(Attributes.inputBuffer(1, 1)),
                                    materializer),
                    disconnect);
        } catch (IOException | InterruptedException | RuntimeException e) {
            disconnect.run();
            throw e;
        }
    }

    private static HttpRequest buildRequest(URI url) {
        var asciiUrl = URI.create(url.toASCIIString());
        var path = asciiUrl.getRawPath().isEmpty() ? "/" : asciiUrl.getRawPath();
        var query = asciiUrl.getRawQuery() == null ? "" : "?" + asciiUrl.getRawQuery();
        return HttpRequest.GET("/")
                .addHeader(RawRequestURI.create(path + query))
                .addHeader(RawHeader.create("Accept", "*/*"))
                // The URL could point to Belay's own API. The Via header keeps that API from
                // authenticating the request as the local root user.
                .addHeader(RawHeader.create("Via", "1.1 belay"));
    }

    private static HttpResponse await(CompletionStage<HttpResponse> response)
            throws IOException, InterruptedException {
        try {
            return response.toCompletableFuture()
                    .get(ImageTransfer.READ_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new IOException("the web server did not respond in time", e);
        } catch (ExecutionException e) {
            var cause = Objects.requireNonNullElse(e.getCause(), e);
            throw new IOException(
                    switch (cause) {
                        case StreamTcpException _ ->
                                "the connection failed. Check the host, port and firewall";
                        case SSLException _ -> "TLS failed: " + cause.getMessage();
                        default ->
                                "the web server sent no valid HTTP response. Check the scheme and port";
                    },
                    e);
        }
    }
}
