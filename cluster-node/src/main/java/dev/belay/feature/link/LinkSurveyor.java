package dev.belay.feature.link;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.liveness.LinkReportExchange;
import dev.belay.decision.link.LinkConcerns;
import dev.belay.decision.link.LinkReport;
import dev.belay.decision.link.LinkSurvey;
import dev.belay.decision.status.Concern;
import dev.belay.feature.NodeContext;
import dev.belay.input.CheckedJson;
import dev.belay.input.Mappers;
import dev.belay.link.LocalLinks;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Gatherers;
import tools.jackson.databind.DeserializationFeature;

/** Collects the reachable nodes' reports about their links. */
final class LinkSurveyor {
    private final NodeContext node;
    private final LocalLinks localLinks;
    private volatile List<Concern> concerns = List.of();
    private final Map<ServerName, CachedReport> cache = new ConcurrentHashMap<>();

    private record CachedReport(long revision, LinkReport report) {}

    LinkSurveyor(NodeContext node, LocalLinks localLinks) {
        this.node = node;
        this.localLinks = localLinks;
    }

    List<Concern> concerns() {
        return concerns;
    }

    void updateConcerns() {
        concerns =
                node.reader().state(Singletons.LINKS).links().isEmpty()
                        ? List.of()
                        : LinkConcerns.of(
                                survey(this::fetchIfChanged),
                                node.settings().intValue("cluster.link-port"));
    }

    LinkSurvey survey() {
        return survey(this::fetch);
    }

    private LinkSurvey survey(Function<NodeDirectory.Node, Optional<LinkReport>> source) {
        var nodes = node.settings().nodeDirectory().nodes();
        return new LinkSurvey(
                node.reader().state(Singletons.LINKS),
                nodes.stream().map(NodeDirectory.Node::name).toList(),
                nodes.stream()
                        .gather(Gatherers.mapConcurrent(nodes.size(), source))
                        .flatMap(Optional::stream)
                        .toList());
    }

    private Optional<LinkReport> fetchIfChanged(NodeDirectory.Node peer) {
        var summary = node.beacons().summaryOf(peer.name());
        if (summary.isEmpty() || !node.model().isReachable(peer.name())) {
            return fetch(peer);
        }
        long revision = summary.get().revision();
        var cached = cache.get(peer.name());
        if (cached != null && cached.revision() == revision) {
            return Optional.of(cached.report());
        }
        var report = fetch(peer);
        report.ifPresent(fetched -> cache.put(peer.name(), new CachedReport(revision, fetched)));
        return report;
    }

    private Optional<LinkReport> fetch(NodeDirectory.Node peer) {
        if (peer.name().equals(node.settings().self().name())) {
            return Optional.of(localLinks.report());
        }
        try {
            return node.model().isReachable(peer.name())
                    ? Optional.of(
                            CheckedJson.read(() ->
                                    Mappers.PLAIN
                                            .readerFor(LinkReport.class)
                                            .without(
                                                    DeserializationFeature
                                                            .FAIL_ON_UNKNOWN_PROPERTIES)
                                            .readValue(
                                                    LinkReportExchange.fetch(
                                                            peer, node.livenessPort().port()))))
                    : Optional.empty();
        } catch (IOException _) {
            // A node that does not respond has a concern of its own.
            return Optional.empty();
        }
    }
}
