package dev.belay.persistence.raft.voter;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServerConfigKeys.Log.CorruptionPolicy;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.LogSegmentPath;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.util.SizeInBytes;

/** Ratis' log and configuration files, while no Ratis server has them open. */
record RaftLogFiles(Path directory) {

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

    /**
     * Removes a damaged configuration file, with which Ratis would not start. A full disk leaves an
     * empty one. Throws unless the log has the configuration too, because this voter would
     * otherwise fall back to the cluster's first voters.
     */
    void removeDamagedConfiguration() throws IOException {
        if (Files.notExists(configurationFile()) || storedConfiguration().isPresent()) {
            return;
        }
        var isInLog = new AtomicBoolean();
        forEachEntry(entry -> isInLog.compareAndSet(false, entry.hasConfigurationEntry()));
        if (!isInLog.get()) {
            throw new IOException(configurationFile() + " is damaged");
        }
        Files.delete(configurationFile());
    }

    void forEachEntry(Consumer<LogEntryProto> consumer) throws IOException {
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
