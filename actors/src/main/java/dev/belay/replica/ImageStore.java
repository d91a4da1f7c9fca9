package dev.belay.replica;

import dev.belay.model.ClusterImage;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The images of the cluster, as far as this server has them. */
public interface ImageStore {
    /** Takes an image into the cluster that is whole on this server. */
    @FunctionalInterface
    interface Registrar {
        /**
         * Waits for the outcome, and fails if that stays unknown.
         *
         * @return why the cluster does not take it; empty: it does
         */
        Optional<String> register(ClusterImage image);
    }

    /** Opens an image that is whole here, for a server that lacks it. */
    CompletionStage<GuestChannel> read(ClusterImage image);

    /** Waits until the image has come, and is the one that was meant. Otherwise nothing is left. */
    void receive(ClusterImage image, InputStream bytes) throws IOException;

    /**
     * Removes what belongs to none of these images, and was needed by nobody for a while.
     *
     * @param referencedImages what VMs' specifications name; asked only if that matters
     * @return those that are not whole here
     */
    List<ClusterImage> reconcile(List<ClusterImage> images, Supplier<Set<String>> referencedImages)
            throws IOException;

    /**
     * What each image lacks here, by its {@link ClusterImage#reference}: a sentence for people, or
     * nothing if it is whole. Quick; any thread.
     */
    Map<String, String> problems();
}
