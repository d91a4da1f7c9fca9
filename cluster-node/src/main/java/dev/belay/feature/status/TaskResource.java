package dev.belay.feature.status;

import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.http.Tasks;
import java.util.List;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /tasks}: long operations and their progress. */
record TaskResource(ApiContext api) implements Resource {
    @Override
    public void register(RouteTable routes) {
        routes.on("listTasks", this::list);
        routes.onNamed("cancelTask", this::cancel);
    }

    private HttpResponse list(HttpRequest request) {
        Query.of(request);
        return api.show(visible(Caller.of(request)));
    }

    private HttpResponse cancel(String id, HttpRequest request) {
        Query.of(request);
        var task =
                visible(Caller.of(request)).stream()
                        .filter(one ->
                                String.valueOf(one.id()).equals(id)
                                        && one.state() == Tasks.State.RUNNING)
                        .findFirst()
                        .orElseThrow(() ->
                                new ProblemException(
                                        Problem.Code.CONFLICT,
                                        "Task '%s' is not running on this node."
                                                .formatted(Query.shown(id)),
                                        "List tasks: belay tasks, or GET /api/v1/tasks."));
        api.tasks().cancel(task.id());
        return Answers.json(202, task);
    }

    private List<Tasks.Task> visible(Caller caller) {
        return api.tasks().all().stream()
                .filter(task -> task.vm().map(caller::mayAskFor).orElse(caller.may().isForAllVms()))
                .toList();
    }
}
