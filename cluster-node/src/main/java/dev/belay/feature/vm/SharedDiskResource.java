package dev.belay.feature.vm;

import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.job.ProgressLine;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Serves {@code POST /disks/shared}, with which {@code belay vm restore} puts the disks of any
 * backup directory on shared storage before it creates the VM.
 */
record SharedDiskResource(ApiContext api) implements Resource {
    @Override
    public void register(RouteTable routes) {
        routes.on("writeSharedDisks", this::write);
    }

    private HttpResponse write(HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, StorageChoice.PARAMETER, "like");
        if (!Caller.of(request).permissions().isForAllVms()) {
            throw new ProblemException(
                    Caller.forbidden(
                            "This reads and creates files on the servers, so it requires the operator role for all VMs"));
        }
        var choice = StorageChoice.of(query);
        var body = (HttpEntity.Strict) request.entity();
        var specs = SpecBody.parse(body);
        if (specs.isBatch()) {
            throw ProblemException.invalidParameter(
                    "The body lists several VMs." + VmResource.NOTHING_CHANGED,
                    "Send one specification.");
        }
        var spec = specs.specs().getFirst();
        // The document is returned, so that it keeps the settings that are left to the cluster.
        var document = SpecBody.firstDocument(body);
        var restore = new SharedDiskRestore(api, document, choice, query.text("like").orElse(""));
        var progress =
                restore.run(
                        findServerWithImages(spec),
                        () ->
                                Source.single(
                                        ProgressLine.succeeded(Map.of("specification", document))));
        return api.tasks()
                .trackAndRespond(
                        request,
                        "Write the disks of " + spec.name(),
                        Optional.of(spec.name()),
                        progress);
    }

    /** The images are checked as read-only disks, because they need no space on the server. */
    private ServerName findServerWithImages(VmSpec spec) {
        var disks =
                spec.disks().stream()
                        .map(disk ->
                                disk.kind() == DiskKind.MIRRORED
                                                && disk.path().isPresent()
                                                && !disk.isFirmwareStorage()
                                        ? new DiskSpec(
                                                disk.name(),
                                                DiskKind.LOCAL,
                                                disk.path(),
                                                disk.format(),
                                                0,
                                                true)
                                        : disk)
                        .toList();
        var readingSpec =
                spec.withDisks(disks).withCdroms(List.of()).withLevel(ProtectionLevel.RESTART);
        var reports = new VmQueries(api).checkEligibility(readingSpec);
        new PlacementValidator(api.reader()).requireEligibleServer(readingSpec, reports);
        return reports.entrySet().stream()
                .filter(report ->
                        spec.placement().allows(report.getKey())
                                && report.getValue().problems().isEmpty())
                .map(Map.Entry::getKey)
                .findFirst()
                .orElseThrow(() ->
                        ProblemException.conflict(
                                "No server that may run the VM is up." + VmResource.NOTHING_CHANGED,
                                "Start one."));
    }
}
