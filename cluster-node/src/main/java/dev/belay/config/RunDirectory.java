package dev.belay.config;

import dev.belay.qemu.runtime.ReplicaFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.stream.Collectors;

/** Lets local commands read {@code belay.node.run-dir}, even while the node is down. */
public record RunDirectory(Path path) {
    /** Returns the names of the VMs whose watchdogs pause them when the lease expires. */
    public Set<String> pausableVms() {
        return ReplicaFiles.listAll(path).stream()
                .filter(files -> Files.exists(files.pausableMarker()))
                .map(files -> files.vm().value())
                .collect(Collectors.toSet());
    }
}
