package dev.belay.feature.image;

import static java.util.stream.Collectors.toSet;

import dev.belay.cluster.Singletons;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.model.ClusterImage;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.ImageStore;
import dev.belay.server.RemoteStreams;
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
import org.apache.pekko.stream.javadsl.StreamConverters;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Periodically reconciles this server's image store with the images in the cluster log. Missing
 * images are fetched from other servers, and unused images are deleted.
 */
final class ImageSync {
    private static final Logger LOG = LoggerFactory.getLogger(ImageSync.class);
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

    /** Ends a transfer if the sending server has crashed. */
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(20);

    private final NodeContext node;
    private final ImageStore store;
    private String lastWarning = ""; // Accessed only by the thread that calls reconcile().

    ImageSync(NodeContext node, ImageStore store) {
        this.node = node;
        this.store = store;
    }

    void reconcile() throws InterruptedException {
        // Until this node has read the cluster log, all images would appear unused.
        if (!node.isStartupReplayDone().getAsBoolean()) {
            return;
        }
        try {
            for (var missingImage :
                    store.reconcile(
                            node.reader().state(Singletons.IMAGES).all(), this::filesUsedByVms)) {
                fetch(missingImage);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Set<String> filesUsedByVms() {
        return node.reader().vms().stream()
                .flatMap(vmState -> vmState.vm().specs())
                .flatMap(VmSpec::files)
                .collect(toSet());
    }

    /** Tries the other servers in random order, to spread the load. */
    private void fetch(ClusterImage image) throws InterruptedException {
        var peers = new ArrayList<>(node.servers().reachableServers());
        peers.remove(node.settings().self().name());
        Collections.shuffle(peers);
        for (var server : peers) {
            try {
                var reply =
                        node.servers()
                                .openStream(
                                        server,
                                        replyTo -> new ServerQueryHandler.OpenImage(image, replyTo))
                                .toCompletableFuture()
                                .get(ASK_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
                if (reply instanceof Reply.Done<RemoteStreams>(var streams)) {
                    receive(image, streams);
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

    private void warnUnlessRepeated(String message) {
        if (!message.equals(lastWarning)) {
            LOG.warn(message);
            lastWarning = message;
        }
    }

    private void receive(ClusterImage image, RemoteStreams streams) throws IOException {
        try (var in =
                streams.readOnlySource()
                        .runWith(StreamConverters.asInputStream(READ_TIMEOUT), node.system())) {
            store.receive(image, in);
        }
    }
}
