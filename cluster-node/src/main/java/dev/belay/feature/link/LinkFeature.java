package dev.belay.feature.link;

import dev.belay.cluster.Singletons;
import dev.belay.cluster.liveness.LinkReportExchange;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.link.LinkSurvey;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.input.Mappers;
import dev.belay.link.LocalLinks;
import dev.belay.os.PeriodicTask;
import dev.belay.tunnel.Tunnel;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** Wires up redundant cluster links. */
public final class LinkFeature {
    private static final Duration SURVEY_INTERVAL = Duration.ofSeconds(4);

    private LinkFeature() {}

    public static Feature of(NodeContext node, LocalLinks localLinks, Tunnel tunnel) {
        var surveyor = new LinkSurveyor(node, localLinks);
        var states =
                node.livenessPort()
                        .revision()
                        .track(
                                "links",
                                () ->
                                        node.reader().state(Singletons.LINKS).links().isEmpty()
                                                ? Optional.empty()
                                                : Optional.of(
                                                        localLinks.report().withoutMeasurements()));
        LinkReportExchange.answerOn(
                node.livenessPort(),
                () -> {
                    var _ = states.get();
                    return Mappers.PLAIN.valueToTree(localLinks.report()).toString();
                });
        node.statusSources().addConcernSource(surveyor::concerns);
        return new Feature(
                api -> resources(api, surveyor::survey),
                new PeriodicTask(
                        "links", "apply the cluster links", () -> apply(node, localLinks, tunnel)),
                new PeriodicTask(
                        "link-survey",
                        "check the cluster links",
                        SURVEY_INTERVAL,
                        () -> SURVEY_INTERVAL,
                        surveyor::updateConcerns));
    }

    /**
     * Returns the routes.
     *
     * @param survey asks all nodes, and blocks
     */
    public static List<Resource> resources(ApiContext api, Supplier<LinkSurvey> survey) {
        return List.of(new LinkResource(api, survey));
    }

    private static void apply(NodeContext node, LocalLinks localLinks, Tunnel tunnel) {
        // While the cluster log is replayed, it shows older links than the saved ones.
        if (node.reader().isCaughtUp()) {
            var links = node.reader().state(Singletons.LINKS);
            localLinks.setLinks(links);
            links.links().forEach(link -> reportNewAddress(node, link, localLinks));
        }
        localLinks.reconcile();
        tunnel.setAddedLinkMtu(localLinks.smallestMtu());
    }

    private static void reportNewAddress(
            NodeContext node, ClusterLinks.Link link, LocalLinks localLinks) {
        localLinks
                .addressIn(link.network())
                .map(address ->
                        new ClusterLinks.NodeAddress(node.settings().self().name(), address))
                .filter(address -> !link.addresses().contains(address))
                .ifPresent(address ->
                        node.entities()
                                .request(
                                        Singletons.LINKS,
                                        new ClusterLinks.ReportLinkAddress(link.subnet(), address),
                                        Optional.empty()));
    }
}
