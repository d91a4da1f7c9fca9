package dev.belay.feature.backup;

import dev.belay.admin.Admin;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.model.BackupOptions;
import dev.belay.model.VmName;
import java.time.Clock;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.HttpCharsets;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.MediaTypes;

/** {@code /vms/{name}/backup}: begins a backup, and tells how far it is. */
public final class BackupResource {
    static final int MOST_KEPT = 10_000;

    /** A backup first waits so long for the guest to freeze its file systems. */
    private static final Duration FREEZING = Duration.ofSeconds(4);

    public static final ContentType LINES =
            MediaTypes.applicationWithFixedCharset("x-ndjson", HttpCharsets.UTF_8).toContentType();

    private final Admin admin;
    private final Carrier carrier;
    private final Clock clock;
    private final Function<VmName, CompletionStage<Present>> vms;

    /**
     * @param vms finds a VM, or fails with the problem that there is none
     */
    public BackupResource(
            Admin admin,
            Duration patience,
            Clock clock,
            Function<VmName, CompletionStage<Present>> vms) {
        this.admin = admin;
        this.carrier = new Carrier(patience.plus(FREEZING));
        this.clock = clock;
        this.vms = vms;
    }

    public CompletionStage<HttpResponse> begin(String name, HttpRequest request) {
        var query = Query.of(request, "to", "keep", "series", "acceptMount");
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
        var options = new BackupOptions(series(query), query.flag("acceptMount", false));
        var vm = VmResource.name(name);
        return vms.apply(vm)
                .thenCompose(there ->
                        carrier.within(
                                admin.backUp(
                                        there,
                                        BackupOrders.of(
                                                admin,
                                                there.vm().spec(),
                                                to,
                                                keep,
                                                clock.instant()),
                                        options)))
                .thenApply(begun ->
                        Carrier.done(
                                begun,
                                refused ->
                                        new Problem(
                                                Code.CONFLICT,
                                                Carrier.sentence(refused.message())
                                                        + " No backup was created.",
                                                "For the requirements, see docs/backup.md.")))
                .thenApply(news ->
                        HttpResponse.create()
                                .withEntity(HttpEntities.createChunked(LINES, news.listening())));
    }

    private static String series(Query query) {
        var series = query.text("series").orElse(BackupOptions.MANUAL.series());
        if (!series.matches("[a-z0-9-]{1,40}") || series.equals(BackupOptions.DAILY.series())) {
            throw new ProblemException(
                    Code.INVALID_PARAMETER,
                    "Invalid series name '%s': use 1 to 40 characters (a-z, 0-9 or '-'). The name 'daily' is reserved for scheduled backups."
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
