package dev.belay.feature.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.backup.GuestPath;
import dev.belay.entity.Reply;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Reauthentication;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.http.TaskRegistry;
import dev.belay.input.FieldReader;
import dev.belay.job.FileTransfer;
import dev.belay.job.ProgressLine;
import dev.belay.model.FileRequest;
import dev.belay.model.VmName;
import dev.belay.os.FutureFailures;
import dev.belay.os.TimeMark;
import dev.belay.server.RemoteStreams;
import dev.belay.server.ServerQueryHandler;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.MediaTypes;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.stream.KillSwitches;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** Lists and downloads the files in a backup or snapshot. */
final class BackupFilesResource implements Resource {
    /** Browsing is recorded once in this time, and each download by itself. */
    private static final Duration BROWSING_RECORD_INTERVAL = Duration.ofMinutes(10);

    /** Each buffers about 3 MiB of the node's small heap while its client is slow. */
    private static final int MAX_DOWNLOADS = 8;

    private static final Duration HEADER_TIMEOUT = Duration.ofSeconds(20);
    private static final int MAX_TITLE_PATH_LENGTH = 300;

    /** A task whose progress ends without a result counts as canceled. */
    private static final ProgressLine CANCELED = ProgressLine.waiting("nobody");

    private static final String LOST = "Lost the connection to the server";

    private final ApiContext api;
    private final SnapshotResource snapshots;
    private final Map<List<String>, TimeMark> browsedAt = new ConcurrentHashMap<>();

    private final Semaphore downloads = new Semaphore(MAX_DOWNLOADS);

    private record Subject(VmName vm, BackupCatalog.BackupView backup, GuestPath path) {}

    private record Answer(FileTransfer.Header header, Source<ByteString, ?> messages) {}

    BackupFilesResource(ApiContext api, SnapshotResource snapshots) {
        this.api = api;
        this.snapshots = snapshots;
    }

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("listBackupFiles", this::list);
        routes.onWithPathParameter("downloadBackupFile", this::download);
    }

    private HttpResponse list(String name, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "path", "after", "vmId");
        long cursor = query.number("after", Long.MIN_VALUE, Long.MAX_VALUE).orElse(0);
        var subject = authorize(name, request, query);
        browsedAt.values().removeIf(time -> time.isOlderThan(BROWSING_RECORD_INTERVAL));
        if (browsedAt.putIfAbsent(
                        List.of(Caller.of(request).name(), subject.backup().directory()),
                        TimeMark.now())
                == null) {
            api.tasks()
                    .recordDone(
                            request,
                            "Browse the files of " + subject.backup().name(),
                            Optional.of(subject.vm()));
        }
        return open(request, subject, FileRequest.Action.LIST, cursor)
                .map(answer ->
                        respond(
                                ContentTypes.APPLICATION_JSON,
                                answer.header(),
                                dataOf(answer.messages())))
                .orElseGet(() -> Responses.json(202, Map.of("starting", true)));
    }

    private HttpResponse download(String name, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "path", "zip", "vmId");
        var action =
                query.flag("zip", false)
                        ? FileRequest.Action.DOWNLOAD_ZIP
                        : FileRequest.Action.DOWNLOAD;
        var subject = authorize(name, request, query);
        if (!downloads.tryAcquire()) {
            throw ProblemException.conflict(
                    "This node is serving %d other downloads.".formatted(MAX_DOWNLOADS),
                    "Try again later, or ask another node.");
        }
        var outcome = new CompletableFuture<ProgressLine>();
        var _ = outcome.whenComplete((_, _) -> downloads.release());
        try {
            return startDownload(request, subject, action, outcome);
        } catch (RuntimeException e) {
            outcome.complete(CANCELED);
            throw e;
        }
    }

    private HttpResponse startDownload(
            HttpRequest request,
            Subject subject,
            FileRequest.Action action,
            CompletableFuture<ProgressLine> outcome) {
        var answer =
                open(request, subject, action, 0)
                        .orElseThrow(() ->
                                ProblemException.conflict(
                                        "The backup is still being opened.",
                                        "Try again in a few seconds."));
        var cancellation = KillSwitches.shared("download");
        api.tasks()
                .record(
                        request,
                        "Download %s from %s"
                                .formatted(
                                        FieldReader.toDisplayText(
                                                subject.path().toString(), MAX_TITLE_PATH_LENGTH),
                                        subject.backup().name()),
                        Optional.of(subject.vm()),
                        Source.completionStage(outcome)
                                .watchTermination((_, end) -> end.thenRun(cancellation::shutdown)));
        // The client may leave before it reads the first byte.
        var isBeingRead =
                new CompletableFuture<Boolean>()
                        .completeOnTimeout(false, HEADER_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        var _ =
                isBeingRead.thenAccept(isRead -> {
                    if (!isRead) {
                        outcome.complete(CANCELED);
                    }
                });
        long fileBytes = answer.header().bytes().orElse(-1L);
        var sentBytes = new AtomicLong();
        var data =
                dataOf(
                                answer.messages()
                                        .via(
                                                Reauthentication.<ByteString>whileAuthenticated(
                                                        request))
                                        .via(cancellation.<ByteString>flow()))
                        .map(bytes -> {
                            sentBytes.addAndGet(bytes.size());
                            return bytes;
                        })
                        .concatLazy(
                                Source.lazySingle(() -> {
                                    outcome.complete(ProgressLine.succeeded(Map.of()));
                                    return ByteString.emptyByteString();
                                }))
                        .filter(ByteString::nonEmpty)
                        .mapMaterializedValue(_ -> isBeingRead.complete(true))
                        .watchTermination((_, end) ->
                                end.whenComplete((_, failure) ->
                                        outcome.complete(
                                                sentBytes.get() == fileBytes
                                                        ? ProgressLine.succeeded(Map.of())
                                                        : failure == null
                                                                ? CANCELED
                                                                : ProgressLine.failed(
                                                                        String.valueOf(
                                                                                FutureFailures
                                                                                        .unwrap(
                                                                                                failure)
                                                                                        .getMessage())))));
        // Only an archive has no known length.
        var type =
                fileBytes >= 0
                        ? MediaTypes.APPLICATION_OCTET_STREAM
                        : action == FileRequest.Action.DOWNLOAD_ZIP
                                ? MediaTypes.APPLICATION_ZIP
                                : MediaTypes.APPLICATION_X_TAR;
        return respond(type.toContentType(), answer.header(), data)
                .addHeader(
                        RawHeader.create(
                                "Content-Disposition",
                                "attachment; filename*=UTF-8''"
                                        + URLEncoder.encode(answer.header().fileName(), UTF_8)
                                                .replace("+", "%20")
                                                .replace("*", "%2A")));
    }

    private Subject authorize(String name, HttpRequest request, QueryParameters query) {
        var caller = Caller.of(request);
        if (!caller.isUnrestricted() && !caller.permissions().mayReadFiles()) {
            throw new ProblemException(
                    Caller.forbidden(
                            "Reading the files in backups needs its own permission, which %s does not have (--files)"
                                    .formatted(caller.name())));
        }
        var path = parsePath(query.text("path").orElse(""));
        var owner = snapshots.findOwner(VmResource.parseName(name), query);
        RestoreTestResource.requireIsolatedBoots(api);
        var backup = snapshots.catalog().find(owner, RouteTable.backupParameter(request));
        RestoreResource.requireUsable(owner, backup);

        return new Subject(owner.vm(), backup, path);
    }

    private static GuestPath parsePath(String text) {
        try {
            return GuestPath.parse(text);
        } catch (IllegalArgumentException e) {
            throw ProblemException.invalidParameter(
                    e.getMessage() + ".",
                    "Use a path from a listing, such as /root-part1/etc/hosts.");
        }
    }

    /**
     * Returns empty while the backup is being opened. Keeps to one server, which then has it open.
     */
    private Optional<Answer> open(
            HttpRequest request, Subject subject, FileRequest.Action action, long cursor) {
        var fileRequest =
                new FileRequest(
                        subject.backup().directory(), action, subject.path().toString(), cursor);
        var refusals = new ArrayList<String>();
        for (var server : subject.backup().servers()) {
            switch (HandlerGroup.await(
                    api.servers()
                            .openStream(
                                    server,
                                    replyTo ->
                                            new ServerQueryHandler.ReadBackupFiles(
                                                    fileRequest, replyTo)))) {
                case Reply.Done<RemoteStreams>(var streams) -> {
                    return awaitHeader(request, streams);
                }
                case Reply.Refused<RemoteStreams>(_, var reason, _) ->
                        refusals.add(
                                "On %s: %s".formatted(server, ReplyAwaiter.asSentence(reason)));
            }
        }
        throw ProblemException.conflict(String.join(" ", refusals), "Try again later.");
    }

    private static Optional<Answer> awaitHeader(HttpRequest request, RemoteStreams streams) {
        var materializer = TaskRegistry.materializer(request);
        var split =
                HandlerGroup.await(
                        streams.readOnlySource()
                                .initialTimeout(HEADER_TIMEOUT)
                                .prefixAndTail(1)
                                .runWith(Sink.head(), materializer));
        var first =
                split.first().stream()
                        .findFirst()
                        .orElse(ByteString.fromString((char) FileTransfer.FAILURE + LOST));
        if (first.head() == FileTransfer.HEADER) {
            try {
                return Optional.of(
                        new Answer(
                                FileTransfer.parseHeader(first.drop(1).utf8String()),
                                split.second()));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        split.second().runWith(Sink.cancelled(), materializer);
        if (first.head() == FileTransfer.STARTING) {
            return Optional.empty();
        }
        throw ProblemException.conflict(ReplyAwaiter.asSentence(first.drop(1).utf8String()), "");
    }

    /** Fails unless the transfer reaches its end, so that no client takes a part for the whole. */
    private static Source<ByteString, ?> dataOf(Source<ByteString, ?> messages) {
        return messages.concatLazy(
                        Source.single(
                                ByteString.fromString(
                                        (char) FileTransfer.FAILURE
                                                + "The download was interrupted")))
                .takeWhile(message -> message.head() != FileTransfer.END)
                .map(message -> {
                    if (message.head() != FileTransfer.DATA) {
                        throw new IOException(message.drop(1).utf8String());
                    }
                    return message.drop(1);
                });
    }

    private static HttpResponse respond(
            ContentType type, FileTransfer.Header header, Source<ByteString, ?> data) {
        // An entity of length 0 would never read its source.
        var length = header.bytes().filter(bytes -> bytes > 0);
        return HttpResponse.create()
                .withEntity(
                        length.isPresent()
                                ? HttpEntities.create(type, length.get(), data)
                                : HttpEntities.createChunked(type, data))
                .addHeader(RawHeader.create("X-Content-Type-Options", "nosniff"))
                .addHeader(RawHeader.create("Cache-Control", "no-store"));
    }
}
