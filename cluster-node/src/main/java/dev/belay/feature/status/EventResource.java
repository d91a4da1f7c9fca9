package dev.belay.feature.status;

import dev.belay.http.Handlers;
import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.JournalFeed.Entry;
import dev.belay.decision.access.Asked;
import dev.belay.http.Admitted;
import dev.belay.http.Answers;
import dev.belay.http.Caller;
import dev.belay.http.Limits;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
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

/** {@code /events}: the journal's global order, in pages and as a stream. */
final class EventResource extends AllDirectives implements Resource {
    private static final int MOST = 1000;
    private static final int USUAL = 100;
    private static final ContentType TYPE = MediaTypes.TEXT_EVENT_STREAM.toContentType();

    private static final Marshaller<Source<ByteString, NotUsed>, RequestEntity> EVENT_STREAM =
            Marshaller.withFixedContentType(
                    TYPE, events -> HttpEntities.createChunked(TYPE, events));

    private final JournalFeed feed;
    private final Limits limits;

    EventResource(JournalFeed feed, Limits limits) {
        this.feed = feed;
        this.limits = limits;
    }

    /**
     * @param next where to go on reading
     */
    private record Page(List<EventView> events, long next) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listEvents", this::page);
        routes.onStream("streamEvents", this::stream);
    }

    private HttpResponse page(HttpRequest request) {
        var query = Query.of(request, "from", "max", "name", "by", "latest");
        var about = about(query, Caller.of(request));
        var max = (int) query.number("max", 1, MOST).orElse(USUAL);
        var from =
                query.number("from", 1, Long.MAX_VALUE - 1)
                        .orElse(
                                query.flag("latest", false)
                                        ? Math.max(1, feed.newestOffset() - max + 1)
                                        : 1);
        var entries = Handlers.await(feed.read(from, max), limits.patience());
        var next = entries.isEmpty() ? from : entries.getLast().offset() + 1;
        return Answers.json(
                200, new Page(entries.stream().filter(about).map(EventView::of).toList(), next));
    }

    private Route stream(HttpRequest request) {
        var query = Query.of(request, "from", "name", "by");
        // A browser that reconnects repeats the query and adds the header: the header is newer.
        var from =
                lastEventId(request)
                        .orElseGet(() ->
                                query.number("from", 1, Long.MAX_VALUE - 1)
                                        .orElseGet(() -> feed.newestOffset() + 1));
        return completeOK(
                EventFollower.source(
                                feed, from, about(query, Caller.of(request)), limits.heartbeat())
                        .via(Admitted.whileIn(request)),
                EVENT_STREAM);
    }

    /**
     * Takes only the events of the VM or server that the query names, and only the requests of whom
     * it names, or all if it names none. Whoever may ask for some VMs only sees what happened to
     * these.
     */
    private static Predicate<Entry> about(Query query, Caller caller) {
        var named =
                query.text("name")
                        .<Predicate<Entry>>map(name -> entry -> EventView.name(entry).equals(name))
                        .orElse(_ -> true);
        var chosen =
                query.text("by")
                        .map(who ->
                                named.and(entry ->
                                        entry.event() instanceof Asked asked
                                                && asked.who().equals(who)))
                        .orElse(named);
        return caller.may().isForAllVms()
                ? chosen
                : chosen.and(entry ->
                        EventView.isOfVm(entry) && caller.may().isFor(EventView.name(entry)));
    }

    private static OptionalLong lastEventId(HttpRequest request) {
        return request.getHeader("Last-Event-ID")
                .map(HttpHeader::value)
                .map(id ->
                        OptionalLong.of(
                                Query.number("Last-Event-ID", id, 0, Long.MAX_VALUE - 2) + 1))
                .orElse(OptionalLong.empty());
    }
}
