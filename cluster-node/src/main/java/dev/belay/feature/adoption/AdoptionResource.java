package dev.belay.feature.adoption;

import dev.belay.adoption.AdoptDomainJob;
import dev.belay.adoption.LibvirtJobContext;
import dev.belay.adoption.RedefineDomainJob;
import dev.belay.adoption.ReleaseDomainJob;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.VmCreator;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.input.FieldReader;
import dev.belay.job.ProgressJob;
import dev.belay.model.VmName;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves the routes for adopted VMs. An adopted VM is defined and launched by libvirt, but Belay
 * decides where it runs. Each route acts on the libvirt daemon of the server that receives the
 * request.
 *
 * @param staging empty if this node is a witness
 */
record AdoptionResource(ApiContext api, Optional<ImportStagingArea> staging) implements Resource {
    private static final int MAX_NAME_LENGTH = 255;

    /** Limits concurrent jobs, so that blocked threads cannot pile up if libvirt hangs. */
    private static final Semaphore JOB_PERMITS = new Semaphore(8);

    @Override
    public void register(RouteTable routes) {
        routes.on("adoptVm", this::adopt);
        routes.onWithPathParameter(
                "releaseVm",
                (name, request) ->
                        runOnAdoptedVm(
                                name,
                                request,
                                "Release ",
                                (context, vm) -> new ReleaseDomainJob(context, vm).run()));
        routes.onWithPathParameter(
                "changeVmFromLibvirt",
                (name, request) ->
                        runOnAdoptedVm(
                                name,
                                request,
                                "Change ",
                                (context, vm) -> new RedefineDomainJob(context, vm.spec()).run()));
    }

    private HttpResponse adopt(HttpRequest request) {
        boolean dryRun = QueryParameters.parseAndValidate(request, "dryRun").flag("dryRun", false);
        var adoptRequest =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "domain, and optionally name, mirror and disks",
                        fields ->
                                new AdoptDomainJob.Request(
                                        fields.required(
                                                "domain",
                                                fields.text("domain", MAX_NAME_LENGTH),
                                                "the VM's name in libvirt"),
                                        fields.text("name", MAX_NAME_LENGTH)
                                                .map(VmResource::parseName),
                                        fields.flag("mirror", false),
                                        fields.text("disks", MAX_NAME_LENGTH)
                                                .map(AdoptionResource::validateDiskChoice),
                                        dryRun));
        return startJob(
                request,
                (dryRun ? "Check " : "Adopt ") + FieldReader.toDisplayText(adoptRequest.domain()),
                Optional.empty(),
                context -> new AdoptDomainJob(context, adoptRequest).run());
    }

    /**
     * Validates the request field {@code disks}. "original" selects the files in libvirt's
     * definition, and "kept" selects the disks that a deleted VM left behind. An epoch, such as
     * "e7", selects a specific set of kept disks.
     */
    private static String validateDiskChoice(String text) {
        if (!text.matches("original|kept|e[0-9]{1,18}")) {
            throw ProblemException.invalidParameter(
                    "'%s' does not select any disks.".formatted(FieldReader.toDisplayText(text))
                            + VmResource.NOTHING_CHANGED,
                    "Use original, kept, or an epoch such as e7.");
        }
        return text;
    }

    private interface VmTask {
        String run(LibvirtJobContext context, Vm vm) throws IOException;
    }

    private HttpResponse runOnAdoptedVm(
            String name, HttpRequest request, String titlePrefix, VmTask task) {
        QueryParameters.parseAndValidate(request);
        var state = VmResource.requireVm(api, VmResource.parseName(name));
        if (state.spec().adopted().isEmpty()) {
            throw conflict(
                    "VM '%s' was not adopted from libvirt.".formatted(name),
                    "Use belay vm change or belay vm delete.");
        }
        if (!(state instanceof VmState.Stopped)) {
            throw conflict(
                    "VM '%s' is not stopped.".formatted(name),
                    "Run: belay vm stop %s --wait".formatted(name));
        }
        return startJob(
                request,
                titlePrefix + name,
                Optional.of(state.name()),
                context -> task.run(context, state.vm()));
    }

    private HttpResponse startJob(
            HttpRequest request, String title, Optional<VmName> vm, LibvirtJobContext.Task task) {
        var caller = Caller.of(request);
        if (!caller.permissions().isForAllVms()) {
            throw new ProblemException(
                    Caller.forbidden(
                            "A libvirt definition can make a server run any program, so this requires the admin role for all VMs"));
        }
        var stagingArea =
                staging.orElseThrow(() ->
                        conflict(
                                "This node is a witness and has no libvirt VMs.",
                                "Send the request to a server (--api)."));
        var progressJob =
                new ProgressJob(
                        title,
                        progress -> {
                            if (!JOB_PERMITS.tryAcquire()) {
                                throw new IOException(
                                        "This server is busy with other libvirt VMs. See: belay tasks");
                            }
                            try {
                                var creator = new VmCreator(api, caller);
                                new LibvirtJobContext(
                                                api,
                                                creator::checkVmLimitAndConflicts,
                                                creator::sendRequest,
                                                creator::availableOrphanedDisks,
                                                stagingArea,
                                                progress)
                                        .run(task);
                            } finally {
                                JOB_PERMITS.release();
                            }
                        });
        return api.tasks().trackAndRespond(request, title, vm, progressJob.updates());
    }

    private static ProblemException conflict(String cause, String remedy) {
        return ProblemException.conflict(cause + VmResource.NOTHING_CHANGED, remedy);
    }
}
