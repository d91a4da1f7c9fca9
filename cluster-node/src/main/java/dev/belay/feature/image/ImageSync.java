package dev.belay.feature.image;

import dev.belay.cluster.Singletons;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.model.ClusterImage;
import dev.belay.replica.ImageStore;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerQueryHandler;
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
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

    /** A server that dies says nothing more. */
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(20);

    private final NodeContext node;
    private final ImageStore store;
    private String lastWarning = ""; // Only the task's thread uses this.

    ImageSync(NodeContext node, ImageStore store) {
        this.node = node;
        this.store = store;
    }

    void reconcile() throws InterruptedException {
        // Before it has read the cluster log, this node would take all images for unneeded.
        if (!node.isCaughtUp().getAsBoolean()) {
            return;
        }
        try {
            for (var image :
                    store.reconcile(node.reader().state(Singletons.IMAGES).all(), this::filesUsedByVms)) {
                fetch(image);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Set<String> filesUsedByVms() {
        return node.reader().vms().stream()
                .flatMap(vm -> vm.vm().spec().files())
                .collect(Collectors.toSet());
    }

    /** From whichever server has it and time for it, not all from the same. */
    private void fetch(ClusterImage image) throws InterruptedException {
        var peers = new ArrayList<>(node.servers().reachableServers());
        peers.remove(node.settings().self().name());
        Collections.shuffle(peers);
        for (var server : peers) {
            try {
                var reply =
                        node.servers()
                                .open(server, replyTo -> new ServerQueryHandler.OpenImage(image, replyTo))
                                .toCompletableFuture()
                                .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
                if (reply instanceof Reply.Done<GuestStreams>(var stream)) {
                    receive(image, stream);
                    return;
                }
            } catch (ExecutionException | TimeoutException e) {
                LOG.debug("{} did not send image {}", server, image.name(), e);
            } catch (IOException | RuntimeException e) {
                warnUnlessRepeated(
                        "cannot fetch image %s from %s, will retry: %s"
                                .formatted(image.name(), server, e));
            }
        }
    }

    /** Says it once, however often it is tried. */
    private void warnUnlessRepeated(String message) {
        if (!message.equals(lastWarning)) {
            LOG.warn(message);
            lastWarning = message;
        }
    }

    private void receive(ClusterImage image, GuestStreams source) throws IOException {
        try (var in =
                source.readOnlySource()
                        .runWith(StreamConverters.asInputStream(READ_TIMEOUT), node.system())) {
            store.receive(image, in);
        }
    }
}
