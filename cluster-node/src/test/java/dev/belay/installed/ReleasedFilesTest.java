package dev.belay.installed;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.WireNames;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.runtime.Manifest;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Uses the last release's own classes to read this build's settings and VM state files, because a
 * node may be rolled back to that release while its VMs run.
 */
@Tag("update")
class ReleasedFilesTest {
    // These are the class names in the last release's jars. Do not update them when a class is
    // renamed.
    private static final String LAST_RELEASE_MANIFEST = "dev.belay.qemu.runtime.Manifest";
    private static final String LAST_RELEASE_PAIR_STATE = "dev.belay.qemu.replication.PairState";
    private static final String LAST_RELEASE_JSON = "dev.belay.qemu.host.StoredJson";

    private static Path lastReleaseJars() {
        return Path.of(System.getenv("BELAY_RELEASE"), "target/lib");
    }

    /** Loads the last release with its own libraries, sharing only the JDK and {@link WireName}. */
    private static URLClassLoader lastReleaseClassLoader() throws IOException {
        var urls = new ArrayList<URL>();
        try (var jars = Files.newDirectoryStream(lastReleaseJars())) {
            for (var jar : jars) {
                urls.add(jar.toUri().toURL());
            }
        }
        return new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader()) {
            @Override
            protected Class<?> findClass(String name) throws ClassNotFoundException {
                return name.equals(WireName.class.getName())
                        ? WireName.class
                        : super.findClass(name);
            }
        };
    }

    @ParameterizedTest
    @ValueSource(strings = {"package/belay.conf.example", "docker/belay.conf"})
    void lastReleaseSupportsShippedSettings(String file) throws IOException {
        var configFile = Path.of("../deployment", file);

        assertThat(configFile).exists();
        assertThat(UnsupportedSettings.find(configFile, lastReleaseJars())).isEmpty();
    }

    @Test
    void findsSettingUnknownToOlderRelease(@TempDir Path directory) throws IOException {
        var configFile =
                Files.writeString(
                        directory.resolve("belay.conf"),
                        "belay { lease.duration = 4s, alerts.command = logger, uplinks.br0 = eno2 }");
        try (var jar = new ZipOutputStream(Files.newOutputStream(directory.resolve("older.jar")))) {
            jar.putNextEntry(new ZipEntry("belay-defaults.conf"));
            jar.write("belay { lease.duration = 3s, uplinks {} }".getBytes(StandardCharsets.UTF_8));
        }

        assertThat(UnsupportedSettings.find(configFile, directory))
                .containsExactly("belay.alerts.command");
    }

    /**
     * The last release would ignore a new record component that has no version, and fail on a new
     * enum constant.
     */
    @ParameterizedTest
    @MethodSource("vmStateFileTypes")
    void vmStateFilesHaveSameMembersAsInLastRelease(Class<?> type, String nameInLastRelease)
            throws Exception {
        try (var releaseLoader = lastReleaseClassLoader()) {
            assertThat(memberNames(type))
                    .isEqualTo(memberNames(releaseLoader.loadClass(nameInLastRelease)));
        }
    }

    static Stream<Arguments> vmStateFileTypes() {
        return Stream.of(
                Arguments.of(Manifest.class, LAST_RELEASE_MANIFEST),
                Arguments.of(Manifest.Phase.class, LAST_RELEASE_MANIFEST + "$Phase"),
                Arguments.of(
                        Manifest.WatchedProcess.class, LAST_RELEASE_MANIFEST + "$WatchedProcess"),
                Arguments.of(PairState.class, LAST_RELEASE_PAIR_STATE),
                Arguments.of(PairState.Stage.class, LAST_RELEASE_PAIR_STATE + "$Stage"));
    }

    private static boolean isUnusedUntilUpdateIsFinal(RecordComponent component) {
        var since = component.getAnnotation(Since.class);
        return since != null && since.value() > ClusterVersion.OLDEST;
    }

    private static List<String> memberNames(Class<?> type) {
        return type.isEnum()
                ? Stream.of(type.getEnumConstants())
                        .map(constant -> WireNames.of((Enum<?>) constant))
                        .sorted()
                        .toList()
                : Stream.of(type.getRecordComponents())
                        .filter(component -> !isUnusedUntilUpdateIsFinal(component))
                        .map(WireNames::of)
                        .toList();
    }

    @Test
    void manifestSurvivesRoundTripThroughLastRelease() throws Exception {
        var vm = new VmName("web");
        var spec =
                VmSpec.of(vm, 128)
                        .withDisks(
                                List.of(
                                        new DiskSpec(
                                                "root",
                                                DiskKind.MIRRORED,
                                                Optional.empty(),
                                                "",
                                                8)))
                        .withNics(
                                List.of(new NicSpec("br0", "52:54:00:00:00:01", Optional.empty())));
        var replicaId =
                new ReplicaId(vm, new Epoch(2), new ServerName("alpha"), new Incarnation(1));
        var manifest = Manifest.starting(replicaId, spec, List.of("bly0.0"), List.of()).toRunning();

        try (var releaseLoader = lastReleaseClassLoader()) {
            var mapper = releaseLoader.loadClass(LAST_RELEASE_JSON).getField("MAPPER").get(null);
            var parsedManifest =
                    mapper.getClass()
                            .getMethod("readValue", String.class, Class.class)
                            .invoke(
                                    mapper,
                                    StoredJson.MAPPER.writeValueAsString(manifest),
                                    releaseLoader.loadClass(LAST_RELEASE_MANIFEST));
            var json =
                    (String)
                            mapper.getClass()
                                    .getMethod("writeValueAsString", Object.class)
                                    .invoke(mapper, parsedManifest);

            assertThat(StoredJson.MAPPER.readValue(json, Manifest.class)).isEqualTo(manifest);
        }
    }
}
