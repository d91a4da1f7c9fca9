package dev.belay.qemu.storage;

import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A whole SCSI LUN, guarded by a persistent reservation. Each instance registers its own key and
 * removes those of earlier instances. The LUN stays reserved after the instance has ended.
 *
 * <p>A registration admits every write of its server. That is safe because an instance starts only
 * after the earlier ones on its server have exited (safety rule 19).
 */
record LunStorage(DiskLocation.Lun lun) implements DiskStorage {
    /** A step fails if a migration's source gives up its own key at the same moment. */
    private static final int MAX_STEPS = 5;

    BlockDevices.LunDevice device() {
        return BlockDevices.findLun(lun.wwid());
    }

    @Override
    public void check(DiskSpec disk) {
        var device = device();
        if (!disk.readOnly()) {
            var _ = new ReservationTool(device).read();
            if (device.isMultipath()) {
                MultipathConfig.SYSTEM.requireKeyFile();
            }
        }
    }

    @Override
    public Optional<String> findOtherUser() throws IOException {
        var device = device();
        return DeviceStorage.findUseByHost(device.path())
                .or(() ->
                        new ReservationTool(device)
                                .read()
                                .findActiveKey()
                                .map(LunStorage::describeForeignKey));
    }

    private static String describeForeignKey(long key) {
        return "Another VM or host has registered the reservation key %s on it. Stop that user. If it is gone for good, remove its key with sg_persist."
                .formatted(Reservations.format(key));
    }

    @Override
    public Optional<String> exclude(Writer writer) {
        var tool = new ReservationTool(device());
        long key = Reservations.keyOf(writer);
        var lastResult = new Tool.Result(0, "");
        for (int step = 0; step < MAX_STEPS; step++) {
            var state = tool.read();
            var foreignKey = state.findForeignKey(writer);
            if (foreignKey.isPresent()) {
                if (state.keys().contains(key) && !state.holder().equals(Optional.of(key))) {
                    var _ = tool.unregister(key);
                }
                return foreignKey.map(LunStorage::describeForeignKey);
            }
            if (state.admitsOnly(writer)) {
                return Optional.empty();
            }
            if (!state.keys().contains(key)) {
                lastResult = tool.register(key);
            } else if (state.earlierKeys(writer).isEmpty()) {
                lastResult = tool.reserve(key);
            } else {
                for (long earlierKey : state.earlierKeys(writer)) {
                    lastResult = tool.preempt(key, earlierKey);
                }
            }
        }
        throw new HypervisorException(
                "The LUN could not be reserved: " + lastResult.errorMessage(), true);
    }

    @Override
    public Map<String, Object> node() {
        return DeviceStorage.nodeFor(device().path());
    }

    @Override
    public List<AccessGrant> grants(DiskSpec disk) {
        return List.of(AccessGrant.disk(device().path(), disk.readOnly()));
    }

    @Override
    public void release(Writer writer) {
        var tool = new ReservationTool(device());
        var keys = tool.read().keys();
        // The instance may have started before the cluster's update was final.
        Stream.of(writer, writer.withoutCluster())
                .map(Reservations::keyOf)
                .filter(keys::contains)
                .findFirst()
                .ifPresent(key -> {
                    var _ = tool.changeKey(key, Reservations.IDLE_KEY);
                });
    }

    @Override
    public Optional<Path> blockDevice() {
        return Optional.of(device().path());
    }

    @Override
    public long sizeBytes(DiskSpec disk) {
        return device().sizeBytes();
    }

    @Override
    public Optional<String> findWriter() {
        return new ReservationTool(device())
                .read()
                .findActiveKey()
                .map(Reservations::format)
                .map(
                        "It is reserved with the key %s. If the VM's server failed, start the VM once."
                                ::formatted);
    }

    @Override
    public String writerStamp() {
        return new ReservationTool(device()).read().generation();
    }

    @Override
    public String toString() {
        return lun.toString();
    }
}
