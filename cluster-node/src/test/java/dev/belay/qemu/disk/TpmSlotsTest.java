package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Tests the storage of a VM's TPM state. There are two slots, so that a power cut during a save
 * leaves one slot intact.
 */
class TpmSlotsTest {
    /** A disk that simulates a power cut in the middle of a write. */
    private static final class PowerCutDisk implements BlockDevice {
        private final byte[] content = new byte[1 << 20];
        private int writesUntilPowerCut = Integer.MAX_VALUE;

        @Override
        public byte[] read(long offset, int length) {
            return Arrays.copyOfRange(content, (int) offset, (int) offset + length);
        }

        @Override
        public void write(long offset, byte[] data) throws IOException {
            boolean losesPower = writesUntilPowerCut-- == 0;
            System.arraycopy(data, 0, content, (int) offset, losesPower ? 512 : data.length);
            if (losesPower) {
                throw new IOException("power cut");
            }
        }

        @Override
        public void flush() {}
    }

    @Test
    void completedSaveSurvivesRepeatedPowerCuts() throws IOException {
        var random = new Random(1);
        var disk = new PowerCutDisk();
        assertThat(TpmSlots.load(disk.content)).isEmpty();
        var acceptableStates = new ArrayList<byte[]>();
        for (int round = 0; round < 200; round++) {
            var state = new byte[random.nextInt(1000, 9000)];
            random.nextBytes(state);
            disk.writesUntilPowerCut = round == 0 ? 2 : random.nextInt(3);
            try {
                TpmSlots.save(disk, state);
                acceptableStates.clear();
            } catch (IOException _) {
                // After an interrupted save, a load may return the last completely saved state or
                // any later state.
            }
            acceptableStates.add(state);
            var loaded = TpmSlots.load(disk.content).orElseThrow();
            assertThat(acceptableStates).anyMatch(candidate -> Arrays.equals(candidate, loaded));
        }
    }

    @Test
    void loadFallsBackToIntactSlotAndFailsIfBothAreDamaged() throws IOException {
        var disk = new PowerCutDisk();
        TpmSlots.save(disk, new byte[] {1, 2, 3});

        disk.content[17]++;
        assertThat(TpmSlots.load(disk.content).orElseThrow()).containsExactly(1, 2, 3);
        disk.content[TpmSlots.SLOT_BYTES + 17]++;
        assertThatThrownBy(() -> TpmSlots.load(disk.content)).hasMessageContaining("checksum");
    }
}
