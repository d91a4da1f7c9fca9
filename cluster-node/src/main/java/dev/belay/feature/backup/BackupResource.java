package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.http.Tasks;
import dev.belay.job.Progress;
import dev.belay.model.BackupOptions;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/** {@code /vms/{name}/backup}: begins a backup, and tells how far it is. */
final class BackupResource implements Resource {
    static final int MOST_KEPT = 10_000;

    private final ClusterReader reader;
    private final Tasks tasks;
    private final Backups backups;
    private final Carrier carrier;

    private final Function<VmName, Present> vms;

    BackupResource(ApiContext api, Backups backups) {
        this.reader = api.reader();
        this.tasks = api.tasks();
        this.backups = backups;
        this.carrier = new Carrier(api.limits().patience().plus(FileSystemFreeze.ON_REQUEST));

        this.vms = vm -> VmResource.find(api, vm);
    }

    @Override
    public void register(RouteTable routes) {
        routes.onNamed("backUpVm", this::begin);
    }

    private HttpResponse begin(String name, HttpRequest request) {
        var query = Query.of(request, "to", "keep", "series", "acceptMount", "full");
        mustBeForAllVms(Caller.of(request));
        int keep = (int) query.number("keep", 1, MOST_KEPT).orElse(0);
        var to =
                query.text("to")
                        .filter(folder -> folder.matches("/\\P{Cntrl}{0,1000}"))
                        .orElseThrow(() ->
                                new ProblemException(
                                        Code.INVALID_PARAMETER,
                                        "Parameter 'to' must be the absolute path of a directory on the VM's servers.",
                                        "For example: --to /backup, or ?to=/backup in the API."));
        var options =
                new BackupOptions(
                        series(query),
                        query.flag("acceptMount", false),
                        query.flag("full", false),
                        Optional.empty());
        var vm = VmResource.name(name);
        var lines = start(vm, to, keep, options);
        return tasks.answer(request, "Back up " + vm, Optional.of(vm), lines);
    }

    /** Returns when the backup's point in time is fixed. */
    Source<Progress, ?> start(VmName vm, String to, int keep, BackupOptions options) {
        var there = vms.apply(vm);
        var begun =
                carrier.within(
                        backups.start(
                                there,
                                BackupOrders.of(reader, there.vm().spec(), to, keep, Instant.now()),
                                options));
        return Carrier.done(
                begun,
                Carrier.conflict(
                        " No backup was created.", "For the requirements, see docs/backup.md."));
    }

    private static String series(Query query) {
        var series = query.text("series").orElse(BackupOptions.MANUAL.series());
        if (!series.matches("[a-z0-9-]{1,40}")
                || Set.of(BackupOptions.DAILY.series(), BackupOptions.SNAPSHOTS).contains(series)) {
            throw new ProblemException(
                    Code.INVALID_PARAMETER,
                    "Invalid series name '%s': use 1 to 40 characters (a-z, 0-9 or '-'). The name 'daily' is reserved for scheduled backups, and 'snapshot' for snapshots."
                            .formatted(Query.shown(series)),
                    "Use a name like 'weekly'.");
        }
        return series;
    }

    static void mustBeForAllVms(Caller caller) {
        if (!caller.may().isForAllVms()) {
            throw new ProblemException(
                    Caller.forbidden(
                            "Backups write files on the servers, so they require the operator role for all VMs"));
        }
    }
}
