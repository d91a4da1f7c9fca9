package dev.belay.health;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.server.Sensor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What is made of the kernel's files, also of those that are missing or odd. */
class KernelSensorsTest {
    private static final String HUGE = "9".repeat(100_000);

    @TempDir private Path root;
    private Tree tree;

    @BeforeEach
    void noFiles() {
        tree = new Tree(root);
    }

    private static Component only(Sensor sensor) {
        assertThat(sensor.look()).hasSize(1);
        return sensor.look().getFirst();
    }

    @Nested
    class Memory {
        private static final String CONTROLLER = "sys/devices/system/edac/mc/mc0/";

        private void counts(long corrected, long lost) {
            tree.with(CONTROLLER + "ce_count", Long.toString(corrected))
                    .with(CONTROLLER + "ue_count", Long.toString(lost));
        }

        @Test
        void withoutCountersItIsUnknown() {
            assertThat(only(new MemorySensor(root)).health()).isEqualTo(Health.UNKNOWN);
        }

        @ParameterizedTest
        @ValueSource(strings = {"", "many", "-", "1 2", HUGE_NUMBER})
        void oddCountersAreUnknown(String text) {
            tree.with(CONTROLLER + "ce_count", text).with(CONTROLLER + "ue_count", "0");
            assertThat(only(new MemorySensor(root)).health()).isEqualTo(Health.UNKNOWN);
        }

        private static final String HUGE_NUMBER = "99999999999999999999";

        @Test
        void manyCorrectedErrorsInADayDegradeIt() {
            counts(5000, 0);
            var sensor = new MemorySensor(root);
            assertThat(sensor.look().getFirst().health())
                    .as("nobody knows when they were")
                    .isEqualTo(Health.HEALTHY);
            counts(5000 + MemorySensor.USUAL, 0);
            assertThat(sensor.look().getFirst().health()).isEqualTo(Health.HEALTHY);
            counts(5001 + MemorySensor.USUAL, 0);
            assertThat(sensor.look().getFirst().health()).isEqualTo(Health.DEGRADED);
            for (int look = 0; look < MemorySensor.LOOKS_A_DAY; look++) {
                sensor.look();
            }
            assertThat(sensor.look().getFirst().health())
                    .as("a day later")
                    .isEqualTo(Health.HEALTHY);
            counts(0, 0);
            assertThat(sensor.look().getFirst().health()).as("set back").isEqualTo(Health.HEALTHY);
        }

        @Test
        void oneThatCouldNotBeCorrectedIsAFailure() {
            counts(0, 1);
            assertThat(only(new MemorySensor(root)).health()).isEqualTo(Health.FAILED);
        }
    }

    @Nested
    class Temperature {
        private static final String CHIP = "sys/class/hwmon/hwmon3/";

        private Component look() {
            return only(new TemperatureSensor(root));
        }

        @Test
        void withoutSensorsItIsUnknown() {
            assertThat(look().health()).isEqualTo(Health.UNKNOWN);
        }

        /** A processor's maximum is where its cooling should be on, and memory's likewise. */
        @ParameterizedTest
        @CsvSource({
            "nvme, 45000, HEALTHY",
            "nvme, 84000, HEALTHY",
            "nvme, 84001, DEGRADED",
            "nvme, 100000, FAILED",
            "nvme, hot, UNKNOWN",
            "nvme, '', UNKNOWN",
            "coretemp, 84001, HEALTHY",
            "coretemp, 100000, FAILED",
            "spd5118, 84001, HEALTHY"
        })
        void itsOwnLimitsCount(String chip, String now, Health health) {
            tree.with(CHIP + "name", chip)
                    .with(CHIP + "temp1_max", "84000")
                    .with(CHIP + "temp1_crit", "100000")
                    .with(CHIP + "temp1_input", now);
            assertThat(look().health()).isEqualTo(health);
        }

        @Test
        void theHottestOfItsInputsCounts() {
            tree.with(CHIP + "name", "nvme")
                    .with(CHIP + "temp1_input", "40000")
                    .with(CHIP + "temp1_max", "80000")
                    .with(CHIP + "temp2_input", "85000")
                    .with(CHIP + "temp2_max", "80000");
            assertThat(look().why()).containsSubsequence("85 °C", "80 °C", "maximum");
        }

        /** As many drives and boards write where they have none. */
        @Test
        void limitsThatAreNoneDoNotCount() {
            tree.with(CHIP + "name", "nvme")
                    .with(CHIP + "temp1_input", "40000")
                    .with(CHIP + "temp1_max", "0")
                    .with(CHIP + "temp1_crit", "65261850");
            assertThat(look().health()).isEqualTo(Health.UNKNOWN);
        }

        @Test
        void openInputsOfABoardDoNotCount() {
            tree.with(CHIP + "name", "nct6775")
                    .with(CHIP + "temp1_input", "127000")
                    .with(CHIP + "temp1_max", "80000");
            assertThat(look().health()).isEqualTo(Health.UNKNOWN);
        }

        @Test
        void aChipIsNamedAfterItsDevice() throws IOException {
            tree.with(CHIP + "name", "coretemp")
                    .with("sys/devices/platform/coretemp.0/modalias", "platform:coretemp");
            Files.createSymbolicLink(
                    root.resolve(CHIP + "device"), root.resolve("sys/devices/platform/coretemp.0"));
            assertThat(look().name()).isEqualTo("coretemp.0");
        }
    }

    @Nested
    class Pressure {
        private Health of(String what) {
            return new PressureSensor(root)
                    .look().stream()
                            .filter(part -> part.name().equals(what))
                            .findFirst()
                            .orElseThrow()
                            .health();
        }

        @Test
        void onlyWhatIsExtremeAndLongDegradesIt() {
            tree.with(
                    "proc/pressure/memory",
                    "some avg10=99.00 avg60=95.10 avg300=91.00 total=1\n"
                            + "full avg10=99.00 avg60=95.10 avg300=79.99 total=1");
            assertThat(of("memory")).isEqualTo(Health.HEALTHY);
            tree.with("proc/pressure/io", "full avg10=0.00 avg60=3.00 avg300=80.00 total=1");
            assertThat(of("io")).isEqualTo(Health.DEGRADED);
        }

        @Test
        void whatIsMissingOrOddIsUnknown() {
            tree.with("proc/pressure/io", "full avg10=1 avg300=" + HUGE);
            assertThat(of("io")).isEqualTo(Health.UNKNOWN);
            assertThat(of("memory")).isEqualTo(Health.UNKNOWN);
        }
    }
}
