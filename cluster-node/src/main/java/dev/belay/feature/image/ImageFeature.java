package dev.belay.feature.image;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.util.List;

/** Wires up cluster images. */
public final class ImageFeature {
    /** The first cluster version that has images. */
    static final int SINCE = 2;

    private ImageFeature() {}

    public static Feature of(NodeContext node) {
        return new Feature(
                api -> resources(api, new ImageImport(node)),
                node.hypervisor().stream()
                        .map(server ->
                                new PeriodicTask(
                                        "images",
                                        "sync images",
                                        new ImageSync(node, server.images())::look))
                        .toList());
    }

    public static List<Resource> resources(ApiContext api, ImageResource.Importer importer) {
        return List.of(new ImageResource(api, importer));
    }
}
