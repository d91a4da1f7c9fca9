package dev.belay.decision.link;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.link.LinkReport.LinkPath;
import dev.belay.decision.link.LinkReport.NicAddress;
import dev.belay.decision.link.LinkReport.State;
import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LinkSurveyTest {
    private static final String CABLE = "10.1.0.0/24";
    private static final ClusterLinks WITH_CABLE =
            new ClusterLinks(List.of(link(survey(ClusterLinks.NONE, State.UP, State.UP), CABLE)));

    private static LinkReport report(
            ServerName node, int host, List<LinkPath> paths, String... extraAddresses) {
        var addresses =
                Stream.concat(
                        Stream.of("10.0.0." + host, "192.168.122.1"), Stream.of(extraAddresses));
        return new LinkReport(
                node.value(),
                "10.0.0." + host,
                addresses
                        .map(address -> new NicAddress("nic" + address, address, 24, 1500))
                        .toList(),
                paths,
                "");
    }

    private static List<LinkPath> paths(String from, String to, State main, State cable) {
        return List.of(
                new LinkPath(from, to, ClusterLinks.MAIN, main, true, 0, 0),
                new LinkPath(from, to, CABLE, cable, false, 0, 0));
    }

    private static LinkSurvey survey(ClusterLinks links, State main, State cable) {
        return survey(
                links, paths("alpha", "beta", main, cable), paths("beta", "alpha", main, cable));
    }

    private static LinkSurvey survey(
            ClusterLinks links, List<LinkPath> fromAlpha, List<LinkPath> fromBeta) {
        return new LinkSurvey(
                links,
                List.of(ALPHA, BETA, GAMMA),
                List.of(
                        report(ALPHA, 1, fromAlpha, "10.1.0.1", "10.2.0.1"),
                        report(BETA, 2, fromBeta, "10.1.0.2"),
                        report(GAMMA, 3, List.of())));
    }

    private static ClusterLinks.Link link(LinkSurvey survey, String subnet) {
        return survey.linkFor(Subnet.parse(subnet).orElseThrow(), true);
    }

    @Test
    void refusesUnusableSubnets() {
        var survey = survey(WITH_CABLE, State.UP, State.UP);
        Map.of(
                        "10.0.0.128/25",
                        "main link of alpha",
                        "0.0.0.0/0",
                        "main link",
                        "10.1.0.0/16",
                        "overlaps the link " + CABLE,
                        "10.2.0.0/24",
                        "Only alpha",
                        "10.3.0.0/24",
                        "No node",
                        "192.168.122.0/24",
                        "both have the address")
                .forEach((subnet, cause) ->
                        assertThat(survey.refusalToAdd(link(survey, subnet)).orElse(""))
                                .contains(cause));
        assertThat(survey.refusalToAdd(link(survey, CABLE))).isEmpty();
    }

    @Test
    void directCableConnectsOnlyItsEndsUntilAnotherNodeReportsAnAddress() {
        assertThat(WITH_CABLE.between(ALPHA, BETA)).containsExactly(CABLE, "main");
        assertThat(WITH_CABLE.between(ALPHA, GAMMA)).containsExactly("main");
        var decision =
                (Decision.Accepted<ClusterLinks.Event, Void>)
                        WITH_CABLE.decide(
                                NOW,
                                new ClusterLinks.ReportLinkAddress(
                                        CABLE, new ClusterLinks.NodeAddress(GAMMA, "10.1.0.3")));
        assertThat(WITH_CABLE.apply(decision.events().getFirst()).between(ALPHA, GAMMA))
                .containsExactly(CABLE, "main");
    }

    @Test
    void removesOnlyLinksThatNobodyDependsOn() {
        assertThat(survey(WITH_CABLE, State.UP, State.UP).refusalToRemove(CABLE)).isEmpty();
        assertThat(survey(WITH_CABLE, State.UP, State.DOWN).refusalToRemove(CABLE)).isEmpty();
        assertThat(survey(WITH_CABLE, State.DOWN, State.UP).refusalToRemove(CABLE).orElse(""))
                .contains("last working link between alpha and beta");
        assertThat(survey(WITH_CABLE, State.UP, State.UP).refusalToRemove("10.0.0.0/24").orElse(""))
                .contains("main link cannot");
    }

    @Test
    void keepsALinkUnlessBothEndsConfirmAnother() {
        var fromAlpha = paths("alpha", "beta", State.UP, State.UP);
        for (var fromBeta :
                List.of(paths("beta", "alpha", State.DOWN, State.UP), List.<LinkPath>of())) {
            assertThat(survey(WITH_CABLE, fromAlpha, fromBeta).refusalToRemove(CABLE).orElse(""))
                    .contains("last working link");
        }
        var complete = survey(WITH_CABLE, State.UP, State.UP);
        var withoutBeta =
                new LinkSurvey(WITH_CABLE, complete.nodes(), complete.reports().subList(0, 1));
        assertThat(withoutBeta.refusalToRemove(CABLE).orElse("")).contains("beta does not respond");
    }

    @Test
    void probingIsCompleteOnceBothDirectionsHaveAResult() {
        assertThat(survey(WITH_CABLE, State.DOWN, State.UP).isStillProbing()).isFalse();
        assertThat(survey(WITH_CABLE, State.UNKNOWN, State.UP).isStillProbing()).isTrue();
        var fromAlpha = paths("alpha", "beta", State.UP, State.UP);
        assertThat(survey(WITH_CABLE, fromAlpha, List.of()).isStillProbing()).isTrue();
    }

    @Test
    void secondOfTwoSimultaneousRemovalsIsRefused() {
        var other = new ClusterLinks.Link("10.2.0.0/24", false, List.of());
        var both = WITH_CABLE.apply(new ClusterLinks.LinkSaved(NOW, other));
        var removal = new ClusterLinks.RemoveLink(CABLE, both);
        assertThat(both.decide(NOW, removal)).isInstanceOf(Decision.Accepted.class);
        assertThat(WITH_CABLE.decide(NOW, removal)).isInstanceOf(Decision.Rejected.class);
    }

    @Test
    void deadStandbyLinkNeedsAttentionUnlessThePeerIsGone() {
        var survey = survey(WITH_CABLE, State.UP, State.DOWN);
        assertThat(LinkConcerns.of(survey, 7361))
                .filteredOn(Concern::needsAttention)
                .extracting(Concern::title)
                .containsExactly("Cluster link 10.1.0.0/24 is down");
        assertThat(
                        LinkConcerns.of(
                                new LinkSurvey(
                                        WITH_CABLE, survey.nodes(), survey.reports().subList(0, 1)),
                                7361))
                .noneMatch(Concern::needsAttention);
    }

    @Test
    void subnetsRoundTripAndDamagedTextNeverThrows() {
        var random = new Random(78);
        for (int i = 0; i < 5000; i++) {
            var subnet = new Subnet(random.nextLong(1L << 32), random.nextInt(33));
            assertThat(Subnet.parse(subnet.toString())).contains(subnet);
            var text = new StringBuilder(subnet.toString());
            text.insert(random.nextInt(text.length() + 1), "09./- x\n".charAt(random.nextInt(8)));
            Subnet.parse(text.toString())
                    .ifPresent(parsed ->
                            assertThat(parsed.contains(text.substring(0, text.indexOf("/"))))
                                    .isTrue());
        }
    }
}
