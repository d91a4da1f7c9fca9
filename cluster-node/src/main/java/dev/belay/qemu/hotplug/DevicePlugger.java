package dev.belay.qemu.hotplug;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.input.CheckedJson;
import dev.belay.model.spec.DeviceCounts;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Optional;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Adds devices to a guest that has no peer (safety rule 30). */
public record DevicePlugger(
        QemuSettings settings, Replica replica, PacketFilter filter, TapNames tapNames) {
    private static final Logger log = LoggerFactory.getLogger(DevicePlugger.class);

    private record Result(long attempt, DeviceCounts present, String failure) {}

    /**
     * Returns the attempt's result, or throws if it has to be repeated. The result is stored,
     * because a repeat must not add a device that the cluster has been told is missing. This
     * blocks.
     */
    public VmInput.DevicesPlugged plug(VmAction.PlugDevices request) throws IOException {
        var file = replica.files().hotplugResult();
        var result =
                Files.exists(file)
                        ? CheckedJson.read(
                                () -> StoredJson.MAPPER.readValue(file.toFile(), Result.class))
                        : null;
        if (result == null || result.attempt() < request.attempt()) {
            result = attempt(request);
            var partial = file.resolveSibling(file.getFileName() + ".tmp");
            Files.write(partial, StoredJson.MAPPER.writeValueAsBytes(result));
            Files.move(partial, file, StandardCopyOption.ATOMIC_MOVE);
        }
        return new VmInput.DevicesPlugged(
                replica.replicaId(), result.attempt(), result.present(), result.failure());
    }

    private Result attempt(VmAction.PlugDevices request) throws IOException {
        var qmp = new PairQmp(replica.replicaId(), replica::qmp);
        var spec = request.spec();
        var before = request.before();
        if (before.disks() < spec.disks().size()
                && new DiskCopyFiles(settings)
                        .hasUnmergedOverlays(spec.name(), replica.replicaId().epoch())) {
            throw new HypervisorException("It is still merging the overlays of a takeover.", false);
        }
        var recorded = DeviceCounts.of(replica.spec());
        var failures = new ArrayList<String>();
        addInOrder(
                        firstUnsettled(before.disks(), recorded.disks()),
                        spec.disks().size(),
                        index -> new AddedDisk(settings, replica, qmp, spec, index))
                .ifPresent(failures::add);
        addInOrder(
                        firstUnsettled(before.nics(), recorded.nics()),
                        spec.nics().size(),
                        index ->
                                new AddedNic(
                                        replica,
                                        qmp,
                                        filter,
                                        tapNames.tap(spec.name(), index),
                                        spec,
                                        index))
                .ifPresent(failures::add);
        addInOrder(before.cpus(), spec.cpus(), index -> new AddedCpu(replica, qmp, index))
                .ifPresent(failures::add);
        return new Result(
                request.attempt(), DeviceCounts.of(replica.spec()), String.join(" ", failures));
    }

    /**
     * An earlier node process has added every recorded device but the last. The guest may have
     * ejected one since, and undoing it would also drop the later ones from the manifest.
     */
    private static int firstUnsettled(int countBefore, int recordedCount) {
        return Math.max(countBefore, recordedCount - 1);
    }

    /** Stops at the first device that fails, and returns why it did. */
    private Optional<String> addInOrder(int from, int to, IntFunction<Device> devices)
            throws IOException {
        for (int index = from; index < to; index++) {
            var device = devices.apply(index);
            if (device.isPresent()) {
                continue;
            }
            device.undo();
            try {
                device.add();
                log.info("{} got {}", replica.replicaId(), device.description());
            } catch (IOException | HypervisorException | QmpException e) {
                // A command that timed out may have succeeded.
                if (!device.isPresent()) {
                    log.warn("{} could not get {}", replica.replicaId(), device.description(), e);
                    device.undo();
                    return Optional.of(
                            "Its %s could not be added while it runs, and is pending: %s."
                                    .formatted(
                                            device.description(),
                                            String.valueOf(e.getMessage())
                                                    .replaceFirst("\\.$", "")));
                }
            }
        }
        return Optional.empty();
    }
}
