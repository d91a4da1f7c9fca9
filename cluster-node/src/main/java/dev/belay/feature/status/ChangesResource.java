package dev.belay.feature.status;

import dev.belay.admin.ClusterReader;
import dev.belay.http.Admitted;
import dev.belay.http.ApiContext;
import dev.belay.http.Json;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.pekko.http.javadsl.marshalling.Marshaller;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.MediaTypes;
import org.apache.pekko.http.javadsl.model.RequestEntity;
import org.apache.pekko.http.javadsl.server.AllDirectives;
import org.apache.pekko.http.javadsl.server.Route;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * {@code /changes}: tells a page when to look again. Many changes at once are one, and a quiet
 * stream repeats itself, as a browser hides comments from its page, which could not tell a quiet
 * cluster from a cut wire.
 */
final class ChangesResource extends AllDirectives implements Resource {
    /** Nobody sees more pictures in a second than this leaves. */
    private static final Duration PACE = Duration.ofMillis(250);

    /** After so many looks without a change it is told again. */
    private static final int QUIET = 8;

    private static final Marshaller<Source<ByteString, ?>, RequestEntity> STREAM =
            Marshaller.withFixedContentType(
                    MediaTypes.TEXT_EVENT_STREAM.toContentType(),
                    events ->
                            HttpEntities.createChunked(
                                    MediaTypes.TEXT_EVENT_STREAM.toContentType(), events));

    private final ClusterReader reader;

    ChangesResource(ApiContext api) {
        this.reader = api.reader();
    }

    @Override
    public void register(RouteTable routes) {
        routes.onStream("followChanges", this::stream);
    }

    private Route stream(HttpRequest request) {
        Query.of(request);
        return completeOK(
                Source.tick(Duration.ZERO, PACE, PACE)
                        .map(_ -> now())
                        .statefulMapConcat(() -> {
                            var told = new Told();
                            return told::next;
                        })
                        .via(Admitted.whileIn(request)),
                STREAM);
    }

    private String now() {
        return "data:%s\n\n"
                .formatted(
                        Json.text(
                                Map.of(
                                        "changes", reader.changes(),
                                        "current", reader.isCurrent())));
    }

    /** What one page heard last. */
    private static final class Told {
        private String last = "";
        private int quiet;

        private List<ByteString> next(String now) {
            quiet++;
            if (now.equals(last) && quiet < QUIET) {
                return List.of();
            }
            last = now;
            quiet = 0;
            return List.of(ByteString.fromString(now));
        }
    }
}
