package dev.belay.feature.image;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.Images;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.http.HandlerGroup;
import dev.belay.job.ImageJobs;
import dev.belay.job.ProgressLine;
import dev.belay.model.ClusterImage;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ServerInspector;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.stream.javadsl.Source;

/** Copies a file into this server's image store, then records the image in the cluster log. */
record ImageImport(NodeContext node) implements ImageResource.Importer {
    @Override
    public CompletionStage<Reply<Source<ProgressLine, ?>>> add(
            String name, String file, AuditRecord audit) {
        var imageStore = node.inspector().map(ServerInspector::images).orElse(null);
        if (!(imageStore instanceof ImageJobs jobs)) {
            return CompletableFuture.completedFuture(
                    Reply.conflict(
                            "%s is a witness and does not store images. Send the request to a server that has the file"
                                    .formatted(node.settings().self().name())));
        }
        var job = jobs.startImport(name, file, image -> recordImage(image, audit));
        return HandlerGroup.supplyAsync(() -> {
            try {
                return new Reply.Done<>(HandlerGroup.await(job).updates());
            } catch (HypervisorException e) {
                return Reply.conflict(String.valueOf(e.getMessage()));
            }
        });
    }

    /**
     * Records the image in the cluster log. This method blocks.
     *
     * @return the reason for the refusal, or empty if the cluster accepted the image
     */
    private Optional<String> recordImage(ClusterImage image, AuditRecord audit) {
        var auditWithCurrentTime =
                new AuditRecord(
                        Instant.now(),
                        audit.principal(),
                        audit.clientAddress(),
                        audit.authMethod(),
                        audit.requestType());
        try {
            var reply =
                    node.entities()
                            .request(
                                    Singletons.IMAGES,
                                    new ImageInput.AddImage(image),
                                    Optional.of(auditWithCurrentTime))
                            .toCompletableFuture()
                            .join();
            return reply instanceof Reply.Refused<Images>(_, var reason, _)
                    ? Optional.of(reason)
                    : Optional.empty();
        } catch (CompletionException e) {
            throw new HypervisorException(
                    "The cluster did not respond, so the image may or may not have been added. Check before you retry: belay image list",
                    false);
        }
    }
}
