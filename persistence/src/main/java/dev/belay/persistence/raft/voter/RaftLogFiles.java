package dev.belay.persistence.raft.voter;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.util.SizeInBytes;

/** Ratis' log and configuration files, while no Ratis server has them open. */
public record RaftLogFiles(Path directory) {

    /**
     * Returns the last configuration that Ratis has applied, unless its file is missing or damaged.
     */
    Optional<LogEntryProto> storedConfiguration() throws IOException {
        if (Files.notExists(configurationFile())) {
            return Optional.empty();
        }
        try {
            return Optional.of(LogEntryProto.parseFrom(Files.readAllBytes(configurationFile())))
                    .filter(LogEntryProto::hasConfigurationEntry);
        } catch (InvalidProtocolBufferException _) {
            return Optional.empty();
        }
    }

    boolean isConfigurationDamaged() throws IOException {
        return Files.exists(configurationFile()) && storedConfiguration().isEmpty();
    }

    /**
     * Restores a damaged configuration file from the log. A full disk leaves an empty one, with
     * which Ratis would not start. Throws if the log has no configuration, because this voter would
     * fall back to the cluster's first voters.
     */
    void repairConfiguration(long snapshotIndex) throws IOException {
        var entries = new TreeMap<Long, LogEntryProto>();
        forEachEntry(entry -> {
            if (entry.hasConfigurationEntry()) {
                entries.put(entry.getIndex(), entry);
            }
        });
        if (entries.isEmpty()) {
            throw new IOException(
                    configurationFile()
                            + " is damaged. If this is the only voter, keep its directory, and run 'belay cluster recover' instead of the following");
        }
        // Later entries may be uncommitted. Ratis stores them when it applies them.
        var applied = entries.floorEntry(snapshotIndex);
        if (applied == null) {
            Files.delete(configurationFile());
        } else {
            DurableFile.write(configurationFile(), applied.getValue().toByteArray());
        }
    }

    public void forEachEntry(Consumer<LogEntryProto> consumer) throws IOException {
        try (var files = Files.list(directory)) {
            var segments =
                    files.map(LogSegmentPath::matchLogSegment)
                            .filter(Objects::nonNull)
                            .sorted(Comparator.comparing(LogSegmentPath::getStartEnd))
                            .toList();
            for (var segment : segments) {
                LogSegment.readSegmentFile(
                        segment.getPath().toFile(),
                        segment.getStartEnd(),
                        SizeInBytes.valueOf(2L * RatisConfig.MAX_COMMAND_BYTES),
                        CorruptionPolicy.EXCEPTION,
                        null,
                        consumer);
            }
        }
    }

    private Path configurationFile() {
        return directory.resolve("raft-meta.conf");
    }
}
