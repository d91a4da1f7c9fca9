package dev.belay.feature.status;

import dev.belay.admin.ClusterReader;
import dev.belay.http.ApiContext;
import dev.belay.http.Json;
import dev.belay.http.QueryParameters;
import dev.belay.http.Reauthentication;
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
 * Serves {@code /changes}, a stream of server-sent events (SSE) that prompt the web console to
 * refresh. Bursts of changes are coalesced.
 *
 * <p>An idle stream repeats its last event as a heartbeat, so that the web console can detect a
 * lost connection. SSE comment lines cannot serve as heartbeats here, because browsers do not
 * expose them to scripts.
 */
final class ChangesResource extends AllDirectives implements Resource {
    /** Users would not notice more frequent refreshes. */
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    private static final int POLLS_PER_HEARTBEAT = 8;

    private static final Marshaller<Source<ByteString, ?>, RequestEntity> EVENT_STREAM_MARSHALLER =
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
        routes.onRoute("followChanges", this::streamChanges);
    }

    private Route streamChanges(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return completeOK(
                Source.tick(Duration.ZERO, POLL_INTERVAL, POLL_INTERVAL)
                        .map(_ -> currentEvent())
                        .statefulMapConcat(() -> {
                            var deduplicator = new Deduplicator();
                            return deduplicator::filter;
                        })
                        .via(Reauthentication.whileAuthenticated(request)),
                EVENT_STREAM_MARSHALLER);
    }

    private String currentEvent() {
        return "data:%s\n\n"
                .formatted(
                        Json.serialize(
                                Map.of(
                                        "changes", reader.changeCount(),
                                        "current", reader.isCaughtUp())));
    }

    /** Drops repeated events on one stream, except for heartbeats. */
    private static final class Deduplicator {
        private String lastEvent = "";
        private int pollsSinceLastEvent;

        private List<ByteString> filter(String event) {
            pollsSinceLastEvent++;
            if (event.equals(lastEvent) && pollsSinceLastEvent < POLLS_PER_HEARTBEAT) {
                return List.of();
            }
            lastEvent = event;
            pollsSinceLastEvent = 0;
            return List.of(ByteString.fromString(event));
        }
    }
}
