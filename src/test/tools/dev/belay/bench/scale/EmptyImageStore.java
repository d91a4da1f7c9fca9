package dev.belay.bench.scale;

import dev.belay.model.ClusterImage;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * An image store that is always empty. Simulated servers need no images, because their VMs have no
 * disks.
 */
final class EmptyImageStore implements ImageStore {
    @Override
    public CompletionStage<DataChannel> read(ClusterImage image) {
        return CompletableFuture.failedFuture(unsupported());
    }

    @Override
    public void receive(ClusterImage image, InputStream bytes) {
        throw unsupported();
    }

    @Override
    public List<ClusterImage> reconcile(
            List<ClusterImage> images, Supplier<Set<String>> referencedFiles) {
        return List.of();
    }

    @Override
    public Map<String, String> problems() {
        return Map.of();
    }

    private static HypervisorException unsupported() {
        return new HypervisorException("A simulated VM has no disks.", false);
    }
}
