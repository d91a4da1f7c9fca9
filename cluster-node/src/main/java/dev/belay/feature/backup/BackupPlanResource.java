package dev.belay.feature.backup;

import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlan.BackupTry;
import dev.belay.decision.backup.BackupPlan.Daily;
import dev.belay.decision.backup.BackupPlanInput.PlanBackups;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Amounts;
import dev.belay.input.Fields;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /backups} and {@code /vms/{name}/backup/plan}: the backups that Belay makes by itself. */
public record BackupPlanResource(ApiContext api, BackupOwners owners) implements Resource {
    private static final int LONGEST_FOLDER = 200;
    private static final String USUAL_TIME = "03:00";

    /** What the API shows of a plan. */
    public record BackupPlanView(
            VmName vm,
            String to,
            Optional<Integer> keep,
            String at,
            String zone,
            Instant next,
            Optional<BackupTry> saved,
            Optional<BackupTry> failed) {
        static BackupPlanView of(BackupPlan plan, Instant now) {
            var daily = plan.daily();
            return new BackupPlanView(
                    plan.vm(),
                    daily.folder(),
                    Optional.of(daily.keep()).filter(keep -> keep > 0),
                    "%02d:%02d".formatted(daily.hour(), daily.minute()),
                    daily.zone(),
                    plan.next(now),
                    plan.saved(),
                    plan.failed());
        }
    }

    @Override
    public void register(RouteTable routes) {
        routes.on("listBackupPlans", this::list);
        routes.onNamed("planBackups", this::plan);
        routes.onNamed("endBackups", this::end);
    }

    private HttpResponse list(HttpRequest request) {
        Query.of(request);
        return api.show(views(api.state(Singletons.BACKUPS), Caller.of(request)));
    }

    private HttpResponse plan(String name, HttpRequest request) {
        var caller = operator(request);
        var daily =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "to, keep, at and zone",
                        BackupPlanResource::daily);
        var vm = VmResource.name(name);
        mustBeSavable(VmResource.find(api, vm));
        return carry(caller, new PlanBackups(vm, Optional.of(daily)));
    }

    private static void mustBeSavable(Present vm) {
        BackupOrder.refusal(vm.vm().spec())
                .ifPresent(why -> {
                    throw new ProblemException(
                            Problem.Code.CONFLICT,
                            why + " Nothing was changed.",
                            "Backups require mirrored disks.");
                });
    }

    /**
     * The plan of a deleted VM can be ended, too. A name without plan or VM may be a typing error.
     */
    private HttpResponse end(String name, HttpRequest request) {
        var caller = operator(request);
        var vm = VmResource.name(name);
        var wish = new PlanBackups(vm, Optional.empty());
        if (api.state(Singletons.BACKUPS).of(vm).isEmpty()) {
            VmResource.find(api, vm);
        }
        return carry(caller, wish);
    }

    private static Caller operator(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        BackupResource.mustBeForAllVms(caller);
        return caller;
    }

    private static Daily daily(Fields fields) {
        var form = "the absolute path of a directory on the VM's servers, like /backup";
        var to =
                fields.required(
                        "to",
                        fields.text("to", LONGEST_FOLDER, form, text -> text.startsWith("/")),
                        form);
        int keep = fields.number("keep", 1, BackupResource.MOST_KEPT, Optional.of(0));
        var at =
                fields.text(
                                "at",
                                Amounts.MOST_ZONE,
                                "a time of day like 03:00",
                                text -> text.matches(Amounts.TIME_OF_DAY))
                        .orElse(USUAL_TIME)
                        .split(":", -1);
        return new Daily(
                to,
                keep,
                Integer.parseInt(at[0]),
                Integer.parseInt(at[1]),
                fields.text("zone", Amounts.MOST_ZONE).orElse("UTC"));
    }

    private HttpResponse carry(Caller caller, PlanBackups wish) {
        var plans =
                api.carrier()
                        .carry(
                                Carrier.Wish.idempotent(
                                        "set backup schedule for " + wish.vm(), "/api/v1/backups"),
                                api.entities()
                                        .request(
                                                Singletons.BACKUPS,
                                                wish,
                                                Optional.of(caller.asks(wish))),
                                Carrier.byReason(Code.CONFLICT, "Nothing was changed."));
        return Answers.json(200, views(plans, caller));
    }

    private List<BackupPlanView> views(BackupPlans plans, Caller caller) {
        var now = Instant.now();
        return plans.all().stream()
                .filter(plan -> caller.mayAskFor(plan.vm()))
                .map(plan ->
                        owners.hasInheritedSchedule(plan.vm())
                                ? BackupPlan.of(plan.vm(), plan.daily(), plan.since())
                                : plan)
                .map(plan -> BackupPlanView.of(plan, now))
                .toList();
    }
}
