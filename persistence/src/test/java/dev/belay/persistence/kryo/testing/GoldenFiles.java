package dev.belay.persistence.kryo.testing;

import dev.belay.persistence.kryo.KryoCodec;
import dev.belay.persistence.kryo.KryoTypes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * Detects incompatible changes to records that existing clusters have already stored. Each manifest
 * (a stored type and its version) has a golden file with a serialized sample. The file is written
 * once, and every later build must be able to read it.
 *
 * <p>Run with {@code -Dgolden.write=true} to write the files for new manifests. An existing file is
 * never overwritten.
 */
public final class GoldenFiles {
    private static final String SUFFIX = ".bin";

    private GoldenFiles() {}

    /**
     * Checks that each persisted manifest has a sample and a file, that each file deserializes to
     * its sample, and that no file is unused. For a legacy manifest, the sample is the expected
     * result of converting to the current type.
     */
    public static void check(
            Collection<? extends KryoTypes> types, Path directory, Map<String, ?> samples) {
        check(types, directory, samples, Boolean.getBoolean("golden.write"));
    }

    static void check(
            Collection<? extends KryoTypes> types,
            Path directory,
            Map<String, ?> samples,
            boolean writeMissing) {
        var codec = KryoCodec.of(types);
        var problems = new ArrayList<String>();
        var unusedFiles = listFileNames(directory);
        for (var manifest : codec.persistedManifests()) {
            var file = directory.resolve(fileName(manifest));
            unusedFiles.remove(fileName(manifest));
            var sample = samples.get(manifest);
            if (sample == null) {
                problems.add(manifest + ": no sample is given");
            } else if (Files.exists(file)) {
                checkFileMatchesSample(codec, manifest, file, sample, problems);
            } else if (codec.isLegacyManifest(manifest)) {
                problems.add(manifest + ": missing golden file for a legacy format: " + file);
            } else if (writeMissing) {
                write(file, codec.toBytes(sample, manifest));
            } else {
                problems.add(manifest + ": no file " + file + ", run with -Dgolden.write=true");
            }
        }
        unusedFiles.forEach(name -> problems.add(name + ": no manifest reads this file any more"));
        if (!problems.isEmpty()) {
            throw new AssertionError(String.join(System.lineSeparator(), problems));
        }
    }

    private static void checkFileMatchesSample(
            KryoCodec codec, String manifest, Path file, Object sample, List<String> problems) {
        try {
            var actual = codec.fromBytes(Files.readAllBytes(file), manifest);
            if (!actual.equals(sample)) {
                problems.add(manifest + ": expected " + sample + ", but the file holds " + actual);
            }
        } catch (IOException e) {
            problems.add(manifest + ": " + e.getMessage());
        }
    }

    private static String fileName(String manifest) {
        return manifest.replace('/', '-') + SUFFIX;
    }

    private static TreeSet<String> listFileNames(Path directory) {
        var names = new TreeSet<String>();
        if (Files.isDirectory(directory)) {
            try (var files = Files.list(directory)) {
                files.map(file -> String.valueOf(file.getFileName()))
                        .filter(name -> name.endsWith(SUFFIX))
                        .forEach(names::add);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        return names;
    }

    private static void write(Path file, byte[] bytes) {
        try {
            Files.createDirectories(file.toAbsolutePath().getParent());
            Files.write(file, bytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
