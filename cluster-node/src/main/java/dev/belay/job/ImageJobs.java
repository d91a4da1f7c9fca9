package dev.belay.job;

import dev.belay.replica.ImageStore;
import java.util.concurrent.CompletionStage;

/**
 * An image store that can also import a local file as an image. An import can be started only on
 * the node that hosts the store.
 */
public interface ImageJobs extends ImageStore {
    /**
     * Starts a job that imports the file. If the job cannot start, the stage fails with a message
     * for the user.
     */
    CompletionStage<ProgressJob> startImport(String name, String absolutePath, Registrar registrar);
}
