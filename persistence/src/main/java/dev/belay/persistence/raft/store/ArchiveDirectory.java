package dev.belay.persistence.raft.store;

import dev.belay.os.DurableFile;
import dev.belay.persistence.raft.codec.Query;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** One voter's {@link ArchiveFile}s, which never overlap. All methods block. */
public record ArchiveDirectory(Path path) {
    public static ArchiveDirectory in(Path journalDirectory) {
        return new ArchiveDirectory(journalDirectory.resolve("archive"));
    }

    /** Returns the files, oldest first. */
    public List<ArchiveFile> files() {
        return Stream.ofNullable(path.toFile().list())
                .flatMap(Stream::of)
                .flatMap(name -> ArchiveFile.parse(name).stream())
                .sorted(Comparator.comparingLong(ArchiveFile::first))
                .toList();
    }

    public Path pathOf(ArchiveFile file) {
        return path.resolve(file.name());
    }

    /** A file that cannot be read has no content, which its reader treats as damage. */
    public JournalReply.Archived find(Query.Archive query) {
        long skippedTo = 0;
        for (var file : files()) {
            if (file.last() < query.from()) {
                continue;
            }
            if (file.latestSecond() >= query.sinceSecond()) {
                return new JournalReply.Archived(skippedTo, Optional.of(file), read(file));
            }
            skippedTo = file.last();
        }
        return new JournalReply.Archived(skippedTo, Optional.empty(), new byte[0]);
    }

    public byte[] read(ArchiveFile file) {
        try {
            return Files.readAllBytes(pathOf(file));
        } catch (IOException _) {
            return new byte[0];
        }
    }

    public void write(ArchiveFile file, List<String> lines) throws IOException {
        DurableFile.writeSecret(pathOf(file), ArchiveFile.encode(lines));
    }

    /** Gives another directory on the same file system the same files. */
    public void linkInto(ArchiveDirectory other) throws IOException {
        Files.createDirectories(other.path);
        for (var file : files()) {
            Files.createLink(other.pathOf(file), pathOf(file));
        }
    }
}
