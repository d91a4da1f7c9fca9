package dev.belay.feature.image;

import dev.belay.cluster.Singletons;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.model.ClusterImage;
import dev.belay.replica.ImageStore;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerDesk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.apache.pekko.stream.javadsl.StreamConverters;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees each second which images the journal says that the cluster has, and fetches those that this
 * server lacks from another one. What nobody needs any more goes.
 */
final class ImageSync {
    private static final Logger LOG = LoggerFactory.getLogger(ImageSync.class);
    private static final Duration ANSWER = Duration.ofSeconds(3);

    /** A server that dies says nothing more. */
    private static final Duration LONGEST_SILENCE = Duration.ofSeconds(20);

    private final NodeContext node;
    private final ImageStore store;
    private String told = ""; // Only the task's thread uses this.

    ImageSync(NodeContext node, ImageStore store) {
        this.node = node;
        this.store = store;
    }

    void look() throws InterruptedException {
        // Before it has read the cluster log, this node would take all images for unneeded.
        if (!node.isCaughtUp().getAsBoolean()) {
            return;
        }
        try {
            for (var image :
                    store.keep(node.reader().state(Singletons.IMAGES).all(), this::named)) {
                fetch(image);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Set<String> named() {
        return node.reader().vms().stream()
                .flatMap(vm -> vm.vm().spec().files())
                .collect(Collectors.toSet());
    }

    /** From whichever server has it and time for it, not all from the same. */
    private void fetch(ClusterImage image) throws InterruptedException {
        var others = new ArrayList<>(node.servers().reachable());
        others.remove(node.settings().self().name());
        Collections.shuffle(others);
        for (var server : others) {
            try {
                var answer =
                        node.servers()
                                .open(server, replyTo -> new ServerDesk.OpenImage(image, replyTo))
                                .toCompletableFuture()
                                .get(ANSWER.toMillis(), TimeUnit.MILLISECONDS);
                if (answer instanceof Reply.Done<GuestStreams>(var bytes)) {
                    take(image, bytes);
                    return;
                }
            } catch (ExecutionException | TimeoutException e) {
                LOG.debug("{} did not send image {}", server, image.name(), e);
            } catch (IOException | RuntimeException e) {
                tell(
                        "cannot fetch image %s from %s, will retry: %s"
                                .formatted(image.name(), server, e));
            }
        }
    }

    /** Says it once, however often it is tried. */
    private void tell(String trouble) {
        if (!trouble.equals(told)) {
            LOG.warn(trouble);
            told = trouble;
        }
    }

    private void take(ClusterImage image, GuestStreams from) throws IOException {
        try (var bytes =
                from.listening()
                        .runWith(StreamConverters.asInputStream(LONGEST_SILENCE), node.system())) {
            store.take(image, bytes);
        }
    }
}
