package dev.belay.qemu.storage;

import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Runs sg_persist, or mpathpersist for a multipath device. Both take the same options. */
record ReservationTool(BlockDevices.LunDevice device) {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    /** Write Exclusive, Registrants Only: anyone may read, and every registered path may write. */
    private static final String TYPE = "--prout-type=5";

    /** A command fails once for each event that the LUN has to report, such as a lost key. */
    private static final int UNIT_ATTENTION_STATUS = 6;

    private static final int MAX_UNIT_ATTENTIONS = 8;

    /** The vendor name of tgt, which cannot abort commands. It executes them at once. */
    private static final String TGT_VENDOR = "IET";

    Reservations read() {
        var keys = run("--in", "--read-keys");
        var reservation = keys.isSuccess() ? run("--in", "--read-reservation") : keys;
        return Reservations.parse(keys.output(), reservation.output())
                .filter(_ -> reservation.isSuccess())
                .orElseThrow(() ->
                        new HypervisorException(
                                "Cannot read the LUN's reservations (%s). Check the connection to the storage, and that %s is installed. If the storage has no SCSI-3 persistent reservations, use the LUN's path in /dev/disk/by-id; a failover then needs a confirmed power-off."
                                        .formatted(
                                                reservation.errorMessage(),
                                                device.isMultipath()
                                                        ? "multipath-tools"
                                                        : "sg3-utils"),
                                true));
    }

    /** Replaces this server's key. */
    Tool.Result register(long key) {
        return runDurably("--register-ignore", own(0), subject(key));
    }

    /** Keeps the reservation. Fails if this server has another key by now. */
    Tool.Result changeKey(long key, long newKey) {
        return runDurably("--register", own(key), subject(newKey));
    }

    /** Fails if this server has another key by now. */
    Tool.Result unregister(long key) {
        return changeKey(key, 0);
    }

    Tool.Result reserve(long key) {
        return run("--out", "--reserve", own(key), TYPE);
    }

    /** Removes another key, and aborts the commands that the storage has accepted under it. */
    Tool.Result preempt(long key, long victim) {
        var action = device.vendor().equals(TGT_VENDOR) ? "--preempt" : "--preempt-abort";
        return run("--out", action, own(key), subject(victim), TYPE);
    }

    private static String own(long key) {
        return "--param-rk=" + Reservations.format(key);
    }

    private static String subject(long key) {
        return "--param-sark=" + Reservations.format(key);
    }

    /** If it can, the storage keeps the keys across a power loss. */
    private Tool.Result runDurably(String action, String own, String subject) {
        var durable = run("--out", action, own, subject, "--param-aptpl");
        return durable.isSuccess() ? durable : run("--out", action, own, subject);
    }

    private Tool.Result run(String... options) {
        var command = new ArrayList<>(List.of(options));
        command.addFirst(device.isMultipath() ? "mpathpersist" : "sg_persist");
        if (!device.isMultipath()) {
            command.add("--no-inquiry");
        }
        command.add(device.path().toString());
        var result = Tool.run(TIMEOUT, command);
        for (int i = 0; i < MAX_UNIT_ATTENTIONS && result.status() == UNIT_ATTENTION_STATUS; i++) {
            result = Tool.run(TIMEOUT, command);
        }
        return result;
    }
}
