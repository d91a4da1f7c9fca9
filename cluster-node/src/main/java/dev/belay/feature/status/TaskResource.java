package dev.belay.feature.status;

import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.http.TaskRegistry;
import java.util.List;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /tasks}, which lists and cancels this node's long-running operations. */
record TaskResource(ApiContext api) implements Resource {
    @Override
    public void register(RouteTable routes) {
        routes.on("listTasks", this::list);
        // An operator must be able to cancel tasks on an overloaded node.
        routes.onWithoutConcurrencyLimit("cancelTask", this::cancel);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(visibleTasks(Caller.of(request)));
    }

    private HttpResponse cancel(String id, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var task =
                visibleTasks(Caller.of(request)).stream()
                        .filter(candidate ->
                                String.valueOf(candidate.id()).equals(id)
                                        && candidate.state() == TaskRegistry.State.RUNNING)
                        .findFirst()
                        .orElseThrow(() ->
                                ProblemException.conflict(
                                        "Task '%s' is not running on this node."
                                                .formatted(QueryParameters.toDisplayText(id)),
                                        "List tasks: belay tasks, or GET /api/v1/tasks."));
        api.tasks().cancel(task.id());
        return Responses.json(202, task);
    }

    private List<TaskRegistry.Task> visibleTasks(Caller caller) {
        return api.tasks().list().stream()
                .filter(task ->
                        task.vm().map(caller::canAccess).orElse(caller.permissions().isForAllVms()))
                .toList();
    }
}
