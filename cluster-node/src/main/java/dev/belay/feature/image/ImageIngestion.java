package dev.belay.feature.image;

import dev.belay.backup.Checksum;
import dev.belay.decision.access.AuditRecord;
import dev.belay.entity.Reply;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.TaskRegistry;
import dev.belay.job.ByteCounter;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.scaladsl.model.EntityStreamException;
import org.apache.pekko.stream.StreamTcpException;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.stream.javadsl.StreamConverters;

/**
 * Downloads, receives or verifies an image file, and then passes it to the importer, which adds the
 * image to the cluster.
 *
 * @param imageTransfer empty on a witness, which stores no images
 */
record ImageIngestion(
        ImageResource.Importer importer,
        Optional<ImageTransfer> imageTransfer,
        ExpectedChecksum expectedChecksum) {
    /**
     * Downloads and adds an image. The download starts only when the returned progress stream is
     * consumed.
     */
    Source<ProgressLine, ?> downloadAndAdd(
            String name,
            ImageDownload downloader,
            URI url,
            boolean allowLocalAddresses,
            AuditRecord auditRecord) {
        var transfer = requireTransfer();
        var file = transfer.reserveTemporaryFile(name);
        var downloadProgress =
                runStep(
                        "download the image from " + url.getHost(),
                        progress -> {
                            try (var response = downloader.open(url, allowLocalAddresses)) {
                                transfer.receive(
                                        response.body(),
                                        response.length(),
                                        file,
                                        expectedChecksum,
                                        bytesDone ->
                                                progress.reportBytes(
                                                        bytesDone, Math.max(0, response.length())));
                            }
                        });
        return cleanUpOnTermination(
                TaskRegistry.chain(downloadProgress, _ -> startImport(name, file, auditRecord)),
                file);
    }

    /** Verifies and adds a file that is already on this server, and returns a progress stream. */
    Source<ProgressLine, ?> verifyAndAdd(String name, String path, AuditRecord auditRecord) {
        var reservedPath = requireTransfer().reserveTemporaryFile(name);
        var verifyProgress =
                runStep(
                        "verify " + QueryParameters.toDisplayText(path),
                        progress -> {
                            var file = Path.of(path);
                            if (!Files.isRegularFile(file)) {
                                throw new IOException(
                                        "it is missing or not a regular file. Check the path on the server");
                            }
                            var progressListener =
                                    new ByteCounter(
                                            Files.size(file),
                                            readProgress ->
                                                    progress.reportBytes(
                                                            readProgress.doneBytes(),
                                                            readProgress.totalBytes()));
                            expectedChecksum.verify(Checksum.of(file, progressListener).sha256());
                        });
        return cleanUpOnTermination(
                TaskRegistry.chain(
                        verifyProgress,
                        _ ->
                                progressOrThrow(
                                        HandlerGroup.await(importer.add(name, path, auditRecord)))),
                reservedPath);
    }

    private static Source<ProgressLine, ?> runStep(String action, ProgressJob.Task work) {
        var job =
                new ProgressJob(
                        action,
                        progress -> {
                            try {
                                work.run(progress);
                            } catch (IOException e) {
                                var reason =
                                        e.getCause() instanceof EntityStreamException
                                                        || e.getCause()
                                                                instanceof StreamTcpException
                                                ? "the response is truncated, malformed or has a chunk over 2 MiB. Try again, or upload the file"
                                                : e.getMessage();
                                throw new IOException(
                                        "Cannot %s: %s. Nothing was changed."
                                                .formatted(action, reason),
                                        e);
                            }
                            progress.send(ProgressLine.succeeded(Map.of()));
                        });
        return job.updates();
    }

    /**
     * Blocks until the request body is stored in a temporary file. Then starts adding the image,
     * and returns a progress stream.
     */
    Source<ProgressLine, ?> receiveAndAdd(
            String name, HttpRequest request, AuditRecord auditRecord) {
        var transfer = requireTransfer();
        var file = transfer.reserveTemporaryFile(name);
        var entity = request.entity().withoutSizeLimit();
        var body =
                entity.getDataBytes()
                        .runWith(
                                StreamConverters.asInputStream(ImageTransfer.READ_TIMEOUT),
                                TaskRegistry.materializer(request));
        Runnable receive =
                () -> {
                    try (body) {
                        transfer.receive(
                                body,
                                entity.getContentLengthOption().orElse(-1),
                                file,
                                expectedChecksum,
                                _ -> {});
                    } catch (IOException e) {
                        throw ProblemException.conflict(
                                "The upload failed: %s. Nothing was changed."
                                        .formatted(e.getMessage()),
                                "Check the file, the connection and the free space, and try again.");
                    }
                };
        try {
            HandlerGroup.await(HandlerGroup.runOnPlatformThread("upload " + name, receive));
            return cleanUpOnTermination(startImport(name, file, auditRecord), file);
        } catch (RuntimeException | Error e) {
            HandlerGroup.await(
                    HandlerGroup.runOnPlatformThread(
                            "discard " + name, () -> transfer.deleteAndReleaseSlot(file)));
            throw e;
        }
    }

    private Source<ProgressLine, ?> startImport(String name, Path file, AuditRecord auditRecord) {
        var reply = HandlerGroup.await(importer.add(name, file.toString(), auditRecord));
        if (reply instanceof Reply.Refused<Source<ProgressLine, ?>>(_, var reason, _)) {
            reply = Reply.conflict(hideTemporaryPath(reason, file));
        }
        return progressOrThrow(reply)
                .map(update ->
                        update.error()
                                .map(error -> ProgressLine.failed(hideTemporaryPath(error, file)))
                                .orElse(update));
    }

    static Source<ProgressLine, ?> progressOrThrow(Reply<Source<ProgressLine, ?>> startReply) {
        return ReplyAwaiter.getOrThrow(
                startReply,
                ReplyAwaiter.asConflict(" Nothing was changed.", "Fix the problem and try again."));
    }

    private Source<ProgressLine, ?> cleanUpOnTermination(
            Source<ProgressLine, ?> progress, Path file) {
        return progress.watchTermination((_, termination) ->
                termination.whenCompleteAsync(
                        (_, _) -> requireTransfer().deleteAndReleaseSlot(file),
                        Thread::startVirtualThread));
    }

    private ImageTransfer requireTransfer() {
        return imageTransfer.orElseThrow(() ->
                ProblemException.conflict(
                        "This node is a witness and does not store images. Nothing was changed.",
                        "Use the web console or API of a server."));
    }

    /**
     * Removes the temporary path from an error message, along with any suggested command for fixing
     * the file. The file is deleted before the user sees the message.
     */
    private static String hideTemporaryPath(String error, Path file) {
        return error.replaceFirst(
                        " On this server, run: .*", " Provide an uncompressed ISO or disk image.")
                .replace(file.toString(), "'" + file.getFileName() + "'");
    }
}
