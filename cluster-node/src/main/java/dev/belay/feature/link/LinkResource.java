package dev.belay.feature.link;

import static java.util.stream.Collectors.toSet;

import dev.belay.cluster.Singletons;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.link.LinkReport;
import dev.belay.decision.link.LinkSurvey;
import dev.belay.decision.link.Subnet;
import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.spec.NicSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /cluster/links}. */
record LinkResource(ApiContext api, Supplier<LinkSurvey> surveys) implements Resource {
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);
    private static final long POLL_MILLIS = 250;

    record LinksView(
            List<ClusterLinks.Link> links,
            List<LinkReport.LinkPath> paths,
            List<String> warnings) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listLinks", this::list);
        routes.on("addLink", this::add);
        routes.on("removeLink", this::remove);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var survey = HandlerGroup.callBlocking(surveys);
        var problems =
                survey.reports().stream()
                        .filter(report -> !report.problem().isEmpty())
                        .map(report -> report.node() + ": " + report.problem());
        return api.respondWith(toView(survey, survey.configured(), problems.toList()));
    }

    private HttpResponse add(HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "subnet", "prefer");
        var subnet = parseSubnet(query);
        var survey = HandlerGroup.callBlocking(surveys);
        var link = survey.linkFor(subnet, query.flag("prefer", false));
        refuseIfPresent(survey.refusalToAdd(link));
        var links =
                api.submit(request, "add a link", Singletons.LINKS, new ClusterLinks.AddLink(link));
        return Responses.json(
                200,
                toView(
                        survey,
                        links,
                        survey.warningsFor(
                                link, api.state(Singletons.ENCRYPTION).enabled(), guestBridges())));
    }

    private Set<String> guestBridges() {
        return api.reader().vms().stream()
                .flatMap(vm -> vm.spec().nics().stream())
                .map(NicSpec::bridge)
                .collect(toSet());
    }

    private HttpResponse remove(HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "subnet");
        var name =
                query.text("subnet")
                        .filter(ClusterLinks.MAIN::equals)
                        .orElseGet(() -> parseSubnet(query).toString());
        var survey = HandlerGroup.callBlocking(this::awaitProbes);
        refuseIfPresent(survey.refusalToRemove(name));
        var links =
                api.submit(
                        request,
                        "remove a link",
                        Singletons.LINKS,
                        new ClusterLinks.RemoveLink(name, survey.configured()));
        return Responses.json(200, toView(survey, links, List.of()));
    }

    private LinkSurvey awaitProbes() {
        var deadline = TimeMark.after(PROBE_TIMEOUT);
        var survey = surveys.get();
        while (survey.isStillProbing() && !deadline.hasPassed() && Await.sleepMillis(POLL_MILLIS)) {
            survey = surveys.get();
        }
        return survey;
    }

    private static LinksView toView(LinkSurvey survey, ClusterLinks links, List<String> warnings) {
        return new LinksView(
                links.links(),
                new LinkSurvey(links, survey.nodes(), survey.reports()).paths(),
                warnings);
    }

    private static Subnet parseSubnet(QueryParameters query) {
        var text = query.text("subnet").orElse("");
        return Subnet.parse(text)
                .orElseThrow(() ->
                        ProblemException.invalidParameter(
                                "'%s' is not an IPv4 subnet. Nothing was changed."
                                        .formatted(QueryParameters.toDisplayText(text)),
                                "Specify a subnet such as 10.1.0.0/24."));
    }

    private static void refuseIfPresent(Optional<String> reason) {
        if (reason.isPresent()) {
            throw ProblemException.conflict(
                    reason.get(), "Nothing was changed. To list the links: belay cluster links");
        }
    }
}
