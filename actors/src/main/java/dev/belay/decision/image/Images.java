package dev.belay.decision.image;

import dev.belay.model.WireName;
import dev.belay.model.ClusterImage;
import java.util.List;
import java.util.Optional;

/**
 * The images of the cluster, which each of its servers gets.
 *
 * @param version how many events made it: of two the one with more is newer
 */
public record Images(@WireName("changes") long version, List<ClusterImage> all) {
    public static final Images EMPTY = new Images(0, List.of());

    public Images {
        all = List.copyOf(all);
    }

    public Optional<ClusterImage> find(String name) {
        return all.stream().filter(image -> image.name().equals(name)).findFirst();
    }
}
