package dev.belay.bench.scale;

import dev.belay.model.ClusterImage;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The images of a server whose VMs have no disks. */
final class NoImages implements ImageStore {
    @Override
    public CompletionStage<GuestLine> read(ClusterImage image) {
        return CompletableFuture.failedFuture(refusal());
    }

    @Override
    public void take(ClusterImage image, InputStream bytes) {
        throw refusal();
    }

    @Override
    public List<ClusterImage> keep(List<ClusterImage> images, Supplier<Set<String>> named) {
        return List.of();
    }

    @Override
    public Map<String, String> lacking() {
        return Map.of();
    }

    private static HypervisorException refusal() {
        return new HypervisorException("A simulated VM has no disks.", false);
    }
}
