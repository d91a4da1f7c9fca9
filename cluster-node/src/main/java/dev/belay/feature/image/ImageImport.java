package dev.belay.feature.image;

import dev.belay.http.Handlers;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.Asked;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.Images;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.job.ImageJobs;
import dev.belay.job.Progress;
import dev.belay.model.ClusterImage;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ServerLook;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.stream.javadsl.Source;

/** Copies a file into this server's image store, then records the image in the cluster log. */
record ImageImport(NodeContext node) implements ImageResource.Importer {
    @Override
    public CompletionStage<Reply<Source<Progress, ?>>> add(String name, String file, Asked by) {
        var refusal = node.reader().versionRefusal(ImageFeature.SINCE);
        var images = node.hypervisor().map(ServerLook::images).orElse(null);
        if (refusal.isPresent() || !(images instanceof ImageJobs jobs)) {
            return CompletableFuture.completedFuture(
                    Reply.conflict(
                            refusal.orElse(
                                    "%s is a witness and does not store images. Send the request to a server that has the file"
                                            .formatted(node.settings().self().name()))));
        }
        var job = jobs.add(name, file, image -> record(image, by));
        return Handlers.start(() -> {
            try {
                return new Reply.Done<>(Handlers.await(job).progress());
            } catch (HypervisorException e) {
                return Reply.conflict(String.valueOf(e.getMessage()));
            }
        });
    }

    /** Returns why the cluster refused the image. Blocks. */
    private Optional<String> record(ClusterImage image, Asked by) {
        var now = new Asked(Instant.now(), by.who(), by.from(), by.with(), by.what());
        try {
            var reply =
                    node.entities()
                            .request(
                                    Singletons.IMAGES,
                                    new ImageInput.AddImage(image),
                                    Optional.of(now))
                            .toCompletableFuture()
                            .join();
            return reply instanceof Reply.Refused<Images>(_, var why)
                    ? Optional.of(why)
                    : Optional.empty();
        } catch (CompletionException e) {
            throw new HypervisorException(
                    "The cluster did not respond, so the image may or may not have been added. Check before you retry: belay image list",
                    false);
        }
    }
}
