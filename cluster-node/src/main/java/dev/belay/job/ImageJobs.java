package dev.belay.job;

import dev.belay.replica.ImageStore;
import java.util.concurrent.CompletionStage;

/** An image store that also imports files. Only its own node can start such a job. */
public interface ImageJobs extends ImageStore {
    /** Starts importing the file at this absolute path, or fails with a message for the user. */
    CompletionStage<ProgressJob> add(String name, String absolutePath, Registrar registrar);
}
