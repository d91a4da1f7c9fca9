package dev.belay.persistence.kryo.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.persistence.kryo.KryoTypes;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A golden file holds a serialized sample for one serializer manifest, such as {@code
 * test.Event/1}. The last argument of {@code check} is whether to write missing files.
 */
class GoldenFilesTest {
    record EventV1(String name) {}

    record EventV2(String name, String place) {}

    private static final List<KryoTypes> V1_TYPES =
            List.of(registry -> registry.persisted(1000, "test.Event/1", EventV1.class));
    private static final List<KryoTypes> V2_TYPES =
            List.of(registry -> {
                registry.persisted(1001, "test.Event/2", EventV2.class);
                registry.upcast(
                        "test.Event/1", EventV1.class, old -> new EventV2(old.name(), "nowhere"));
            });
    private static final Map<String, ?> V1_SAMPLES = Map.of("test.Event/1", new EventV1("x"));

    @TempDir Path directory;

    @Test
    void failsUntilMissingFileIsWritten() {
        assertThatThrownBy(() -> GoldenFiles.check(V1_TYPES, directory, V1_SAMPLES, false))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("-Dgolden.write=true");
        GoldenFiles.check(V1_TYPES, directory, V1_SAMPLES, true);
        assertThat(directory.resolve("test.Event-1.bin")).exists();
        GoldenFiles.check(V1_TYPES, directory, V1_SAMPLES, false);
    }

    @Test
    void failsWhenManifestHasNoSample() {
        assertThatThrownBy(() -> GoldenFiles.check(V1_TYPES, directory, Map.of(), true))
                .hasMessageContaining("test.Event/1: no sample");
    }

    @Test
    void neverOverwritesExistingFile() throws Exception {
        GoldenFiles.check(V1_TYPES, directory, V1_SAMPLES, true);
        var originalBytes = Files.readAllBytes(directory.resolve("test.Event-1.bin"));
        var changedSamples = Map.of("test.Event/1", new EventV1("other"));
        assertThatThrownBy(() -> GoldenFiles.check(V1_TYPES, directory, changedSamples, true))
                .hasMessageContaining("the file holds EventV1[name=x]");
        assertThat(directory.resolve("test.Event-1.bin")).hasBinaryContent(originalBytes);
    }

    @Test
    void detectsRecordChangedWithoutNewManifest() throws Exception {
        GoldenFiles.check(V1_TYPES, directory, V1_SAMPLES, true);
        List<KryoTypes> changedTypes =
                List.of(registry -> registry.persisted(1000, "test.Event/1", EventV2.class));
        var samples = Map.of("test.Event/1", new EventV2("x", "y"));
        assertThatThrownBy(() -> GoldenFiles.check(changedTypes, directory, samples, false))
                .hasMessageContaining("test.Event/1");
    }

    @Test
    void readsLegacyFileThroughUpcaster() {
        GoldenFiles.check(V1_TYPES, directory, V1_SAMPLES, true);
        var samples =
                Map.of(
                        "test.Event/1", new EventV2("x", "nowhere"),
                        "test.Event/2", new EventV2("x", "y"));
        GoldenFiles.check(V2_TYPES, directory, samples, true);
        GoldenFiles.check(V2_TYPES, directory, samples, false);
    }

    @Test
    void detectsFileWhoseManifestIsNoLongerRegistered() {
        GoldenFiles.check(V1_TYPES, directory, V1_SAMPLES, true);
        List<KryoTypes> typesWithoutUpcast =
                List.of(registry -> registry.persisted(1001, "test.Event/2", EventV2.class));
        var samples = Map.of("test.Event/2", new EventV2("x", "y"));
        assertThatThrownBy(() -> GoldenFiles.check(typesWithoutUpcast, directory, samples, true))
                .hasMessageContaining("test.Event-1.bin: no manifest reads this file");
    }
}
