package dev.belay.decision.link;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.link.LinkReport.LinkPath;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Phrases;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Describes the problems of redundant links for the cluster status and for alerts. */
public final class LinkConcerns {
    private static final int MAX_LISTED_PAIRS = 4;

    private LinkConcerns() {}

    public static List<Concern> of(LinkSurvey survey, int probePort) {
        if (survey.configured().links().isEmpty()) {
            return List.of();
        }
        var concerns = new ArrayList<Concern>();
        for (var report : survey.reports()) {
            if (!report.problem().isEmpty()) {
                concerns.add(
                        Concern.notice(
                                "link-prober/" + report.node(),
                                Concern.Kind.NETWORK,
                                "The cluster links of %s are not redundant"
                                        .formatted(report.node()),
                                report.problem(),
                                "Correct this, then run: belay cluster links"));
            }
        }
        survey.paths().stream()
                .filter(LinkPath::isFaulty)
                .collect(Collectors.groupingBy(LinkPath::link, TreeMap::new, Collectors.toList()))
                .forEach((link, paths) -> concerns.add(faultyLink(link, paths, probePort)));
        singleLinkNotice(survey).ifPresent(concerns::add);
        return List.copyOf(concerns);
    }

    private static Concern faultyLink(String link, List<LinkPath> paths, int probePort) {
        boolean isDown = paths.stream().anyMatch(path -> path.state() == LinkReport.State.DOWN);
        return Concern.notice(
                "cluster-link/" + link.replace('/', '-'),
                Concern.Kind.NETWORK,
                (link.equals(ClusterLinks.MAIN) ? "The main cluster link" : "Cluster link " + link)
                        + (isDown ? " is down" : " is losing packets"),
                "Probes are lost between %s. The nodes still reach each other, but another link failure may separate them."
                        .formatted(
                                list(
                                        paths.stream()
                                                .map(LinkPath::pair)
                                                .distinct()
                                                .sorted()
                                                .toList())),
                "Check its cables, switch, addresses and MTU, and that firewalls allow UDP port %d. For details: belay cluster links"
                        .formatted(probePort));
    }

    private static Optional<Concern> singleLinkNotice(LinkSurvey survey) {
        var pairs =
                survey.nodes().stream()
                        .flatMap(node ->
                                survey.nodes().stream()
                                        .filter(peer -> node.value().compareTo(peer.value()) < 0)
                                        .filter(peer ->
                                                survey.configured().between(node, peer).size() == 1)
                                        .map(peer -> node + " and " + peer))
                        .toList();
        return pairs.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        new Concern(
                                "cluster-link/single",
                                Concern.Kind.NETWORK,
                                Concern.Urgency.NONE,
                                Optional.empty(),
                                "Some nodes share only one cluster link",
                                "Only the main link connects %s.".formatted(list(pairs)),
                                "To protect them too, give them addresses on another link.",
                                List.of(),
                                List.of()));
    }

    private static String list(List<String> pairs) {
        return pairs.stream().limit(MAX_LISTED_PAIRS).collect(joining("; "))
                + (pairs.size() > MAX_LISTED_PAIRS
                        ? "; and " + Phrases.count(pairs.size() - MAX_LISTED_PAIRS, "more pair")
                        : "");
    }
}
