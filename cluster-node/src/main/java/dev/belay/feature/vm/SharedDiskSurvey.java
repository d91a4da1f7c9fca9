package dev.belay.feature.vm;

import static java.util.stream.Collectors.toMap;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.ServerQueries;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.SharedDiskAssessment;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.SharedDiskProbe;
import dev.belay.server.ServerQueryHandler.InspectSharedDisks;
import dev.belay.server.ServerQueryHandler.SharedDisksInspected;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/** Asks the servers whether a VM's shared disks are safe (safety rule 21). */
record SharedDiskSurvey(ClusterReader reader, ServerQueries servers) {
    private static final long FIRST_LOCK_OFFSET = 1L << 20;

    /** Some lock managers handle only 31 bits. */
    private static final long LOCK_OFFSET_LIMIT = Integer.MAX_VALUE;

    static void requireSupportedByCluster(ClusterReader reader) {
        reader.errorIfVersionBelow(SharedDiskProbe.MIN_CLUSTER_VERSION)
                .ifPresent(reason -> {
                    throw ProblemException.conflict(
                            "Cannot use that storage yet: %s.%s"
                                    .formatted(reason, VmResource.NOTHING_CHANGED),
                            "Try again when the update is final.");
                });
    }

    List<ServerName> serversFor(VmSpec spec) {
        return reader.view().servers().stream()
                .map(ClusterView.ServerView::name)
                .filter(spec.placement()::allows)
                .toList();
    }

    /** Throws if a disk that the VM does not have yet is in use or unsafe. */
    void requireSafeNewDisks(VmSpec spec) {
        var existing =
                reader.vms().stream()
                        .filter(vm -> vm.name().equals(spec.name()))
                        .map(VmState.Present::vm)
                        .findFirst();
        var knownPaths =
                existing.stream()
                        .flatMap(vm -> vm.spec().writableSharedDisks().stream())
                        .map(DiskSpec::path)
                        .toList();
        var newDisks =
                spec.writableSharedDisks().stream()
                        .filter(disk -> !knownPaths.contains(disk.path()))
                        .toList();
        if (newDisks.isEmpty() || reader.clusterVersion() < SharedDiskProbe.MIN_CLUSTER_VERSION) {
            return;
        }
        var refusal =
                HandlerGroup.await(assess(spec, newDisks, true))
                        .refusal(
                                existing,
                                serversFor(spec).stream()
                                        .anyMatch(servers.reachableServers()::contains));
        if (refusal.isPresent()) {
            throw new ProblemException(
                    Problem.Code.NO_ELIGIBLE_SERVER,
                    "VM '%s' cannot use its shared storage safely. %s%s"
                            .formatted(spec.name(), refusal.get(), VmResource.NOTHING_CHANGED),
                    "Fix that and try again, or use a mirrored disk.");
        }
    }

    CompletionStage<SharedDiskAssessment> assess(VmSpec spec) {
        return assess(spec, spec.writableSharedDisks(), false);
    }

    /** Repeats a failed lock test, because a node that crashes during one drops its lock early. */
    private CompletionStage<SharedDiskAssessment> assess(
            VmSpec spec, List<DiskSpec> disks, boolean areDisksNew) {
        return ask(spec, disks, areDisksNew)
                .thenCompose(assessment ->
                        assessment.unsharedLock().isPresent()
                                ? ask(spec, disks, areDisksNew)
                                : CompletableFuture.completedFuture(assessment));
    }

    private CompletionStage<SharedDiskAssessment> ask(
            VmSpec spec, List<DiskSpec> disks, boolean areDisksNew) {
        long lockOffset =
                ThreadLocalRandom.current().nextLong(FIRST_LOCK_OFFSET, LOCK_OFFSET_LIMIT);
        var probe =
                new SharedDiskProbe(
                        spec.name(),
                        disks,
                        lockOffset,
                        areDisksNew,
                        areDisksNew ? devicesInUse(spec) : List.of());
        return servers.<SharedDisksInspected>askEach(
                        serversFor(spec),
                        replyTo -> new InspectSharedDisks(probe, replyTo),
                        SharedDiskProbe.TIMEOUT)
                .thenApply(replies ->
                        new SharedDiskAssessment(
                                replies.entrySet().stream()
                                        .collect(
                                                toMap(
                                                        Map.Entry::getKey,
                                                        reply -> reply.getValue().report()))));
    }

    private List<String> devicesInUse(VmSpec spec) {
        var otherSpecs =
                reader.vms().stream()
                        .map(VmState.Present::spec)
                        .filter(other -> !other.name().equals(spec.name()));
        return Stream.concat(Stream.of(spec), otherSpecs)
                .flatMap(each -> each.writableSharedDisks().stream())
                .filter(disk ->
                        disk.isOn(DiskLocation.BlockDevice.class)
                                || disk.isOn(DiskLocation.Lun.class))
                .flatMap(disk -> disk.path().stream())
                .toList();
    }
}
