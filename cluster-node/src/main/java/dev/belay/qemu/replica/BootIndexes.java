package dev.belay.qemu.replica;

import dev.belay.model.spec.BootOrder;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import java.time.Duration;
import java.util.Optional;

/** Passes a VM's boot order to the firmware. */
public final class BootIndexes {
    private BootIndexes() {}

    /**
     * Returns QEMU's {@code bootindex} option for a device, or an empty string if the VM does not
     * boot from it.
     */
    static String option(VmSpec spec, Slots.Device device) {
        if (!BootOrder.devices(spec).contains(device)) {
            return "";
        }
        return ",bootindex="
                + (oneTimeBootDrive(spec).equals(Optional.of(device))
                        ? 0
                        : regularIndex(spec, device));
    }

    /**
     * Restores the regular boot order after a CD drive was put first for a one-time boot. This
     * method can be called before the guest has booted from the CD, because QEMU passes the new
     * order to the firmware only at the next reset.
     */
    public static void restoreRegularOrderAtNextReset(
            VmSpec spec, QmpClient qmp, Duration timeout) {
        oneTimeBootDrive(spec)
                .ifPresent(drive ->
                        Await.result(
                                qmp.execute(
                                        "qom-set",
                                        QmpClient.arguments()
                                                .put(
                                                        "path",
                                                        "/machine/peripheral/"
                                                                + QemuCommand.CD_DRIVE_ID_PREFIX
                                                                + drive.index())
                                                .put("property", "bootindex")
                                                .put("value", regularIndex(spec, drive)),
                                        timeout)));
    }

    private static int regularIndex(VmSpec spec, Slots.Device device) {
        return BootOrder.devices(spec).indexOf(device)
                + (oneTimeBootDrive(spec).isPresent() ? 1 : 0);
    }

    private static Optional<Slots.Device> oneTimeBootDrive(VmSpec spec) {
        return Slots.cdroms(spec)
                .filter(drive ->
                        spec.kernelBoot().isEmpty()
                                && spec.bootOnce().equals(Optional.of(drive.id())))
                .findFirst();
    }
}
