package dev.belay.feature.status;

import dev.belay.admin.ClusterReader;
import dev.belay.http.Reauthentication;
import dev.belay.http.ApiContext;
import dev.belay.http.Json;
import dev.belay.http.QueryParameters;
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
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    /** After so many looks without a change it is told again. */
    private static final int POLLS_PER_HEARTBEAT = 8;

    private static final Marshaller<Source<ByteString, ?>, RequestEntity> EVENT_STREAM =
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
        QueryParameters.of(request);
        return completeOK(
                Source.tick(Duration.ZERO, POLL_INTERVAL, POLL_INTERVAL)
                        .map(_ -> currentEvent())
                        .statefulMapConcat(() -> {
                            var deduplicator = new Deduplicator();
                            return deduplicator::filter;
                        })
                        .via(Reauthentication.whileAuthenticated(request)),
                EVENT_STREAM);
    }

    private String currentEvent() {
        return "data:%s\n\n"
                .formatted(
                        Json.serialize(
                                Map.of(
                                        "changes", reader.changeCount(),
                                        "current", reader.isCurrent())));
    }

    /** What one page heard last. */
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
