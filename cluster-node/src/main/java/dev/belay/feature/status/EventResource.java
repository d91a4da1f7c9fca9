package dev.belay.feature.status;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.Role;
import dev.belay.feature.status.EventHistory.Item;
import dev.belay.http.ApiLimits;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Reauthentication;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import org.apache.pekko.NotUsed;
import org.apache.pekko.http.javadsl.marshalling.Marshaller;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.MediaTypes;
import org.apache.pekko.http.javadsl.model.RequestEntity;
import org.apache.pekko.http.javadsl.server.AllDirectives;
import org.apache.pekko.http.javadsl.server.Route;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * Serves {@code /events}, which returns the events of the cluster log in order, as pages or as a
 * stream.
 */
final class EventResource extends AllDirectives implements Resource {
    private static final int MAX_PAGE_SIZE = 1000;
    private static final int DEFAULT_PAGE_SIZE = 100;
    private static final Duration MAX_SEARCH_TIME = Duration.ofSeconds(1);
    private static final ContentType CONTENT_TYPE = MediaTypes.TEXT_EVENT_STREAM.toContentType();

    private static final Marshaller<Source<ByteString, NotUsed>, RequestEntity>
            EVENT_STREAM_MARSHALLER =
                    Marshaller.withFixedContentType(
                            CONTENT_TYPE,
                            events -> HttpEntities.createChunked(CONTENT_TYPE, events));

    private final JournalFeed feed;
    private final ApiLimits limits;

    EventResource(JournalFeed feed, ApiLimits limits) {
        this.feed = feed;
        this.limits = limits;
    }

    /**
     * A page of events.
     *
     * @param next the offset at which the next page starts
     */
    private record Page(List<EventView> events, long next) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listEvents", this::listEvents);
        routes.onRoute("streamEvents", this::streamEvents);
    }

    private HttpResponse listEvents(HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(
                        request, "from", "max", "name", "by", "latest", "since");
        var filter = entryFilter(query, Caller.of(request));
        var pageSize = (int) query.number("max", 1, MAX_PAGE_SIZE).orElse(DEFAULT_PAGE_SIZE);
        var from =
                query.number("from", 1, Long.MAX_VALUE - 1)
                        .orElse(
                                query.flag("latest", false)
                                        ? Math.max(1, feed.newestOffset() - pageSize + 1)
                                        : 1);
        // Search for a time here, where a page without a match costs no request.
        var since = since(query);
        var history = new EventHistory(feed);
        var deadline = TimeMark.after(MAX_SEARCH_TIME);
        for (long offset = from; ; ) {
            int count = offset == from ? pageSize : MAX_PAGE_SIZE;
            var batch =
                    HandlerGroup.await(history.read(offset, count, since), limits.requestTimeout());
            var matches = batch.items().stream().filter(filter).limit(pageSize).toList();
            if (since.isEmpty()
                    || !matches.isEmpty()
                    || batch.next() == offset
                    || deadline.hasPassed()) {
                long next =
                        matches.size() == pageSize ? matches.getLast().offset() + 1 : batch.next();
                return Responses.json(
                        200,
                        new Page(matches.stream().map(item -> item.view().get()).toList(), next));
            }
            offset = batch.next();
        }
    }

    private Route streamEvents(HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "from", "name", "by", "since");
        // The Last-Event-ID header takes precedence, because a reconnecting browser repeats its
        // original "from" parameter.
        var from =
                offsetAfterLastEventId(request)
                        .orElseGet(() ->
                                query.number("from", 1, Long.MAX_VALUE - 1)
                                        .orElseGet(() -> feed.newestOffset() + 1));
        return completeOK(
                EventFollower.source(
                                feed,
                                from,
                                since(query),
                                entryFilter(query, Caller.of(request)),
                                limits.heartbeatInterval())
                        .via(Reauthentication.whileAuthenticated(request)),
                EVENT_STREAM_MARSHALLER);
    }

    /**
     * Returns the filter for the optional parameters {@code name} (a VM or server) and {@code by}
     * (the user who sent an audited request). A caller who is restricted to certain VMs receives
     * only the events of those VMs.
     */
    private static Predicate<Item> entryFilter(QueryParameters query, Caller caller) {
        var name = query.text("name");
        var requester = query.text("by");
        var since = since(query);
        return item ->
                item.isGap()
                        || (name.stream().allMatch(item.name()::equals)
                                && (requester.isEmpty() || requester.equals(item.requester()))
                                && (since.isEmpty()
                                        || item.at()
                                                .filter(at -> !at.isBefore(since.get()))
                                                .isPresent())
                                && isVisible(item, caller));
    }

    private static boolean isVisible(Item item, Caller caller) {
        var permissions = caller.permissions();
        boolean isConfidential =
                Singletons.CONFIDENTIAL.stream()
                        .anyMatch(singleton -> singleton.persistenceId().equals(item.entity()));
        return (permissions.role() == Role.ADMIN || !isConfidential)
                && (permissions.isForAllVms()
                        || (item.entity().startsWith("vm|") && permissions.appliesTo(item.name())));
    }

    private static Optional<Instant> since(QueryParameters query) {
        try {
            return query.text("since").map(Instant::parse);
        } catch (DateTimeParseException _) {
            throw ProblemException.invalidParameter(
                    "Parameter 'since' must be a time in ISO 8601.",
                    "For example: since=2027-01-31T08:00:00Z");
        }
    }

    private static OptionalLong offsetAfterLastEventId(HttpRequest request) {
        return request.getHeader("Last-Event-ID")
                .map(HttpHeader::value)
                .map(id ->
                        OptionalLong.of(
                                QueryParameters.parseNumber(
                                                "Last-Event-ID", id, 0, Long.MAX_VALUE - 2)
                                        + 1))
                .orElse(OptionalLong.empty());
    }
}
