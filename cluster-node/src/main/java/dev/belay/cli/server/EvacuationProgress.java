package dev.belay.cli.server;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import tools.jackson.databind.JsonNode;

/**
 * Waits until all VMs have left a server that is entering maintenance mode, and reports their
 * progress on stderr. The node that the CLI polls may lag behind the cluster, so its responses are
 * ignored until they reflect the maintenance request.
 *
 * @param serverPath the server's API path
 * @param restartVms whether the request allows VMs to be restarted on other servers
 */
public record EvacuationProgress(
        Session session,
        String serverPath,
        String serverName,
        boolean restartVms,
        WaitLimit limit) {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration TRANSFER_REPORT_INTERVAL = Duration.ofSeconds(10);
    public static final Set<String> DOWN_STATES =
            Set.of("unreachable", "fencing", "fenced", "frozen");

    /**
     * How long the cluster may take to find a server for an evacuated VM's mirror or lockstep
     * secondary.
     */
    public static final Duration SECOND_SERVER_SEARCH_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The evacuation counts as stuck after this long without progress. The delay gives a server
     * that has just rejoined time to accept VMs.
     */
    private static final Duration STALL_TIMEOUT = Duration.ofSeconds(3);

    /**
     * The longer stall timeout while another server is down, because that server may be booting.
     */
    private static final Duration STALL_TIMEOUT_IF_SERVER_DOWN = Duration.ofSeconds(30);

    Response awaitEvacuated() throws InterruptedException {
        var start = TimeMark.now();
        var lastProgressAt = start;
        Map<String, String> statusByVm = new LinkedHashMap<>();
        var seenVms = new HashSet<String>();
        var reportedDownServers = new HashSet<List<String>>();
        boolean hasSeenMaintenance = false;
        boolean isTransferring = false;
        var lastTransferReport = Duration.ZERO;
        while (true) {
            var response = session.client().get(serverPath);
            var maintenance = response.body().path("maintenance");
            if (maintenance.isNull() && hasSeenMaintenance) {
                throw new CliException(
                        "Someone else took server '%s' out of maintenance mode."
                                .formatted(serverName),
                        "To see who: belay events");
            }
            hasSeenMaintenance |= !maintenance.isNull();
            var elapsed = start.elapsed();
            if (reflectsRequest(maintenance)) {
                statusByVm = reportChanges(statusByVm, statusOfRemainingVms(maintenance), elapsed);
                seenVms.addAll(statusByVm.keySet());
                if (maintenance.path("empty").asBoolean(false)) {
                    return awaitUnprotectedVmList(response, seenVms);
                }
                var downServers =
                        countStuckVms(maintenance) == statusByVm.size()
                                ? downServers()
                                : List.<String>of();
                if (countStuckVms(maintenance) < statusByVm.size()) {
                    lastProgressAt = TimeMark.now();
                } else if (lastProgressAt.isOlderThan(
                        downServers.isEmpty() ? STALL_TIMEOUT : STALL_TIMEOUT_IF_SERVER_DOWN)) {
                    throw incompleteEvacuationError(
                            "Server '%s' could not be fully evacuated".formatted(serverName),
                            statusByVm);
                }
                if (!downServers.isEmpty() && reportedDownServers.add(downServers)) {
                    session.report(
                            elapsed,
                            "waiting for %s, which may be coming back"
                                    .formatted(String.join(", ", downServers)));
                }
            }
            if (elapsed.minus(lastTransferReport).compareTo(TRANSFER_REPORT_INTERVAL) >= 0) {
                lastTransferReport = elapsed;
                isTransferring = reportTransfers(statusByVm.keySet(), elapsed);
            }
            if (limit.isExceeded(elapsed, isTransferring)) {
                throw incompleteEvacuationError(
                        "Server '%s' is still not evacuated after %d s"
                                .formatted(serverName, limit.seconds()),
                        statusByVm);
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    /**
     * Reports the VMs that are being copied or queued for copying, and returns whether there are
     * any.
     */
    private boolean reportTransfers(Set<String> vms, Duration elapsed) throws InterruptedException {
        boolean isTransferring = false;
        for (var vm : session.client().get("/vms").body()) {
            var vmName = vm.path("name").asString("");
            if (vms.contains(vmName) && vm.hasNonNull("transfer")) {
                session.report(elapsed, vmName + ": " + vm.path("explanation").asString(""));
                isTransferring = true;
            }
        }
        return isTransferring;
    }

    private List<String> downServers() throws InterruptedException {
        return session.client()
                .get("/servers")
                .body()
                .valueStream()
                .filter(node -> !node.path("name").asString("").equals(serverName))
                .filter(node -> node.path("role").asString("").equals("server"))
                .filter(node -> DOWN_STATES.contains(node.path("state").asString("")))
                .map(node -> node.path("name").asString(""))
                .toList();
    }

    /**
     * Waits briefly until the response's list of unprotected VMs is complete. An evacuated VM is
     * listed only once the search for its second server has failed. That search may still be
     * running when the evacuation ends.
     */
    private Response awaitUnprotectedVmList(Response initialResponse, Set<String> evacuatedVms)
            throws InterruptedException {
        var start = TimeMark.now();
        var response = initialResponse;
        while (true) {
            var unprotected = new HashSet<String>();
            response.body()
                    .path("maintenance")
                    .path("unprotected")
                    .forEach(vm -> unprotected.add(vm.asString("")));
            boolean isSearchPending = false;
            for (var vm : evacuatedVms) {
                isSearchPending |= !unprotected.contains(vm) && isMissingSecondServer(vm);
            }
            if (!isSearchPending || start.isOlderThan(SECOND_SERVER_SEARCH_TIMEOUT)) {
                return response;
            }
            Thread.sleep(POLL_INTERVAL);
            response = session.client().get(serverPath);
        }
    }

    private boolean isMissingSecondServer(String vm) throws InterruptedException {
        return session.client()
                .getIfExists(ApiPaths.vm(vm))
                .filter(response -> VmStatus.of(response.body()).isMissingSecondServer())
                .isPresent();
    }

    private boolean reflectsRequest(JsonNode maintenance) {
        return !maintenance.isNull()
                && (maintenance.path("restartVms").asBoolean(false) || !restartVms);
    }

    private static Map<String, String> statusOfRemainingVms(JsonNode maintenance) {
        var statusByVm = new LinkedHashMap<String, String>();
        maintenance
                .path("remaining")
                .forEach(vm ->
                        statusByVm.put(vm.path("vm").asString(""), vm.path("why").asString("")));
        return statusByVm;
    }

    private static long countStuckVms(JsonNode maintenance) {
        return maintenance
                .path("remaining")
                .valueStream()
                .filter(vm -> !vm.path("moves").asBoolean(false))
                .count();
    }

    /**
     * Reports each VM whose status has changed or that has left the server, and returns {@code
     * current}.
     */
    private Map<String, String> reportChanges(
            Map<String, String> previous, Map<String, String> current, Duration elapsed) {
        current.forEach((vm, status) -> {
            if (!status.equals(previous.get(vm))) {
                session.report(elapsed, vm + ": " + status);
            }
        });
        previous.keySet().stream()
                .filter(vm -> !current.containsKey(vm))
                .forEach(vm -> session.report(elapsed, vm + ": evacuated"));
        return current;
    }

    private CliException incompleteEvacuationError(String summary, Map<String, String> statusByVm) {
        var statuses = new StringJoiner("; ");
        statuses.setEmptyValue(
                "the node that answered this command has not seen the maintenance request yet");
        statusByVm.forEach((vm, status) -> statuses.add(vm + ": " + status));
        return new CliException(
                "%s: %s.".formatted(summary, statuses),
                "The server stays in maintenance mode: it receives no VMs, and evacuation continues where possible. Run this command again to check. To leave maintenance mode: belay server activate "
                        + serverName);
    }
}
