package dev.belay.feature.drill;

import dev.belay.cluster.Singletons;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlan.Schedule;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem.Code;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.Amounts;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /drills}, which manages the schedule of monthly failover drills and shows the
 * latest results.
 */
public record DrillPlanResource(ApiContext api) implements Resource {
    private static final String PATH = "/api/v1/drills";

    /**
     * The drill schedule and results as the API shows them. The optional fields are empty if no
     * drills are scheduled.
     */
    public record DrillPlanView(
            @WireName("at") Optional<String> timeOfDay,
            Optional<String> zone,
            @WireName("switchOff") Optional<Boolean> allowPowerOff,
            @WireName("last") List<PastDrill> lastDrills) {
        /**
         * Omits the result texts unless the caller can access all VMs, because they may mention any
         * VM.
         */
        static DrillPlanView of(DrillPlan plan, Caller caller) {
            return new DrillPlanView(
                    plan.schedule()
                            .map(schedule ->
                                    "%02d:%02d".formatted(schedule.hour(), schedule.minute())),
                    plan.schedule().map(Schedule::zone),
                    plan.schedule().map(Schedule::allowPowerOff),
                    plan.lastDrills().stream()
                            .sorted(Comparator.comparing(drill -> drill.server().value()))
                            .map(drill ->
                                    new PastDrill(
                                            drill.server(),
                                            drill.at(),
                                            drill.verdict(),
                                            caller.permissions().isForAllVms()
                                                    ? drill.result()
                                                    : ""))
                            .toList());
        }
    }

    /** The most recent drill on a server. */
    public record PastDrill(
            ServerName server,
            Instant at,
            @WireName("course") DrillPlan.Verdict verdict,
            String result) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("showDrills", this::show);
        routes.on("planDrills", this::setSchedule);
        routes.on("endDrills", this::removeSchedule);
    }

    private HttpResponse show(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(
                DrillPlanView.of(api.state(Singletons.DRILL_PLAN), Caller.of(request)));
    }

    private HttpResponse setSchedule(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var schedule =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "at and zone",
                        fields -> {
                            var expectedFormat = "a time of day like 03:00";
                            var timeText =
                                    fields.required(
                                            "at",
                                            fields.text(
                                                    "at",
                                                    Amounts.MAX_TIME_ZONE_LENGTH,
                                                    expectedFormat,
                                                    text ->
                                                            text.matches(
                                                                    Amounts.TIME_OF_DAY_REGEX)),
                                            expectedFormat);
                            return new Schedule(
                                    timeText.isEmpty()
                                            ? 0
                                            : Integer.parseInt(timeText.split(":", -1)[0]),
                                    timeText.isEmpty()
                                            ? 0
                                            : Integer.parseInt(timeText.split(":", -1)[1]),
                                    fields.text("zone", Amounts.MAX_TIME_ZONE_LENGTH).orElse("UTC"),
                                    fields.flag("switchOff", false));
                        });
        return submit(request, "schedule monthly drills", Optional.of(schedule));
    }

    private HttpResponse removeSchedule(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return submit(request, "cancel monthly drills", Optional.empty());
    }

    private HttpResponse submit(
            HttpRequest request, String description, Optional<Schedule> schedule) {
        var caller = Caller.of(request);
        var command = new DrillPlanInput.PlanDrills(schedule);
        var plan =
                api.replyAwaiter()
                        .await(
                                ReplyAwaiter.RequestInfo.idempotent(description, PATH),
                                api.entities()
                                        .request(
                                                Singletons.DRILL_PLAN,
                                                command,
                                                Optional.of(caller.auditRecord(command))),
                                ReplyAwaiter.asProblemByReason(
                                        Code.CONFLICT,
                                        "Nothing was changed. The time zone must be UTC or a name like Europe/Berlin."));
        return Responses.json(200, DrillPlanView.of(plan, caller));
    }
}
