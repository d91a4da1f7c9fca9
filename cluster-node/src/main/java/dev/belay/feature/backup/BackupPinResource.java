package dev.belay.feature.backup;

import dev.belay.feature.vm.BackupPins;
import dev.belay.http.Caller;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /backup-pins}. A pin protects a backup from removal while a client verifies and
 * restores that backup.
 */
record BackupPinResource(BackupPins pins) implements Resource {
    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("pinBackup", this::pin);
        routes.onWithPathParameter("unpinBackup", this::unpin);
    }

    private HttpResponse pin(String pinName, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request, "folder");
        var id = authorizedPinId(pinName, request);
        var directory = query.text("folder").orElse("").replaceFirst("/$", "");
        if (!directory.matches("/\\P{Cntrl}{1,1100}")) {
            throw ProblemException.invalidParameter(
                    "Parameter 'folder' must be the absolute path of a backup.",
                    "For example: ?folder=/backup/web-20261223-031500");
        }
        pins.pin(id, directory);
        return HttpResponse.create().withStatus(204);
    }

    private HttpResponse unpin(String pinName, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        pins.unpin(authorizedPinId(pinName, request));
        return HttpResponse.create().withStatus(204);
    }

    /**
     * Returns the pin's ID, which has a prefix so that clients cannot release the pins and locks
     * that nodes hold.
     */
    private static String authorizedPinId(String pinName, HttpRequest request) {
        BackupResource.requireAccessToAllVms(Caller.of(request));
        if (!pinName.matches("[A-Za-z0-9-]{1,60}")) {
            throw ProblemException.invalidParameter(
                    "Invalid pin name '%s'.".formatted(QueryParameters.toDisplayText(pinName)),
                    "Use 1 to 60 letters, digits or '-', such as a UUID.");
        }
        return "client-" + pinName;
    }
}
