package dev.belay.http;

import dev.belay.http.Problem.Code;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.util.ByteString;

/** Reads a request's body into memory, subject to a size limit and a timeout. */
public final class BodyReader {
    static final int MAX_BODY_BYTES = 64 * 1024;

    /** A plan has the specifications of many VMs. */
    static final int MAX_PLAN_BYTES = 2 * 1024 * 1024;

    /**
     * An oversized body is read and discarded up to this size, so that the client receives an error
     * response instead of a connection reset.
     */
    private static final long MAX_DRAIN_BYTES = 4L * 1024 * 1024;

    private static final Duration READ_TIMEOUT = Duration.ofSeconds(5);

    private BodyReader() {}

    public static CompletionStage<HttpEntity.Strict> read(
            HttpRequest request, Materializer materializer) {
        return read(request, materializer, MAX_BODY_BYTES);
    }

    static CompletionStage<HttpEntity.Strict> read(
            HttpRequest request, Materializer materializer, int maxBytes) {
        if (request.entity() instanceof HttpEntity.Strict strict) {
            return CompletableFuture.completedFuture(requireWithinLimit(strict, maxBytes));
        }
        return request.entity()
                .withSizeLimit(MAX_DRAIN_BYTES)
                .getDataBytes()
                .runFold(
                        ByteString.emptyByteString(),
                        (buffer, chunk) -> buffer.size() > maxBytes ? buffer : buffer.concat(chunk),
                        materializer)
                .toCompletableFuture()
                .orTimeout(READ_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .exceptionallyCompose(failure ->
                        CompletableFuture.failedFuture(
                                failure instanceof TimeoutException
                                        ? slowBodyException()
                                        : failure))
                .thenApply(bytes ->
                        requireWithinLimit(
                                HttpEntities.create(request.entity().getContentType(), bytes),
                                maxBytes));
    }

    static Problem tooLargeProblem() {
        return tooLargeProblem(MAX_BODY_BYTES);
    }

    private static Problem tooLargeProblem(int maxBytes) {
        return new Problem(
                Code.BODY_TOO_LARGE,
                "The request body exceeds the limit of %d bytes. Nothing was changed."
                        .formatted(maxBytes),
                "Send only the VM specification. Refer to images and disks by name or path instead of uploading them.");
    }

    private static HttpEntity.Strict requireWithinLimit(HttpEntity.Strict body, int maxBytes) {
        if (body.getData().size() > maxBytes) {
            throw new ProblemException(tooLargeProblem(maxBytes));
        }
        return body;
    }

    private static ProblemException slowBodyException() {
        return new ProblemException(
                Code.BODY_TIMEOUT,
                "The request body was not fully received within %d s. Nothing was changed."
                        .formatted(READ_TIMEOUT.toSeconds()),
                "Check your connection and try again.");
    }
}
