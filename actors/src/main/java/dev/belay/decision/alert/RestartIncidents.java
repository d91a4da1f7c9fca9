package dev.belay.decision.alert;

import dev.belay.decision.status.Concern;
import java.util.ArrayList;
import java.util.List;

/**
 * A guest that is down again after a health check restarted it is the same incident, only worse.
 */
final class RestartIncidents {
    private RestartIncidents() {}

    static List<Concern> merge(List<Concern> concerns) {
        var merged = new ArrayList<>(concerns);
        for (var down : concerns) {
            if (down.id().startsWith(Concern.VM_ID_PREFIX)
                    && down.downVms().size() == 1
                    && down.needsAttention()) {
                var id = Concern.RESTART_ID_PREFIX + down.downVms().getFirst();
                if (merged.removeIf(notice -> notice.id().equals(id))) {
                    merged.set(
                            merged.indexOf(down),
                            new Concern(
                                    id,
                                    down.kind(),
                                    down.urgency(),
                                    down.since(),
                                    down.title(),
                                    down.explanation(),
                                    down.remedy(),
                                    down.downVms(),
                                    down.unprotectedVms()));
                }
            }
        }
        return merged;
    }
}
