package dev.belay.decision.vm.placement;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.SharedDiskReport;
import dev.belay.decision.SharedDiskStatus;
import dev.belay.decision.vm.state.LateWrites;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/** Draws conclusions from the servers' reports on a VM's shared disks. */
public record SharedDiskAssessment(Map<ServerName, SharedDiskReport> reports) {
    public SharedDiskAssessment {
        reports = Map.copyOf(reports);
    }

    /**
     * Returns why the disks must not be given to a VM. A VM that is already on unsafe storage may
     * get another such disk, as a revert requires.
     *
     * @param existing the VM, unless it is new
     * @param isAnyServerUp whether one of the VM's servers could have reported
     */
    public Optional<String> refusal(Optional<Vm> existing, boolean isAnyServerUp) {
        boolean isUnchecked =
                isAnyServerUp && reports.values().stream().noneMatch(SharedDiskReport::isComplete);
        return firstMessage(SharedDiskReport::conflicts)
                .or(() -> hazard().filter(_ -> existing.flatMap(LateWrites::hazard).isEmpty()))
                .or(() ->
                        Optional.of(
                                        "No server could check it. Make sure that the storage responds.")
                                .filter(_ -> isUnchecked));
    }

    /** Returns why LUNs or block devices must not be given to a VM. Every server has to answer. */
    public Optional<String> deviceRefusal(List<ServerName> asked) {
        var silent = asked.stream().filter(server -> !reports.containsKey(server)).toList();
        return refusal(Optional.empty(), true)
                .or(() ->
                        Optional.of(
                                        "There was no answer from %s, which may be using the device."
                                                .formatted(names(silent)))
                                .filter(_ -> !silent.isEmpty()));
    }

    /** Returns why the storage would accept the late writes of a failed server. */
    public Optional<String> hazard() {
        return firstMessage(SharedDiskReport::hazards).or(this::unsharedLock);
    }

    /** Only one server can get a lock that all of them see. */
    public Optional<String> unsharedLock() {
        return serversBy(SharedDiskReport::lockedPaths).entrySet().stream()
                .filter(entry -> entry.getValue().size() > 1)
                .findFirst()
                .map(entry ->
                        "Servers %s locked %s at the same time, so they see different files, or their locks do not reach the storage. Mount the same share on each server, with locking."
                                .formatted(names(entry.getValue()), entry.getKey()));
    }

    /**
     * Returns the status to record for a running VM. A known hazard stays until the servers that
     * caused it have passed the whole check.
     *
     * @param servers all servers that may run the VM
     * @param hasFenceAgent whether a fence agent can confirm the power-off of the VM's server
     */
    public SharedDiskStatus statusOf(Vm vm, Collection<ServerName> servers, boolean hasFenceAgent) {
        var previous = vm.sharedDisks();
        var unsafeServers =
                Stream.concat(
                                previous.unsafeServers().stream()
                                        .filter(server ->
                                                servers.contains(server)
                                                        && !hasChecked(server, servers)),
                                serversWithHazard())
                        .distinct()
                        .sorted(Comparator.comparing(ServerName::value))
                        .toList();
        var missingAgent =
                LateWrites.blockDevice(vm.spec())
                        .filter(_ -> !hasFenceAgent)
                        .map(disk ->
                                "Disk '%s' is a block device without reservations, and the VM's server has no fence agent. Configure fence agents, or use a whole LUN as lun:WWID."
                                        .formatted(disk.name()));
        var lockLease =
                reports.values().stream()
                        .map(SharedDiskReport::lockLease)
                        .max(Comparator.naturalOrder())
                        .filter(lease ->
                                lease.isPositive()
                                        || servers.stream()
                                                .allMatch(server -> hasChecked(server, servers)))
                        .orElse(previous.lockLease());
        return new SharedDiskStatus(
                unsafeServers.isEmpty() ? missingAgent : hazard().or(previous::hazard),
                unsafeServers,
                lockLease);
    }

    /** A lock test proves nothing unless a second server has taken part. */
    private boolean hasChecked(ServerName server, Collection<ServerName> servers) {
        var report = reports.get(server);
        return report != null
                && report.isComplete()
                && reports.values().stream().filter(SharedDiskReport::isComplete).count()
                        >= Math.min(2, servers.size());
    }

    private Stream<ServerName> serversWithHazard() {
        return Stream.concat(
                        serversBy(SharedDiskReport::hazards).values().stream(),
                        serversBy(SharedDiskReport::lockedPaths).values().stream()
                                .filter(holders -> holders.size() > 1))
                .flatMap(List::stream);
    }

    private Optional<String> firstMessage(Function<SharedDiskReport, List<String>> messages) {
        return serversBy(messages).entrySet().stream()
                .findFirst()
                .map(entry -> "On %s: %s".formatted(names(entry.getValue()), entry.getKey()));
    }

    private Map<String, List<ServerName>> serversBy(Function<SharedDiskReport, List<String>> keys) {
        var servers = new TreeMap<String, List<ServerName>>();
        reports.forEach((server, report) ->
                keys.apply(report).stream()
                        .distinct()
                        .forEach(key ->
                                servers.computeIfAbsent(key, _ -> new ArrayList<>()).add(server)));
        return servers;
    }

    private static String names(List<ServerName> servers) {
        return servers.stream().map(ServerName::value).sorted().collect(joining(" and "));
    }
}
