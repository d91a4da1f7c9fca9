package dev.belay.feature.site;

import dev.belay.decision.Decision;
import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BootCheck;
import dev.belay.decision.site.Sites.Site;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.ServerJobs;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Caller;
import dev.belay.http.EntityTag;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Json;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.job.ProgressLine;
import dev.belay.server.ServerQueryHandler;
import dev.belay.spec.ChangePreview;
import dev.belay.spec.FieldChange;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import tools.jackson.databind.JsonNode;

/** Serves {@code /replications}, apart from takeovers. */
record ReplicationResource(SiteContext context, SiteMonitor monitor) implements Resource {
    private static final int DEFAULT_INTERVAL_SECONDS = 300;

    @Override
    public void register(RouteTable routes) {
        routes.on("listReplications", this::list);
        routes.onWithPathParameter("setReplication", this::set);
        routes.onWithPathParameter("stopReplication", this::stop);
        routes.onWithPathParameter("testStandby", this::test);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return context.api()
                .respondWith(
                        context.sharedVms().stream()
                                .filter(vm ->
                                        Caller.of(request).canAccess(vm.name())
                                                && !SiteContext.replicationOf(vm).alone())
                                .map(vm -> ReplicationView.of(vm, context, monitor))
                                .toList());
    }

    private record Settings(String to, int everySeconds) {}

    private HttpResponse set(String name, HttpRequest request) {
        boolean isDryRun =
                QueryParameters.parseAndValidate(request, ChangePreview.PARAMETER)
                        .flag(ChangePreview.PARAMETER, false);
        var vm = VmResource.parseName(name);
        var wanted =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "to and everySeconds",
                        fields ->
                                new Settings(
                                        fields.required(
                                                "to", fields.text("to", 100), "the name of a site"),
                                        fields.number(
                                                "everySeconds",
                                                Replication.MIN_INTERVAL_SECONDS,
                                                Replication.MAX_INTERVAL_SECONDS,
                                                Optional.of(DEFAULT_INTERVAL_SECONDS))));
        if (context.sites()
                .find(SiteResource.parseName(wanted.to()))
                .flatMap(Site::peer)
                .isEmpty()) {
            throw SiteResource.noSuchSite(wanted.to());
        }
        // A dry run may be for a VM that belay apply is about to create.
        Optional<VmState.Present> state =
                isDryRun
                        ? Optional.of(context.vms().confirmedState(vm))
                                .filter(VmState.Present.class::isInstance)
                                .map(VmState.Present.class::cast)
                        : Optional.of(VmResource.requireVm(context.api(), vm));
        var known = state.flatMap(present -> present.vm().replication());
        var current =
                known.filter(own -> own.intervalSeconds() > 0)
                        .map(own -> new Settings(own.site(), own.intervalSeconds()));
        var tag = EntityTag.of(current);
        tag.requireMatch(request, "The replication of VM '%s'".formatted(vm));
        var input =
                new SiteInput.Replicate(
                        UUID.randomUUID().toString(), wanted.to(), wanted.everySeconds());
        state.ifPresent(present -> rehearse(present, input, current.isEmpty()));
        if (isDryRun) {
            return Responses.json(
                    200,
                    new ChangePreview(
                            tag.value(),
                            FieldChange.between(
                                    Json.MAPPER.<JsonNode>valueToTree(
                                            current.orElse(new Settings("", 0))),
                                    Json.MAPPER.<JsonNode>valueToTree(wanted)),
                            List.of(),
                            List.of()));
        }
        return respond(context.send(vm, input, Caller.of(request)));
    }

    /** The operator learns now if the other site would refuse, and not from an alert. */
    private void rehearse(VmState.Present state, SiteInput.Replicate input, boolean asksOtherSite) {
        var decision =
                VmStateMachine.decide(
                        state,
                        new VmDecisionContext(Instant.now(), "preview", context.reader().view()),
                        new VmInput.Site(input));
        Optional<String> refusal =
                decision instanceof Decision.Rejected<VmEvent, ?>(_, var message)
                        ? Optional.of(message)
                        : StandbySpecs.unsupportedReason(state.spec());
        if (refusal.isEmpty() && asksOtherSite) {
            var subject =
                    state.vm()
                            .replication()
                            .filter(own -> own.site().equals(input.site()))
                            .map(SiteMessages.Subject::of)
                            .orElse(new SiteMessages.Subject(input.id(), 1));
            refusal =
                    HandlerGroup.callBlocking(() -> {
                        try {
                            var _ =
                                    context.call(
                                            input.site(),
                                            "offer",
                                            new SiteMessages.Offer(
                                                    subject,
                                                    input.intervalSeconds(),
                                                    StandbySpecs.toWire(state.spec()),
                                                    true));
                            return Optional.<String>empty();
                        } catch (IOException e) {
                            return Optional.of(
                                    "Site %s cannot keep a standby of %s. %s"
                                            .formatted(
                                                    input.site(),
                                                    state.name(),
                                                    SiteContext.describe(e)));
                        }
                    });
        }
        if (refusal.isPresent()) {
            throw ProblemException.conflict(
                    ReplyAwaiter.asSentence(refusal.get()) + VmResource.NOTHING_CHANGED,
                    "See: belay site list");
        }
    }

    private HttpResponse stop(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var state = requireShared(context, name);
        var own = SiteContext.replicationOf(state);
        return respond(
                context.send(
                        state.name(),
                        new SiteInput.Replicate(own.id(), own.site(), 0),
                        Caller.of(request)));
    }

    private HttpResponse respond(VmState state) {
        return Responses.json(200, ReplicationView.of((VmState.Present) state, context, monitor));
    }

    private HttpResponse test(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var state = requireStandby(context, name, "test");
        var own = SiteContext.replicationOf(state);
        var server = own.server().orElseThrow();
        var spec = StandbySpecs.withNewGenerationId(state.spec());
        if (BootCheck.of(spec).isEmpty()) {
            throw ProblemException.conflict(
                    "VM '%s' cannot be tested. %s."
                            .formatted(state.name(), BootCheck.NOTHING_TO_CHECK),
                    "Add one at its source. Run this there: belay vm change %s --health-check tcp:PORT"
                            .formatted(state.name()));
        }
        context.vms().requireRunnableOn(spec, server);
        var progress =
                new ServerJobs(context.api().servers())
                        .start(
                                server,
                                replyTo ->
                                        new ServerQueryHandler.TestStandby(own.id(), spec, replyTo))
                        .map(line ->
                                line.done() && !line.result().path("passed").asBoolean(false)
                                        ? ProgressLine.failed(
                                                "The standby of %s failed its test. %s"
                                                        .formatted(
                                                                state.name(),
                                                                ReplyAwaiter.asSentence(
                                                                        line.result()
                                                                                .path("detail")
                                                                                .asString(""))))
                                        : line);
        return context.api()
                .tasks()
                .trackAndRespond(
                        request,
                        "Test of the standby " + state.name(),
                        Optional.of(state.name()),
                        progress);
    }

    static VmState.Present requireShared(SiteContext context, String name) {
        var state = VmResource.requireVm(context.api(), VmResource.parseName(name));
        if (state.vm().replication().filter(own -> !own.alone()).isEmpty()) {
            throw ProblemException.conflict(
                    "VM '%s' is not replicated.%s"
                            .formatted(state.name(), VmResource.NOTHING_CHANGED),
                    "See: belay vm replicate --help");
        }
        return state;
    }

    static VmState.Present requireStandby(SiteContext context, String name, String command) {
        var state = requireShared(context, name);
        var own = SiteContext.replicationOf(state);
        if (own.role().isOwner()) {
            throw ProblemException.conflict(
                    "VM '%s' belongs to this site, and its standby is at site %s.%s"
                            .formatted(state.name(), own.site(), VmResource.NOTHING_CHANGED),
                    "Run this there: belay site %s %s".formatted(command, state.name()));
        }
        if (own.role() == Role.RETIRING) {
            throw ProblemException.conflict(
                    "VM '%s' is still becoming a standby.%s"
                            .formatted(state.name(), VmResource.NOTHING_CHANGED),
                    "Try again in a moment.");
        }
        return state;
    }
}
