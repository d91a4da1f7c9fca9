package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The option {@code --storage} of the commands that make new disks from existing data. */
final class StorageOption {
    @Option(
            names = "--storage",
            paramLabel = "[DISK=]LOCATION",
            description =
                    "Where the new disks go: mirrored, a directory on shared storage, rbd:POOL, or a blank LUN as lun:WWID. Repeatable. Default: mirrored, but a copy of an existing VM's shared disk goes beside it")
    private List<String> entries = new ArrayList<>();

    Optional<String> value() {
        return entries.isEmpty() ? Optional.empty() : Optional.of(String.join(",", entries));
    }

    /** Returns the text to append to a query that has other parameters. */
    String querySuffix() {
        return value().map(text -> "&storage=" + ApiPaths.encode(text)).orElse("");
    }
}
