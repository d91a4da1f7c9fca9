package dev.belay.feature.activity;

import dev.belay.admin.NodeInfo;
import dev.belay.cluster.Singletons;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.decision.task.TaskState;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.http.TaskRegistry;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /tasks}, which lists and cancels the long operations of all nodes. */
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
                                        && candidate.state() == TaskState.RUNNING)
                        .findFirst()
                        .orElseThrow(() ->
                                ProblemException.conflict(
                                        "Task '%s' is not running."
                                                .formatted(QueryParameters.toDisplayText(id)),
                                        "List tasks: belay tasks, or GET /api/v1/tasks."));
        var input = new ClusterTasks.CancelTask(task.id());
        if (api.tasks().list().stream().noneMatch(local -> local.id() == task.id())) {
            api.submit(request, "cancel a task", Singletons.TASKS, input);
        } else {
            // This only records the user. A local task can be canceled without a quorum.
            var _ =
                    api.entities()
                            .request(
                                    Singletons.TASKS,
                                    input,
                                    Optional.of(Caller.of(request).auditRecord(input)));
            api.tasks().cancel(task.id());
        }
        return Responses.json(202, task);
    }

    /** Returns the tasks, newest first. This node knows more about its own than it has reported. */
    private List<TaskRegistry.Task> visibleTasks(Caller caller) {
        var tasks = new TreeMap<Long, TaskRegistry.Task>(Comparator.reverseOrder());
        var reachableNodes =
                api.reader().nodes().stream()
                        .filter(NodeInfo::reachable)
                        .map(NodeInfo::name)
                        .toList();
        for (var task : api.state(Singletons.TASKS).tasks()) {
            var waitingFor =
                    Optional.of("node %s, which is not responding".formatted(task.node()))
                            .filter(_ -> task.isRunning() && !reachableNodes.contains(task.node()));
            tasks.put(task.id(), TaskRegistry.Task.of(task, waitingFor));
        }
        api.tasks().list().forEach(task -> tasks.put(task.id(), task));
        return tasks.values().stream()
                .filter(task ->
                        task.vm().map(caller::canAccess).orElse(caller.permissions().isForAllVms()))
                .toList();
    }
}
