package dev.belay.feature;

import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.function.Function;

/**
 * The HTTP handlers and background tasks of one feature. The node starts the tasks of all features
 * in order, and stops them in reverse order.
 *
 * @param resources creates the handlers; called once for each endpoint on which the node listens
 */
public record Feature(Function<ApiContext, List<Resource>> resources, List<PeriodicTask> tasks) {
    public Feature(Function<ApiContext, List<Resource>> resources, PeriodicTask... tasks) {
        this(resources, List.of(tasks));
    }
}
