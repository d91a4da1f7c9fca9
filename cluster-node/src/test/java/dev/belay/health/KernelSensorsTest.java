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

/**
 * Tests how the sensors interpret sysfs and procfs files, including missing and malformed files.
 */
class KernelSensorsTest {
    private static final String OVERLONG_VALUE = "9".repeat(100_000);

    @TempDir private Path root;
    private FakeKernelFiles files;

    @BeforeEach
    void setUp() {
        files = new FakeKernelFiles(root);
    }

    private static Component pollSingle(Sensor sensor) {
        assertThat(sensor.poll()).hasSize(1);
        return sensor.poll().getFirst();
    }

    @Nested
    class Memory {
        private static final String CONTROLLER_DIR = "sys/devices/system/edac/mc/mc0/";

        private void setErrorCounts(long corrected, long uncorrected) {
            files.write(CONTROLLER_DIR + "ce_count", Long.toString(corrected))
                    .write(CONTROLLER_DIR + "ue_count", Long.toString(uncorrected));
        }

        @Test
        void reportsUnknownWhenCountersAreMissing() {
            assertThat(pollSingle(new MemorySensor(root)).health()).isEqualTo(Health.UNKNOWN);
        }

        @ParameterizedTest
        @ValueSource(strings = {"", "many", "-", "1 2", HUGE_NUMBER})
        void reportsUnknownForMalformedCounters(String text) {
            files.write(CONTROLLER_DIR + "ce_count", text).write(CONTROLLER_DIR + "ue_count", "0");
            assertThat(pollSingle(new MemorySensor(root)).health()).isEqualTo(Health.UNKNOWN);
        }

        private static final String HUGE_NUMBER = "99999999999999999999";

        @Test
        void reportsDegradedAfterTooManyCorrectedErrorsInOneDay() {
            setErrorCounts(5000, 0);
            var sensor = new MemorySensor(root);
            assertThat(sensor.poll().getFirst().health())
                    .as("errors from before the first poll are ignored")
                    .isEqualTo(Health.HEALTHY);
            setErrorCounts(5000 + MemorySensor.MAX_CORRECTED_ERRORS_PER_DAY, 0);
            assertThat(sensor.poll().getFirst().health()).isEqualTo(Health.HEALTHY);
            setErrorCounts(5001 + MemorySensor.MAX_CORRECTED_ERRORS_PER_DAY, 0);
            assertThat(sensor.poll().getFirst().health()).isEqualTo(Health.DEGRADED);
            for (int i = 0; i < MemorySensor.POLLS_PER_DAY; i++) {
                sensor.poll();
            }
            assertThat(sensor.poll().getFirst().health())
                    .as("a day later")
                    .isEqualTo(Health.HEALTHY);
            setErrorCounts(0, 0);
            assertThat(sensor.poll().getFirst().health())
                    .as("after a counter reset")
                    .isEqualTo(Health.HEALTHY);
        }

        @Test
        void reportsFailedAfterUncorrectedError() {
            setErrorCounts(0, 1);
            assertThat(pollSingle(new MemorySensor(root)).health()).isEqualTo(Health.FAILED);
        }
    }

    @Nested
    class Temperature {
        private static final String CHIP_DIR = "sys/class/hwmon/hwmon3/";

        private Component poll() {
            return pollSingle(new TemperatureSensor(root));
        }

        @Test
        void reportsUnknownWhenSensorsAreMissing() {
            assertThat(poll().health()).isEqualTo(Health.UNKNOWN);
        }

        /**
         * For CPU and memory chips, {@code temp1_max} only triggers more cooling, so exceeding it
         * is not a problem.
         */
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
        void comparesTemperatureWithChipLimits(
                String chip, String temperature, Health expectedHealth) {
            files.write(CHIP_DIR + "name", chip)
                    .write(CHIP_DIR + "temp1_max", "84000")
                    .write(CHIP_DIR + "temp1_crit", "100000")
                    .write(CHIP_DIR + "temp1_input", temperature);
            assertThat(poll().health()).isEqualTo(expectedHealth);
        }

        @Test
        void reportsHottestInput() {
            files.write(CHIP_DIR + "name", "nvme")
                    .write(CHIP_DIR + "temp1_input", "40000")
                    .write(CHIP_DIR + "temp1_max", "80000")
                    .write(CHIP_DIR + "temp2_input", "85000")
                    .write(CHIP_DIR + "temp2_max", "80000");
            assertThat(poll().reason()).containsSubsequence("85 °C", "80 °C", "maximum");
        }

        /** Many drives and mainboards report zero or a huge number when they have no limit. */
        @Test
        void ignoresPlaceholderLimits() {
            files.write(CHIP_DIR + "name", "nvme")
                    .write(CHIP_DIR + "temp1_input", "40000")
                    .write(CHIP_DIR + "temp1_max", "0")
                    .write(CHIP_DIR + "temp1_crit", "65261850");
            assertThat(poll().health()).isEqualTo(Health.UNKNOWN);
        }

        @Test
        void ignoresUnconnectedMainboardInputs() {
            files.write(CHIP_DIR + "name", "nct6775")
                    .write(CHIP_DIR + "temp1_input", "127000")
                    .write(CHIP_DIR + "temp1_max", "80000");
            assertThat(poll().health()).isEqualTo(Health.UNKNOWN);
        }

        @Test
        void usesDeviceNameAsComponentName() throws IOException {
            files.write(CHIP_DIR + "name", "coretemp")
                    .write("sys/devices/platform/coretemp.0/modalias", "platform:coretemp");
            Files.createSymbolicLink(
                    root.resolve(CHIP_DIR + "device"),
                    root.resolve("sys/devices/platform/coretemp.0"));
            assertThat(poll().name()).isEqualTo("coretemp.0");
        }
    }

    @Nested
    class Pressure {
        private Health healthOf(String resource) {
            return new PressureSensor(root)
                    .poll().stream()
                            .filter(component -> component.name().equals(resource))
                            .findFirst()
                            .orElseThrow()
                            .health();
        }

        @Test
        void reportsDegradedOnlyUnderExtremeSustainedPressure() {
            files.write(
                    "proc/pressure/memory",
                    "some avg10=99.00 avg60=95.10 avg300=91.00 total=1\n"
                            + "full avg10=99.00 avg60=95.10 avg300=79.99 total=1");
            assertThat(healthOf("memory")).isEqualTo(Health.HEALTHY);
            files.write("proc/pressure/io", "full avg10=0.00 avg60=3.00 avg300=80.00 total=1");
            assertThat(healthOf("io")).isEqualTo(Health.DEGRADED);
        }

        @Test
        void reportsUnknownForMissingOrMalformedFile() {
            files.write("proc/pressure/io", "full avg10=1 avg300=" + OVERLONG_VALUE);
            assertThat(healthOf("io")).isEqualTo(Health.UNKNOWN);
            assertThat(healthOf("memory")).isEqualTo(Health.UNKNOWN);
        }
    }
}
