package dev.belay.feature.status;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.JournalFeed.Entry;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.Role;
import dev.belay.http.ApiLimits;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Reauthentication;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.JournalEvent;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;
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
        var entries = HandlerGroup.await(feed.read(from, pageSize), limits.requestTimeout());
        var nextOffset = entries.isEmpty() ? from : entries.getLast().offset() + 1;
        return Responses.json(
                200,
                new Page(entries.stream().filter(filter).map(EventView::of).toList(), nextOffset));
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
    private static Predicate<Entry> entryFilter(QueryParameters query, Caller caller) {
        var nameFilter =
                query.text("name")
                        .<Predicate<Entry>>map(
                                name -> entry -> EventView.entityName(entry).equals(name))
                        .orElse(_ -> true)
                        .and(timeFilter(query));
        var queryFilter =
                query.text("by")
                        .map(principal ->
                                nameFilter.and(entry ->
                                        entry.event() instanceof AuditRecord audit
                                                && audit.principal().equals(principal)))
                        .orElse(nameFilter)
                        .and(entry ->
                                caller.permissions().role() == Role.ADMIN
                                        || Singletons.CONFIDENTIAL.stream()
                                                .noneMatch(singleton ->
                                                        singleton
                                                                .persistenceId()
                                                                .equals(entry.persistenceId())));
        return caller.permissions().isForAllVms()
                ? queryFilter
                : queryFilter.and(entry ->
                        EventView.isVmEvent(entry)
                                && caller.permissions().appliesTo(EventView.entityName(entry)));
    }

    private static Predicate<Entry> timeFilter(QueryParameters query) {
        try {
            var since = query.text("since").map(Instant::parse);
            return entry ->
                    since.isEmpty()
                            || (entry.event() instanceof JournalEvent event
                                    && !event.at().isBefore(since.get()));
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
