package dev.belay.decision.image;

import dev.belay.model.ClusterImage;
import dev.belay.model.WireName;
import java.util.List;
import java.util.Optional;

/**
 * The cluster's disk images and ISOs, which are copied to every server.
 *
 * @param version the number of events applied, so a higher value identifies the newer list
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
