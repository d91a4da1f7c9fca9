package dev.belay.feature.adoption;

import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.VmCreator;
import dev.belay.feature.vm.VmResource;
import dev.belay.foreign.disk.Staging;
import dev.belay.foreign.libvirt.Adoption;
import dev.belay.foreign.libvirt.Job;
import dev.belay.foreign.libvirt.Redefinition;
import dev.belay.foreign.libvirt.Release;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Fields;
import dev.belay.job.ProgressJob;
import dev.belay.model.VmName;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * The routes for adopted VMs. Each works on the libvirt of the server that receives the request.
 */
record AdoptionResource(ApiContext api, Optional<Staging> staging) implements Resource {
    private static final int SINCE = 3;
    private static final int MAX_NAME = 255;

    /** A libvirt that hangs must not collect threads. */
    private static final Semaphore JOBS = new Semaphore(8);

    @Override
    public void register(RouteTable routes) {
        routes.on("adoptVm", this::adopt);
        routes.onNamed(
                "releaseVm",
                (name, request) ->
                        onAdopted(
                                name,
                                request,
                                "Release ",
                                (job, vm) -> new Release(job, vm).run()));
        routes.onNamed(
                "changeVmFromLibvirt",
                (name, request) ->
                        onAdopted(
                                name,
                                request,
                                "Change ",
                                (job, vm) -> new Redefinition(job, vm.spec()).run()));
    }

    private HttpResponse adopt(HttpRequest request) {
        boolean dryRun = Query.of(request, "dryRun").flag("dryRun", false);
        var wish =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "domain, and optionally name, mirror and disks",
                        fields ->
                                new Adoption.Request(
                                        fields.required(
                                                "domain",
                                                fields.text("domain", MAX_NAME),
                                                "the VM's name in libvirt"),
                                        fields.text("name", MAX_NAME).map(VmResource::name),
                                        fields.flag("mirror", false),
                                        fields.text("disks", MAX_NAME)
                                                .map(AdoptionResource::diskChoice),
                                        dryRun));
        api.reader()
                .versionRefusal(SINCE)
                .ifPresent(why -> {
                    throw conflict(Carrier.sentence(why), "Finish the update first.");
                });
        return start(
                request,
                (dryRun ? "Check " : "Adopt ") + Fields.shown(wish.domain()),
                Optional.empty(),
                job -> new Adoption(job, wish).run());
    }

    private static String diskChoice(String text) {
        if (!text.matches("original|kept|e[0-9]{1,18}")) {
            throw new ProblemException(
                    Problem.Code.INVALID_PARAMETER,
                    "'%s' does not select any disks.".formatted(Fields.shown(text))
                            + VmResource.UNCHANGED,
                    "Use original, kept, or an epoch such as e7.");
        }
        return text;
    }

    private interface VmWork {
        String run(Job job, Vm vm) throws IOException;
    }

    private HttpResponse onAdopted(String name, HttpRequest request, String verb, VmWork work) {
        Query.of(request);
        var vm = VmResource.find(api, VmResource.name(name));
        if (vm.vm().spec().adopted().isEmpty()) {
            throw conflict(
                    "VM '%s' was not adopted from libvirt.".formatted(name),
                    "Use belay vm change or belay vm delete.");
        }
        if (!(vm instanceof VmState.Stopped)) {
            throw conflict(
                    "VM '%s' is not stopped.".formatted(name),
                    "Run: belay vm stop %s --wait".formatted(name));
        }
        return start(
                request,
                verb + name,
                Optional.of(vm.vm().spec().name()),
                job -> work.run(job, vm.vm()));
    }

    private HttpResponse start(
            HttpRequest request, String title, Optional<VmName> vm, Job.Work work) {
        var caller = Caller.of(request);
        if (!caller.may().isForAllVms()) {
            throw new ProblemException(
                    Caller.forbidden(
                            "A libvirt definition can name any program, so this requires the admin role for all VMs"));
        }
        var files =
                staging.orElseThrow(() ->
                        conflict(
                                "This node is a witness and has no libvirt VMs.",
                                "Send the request to a server (--api)."));
        var progress =
                new ProgressJob(
                        title,
                        started -> {
                            if (!JOBS.tryAcquire()) {
                                throw new IOException(
                                        "This server is busy with other libvirt VMs. See: belay tasks");
                            }
                            try {
                                var vms = new VmCreator(api, caller);
                                new Job(
                                                api,
                                                vms::refuseConflicts,
                                                vms::request,
                                                vms::orphanedDisks,
                                                files,
                                                started)
                                        .run(work);
                            } finally {
                                JOBS.release();
                            }
                        });
        return api.tasks().answer(request, title, vm, progress.progress());
    }

    private static ProblemException conflict(String cause, String remedy) {
        return new ProblemException(Problem.Code.CONFLICT, cause + VmResource.UNCHANGED, remedy);
    }
}
