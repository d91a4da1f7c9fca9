package dev.belay.feature.status;

import dev.belay.cluster.JournalFeed;
import dev.belay.decision.access.AuditRecord;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Json;
import dev.belay.input.CheckedJson;
import dev.belay.model.WireNames;
import dev.belay.os.FutureFailures;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Reads events from the cluster log, or from the archive once they are trimmed. */
record EventHistory(JournalFeed feed) {
    private static final String GAP_ENTITY = "cluster|archive";

    /**
     * An event with what filters need. Only a selected one is converted to JSON.
     *
     * @param requester who sent the request, if this is an audit record
     * @param isGap whether it stands for missing events, of which every reader must learn
     */
    record Item(
            long offset,
            String entity,
            Optional<Instant> at,
            Optional<String> requester,
            boolean isGap,
            Supplier<EventView> view) {
        String name() {
            return entity.substring(entity.indexOf('|') + 1);
        }
    }

    /** Consecutive events, and the offset at which to go on. */
    record Batch(List<Item> items, long next) {}

    /**
     * Reads the events at {@code max} consecutive offsets, however the archive's files divide them.
     *
     * @param since lets the batch begin later, as long as only older events are skipped
     */
    CompletionStage<Batch> read(long from, int max, Optional<Instant> since) {
        return feed.read(from, max)
                .thenApply(entries ->
                        new Batch(
                                entries.stream().map(EventHistory::toItem).toList(),
                                entries.isEmpty() ? from : entries.getLast().offset() + 1))
                .exceptionallyCompose(failure ->
                        FutureFailures.unwrap(failure)
                                        instanceof JournalFeed.TrimmedException trimmed
                                ? HandlerGroup.supplyAsync(() ->
                                                readArchive(from, max, since, trimmed.trimmedTo()))
                                        .thenCompose(start -> extend(start, from + max, since))
                                : CompletableFuture.failedStage(failure));
    }

    private CompletionStage<Batch> extend(Batch start, long end, Optional<Instant> since) {
        if (start.next() >= end) {
            return CompletableFuture.completedFuture(start);
        }
        return read(start.next(), (int) (end - start.next()), since)
                .thenApply(rest ->
                        new Batch(
                                Stream.concat(start.items().stream(), rest.items().stream())
                                        .toList(),
                                rest.next()));
    }

    private static Item toItem(JournalFeed.Entry entry) {
        return new Item(
                entry.offset(),
                entry.persistenceId(),
                EventView.timestampOf(entry.event()),
                entry.event() instanceof AuditRecord audit
                        ? Optional.of(audit.principal())
                        : Optional.empty(),
                false,
                () -> EventView.of(entry));
    }

    private Batch readArchive(long from, int max, Optional<Instant> since, long trimmedTo) {
        var page = HandlerGroup.callBlocking(() -> feed.readArchive(from, since, trimmedTo));
        var items =
                new ArrayList<>(page.lines().stream().limit(max).map(EventHistory::parse).toList());
        // What precedes an event that is already too old is not missed.
        boolean isGapTooOld =
                since.isPresent()
                        && items.stream()
                                .limit(1)
                                .flatMap(item -> item.at().stream())
                                .anyMatch(at -> at.isBefore(since.get()));
        if (page.first() > page.wanted() && !isGapTooOld) {
            return new Batch(List.of(gap(page.wanted(), page.first() - 1)), page.first());
        }
        return new Batch(items, page.first() + items.size());
    }

    private static Item gap(long first, long last) {
        var event =
                Json.MAPPER
                        .createObjectNode()
                        .put("type", "EventsMissing")
                        .put("from", first)
                        .put("to", last)
                        .put(
                                "why",
                                "They are older than the archive, or no reachable node has them.");
        var view =
                new EventView(last, GAP_ENTITY, "cluster", "archive", 0, Optional.empty(), event);
        return new Item(last, GAP_ENTITY, Optional.empty(), Optional.empty(), true, () -> view);
    }

    private static Item parse(String line) {
        try {
            var json = CheckedJson.read(() -> Json.MAPPER.readTree(line));
            var view =
                    new EventView(
                            json.path("offset").asLong(0),
                            json.path("entity").asString(""),
                            json.path("kind").asString(""),
                            json.path("name").asString(""),
                            json.path("sequenceNr").asLong(0),
                            Optional.ofNullable(json.path("at").stringValue(null))
                                    .map(Instant::parse),
                            json.withObjectProperty("event"));
            var requester =
                    Optional.of(view.event())
                            .filter(event ->
                                    event.path("type")
                                            .asString("")
                                            .equals(WireNames.of(AuditRecord.class)))
                            .map(event -> event.path("who").asString(""));
            return new Item(view.offset(), view.entity(), view.at(), requester, false, () -> view);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
