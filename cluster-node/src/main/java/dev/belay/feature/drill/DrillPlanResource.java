package dev.belay.feature.drill;

import dev.belay.cluster.Singletons;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlan.TimeOfDay;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem.Code;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Amounts;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /drills}: those that Belay begins by itself, and how the last ones went. */
public record DrillPlanResource(ApiContext api) implements Resource {
    private static final String PATH = "/api/v1/drills";

    /**
     * What the API shows.
     *
     * @param at the time of day; null: there are none
     */
    public record DrillPlanView(
            Optional<String> at,
            Optional<String> zone,
            Optional<Boolean> switchOff,
            List<PastDrill> last) {
        /**
         * @param caller who may ask for some VMs only, and then is not told what names others
         */
        static DrillPlanView of(DrillPlan plan, Caller caller) {
            return new DrillPlanView(
                    plan.monthly().map(time -> "%02d:%02d".formatted(time.hour(), time.minute())),
                    plan.monthly().map(TimeOfDay::zone),
                    plan.monthly().map(TimeOfDay::mayBeOff),
                    plan.last().stream()
                            .sorted(Comparator.comparing(held -> held.server().value()))
                            .map(held ->
                                    new PastDrill(
                                            held.server(),
                                            held.at(),
                                            held.course(),
                                            caller.may().isForAllVms() ? held.result() : ""))
                            .toList());
        }
    }

    /** The last drill of a server. */
    public record PastDrill(
            ServerName server, Instant at, DrillPlan.Course course, String result) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("showDrills", this::show);
        routes.on("planDrills", this::plan);
        routes.on("endDrills", this::end);
    }

    private HttpResponse show(HttpRequest request) {
        Query.of(request);
        return api.show(DrillPlanView.of(api.state(Singletons.DRILLS), Caller.of(request)));
    }

    private HttpResponse plan(HttpRequest request) {
        Query.of(request);
        var time =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "at and zone",
                        fields -> {
                            var form = "a time of day like 03:00";
                            var at =
                                    fields.required(
                                            "at",
                                            fields.text(
                                                    "at",
                                                    Amounts.MOST_ZONE,
                                                    form,
                                                    text -> text.matches(Amounts.TIME_OF_DAY)),
                                            form);
                            return new TimeOfDay(
                                    at.isEmpty() ? 0 : Integer.parseInt(at.split(":", -1)[0]),
                                    at.isEmpty() ? 0 : Integer.parseInt(at.split(":", -1)[1]),
                                    fields.text("zone", Amounts.MOST_ZONE).orElse("UTC"),
                                    fields.flag("switchOff", false));
                        });
        return carry(request, "schedule monthly drills", Optional.of(time));
    }

    private HttpResponse end(HttpRequest request) {
        Query.of(request);
        return carry(request, "cancel monthly drills", Optional.empty());
    }

    private HttpResponse carry(HttpRequest request, String what, Optional<TimeOfDay> monthly) {
        var caller = Caller.of(request);
        var wish = new DrillPlanInput.PlanDrills(monthly);
        var plan =
                api.carrier()
                        .carry(
                                Carrier.Wish.idempotent(what, PATH),
                                api.entities()
                                        .request(
                                                Singletons.DRILLS,
                                                wish,
                                                Optional.of(caller.asks(wish))),
                                Carrier.byReason(
                                        Code.CONFLICT,
                                        "Nothing was changed. The time zone must be UTC or a name like Europe/Berlin."));
        return Answers.json(200, DrillPlanView.of(plan, caller));
    }
}
