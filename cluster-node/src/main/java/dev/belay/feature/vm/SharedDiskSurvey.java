package dev.belay.feature.vm;

import static java.util.stream.Collectors.toMap;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.ServerQueries;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.SharedDiskAssessment;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.SharedDiskProbe;
import dev.belay.server.ServerQueryHandler.InspectSharedDisks;
import dev.belay.server.ServerQueryHandler.SharedDisksInspected;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/** Asks the servers whether a VM's shared disks are safe (safety rule 21). */
record SharedDiskSurvey(ClusterReader reader, ServerQueries servers) {
    private static final long FIRST_LOCK_OFFSET = 1L << 20;

    /** Some lock managers handle only 31 bits. */
    private static final long LOCK_OFFSET_LIMIT = Integer.MAX_VALUE;

    /** No lock test limits this, and a silent server causes a refusal. */
    private static final Duration DEVICE_TIMEOUT = Duration.ofSeconds(15);

    List<ServerName> serversFor(VmSpec spec) {
        return allServers().stream().filter(spec.placement()::allows).toList();
    }

    private List<ServerName> allServers() {
        return reader.view().servers().stream().map(ClusterView.ServerView::name).toList();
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
        if (newDisks.isEmpty()) {
            return;
        }
        var devices = newDisks.stream().filter(SharedDiskSurvey::isDevice).toList();
        var others = newDisks.stream().filter(disk -> !isDevice(disk)).toList();
        var otherSpecs = allSpecs().filter(other -> !other.name().equals(spec.name()));
        var refusal =
                checkDevices(spec.name(), devices, Stream.concat(Stream.of(spec), otherSpecs))
                        .or(() -> checkFilesAndImages(spec, others, existing));
        if (refusal.isPresent()) {
            throw new ProblemException(
                    Problem.Code.NO_ELIGIBLE_SERVER,
                    "VM '%s' cannot use its shared storage safely. %s%s"
                            .formatted(spec.name(), refusal.get(), VmResource.NOTHING_CHANGED),
                    "Fix that and try again, or use a mirrored disk.");
        }
    }

    /**
     * Throws if a VM or a server uses a LUN that a copy is about to overwrite. The server that
     * copies cannot tell, because an unwritten LUN looks blank.
     */
    void requireUnusedDevice(VmName vm, String diskName, String target) {
        var disk = new DiskSpec(diskName, DiskKind.SHARED, Optional.of(target), "raw", 0);
        if (!isDevice(disk)) {
            return;
        }
        var refusal =
                allSpecs()
                        .filter(spec -> spec.files().anyMatch(target::equals))
                        .findFirst()
                        .map(spec -> "%s is a disk of VM '%s'.".formatted(target, spec.name()))
                        .or(() -> checkDevices(vm, List.of(disk), allSpecs()));
        if (refusal.isPresent()) {
            throw ProblemException.conflict(
                    refusal.get() + VmResource.NOTHING_CHANGED,
                    "Choose a LUN that all servers can check, and that nothing uses.");
        }
    }

    private Stream<VmSpec> allSpecs() {
        return reader.vms().stream().flatMap(state -> state.vm().specs());
    }

    /** Any server may have mounted a device, even one that the VM never runs on. */
    private Optional<String> checkDevices(VmName vm, List<DiskSpec> devices, Stream<VmSpec> users) {
        if (devices.isEmpty()) {
            return Optional.empty();
        }
        var reachable = reachable(allServers());
        var probe = new SharedDiskProbe(vm, devices, FIRST_LOCK_OFFSET, true, devicesOf(users));
        return HandlerGroup.await(ask(reachable, probe, DEVICE_TIMEOUT)).deviceRefusal(reachable);
    }

    private Optional<String> checkFilesAndImages(
            VmSpec spec, List<DiskSpec> disks, Optional<Vm> existing) {
        return disks.isEmpty()
                ? Optional.empty()
                : HandlerGroup.await(assess(spec, disks, true))
                        .refusal(existing, !reachable(serversFor(spec)).isEmpty());
    }

    private List<ServerName> reachable(List<ServerName> names) {
        return names.stream().filter(servers.reachableServers()::contains).toList();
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
        var probe = new SharedDiskProbe(spec.name(), disks, lockOffset, areDisksNew, List.of());
        return ask(serversFor(spec), probe, SharedDiskProbe.TIMEOUT);
    }

    private CompletionStage<SharedDiskAssessment> ask(
            List<ServerName> names, SharedDiskProbe probe, Duration timeout) {
        return servers.<SharedDisksInspected>askEach(
                        names, replyTo -> new InspectSharedDisks(probe, replyTo), timeout)
                .thenApply(replies ->
                        new SharedDiskAssessment(
                                replies.entrySet().stream()
                                        .collect(
                                                toMap(
                                                        Map.Entry::getKey,
                                                        reply -> reply.getValue().report()))));
    }

    private static List<String> devicesOf(Stream<VmSpec> specs) {
        return specs.flatMap(spec -> spec.writableSharedDisks().stream())
                .filter(SharedDiskSurvey::isDevice)
                .flatMap(disk -> disk.path().stream())
                .toList();
    }

    private static boolean isDevice(DiskSpec disk) {
        return disk.isOn(DiskLocation.BlockDevice.class) || disk.isOn(DiskLocation.Lun.class);
    }
}
