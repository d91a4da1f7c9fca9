package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.Past;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Fields;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.DiskFile;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /disks}: the files of mirrored disks on all servers, also of VMs that were deleted. */
public record DiskResource(ApiContext api) implements Resource {
    private static final String LOOK = "List disk files: belay vm disks, or GET /api/v1/disks.";

    /**
     * @param silent servers that did not answer: what they have is not in the list
     */
    public record Listed(List<DiskFileView> disks, List<ServerName> silent) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listDisks", this::list);
        routes.on("removeDisk", this::remove);
    }

    private HttpResponse list(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        var files = files();
        var states = states(files);
        return Answers.json(
                200,
                new Listed(
                        views(files, states).stream()
                                .filter(file -> caller.mayAskFor(file.vm()))
                                .toList(),
                        silent(files)));
    }

    /** Removes one file, which the request names as the list does. */
    HttpResponse remove(HttpRequest request) {
        var query = Query.of(request, "server", "path");
        var server = required(query, "server");
        var path = required(query, "path");
        var files = files();
        var file =
                files.entrySet().stream()
                        .filter(entry -> entry.getKey().value().equals(server))
                        .flatMap(entry -> entry.getValue().stream())
                        .filter(one -> one.path().equals(path))
                        .findFirst()
                        .orElseThrow(() -> unknown(server, path));
        return remove(new ServerName(server), file);
    }

    private HttpResponse remove(ServerName server, DiskFile file) {
        var state = state(show(file.vm()));
        var view = view(server, file, state);
        if (!view.free()) {
            throw refusal(view.explanation());
        }
        var refused = new VmQueries(api).remove(server, file);
        refused.ifPresent(why -> {
            throw refusal(why);
        });
        return Answers.json(200, view);
    }

    private Map<ServerName, List<DiskFile>> files() {
        return new VmQueries(api).diskFiles();
    }

    private DiskFileView view(ServerName server, DiskFile file, Optional<VmState> state) {
        return api.reader().vms().stream()
                .map(VmState.Present::vm)
                .filter(vm -> isLegacyOf(vm.past(), file))
                .findFirst()
                .map(heir -> DiskFileView.awaitedBy(server, file, heir.spec().name()))
                .orElseGet(() -> DiskFileView.of(server, file, state));
    }

    private static boolean isLegacyOf(Past past, DiskFile file) {
        return past.legacy()
                .filter(legacy -> legacy.vm().equals(file.vm()))
                .filter(legacy -> file.began().filter(legacy::began).isPresent())
                .isPresent();
    }

    private List<DiskFileView> views(
            Map<ServerName, List<DiskFile>> files, Map<VmName, Optional<VmState>> states) {
        return files.entrySet().stream()
                .flatMap(entry ->
                        entry.getValue().stream()
                                .map(file ->
                                        view(
                                                entry.getKey(),
                                                file,
                                                states.getOrDefault(file.vm(), Optional.empty()))))
                .sorted(
                        Comparator.comparing((DiskFileView view) -> view.vm().value())
                                .thenComparing(DiskFileView::disk)
                                .thenComparing(view -> view.server().value())
                                .thenComparing(DiskFileView::path))
                .toList();
    }

    private List<ServerName> silent(Map<ServerName, List<DiskFile>> files) {
        return api.reader().nodes().stream()
                .filter(node -> node.role().equals("server"))
                .map(NodeInfo::name)
                .filter(name -> !files.containsKey(name))
                .toList();
    }

    private Map<VmName, Optional<VmState>> states(Map<ServerName, List<DiskFile>> files) {
        var asked = new HashMap<VmName, CompletionStage<EntityRequests.Shown>>();
        files.values().stream()
                .flatMap(List::stream)
                .map(DiskFile::vm)
                .distinct()
                .forEach(vm -> asked.put(vm, show(vm)));
        var states = new HashMap<VmName, Optional<VmState>>();
        asked.forEach((vm, answer) -> states.put(vm, state(answer)));
        return states;
    }

    private CompletionStage<EntityRequests.Shown> show(VmName vm) {
        return Handlers.withTimeout(api.entities().show(vm), api.limits().patience());
    }

    /**
     * The state of a VM, only if its entity told it: whoever knows less could give away what the VM
     * needs.
     */
    private Optional<VmState> state(CompletionStage<EntityRequests.Shown> answer) {
        try {
            var shown = Handlers.await(answer);
            return shown.current() ? Optional.of(shown.state()) : Optional.empty();
        } catch (RuntimeException _) {
            return Optional.empty();
        }
    }

    private static String required(Query query, String name) {
        return query.text(name)
                .orElseThrow(() ->
                        new ProblemException(
                                Code.INVALID_PARAMETER,
                                "The query parameter '%s' is missing. Nothing was changed."
                                        .formatted(name),
                                "Specify server and path as listed by GET /api/v1/disks."));
    }

    private static ProblemException unknown(String server, String path) {
        return new ProblemException(
                Code.DISK_NOT_FOUND,
                "Mirrored disk file %s was not found on server '%s', or the server is unreachable."
                        .formatted(Fields.shown(path, 200), Fields.shown(server)),
                LOOK);
    }

    private static ProblemException refusal(String why) {
        return new ProblemException(
                Code.CONFLICT, Carrier.sentence(why) + " Nothing was removed.", LOOK);
    }
}
