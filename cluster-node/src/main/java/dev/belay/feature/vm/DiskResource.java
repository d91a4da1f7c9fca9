package dev.belay.feature.vm;

import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.replica.DiskFile;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /disks}, which lists and removes the files of mirrored disks. It covers all
 * servers, and includes files left by deleted VMs.
 */
public record DiskResource(ApiContext api) implements Resource {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(2);
    private static final String LIST_DISKS_HINT =
            "List disk files: belay vm disks, or GET /api/v1/disks.";

    /**
     * The response of {@code GET /disks}.
     *
     * @param unresponsive the servers whose files are missing from the list
     */
    public record DiskListView(
            List<DiskFileView> disks, @WireName("silent") List<ServerName> unresponsive) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listDisks", this::list);
        routes.on("removeDisk", this::remove);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        var filesByServer = queryFiles();
        var vmStates = lookUpVmStates(filesByServer);
        return Responses.json(
                200,
                new DiskListView(
                        toSortedViews(
                                        filesByServer,
                                        vmStates,
                                        inspectStoppedVms(filesByServer.keySet(), vmStates))
                                .stream()
                                .filter(file -> caller.canAccess(file.vm()))
                                .toList(),
                        unresponsiveServers(filesByServer)));
    }

    HttpResponse remove(HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "server", "path");
        var server = requiredParameter(query, "server");
        var path = requiredParameter(query, "path");
        var filesByServer = new VmQueries(api).storedDiskFiles();
        var file =
                filesByServer.entrySet().stream()
                        .filter(entry -> entry.getKey().value().equals(server))
                        .flatMap(entry -> entry.getValue().stream())
                        .filter(candidate -> candidate.path().equals(path))
                        .findFirst()
                        .orElseThrow(() -> diskNotFound(server, path));
        var response = removeFile(new ServerName(server), file);
        api.tasks()
                .recordDone(
                        request,
                        "Delete disk %s of %s on %s".formatted(file.disk(), file.vm(), server),
                        Optional.of(file.vm()));
        return response;
    }

    private HttpResponse removeFile(ServerName server, DiskFile file) {
        var view = judgeForRemoval(server, file);
        if (!view.removable()) {
            throw removalRefusedError(view.explanation());
        }
        var refusal = new VmQueries(api).removeDiskFile(server, file);
        refusal.ifPresent(reason -> {
            throw removalRefusedError(reason);
        });
        return Responses.json(200, view);
    }

    /** Only this node's copy of the cluster log shows to which VM a name has handed its disks. */
    private DiskFileView judgeForRemoval(ServerName server, DiskFile stored) {
        var file = new DiskFileOwners(api.reader()).asOwned(stored);
        var state = awaitCurrentVmState(startLookup(file.vm()));
        boolean isKnownHere =
                state.isPresent()
                        && HandlerGroup.pollUntil(
                                CATCH_UP_TIMEOUT,
                                () ->
                                        disksOf(state.get())
                                                .equals(
                                                        disksOf(
                                                                api.reader()
                                                                        .statesByName()
                                                                        .getOrDefault(
                                                                                file.vm(),
                                                                                VmEventHandler
                                                                                        .INITIAL_STATE))));
        var view = toView(server, file, state.filter(_ -> isKnownHere), Optional.empty());
        return file.equals(new DiskFileOwners(api.reader()).asOwned(stored))
                ? view
                : toView(server, file, Optional.empty(), Optional.empty());
    }

    private static Object disksOf(VmState state) {
        return state instanceof VmState.Present present ? present.vm().diskHistory() : state;
    }

    private Map<ServerName, List<DiskFile>> queryFiles() {
        return new VmQueries(api).diskFiles();
    }

    private Map<VmName, Map<ServerName, CopyCheck>> inspectStoppedVms(
            Set<ServerName> responsive, Map<VmName, Optional<VmState>> vmStates) {
        var inspector = new StoppedCopyInspector(api.reader(), api.entities(), api.servers());
        var checks = new HashMap<VmName, Map<ServerName, CopyCheck>>();
        vmStates.forEach((name, state) -> {
            if (state.orElse(null) instanceof VmState.Stopped(var vm)) {
                checks.put(name, inspector.inspect(vm, responsive));
            }
        });
        return checks;
    }

    private DiskFileView toView(
            ServerName server, DiskFile file, Optional<VmState> state, Optional<CopyCheck> check) {
        return Optional.ofNullable(api.reader().unfinishedRenames().get(file.vm()))
                .map(renamed -> renamed.spec().name())
                .or(() ->
                        api.reader().vms().stream()
                                .filter(vm -> inheritsFile(vm.vm().diskHistory(), file))
                                .map(VmState.Present::name)
                                .findFirst())
                .map(heir -> DiskFileView.reservedFor(server, file, heir))
                .orElseGet(() -> DiskFileView.of(server, file, state, check));
    }

    /** Returns whether the VM with this history takes over the file from a deleted VM. */
    private static boolean inheritsFile(DiskHistory history, DiskFile file) {
        return history.inheritance()
                .filter(inheritance -> inheritance.vm().equals(file.vm()))
                .filter(inheritance ->
                        file.firstEpoch().filter(inheritance::includesEpoch).isPresent())
                .isPresent();
    }

    private List<DiskFileView> toSortedViews(
            Map<ServerName, List<DiskFile>> filesByServer,
            Map<VmName, Optional<VmState>> vmStates,
            Map<VmName, Map<ServerName, CopyCheck>> checks) {
        return filesByServer.entrySet().stream()
                .flatMap(entry ->
                        entry.getValue().stream()
                                .map(file ->
                                        toView(
                                                entry.getKey(),
                                                file,
                                                vmStates.getOrDefault(file.vm(), Optional.empty()),
                                                Optional.ofNullable(
                                                        checks.getOrDefault(file.vm(), Map.of())
                                                                .get(entry.getKey())))))
                .sorted(
                        Comparator.comparing((DiskFileView view) -> view.vm().value())
                                .thenComparing(DiskFileView::disk)
                                .thenComparing(view -> view.server().value())
                                .thenComparing(DiskFileView::path))
                .toList();
    }

    private List<ServerName> unresponsiveServers(Map<ServerName, List<DiskFile>> filesByServer) {
        return api.reader().nodes().stream()
                .filter(node -> node.role().equals("server"))
                .map(NodeInfo::name)
                .filter(name -> !filesByServer.containsKey(name))
                .toList();
    }

    private Map<VmName, Optional<VmState>> lookUpVmStates(
            Map<ServerName, List<DiskFile>> filesByServer) {
        var lookups = new HashMap<VmName, CompletionStage<EntityRequests.VmLookup>>();
        filesByServer.values().stream()
                .flatMap(List::stream)
                .map(DiskFile::vm)
                .distinct()
                .forEach(vm -> lookups.put(vm, startLookup(vm)));
        var vmStates = new HashMap<VmName, Optional<VmState>>();
        lookups.forEach(
                (vm, pendingLookup) -> vmStates.put(vm, awaitCurrentVmState(pendingLookup)));
        return vmStates;
    }

    private CompletionStage<EntityRequests.VmLookup> startLookup(VmName vm) {
        return HandlerGroup.withTimeout(api.entities().lookUp(vm), api.limits().requestTimeout());
    }

    /**
     * Returns the VM's state, or empty if the lookup failed or may be stale. A stale state could
     * allow the removal of a file that the VM needs.
     */
    private Optional<VmState> awaitCurrentVmState(
            CompletionStage<EntityRequests.VmLookup> pendingLookup) {
        try {
            var lookup = HandlerGroup.await(pendingLookup);
            return lookup.upToDate() ? Optional.of(lookup.state()) : Optional.empty();
        } catch (RuntimeException _) {
            return Optional.empty();
        }
    }

    private static String requiredParameter(QueryParameters query, String name) {
        return query.text(name)
                .orElseThrow(() ->
                        ProblemException.invalidParameter(
                                "The query parameter '%s' is missing. Nothing was changed."
                                        .formatted(name),
                                "Specify server and path as listed by GET /api/v1/disks."));
    }

    private static ProblemException diskNotFound(String server, String path) {
        return new ProblemException(
                Code.DISK_NOT_FOUND,
                "Mirrored disk file %s was not found on server '%s', or the server is unreachable."
                        .formatted(
                                FieldReader.toDisplayText(path, 200),
                                FieldReader.toDisplayText(server)),
                LIST_DISKS_HINT);
    }

    private static ProblemException removalRefusedError(String reason) {
        return ProblemException.conflict(
                ReplyAwaiter.asSentence(reason) + " Nothing was removed.", LIST_DISKS_HINT);
    }
}
