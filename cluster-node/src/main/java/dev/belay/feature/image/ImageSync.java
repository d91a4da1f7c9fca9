package dev.belay.feature.image;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.model.ClusterImage;
import dev.belay.node.Wiring;
import dev.belay.os.PeriodicTask;
import dev.belay.replica.ImageStore;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerDesk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.stream.javadsl.StreamConverters;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees each second which images the journal says that the cluster has, and fetches those that this
 * server lacks from another one. What nobody needs any more goes.
 */
public final class ImageSync {
    private static final Logger LOG = LoggerFactory.getLogger(ImageSync.class);
    private static final Duration ANSWER = Duration.ofSeconds(3);

    /** A server that dies says nothing more. */
    private static final Duration LONGEST_SILENCE = Duration.ofSeconds(20);

    private final ActorSystem<?> system;
    private final NodeDirectory directory;
    private final ClusterModel model;
    private final Wiring wiring;
    private final ImageStore store;
    private final BooleanSupplier knowsAll;
    private String told = ""; // Of the thread only.

    /**
     * @param knowsAll whether this node has read the journal: before, it would take all images for
     *     unneeded
     */
    public ImageSync(
            ActorSystem<?> system,
            NodeDirectory directory,
            ClusterModel model,
            Wiring wiring,
            ImageStore store,
            BooleanSupplier knowsAll) {
        this.system = system;
        this.directory = directory;
        this.model = model;
        this.wiring = wiring;
        this.store = store;
        this.knowsAll = knowsAll;
    }

    public PeriodicTask looks() {
        return new PeriodicTask("images", "sync images", this::look);
    }

    private void look() throws InterruptedException {
        if (!knowsAll.getAsBoolean()) {
            return;
        }
        try {
            for (var image : store.keep(model.images().all(), this::named)) {
                fetch(image);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Set<String> named() {
        return model.vms().values().stream()
                .flatMap(vm -> vm.vm().spec().files())
                .collect(Collectors.toSet());
    }

    /** From whichever server has it and time for it, not all from the same. */
    private void fetch(ClusterImage image) throws InterruptedException {
        var others =
                directory.servers().stream()
                        .filter(node -> !node.name().equals(directory.self()))
                        .filter(node -> model.isReachable(node.name()))
                        .collect(Collectors.toList());
        Collections.shuffle(others);
        for (var node : others) {
            try {
                var answer = ask(node, image);
                if (answer.refusal().isEmpty()) {
                    take(image, GuestStreams.of(answer, system));
                    return;
                }
            } catch (ExecutionException | TimeoutException e) {
                LOG.debug("{} did not send image {}", node.name(), image.name(), e);
            } catch (IOException | RuntimeException e) {
                tell(
                        "cannot fetch image %s from %s, will retry: %s"
                                .formatted(image.name(), node.name(), e));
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

    private ServerDesk.GuestOpened ask(Node node, ClusterImage image)
            throws InterruptedException, ExecutionException, TimeoutException {
        return AskPattern.ask(
                        wiring.server(node),
                        (ActorRef<ServerDesk.GuestOpened> replyTo) ->
                                new ServerDesk.OpenImage(image, replyTo),
                        ANSWER,
                        system.scheduler())
                .toCompletableFuture()
                .get(ANSWER.toMillis(), TimeUnit.MILLISECONDS);
    }

    private void take(ClusterImage image, GuestStreams from) throws IOException {
        try (var bytes =
                from.listening().runWith(StreamConverters.asInputStream(LONGEST_SILENCE), system)) {
            store.take(image, bytes);
        }
    }
}
