package dev.belay.feature.activity;

import dev.belay.decision.access.Role;
import dev.belay.decision.task.Activity;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import java.util.Locale;
import java.util.function.Predicate;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /activity}. */
record ActivityResource(ApiContext api, ActivityLog log) implements Resource {
    private static final int DEFAULT_PAGE_SIZE = 50;
    private static final int MAX_PAGE_SIZE = 1000;

    @Override
    public void register(RouteTable routes) {
        routes.on("listActivity", this::list);
    }

    private HttpResponse list(HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(request, "name", "by", "text", "before", "max");
        var caller = Caller.of(request);
        var text = query.text("text").orElse("").toLowerCase(Locale.ROOT);
        Predicate<Activity> filter =
                activity ->
                        isVisible(activity, caller)
                                && query.text("name").stream().allMatch(activity.name()::equals)
                                && query.text("by").stream()
                                        .allMatch(activity.user().orElse("Belay")::equals)
                                && (activity.text() + " " + activity.detail())
                                        .toLowerCase(Locale.ROOT)
                                        .contains(text);
        return api.respondWith(
                log.find(
                        filter,
                        query.number("before", 1, Long.MAX_VALUE).orElse(Long.MAX_VALUE),
                        (int) query.number("max", 1, MAX_PAGE_SIZE).orElse(DEFAULT_PAGE_SIZE)));
    }

    private static boolean isVisible(Activity activity, Caller caller) {
        return switch (activity.subject()) {
            case VM -> caller.permissions().appliesTo(activity.name());
            case SERVER, CLUSTER -> caller.permissions().isForAllVms();
            case ACCOUNT -> caller.permissions().role() == Role.ADMIN;
        };
    }
}
