package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** What the second release stored: format 2. */
@Tag("system")
class SecondReleaseDataTest extends ReleasedCluster {
    private static final Stored STORED = new Stored("75f8453a");

    @TempDir static Path folder;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("released2", options -> STORED.unpack(options, folder));

    SecondReleaseDataTest() {
        super(LAB, STORED);
    }

    /** A VM can still be made of the disks of {@code kept}, which was deleted. */
    @Test
    void theDisksOfADeletedVmAreKept() {
        awaitThat(() ->
                assertThat(filesOf("kept", get("/api/v1/disks")))
                        .hasSize(2)
                        .isEqualTo(filesOf("kept", STORED.json("files.json"))));
    }

    private static List<String> filesOf(String vm, JsonNode files) {
        return files.path("disks")
                .valueStream()
                .filter(file -> file.path("vm").asText().equals(vm))
                .map(file ->
                        Stream.of("server", "disk", "sizeMiB", "whole", "newest", "free")
                                .map(field -> file.path(field).asText())
                                .collect(Collectors.joining(" ")))
                .sorted()
                .toList();
    }
}
