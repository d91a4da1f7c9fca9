package dev.belay.feature.activity;

import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import java.util.Optional;

/** Describes the changes to a VM's replication that an operator would look for. */
final class SiteActivities {
    private SiteActivities() {}

    static Optional<String> describe(Commit commit, Vm before) {
        var oldRole = before.replication().map(Replication::role).orElse(Role.SOURCE);
        int oldInterval = before.replication().map(Replication::intervalSeconds).orElse(0);
        boolean isByUser =
                commit.audit().filter(audit -> !audit.principal().equals("Belay")).isPresent();
        return commit.find(VmEvent.ReplicationChanged.class)
                .map(VmEvent.ReplicationChanged::replication)
                .map(own ->
                        templateOf(oldRole, oldInterval, own, isByUser)
                                .formatted(
                                        commit.entityName(),
                                        own.site(),
                                        own.intervalSeconds(),
                                        own.takeover().failure()))
                .filter(text -> !text.isEmpty());
    }

    private static String templateOf(
            Role oldRole, int oldInterval, Replication own, boolean isByUser) {
        boolean isForced = own.takeover().forced();
        return switch (own.role()) {
            case TAKING_OVER ->
                    !isByUser
                            ? ""
                            : isForced
                                    ? "Confirm that site %2$s is off, and take over %1$s"
                                    : "Begin to take over %s from site %s";
            case RELEASING ->
                    oldRole == Role.SOURCE ? "Shut down %s, so that site %s can take it over" : "";
            case RETIRING ->
                    !oldRole.isOwner()
                            ? ""
                            : isForced
                                    ? "Give up %s, which site %s has taken over by force"
                                    : "Hand over %s to site %s";
            case STANDBY -> oldRole == Role.TAKING_OVER ? "Cancel the takeover of %1$s: %4$s" : "";
            case SOURCE -> {
                if (oldRole != Role.SOURCE) {
                    yield oldRole == Role.RELEASING
                            ? "Cancel the takeover of %1$s: %4$s"
                            : "Take over %s from site %s";
                }
                if (own.intervalSeconds() != oldInterval) {
                    yield own.intervalSeconds() == 0
                            ? "Stop replicating %s to site %s"
                            : "Replicate %s to site %s every %d s";
                }
                yield isByUser ? "Confirm that site %2$s has not taken over %1$s" : "";
            }
        };
    }
}
