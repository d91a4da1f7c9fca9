package dev.belay.qemu.lockstep;

import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/**
 * Provokes the bugs that the {@link LockstepRepair} libraries fix, in two emulated machines that
 * run a loop of two instructions. It changes their code and flash, takes one checkpoint, and
 * inspects the secondary. {@link DeltaSelfTest} gets two more. All methods block.
 */
public final class RepairSelfTest {
    private static final int CODE_ADDRESS = 0x7000;
    private static final int RESULT_ADDRESS = 0x9000;

    /** {@code loop: mov byte [RESULT_ADDRESS], 1; jmp loop} */
    private static final String LOOP_CODE = "c606009001ebf9";

    private static final int CONSTANT_ADDRESS = CODE_ADDRESS + 4;
    private static final int NEW_VALUE = 2;

    /** {@code jmp 0:CODE_ADDRESS} */
    private static final String RESET_CODE = "ea00700000";

    private static final int FIRMWARE_BYTES = 128 << 10;
    private static final int FLASH_BYTES = 4096;
    private static final long FLASH_ADDRESS = (1L << 32) - FIRMWARE_BYTES - FLASH_BYTES;
    private static final int FLASH_PROGRAM_COMMAND = 0x10;
    private static final int FLASH_READ_COMMAND = 0xff;

    private RepairSelfTest() {}

    /** Returns the repairs whose bug does not occur with the given libraries preloaded. */
    public static Set<LockstepRepair> run(QemuSettings settings, Set<LockstepRepair> preloaded)
            throws IOException {
        var fixed = EnumSet.noneOf(LockstepRepair.class);
        run(settings, preloaded, fixed);
        return fixed;
    }

    /** Adds each repair as soon as it is proven, so that a later stage cannot lose it. */
    static void run(QemuSettings settings, Set<LockstepRepair> preloaded, Set<LockstepRepair> fixed)
            throws IOException {
        var firmware =
                ByteBuffer.allocate(FIRMWARE_BYTES)
                        .put(FIRMWARE_BYTES - 16, HexFormat.of().parseHex(RESET_CODE));
        var flashImages = List.of(firmware.array(), new byte[FLASH_BYTES]);
        try (var primary = new BareMachine();
                var secondary = new BareMachine()) {
            primary.start(settings, preloaded, flashImages, "-S");
            secondary.start(settings, preloaded, flashImages, "-incoming", "defer");
            primary.write(CODE_ADDRESS, LOOP_CODE);
            enterLockstep(primary, secondary);
            fixed.addAll(findFixedBugs(primary, secondary));
        }
        try (var primary = new BareMachine();
                var secondary = new BareMachine()) {
            primary.start(settings, preloaded, flashImages, "-S");
            secondary.start(settings, preloaded, flashImages, "-incoming", "defer");
            primary.write(CODE_ADDRESS, LOOP_CODE);
            if (new DeltaSelfTest(primary, secondary, RESULT_ADDRESS).keepsMemoriesEqual()) {
                fixed.add(LockstepRepair.DELTAS);
            }
        }
        if (freesTpmBuffers(settings, preloaded, flashImages)) {
            fixed.add(LockstepRepair.TPM);
        }
    }

    /** A server without a TPM emulator runs no VM that could leak. */
    private static boolean freesTpmBuffers(
            QemuSettings settings, Set<LockstepRepair> preloaded, List<byte[]> flashImages)
            throws IOException {
        if (!Files.isExecutable(settings.swtpm())) {
            return true;
        }
        try (var primary = new BareMachine();
                var secondary = new BareMachine()) {
            primary.startWithTpm(settings, preloaded, flashImages, "-S");
            secondary.startWithTpm(settings, preloaded, flashImages, "-incoming", "defer");
            primary.write(CODE_ADDRESS, LOOP_CODE);
            enterLockstep(primary, secondary);
            var _ = nextResult(secondary);
            return secondary.hasFreedTpmBuffer();
        }
    }

    private static void enterLockstep(BareMachine primary, BareMachine secondary) {
        for (var machine : List.of(primary, secondary)) {
            machine.monitor("migrate_set_capability return-path on");
            machine.monitor("migrate_set_capability x-colo on");
        }
        setLongCheckpointDelay(primary);
        secondary.monitor("migrate_incoming " + secondary.migrationUri());
        primary.monitor("migrate -d " + secondary.migrationUri());
        primary.waitUntil(() -> primary.read(RESULT_ADDRESS) != 0);
    }

    /** In lockstep, this also triggers one checkpoint. */
    static void setLongCheckpointDelay(BareMachine primary) {
        primary.monitor("migrate_set_parameter x-checkpoint-delay 3600000");
    }

    private static Set<LockstepRepair> findFixedBugs(BareMachine primary, BareMachine secondary) {
        int oldResult = nextResult(secondary);
        for (int value : List.of(FLASH_PROGRAM_COMMAND, NEW_VALUE, FLASH_READ_COMMAND)) {
            primary.write(FLASH_ADDRESS, value);
        }
        primary.write(CONSTANT_ADDRESS, NEW_VALUE);
        setLongCheckpointDelay(primary);
        secondary.waitUntil(() -> secondary.read(CONSTANT_ADDRESS) == NEW_VALUE);

        var fixed = EnumSet.noneOf(LockstepRepair.class);
        if (nextResult(secondary) != oldResult) {
            fixed.add(LockstepRepair.PAGES);
        }
        if (secondary.read(FLASH_ADDRESS) == NEW_VALUE) {
            fixed.add(LockstepRepair.FLASH);
        }
        return fixed;
    }

    private static int nextResult(BareMachine machine) {
        machine.write(RESULT_ADDRESS, 0);
        machine.waitUntil(() -> machine.read(RESULT_ADDRESS) != 0);
        return machine.read(RESULT_ADDRESS);
    }
}
