package dev.belay.feature.image;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.Optional;

/** Wires up cluster images: disk images and ISOs that are copied to every server. */
public final class ImageFeature {
    private ImageFeature() {}

    /** Creates the feature. A witness neither transfers nor syncs images. */
    public static Feature of(NodeContext node) {
        var imageTransfer =
                node.inspector()
                        .map(_ ->
                                new ImageTransfer(
                                        node.settings().disksDir().resolve("uploads"),
                                        directory -> directory.toFile().getUsableSpace()));
        return new Feature(
                api -> resources(api, new ImageImport(node), imageTransfer),
                node.inspector().stream()
                        .map(inspector -> new ImageSync(node, inspector.images()))
                        .map(sync ->
                                new PeriodicTask(
                                        "images",
                                        "sync images",
                                        () -> {
                                            imageTransfer.ifPresent(ImageTransfer::deleteLeftovers);
                                            sync.reconcile();
                                        }))
                        .toList());
    }

    public static List<Resource> resources(
            ApiContext api,
            ImageResource.Importer importer,
            Optional<ImageTransfer> imageTransfer) {
        return List.of(new ImageResource(api, importer, imageTransfer));
    }
}
