package dev.belay.feature.image;

import dev.belay.http.Handlers;
import dev.belay.backup.Checksum;
import dev.belay.decision.access.Asked;
import dev.belay.entity.Reply;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Tasks;
import dev.belay.job.Progress;
import dev.belay.job.ProgressJob;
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

/** Adds images whose files must first be received or verified. */
record RemoteImages(
        ImageResource.Importer importer,
        Optional<ImageTransfer> transfers,
        ExpectedChecksum expected) {
    /** Returns the progress of downloading and adding an image. Nothing begins until it is read. */
    Source<Progress, ?> download(
            String name, ImageDownload download, URI url, boolean allowLocal, Asked by) {
        var transfer = transfer();
        var file = transfer.reserve(name);
        var downloading =
                step(
                        "download the image from " + url.getHost(),
                        progress -> {
                            try (var response = download.open(url, allowLocal)) {
                                transfer.receive(
                                        response.body(),
                                        response.length(),
                                        file,
                                        expected,
                                        done ->
                                                progress.bytes(
                                                        done, Math.max(0, response.length())));
                            }
                        });
        return releasing(Tasks.then(downloading, _ -> add(name, file, by)), file);
    }

    /** Returns the progress of verifying and adding a file that is already on this server. */
    Source<Progress, ?> verify(String name, String path, Asked by) {
        var slot = transfer().reserve(name);
        var verifying =
                step(
                        "verify " + Query.shown(path),
                        progress -> {
                            var file = Path.of(path);
                            if (!Files.isRegularFile(file)) {
                                throw new IOException(
                                        "it is missing or not a regular file. Check the path on the server");
                            }
                            var blocks =
                                    Checksum.bytesOf(
                                            Files.size(file),
                                            read -> progress.bytes(read.done(), read.total()));
                            expected.verify(Checksum.of(file, blocks).sha256());
                        });
        return releasing(
                Tasks.then(verifying, _ -> progress(Handlers.await(importer.add(name, path, by)))),
                slot);
    }

    private static Source<Progress, ?> step(String action, ProgressJob.Work work) {
        var job =
                new ProgressJob(
                        action,
                        progress -> {
                            try {
                                work.run(progress);
                            } catch (IOException e) {
                                var why =
                                        e.getCause() instanceof EntityStreamException
                                                        || e.getCause()
                                                                instanceof StreamTcpException
                                                ? "the response is truncated, malformed or has a chunk over 2 MiB. Try again, or upload the file"
                                                : e.getMessage();
                                throw new IOException(
                                        "Cannot %s: %s. Nothing was changed."
                                                .formatted(action, why),
                                        e);
                            }
                            progress.tell(Progress.succeeded(Map.of()));
                        });
        return job.progress();
    }

    /** Returns when the body is stored, with the progress of adding it. */
    Source<Progress, ?> upload(String name, HttpRequest request, Asked by) {
        var transfer = transfer();
        var file = transfer.reserve(name);
        var entity = request.entity().withoutSizeLimit();
        var body =
                entity.getDataBytes()
                        .runWith(
                                StreamConverters.asInputStream(ImageTransfer.LONGEST_SILENCE),
                                Tasks.materializer(request));
        Runnable receive =
                () -> {
                    try (body) {
                        transfer.receive(
                                body,
                                entity.getContentLengthOption().orElse(-1),
                                file,
                                expected,
                                _ -> {});
                    } catch (IOException e) {
                        throw new ProblemException(
                                Problem.Code.CONFLICT,
                                "The upload failed: %s. Nothing was changed."
                                        .formatted(e.getMessage()),
                                "Check the file, the connection and the free space, and try again.");
                    }
                };
        try {
            Handlers.await(Handlers.offload("upload " + name, receive));
            return releasing(add(name, file, by), file);
        } catch (RuntimeException | Error e) {
            Handlers.await(Handlers.offload("discard " + name, () -> transfer.release(file)));
            throw e;
        }
    }

    private Source<Progress, ?> add(String name, Path file, Asked by) {
        return progress(withoutPath(Handlers.await(importer.add(name, file.toString(), by)), file));
    }

    static Source<Progress, ?> progress(Reply<Source<Progress, ?>> begun) {
        return Carrier.done(
                begun, Carrier.conflict(" Nothing was changed.", "Fix the problem and try again."));
    }

    private Source<Progress, ?> releasing(Source<Progress, ?> lines, Path file) {
        return lines.watchTermination((_, over) ->
                over.whenCompleteAsync(
                        (_, _) -> transfer().release(file), Thread::startVirtualThread));
    }

    private ImageTransfer transfer() {
        return transfers.orElseThrow(() ->
                new ProblemException(
                        Problem.Code.CONFLICT,
                        "This node is a witness and does not store images. Nothing was changed.",
                        "Use the web console or API of a server."));
    }

    /** The temporary file is gone when the user reads a refusal, so no command can repair it. */
    private static Reply<Source<Progress, ?>> withoutPath(
            Reply<Source<Progress, ?>> reply, Path file) {
        return reply instanceof Reply.Refused<Source<Progress, ?>>(_, var why)
                ? Reply.conflict(
                        why.replaceFirst(
                                        " On this server, run: .*",
                                        " Provide an uncompressed ISO or disk image.")
                                .replace(file.toString(), "'" + file.getFileName() + "'"))
                : reply;
    }
}
