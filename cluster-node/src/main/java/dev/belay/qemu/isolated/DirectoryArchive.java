package dev.belay.qemu.isolated;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.backup.GuestPath;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/**
 * Writes a guest's directory as an archive. It holds only files and directories with plain names,
 * so no program that unpacks it is led out of its destination. A report lists the rest.
 */
final class DirectoryArchive {
    static final String REPORT_NAME = "SKIPPED-BY-BELAY.txt";

    /** A ZIP file ends with a list of all names, which stays in memory until then. */
    private static final int MAX_ZIP_ENTRIES = 50_000;

    private static final int MAX_ZIP_NAME_CHARACTERS = 5_000_000;
    private static final int MAX_REPORTED = 1000;

    /** Small, because one page of each level is in memory. */
    private static final int PAGE_SIZE = 50;

    private static final int FILE_MODE = 0644;
    private static final int PERMISSION_BITS = 0777;

    private final GuestFiles files;
    private final OutputStream archive;
    private final StringBuilder report = new StringBuilder();
    private long skippedCount;
    private int zipEntryCount;
    private int zipNameCharacters;

    private DirectoryArchive(GuestFiles files, OutputStream archive) {
        this.files = files;
        this.archive = archive;
    }

    /** Blocks. Closes the output only if the archive is complete. */
    static void write(
            GuestFiles files,
            GuestPath path,
            GuestFiles.Entry directory,
            boolean isZip,
            OutputStream out)
            throws IOException {
        var writer = new DirectoryArchive(files, isZip ? zip(out) : tar(out));
        writer.add(path, directory, GuestPath.fileName(directory.name()));
        writer.addReport();
        writer.archive.close();
    }

    private static OutputStream zip(OutputStream out) {
        var zip = new ZipOutputStream(out);
        zip.setLevel(Deflater.BEST_SPEED);
        return zip;
    }

    private static OutputStream tar(OutputStream out) {
        var tar = new TarArchiveOutputStream(out, UTF_8.name());
        tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
        tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_POSIX);
        tar.setAddPaxHeadersForNonAsciiNames(true);
        return tar;
    }

    private void add(GuestPath path, GuestFiles.Entry entry, String name) throws IOException {
        if (!path.isWithinLimits()) {
            skip(path, "its path is too long");
            return;
        }
        switch (entry.type()) {
            case DIRECTORY -> addDirectory(path, entry, name);
            case FILE -> addFile(path, entry, name);
            case LINK ->
                    skip(
                            path,
                            "a link, or a file that Windows has deduplicated or keeps elsewhere");
            case OTHER -> skip(path, "a device, pipe or socket");
            case UNREADABLE -> skip(path, "its entry is damaged");
        }
    }

    private void addDirectory(GuestPath path, GuestFiles.Entry directory, String name)
            throws IOException {
        beginEntry(name + "/", 0, directory.mode(), directory.modifiedAt());
        endEntry();
        for (var page = files.list(path, 0, PAGE_SIZE);
                !page.isEmpty();
                page = files.list(path, page.getLast().cursor(), PAGE_SIZE)) {
            for (var entry : page) {
                add(
                        path.resolve(entry.name()),
                        entry,
                        name + "/" + GuestPath.fileName(entry.name()));
            }
        }
    }

    private void addFile(GuestPath path, GuestFiles.Entry file, String name) throws IOException {
        byte[] firstBytes;
        try {
            firstBytes = files.read(path, 0, file.bytes());
        } catch (AccessDeniedException _) {
            skip(path, "it is encrypted");
            return;
        }
        beginEntry(name, file.bytes(), file.mode(), file.modifiedAt());
        files.copy(path, firstBytes, file.bytes(), archive);
        endEntry();
    }

    private void skip(GuestPath path, String reason) {
        if (++skippedCount <= MAX_REPORTED) {
            report.append(path).append(": ").append(reason).append('\n');
        }
    }

    private void addReport() throws IOException {
        if (skippedCount > 0) {
            var text = (report + "Skipped in all: " + skippedCount + "\n").getBytes(UTF_8);
            beginEntry(REPORT_NAME, text.length, FILE_MODE, Instant.now());
            archive.write(text);
            endEntry();
        }
    }

    private void beginEntry(String name, long bytes, int mode, Instant modifiedAt)
            throws IOException {
        if (archive instanceof TarArchiveOutputStream tar) {
            var entry = new TarArchiveEntry(name);
            entry.setSize(bytes);
            entry.setMode(mode & PERMISSION_BITS);
            entry.setModTime(FileTime.from(modifiedAt));
            tar.putArchiveEntry(entry);
        } else if (archive instanceof ZipOutputStream zip) {
            zipNameCharacters += name.length();
            if (++zipEntryCount > MAX_ZIP_ENTRIES || zipNameCharacters > MAX_ZIP_NAME_CHARACTERS) {
                throw new IOException(
                        "The directory has too many files for a ZIP archive. Download it as tar");
            }
            zip.putNextEntry(new ZipEntry(name).setLastModifiedTime(FileTime.from(modifiedAt)));
        }
    }

    private void endEntry() throws IOException {
        if (archive instanceof TarArchiveOutputStream tar) {
            tar.closeArchiveEntry();
        }
    }
}
