package dev.belay.decision.status;

import dev.belay.decision.status.VmForecast.Outcome;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.ArrayList;
import java.util.List;

/**
 * A prediction of what would happen if a node failed now.
 *
 * @param explanation the basis of the prediction, in full sentences
 * @param vmForecasts the affected VMs, in the order in which they would be placed
 */
public record Forecast(
        ServerName server,
        @WireName("sentence") String summary,
        @WireName("inShort") String shortSummary,
        @WireName("why") String explanation,
        @WireName("fates") List<VmForecast> vmForecasts) {
    private static final String NO_DOWNTIME = "no VM downtime";
    private static final String ALL_RUN = "all VMs keep running or recover";
    private static final String NO_MORE_DOWN = "no further VMs stay down";
    private static final String ALL_PAUSE = "all VMs pause";
    private static final String ALL_DOWN = "all VMs stay down, without quorum";
    private static final String NO_QUORUM = "quorum is lost";

    public Forecast {
        vmForecasts = List.copyOf(vmForecasts);
    }

    static Forecast alreadyDown(ServerName server, String explanation) {
        return new Forecast(
                server, server + " is already down", "already down", explanation, List.of());
    }

    static Forecast quorumLost(
            ServerName server,
            String explanation,
            List<VmForecast> vmForecasts,
            boolean someVmsKeepRunning) {
        long downCount =
                vmForecasts.stream()
                        .filter(forecast -> forecast.outcome() == Outcome.STAYS_DOWN)
                        .count();
        var effect =
                someVmsKeepRunning
                        ? vmForecasts.isEmpty()
                                ? "all VMs keep running on their single disk copy, without quorum"
                                : "only VMs with a single disk copy keep running"
                        : downCount == 0
                                ? ALL_PAUSE
                                : downCount == vmForecasts.size()
                                        ? ALL_DOWN
                                        : "its VMs stay down, and all others pause";
        return new Forecast(
                server,
                "If %s fails now, %s".formatted(server, effect),
                effect.equals(ALL_PAUSE) || effect.equals(ALL_DOWN) ? effect : NO_QUORUM,
                explanation,
                vmForecasts);
    }

    static Forecast of(ServerName server, List<VmForecast> vmForecasts, boolean mayHaveDownVms) {
        var noEffect = mayHaveDownVms ? NO_MORE_DOWN : ALL_RUN;
        var downVms = vmsWithOutcome(Outcome.STAYS_DOWN, vmForecasts);
        var pausedVms = vmsWithOutcome(Outcome.PAUSES, vmForecasts);
        long restartCount = vmsWithOutcome(Outcome.RESTARTS, vmForecasts).size();
        var effects = new ArrayList<String>();
        if (!downVms.isEmpty()) {
            effects.add(Phrases.joinNames(downVms) + stayDown(downVms));
        }
        if (!pausedVms.isEmpty()) {
            effects.add(Phrases.joinNames(pausedVms) + pause(pausedVms) + " on a hung disk");
        }
        return new Forecast(
                server,
                "If %s fails now, %s"
                        .formatted(
                                server,
                                effects.isEmpty() ? noEffect : String.join(", and ", effects)),
                shortSummary(downVms, pausedVms, restartCount, mayHaveDownVms),
                "%s This is only a prediction, based on the current cluster state."
                        .formatted(
                                restartCount == 0
                                        ? "No VMs would restart."
                                        : Phrases.count(restartCount, "VM") + " would restart."),
                vmForecasts);
    }

    private static String shortSummary(
            List<VmName> downVms,
            List<VmName> pausedVms,
            long restartCount,
            boolean mayHaveDownVms) {
        if (!downVms.isEmpty()) {
            return Phrases.count(downVms.size(), "VM") + stayDown(downVms);
        }
        if (!pausedVms.isEmpty()) {
            return Phrases.count(pausedVms.size(), "VM") + pause(pausedVms);
        }
        if (restartCount > 0) {
            return Phrases.count(restartCount, "VM") + " would restart";
        }
        return mayHaveDownVms ? "no further downtime" : NO_DOWNTIME;
    }

    private static String stayDown(List<VmName> vms) {
        return vms.size() == 1 ? " stays down" : " stay down";
    }

    private static String pause(List<VmName> vms) {
        return vms.size() == 1 ? " pauses" : " pause";
    }

    private static List<VmName> vmsWithOutcome(Outcome outcome, List<VmForecast> vmForecasts) {
        return vmForecasts.stream()
                .filter(forecast -> forecast.outcome() == outcome)
                .map(VmForecast::vm)
                .toList();
    }
}
