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

/** This server's copies of the cluster's disk images. */
public interface ImageStore {
    /** Registers an image with the cluster after the image has been fully stored on this server. */
    @FunctionalInterface
    interface Registrar {
        /**
         * Blocks until the cluster has accepted or rejected the image, and fails if the outcome
         * remains unknown.
         *
         * @return the reason for a rejection, or empty if the image was accepted
         */
        Optional<String> register(ClusterImage image);
    }

    /** Opens a complete local image for transfer to another server. */
    CompletionStage<DataChannel> read(ClusterImage image);

    /** Blocks until the image has been received and verified. A failure leaves no files behind. */
    void receive(ClusterImage image, InputStream bytes) throws IOException;

    /**
     * Removes files that belong to none of the {@code registeredImages} and have been unused for
     * some time.
     *
     * @param referencedImages supplies the images that VM specifications refer to; called only if
     *     needed
     * @return the images that are missing or incomplete on this server
     */
    List<ClusterImage> reconcile(
            List<ClusterImage> registeredImages, Supplier<Set<String>> referencedImages)
            throws IOException;

    /**
     * Maps each image's {@link ClusterImage#reference} to a user-facing description of what is
     * wrong with its local copy, or to an empty string if the copy is complete. This method is
     * thread-safe and does not block.
     */
    Map<String, String> problems();
}
