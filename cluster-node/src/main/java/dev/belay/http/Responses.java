package dev.belay.http;

import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import java.util.List;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpCharsets;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.MediaTypes;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** Factory methods for the API's HTTP responses. */
public final class Responses {
    private static final ContentType PROBLEM_JSON =
            MediaTypes.applicationWithFixedCharset("problem+json", HttpCharsets.UTF_8)
                    .toContentType();

    private static final ContentType YAML =
            MediaTypes.applicationWithFixedCharset("yaml", HttpCharsets.UTF_8).toContentType();

    private static final ContentType NDJSON =
            MediaTypes.applicationWithFixedCharset("x-ndjson", HttpCharsets.UTF_8).toContentType();

    private Responses() {}

    /**
     * Returns the {@code Belay-Current} header. A value of false warns the client that the response
     * may be stale.
     */
    public static HttpHeader freshnessHeader(boolean isCurrent) {
        return RawHeader.create("Belay-Current", String.valueOf(isCurrent));
    }

    public static HttpResponse json(int status, Object value, HttpHeader... headers) {
        return response(status, ContentTypes.APPLICATION_JSON, Json.serialize(value))
                .addHeaders(List.of(headers));
    }

    public static HttpResponse text(String text, HttpHeader... headers) {
        return response(200, ContentTypes.TEXT_PLAIN_UTF8, text).addHeaders(List.of(headers));
    }

    public static HttpResponse yaml(String text) {
        return response(200, YAML, text);
    }

    /**
     * Returns an RFC 9457 problem response, whose {@code instance} field identifies the failed
     * request.
     */
    public static HttpResponse problem(Problem problem, String instance, HttpHeader... headers) {
        return response(
                        problem.code().status(),
                        PROBLEM_JSON,
                        Json.serialize(problem.toJson(instance)))
                .addHeaders(List.of(headers));
    }

    private static HttpResponse response(int status, ContentType type, String text) {
        return HttpResponse.create()
                .withStatus(status)
                .withEntity(HttpEntities.create(type, ByteString.fromString(text)));
    }

    /** Streams the progress of a long-running operation, one JSON object per line. */
    public static HttpResponse progress(Source<ProgressLine, ?> updates) {
        var lines = updates.map(ProgressChannel::encode);
        return HttpResponse.create().withEntity(HttpEntities.createChunked(NDJSON, lines));
    }
}
