package dev.belay.feature.backup;

import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BackupPlan.DailySchedule;
import dev.belay.decision.backup.BackupPlanInput.PlanBackups;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.Amounts;
import dev.belay.input.FieldReader;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.time.LocalTime;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /backups} and {@code /vms/{name}/backup/plan}, which manage backup plans. A plan
 * holds a VM's daily backup schedule and its latest results.
 */
public record BackupPlanResource(ApiContext api, BackupOwners owners) implements Resource {
    private static final int MAX_DIRECTORY_LENGTH = 200;
    private static final String DEFAULT_TIME_OF_DAY = "03:00";

    /**
     * A backup plan as the API shows it.
     *
     * @param keep the number of backups to keep, or empty to keep all
     */
    public record BackupPlanView(
            VmName vm,
            @WireName("to") String directory,
            Optional<Integer> keep,
            @WireName("at") String timeOfDay,
            String zone,
            @WireName("next") Instant nextAttemptAt,
            @WireName("saved") Optional<BackupAttempt> lastSuccess,
            @WireName("failed") Optional<BackupAttempt> lastFailure,
            boolean savedRemoved) {
        static BackupPlanView of(BackupPlan plan, BackupOwners owners, Instant now) {
            var schedule = plan.schedule();
            return new BackupPlanView(
                    plan.vm(),
                    schedule.directory(),
                    Optional.of(schedule.keep()).filter(keep -> keep > 0),
                    "%02d:%02d".formatted(schedule.hour(), schedule.minute()),
                    schedule.zone(),
                    plan.nextAttemptAt(now),
                    plan.lastSuccess(),
                    plan.lastFailure(),
                    owners.isRemoved(plan.vm(), plan.lastSuccess()));
        }
    }

    @Override
    public void register(RouteTable routes) {
        routes.on("listBackupPlans", this::list);
        routes.onWithPathParameter("planBackups", this::setPlan);
        routes.onWithPathParameter("endBackups", this::removePlan);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(
                toAccessibleViews(api.state(Singletons.BACKUP_PLANS), Caller.of(request)));
    }

    private HttpResponse setPlan(String name, HttpRequest request) {
        var caller = validateQueryAndAuthorizeCaller(request);
        var schedule =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "to, keep, at and zone",
                        BackupPlanResource::parseSchedule);
        var vm = VmResource.parseName(name);
        requireBackupSupport(VmResource.requireVm(api, vm));
        return submit(caller, new PlanBackups(vm, Optional.of(schedule)));
    }

    private static void requireBackupSupport(Present state) {
        BackupParameters.unsupportedReason(state.spec())
                .ifPresent(reason -> {
                    throw ProblemException.conflict(
                            reason + " Nothing was changed.",
                            "Backups require mirrored or shared disks.");
                });
    }

    /**
     * Removes a plan, even if its VM was deleted. A name that matches neither a plan nor a VM is
     * rejected as a likely typo.
     */
    private HttpResponse removePlan(String name, HttpRequest request) {
        var caller = validateQueryAndAuthorizeCaller(request);
        var vm = VmResource.parseName(name);
        var command = new PlanBackups(vm, Optional.empty());
        if (api.state(Singletons.BACKUP_PLANS).find(vm).isEmpty()) {
            VmResource.requireVm(api, vm);
        }
        return submit(caller, command);
    }

    private static Caller validateQueryAndAuthorizeCaller(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        BackupResource.requireAccessToAllVms(caller);
        return caller;
    }

    private static DailySchedule parseSchedule(FieldReader fields) {
        var expectedFormat = "the absolute path of a directory on the VM's servers, like /backup";
        var directory =
                fields.required(
                        "to",
                        fields.text(
                                "to",
                                MAX_DIRECTORY_LENGTH,
                                expectedFormat,
                                text -> text.startsWith("/")),
                        expectedFormat);
        int keepCount = fields.number("keep", 1, BackupResource.MAX_KEEP_COUNT, Optional.of(0));
        var time = parseTimeOfDay(fields);
        return new DailySchedule(
                directory,
                keepCount,
                time.getHour(),
                time.getMinute(),
                fields.text("zone", Amounts.MAX_TIME_ZONE_LENGTH).orElse("UTC"));
    }

    static LocalTime parseTimeOfDay(FieldReader fields) {
        var hourAndMinute =
                fields.text(
                                "at",
                                Amounts.MAX_TIME_ZONE_LENGTH,
                                "a time of day like 03:00",
                                text -> text.matches(Amounts.TIME_OF_DAY_REGEX))
                        .orElse(DEFAULT_TIME_OF_DAY)
                        .split(":", -1);
        return LocalTime.of(Integer.parseInt(hourAndMinute[0]), Integer.parseInt(hourAndMinute[1]));
    }

    private HttpResponse submit(Caller caller, PlanBackups command) {
        var plans =
                api.replyAwaiter()
                        .await(
                                ReplyAwaiter.RequestInfo.idempotent(
                                        "set backup schedule for " + command.vm(),
                                        "/api/v1/backups"),
                                api.entities()
                                        .request(
                                                Singletons.BACKUP_PLANS,
                                                command,
                                                Optional.of(caller.auditRecord(command))),
                                ReplyAwaiter.asProblemByReason(
                                        Code.CONFLICT, "Nothing was changed."));
        return Responses.json(200, toAccessibleViews(plans, caller));
    }

    /**
     * Returns the plans that the caller may see. If a plan was left by an unrelated, deleted VM of
     * the same name, that VM's results are omitted.
     */
    private List<BackupPlanView> toAccessibleViews(BackupPlans plans, Caller caller) {
        var now = Instant.now();
        return plans.plans().stream()
                .filter(plan -> caller.canAccess(plan.vm()))
                .map(plan ->
                        owners.isScheduleLeftByUnrelatedVm(plan.vm())
                                ? BackupPlan.of(plan.vm(), plan.schedule(), plan.createdAt())
                                : plan)
                .map(plan -> BackupPlanView.of(plan, owners, now))
                .toList();
    }
}
