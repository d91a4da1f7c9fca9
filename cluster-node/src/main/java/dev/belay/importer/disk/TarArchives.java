package dev.belay.importer.disk;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.importer.ImportException;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarFile;
import org.apache.commons.compress.compressors.gzip.GzipCompressorInputStream;
import org.apache.commons.compress.compressors.zstandard.ZstdCompressorInputStream;
import org.apache.commons.compress.compressors.zstandard.ZstdUtils;
import org.apache.commons.io.input.ProxyInputStream;
import org.jspecify.annotations.Nullable;

/** Reads untrusted tar files, limiting the memory that their headers can consume. */
final class TarArchives {
    /**
     * Commons Compress keeps all headers in memory. This limit is enough for thousands of files.
     */
    private static final long MAX_HEADER_BYTES = 4 << 20;

    private static final int BUFFER_BYTES = 1 << 20;

    private TarArchives() {}

    static boolean isArchive(byte[] firstBytes) {
        return isGzip(firstBytes)
                || isZstd(firstBytes)
                || TarArchiveInputStream.matches(firstBytes, firstBytes.length)
                // XenServer writes headers without the ustar magic.
                || new String(firstBytes, ISO_8859_1).startsWith("ova.xml\0");
    }

    static boolean isGzip(byte[] firstBytes) {
        return GzipCompressorInputStream.matches(firstBytes, firstBytes.length);
    }

    static boolean isZstd(byte[] firstBytes) {
        return ZstdUtils.matches(firstBytes, firstBytes.length);
    }

    /** Returns the regular files in an uncompressed tar file, by name. Reads only the headers. */
    static Map<String, FileSlice> listFiles(Path archive) throws IOException {
        var filesByName = new LinkedHashMap<String, FileSlice>();
        try (var channel = new ReadLimitedChannel(FileChannel.open(archive));
                var tar = new TarFile(channel)) {
            for (var entry : tar.getEntries()) {
                // Commons Compress miscalculates the data offset of sparse entries in PAX format.
                if (entry.isPaxGNU1XSparse()) {
                    throw new IOException("it has a sparse file in PAX format");
                }
                if (isRegularFile(entry)) {
                    // As in tar, a later entry replaces an earlier entry of the same name.
                    filesByName.put(
                            normalizeName(entry.getName()),
                            new FileSlice(
                                    FileSlice.toDisplayText(
                                            archive + "/" + normalizeName(entry.getName())),
                                    archive,
                                    entry.getDataOffset(),
                                    entry.getRealSize(),
                                    true,
                                    entry.getOrderedSparseHeaders().stream()
                                            .map(sparseHeader ->
                                                    new FileSlice.DataRange(
                                                            sparseHeader.getOffset(),
                                                            sparseHeader.getNumbytes()))
                                            .toList()));
                }
            }
        } catch (IOException | IllegalArgumentException e) {
            throw new ImportException(
                    "The archive %s is truncated or damaged, or uses an unsupported tar feature: %s."
                            .formatted(
                                    FileSlice.toDisplayText(archive),
                                    FileSlice.toDisplayText(String.valueOf(e.getMessage()))),
                    "If tar can extract it, import the extracted .ovf file. Otherwise, export or copy it again.");
        }
        return filesByName;
    }

    /**
     * Removes {@code ./} segments and normalizes to Unicode NFC, because macOS stores decomposed
     * accents.
     */
    static String normalizeName(String path) {
        return Normalizer.normalize(path.replaceAll("(?<![^/])\\./", ""), Normalizer.Form.NFC);
    }

    /**
     * Returns whether the path is a file in which macOS stores the extended attributes of another
     * file.
     */
    static boolean isAppleDouble(String path) {
        return path.startsWith("._", path.lastIndexOf('/') + 1);
    }

    private static boolean isRegularFile(TarArchiveEntry entry) {
        return entry.isFile()
                && !entry.isLink()
                && !entry.isSymbolicLink()
                && !isAppleDouble(entry.getName());
    }

    static ImportException damagedArchiveError(Path archive, @Nullable String reason) {
        return new ImportException(
                "The archive %s is truncated or damaged: %s."
                        .formatted(
                                FileSlice.toDisplayText(archive),
                                reason == null
                                        ? "it ends too early"
                                        : FileSlice.toDisplayText(reason)),
                "Export or copy it again.");
    }

    /**
     * Reads the entries of a tar file in a single pass. The file may be compressed with gzip or
     * zstd.
     */
    static final class SequentialReader implements AutoCloseable {
        private final Path file;
        private final FileChannel channel;
        private final TarArchiveInputStream tar;
        private long remainingReadBudget;

        SequentialReader(Path file) throws IOException {
            this.file = file;
            var firstBytes = FileSlice.of(file).readFirstBytes(8);
            this.channel = FileChannel.open(file);
            try {
                var fileStream =
                        new BufferedInputStream(Channels.newInputStream(channel), BUFFER_BYTES);
                this.tar =
                        new TarArchiveInputStream(
                                limitReads(
                                        isGzip(firstBytes)
                                                ? new GZIPInputStream(fileStream, BUFFER_BYTES)
                                                : isZstd(firstBytes)
                                                        ? new ZstdCompressorInputStream(fileStream)
                                                        : fileStream));
            } catch (IOException e) {
                channel.close();
                throw damagedArchiveError(file, e.getMessage());
            }
        }

        private InputStream limitReads(InputStream in) {
            return new ProxyInputStream(in) {
                @Override
                protected void afterRead(int bytes) throws IOException {
                    remainingReadBudget -= Math.max(0, bytes);
                    if (remainingReadBudget < 0) {
                        throw new IOException("a header is too large");
                    }
                }
            };
        }

        /**
         * Returns the next file's entry, or empty at the end of the archive. The caller must have
         * read the content of the previous file.
         */
        Optional<TarArchiveEntry> nextFile() {
            remainingReadBudget = MAX_HEADER_BYTES;
            try {
                var entry = tar.getNextEntry();
                while (entry != null && (entry.isDirectory() || isAppleDouble(entry.getName()))) {
                    entry = tar.getNextEntry();
                }
                return Optional.ofNullable(entry);
            } catch (IOException | IllegalArgumentException e) {
                throw damagedArchiveError(file, e.getMessage());
            }
        }

        byte[] readContent(TarArchiveEntry entry, int maxBytes) {
            if (entry.getSize() > maxBytes || entry.isSparse()) {
                throw damagedArchiveError(
                        file, entry.getName() + " is larger than " + (maxBytes >> 20) + " MiB");
            }
            remainingReadBudget = entry.getSize();
            var bytes = new byte[(int) entry.getSize()];
            try {
                if (tar.readNBytes(bytes, 0, bytes.length) < bytes.length) {
                    throw new EOFException();
                }
                return bytes;
            } catch (IOException e) {
                throw damagedArchiveError(file, e.getMessage());
            }
        }

        double fractionRead() throws IOException {
            return (double) channel.position() / channel.size();
        }

        @Override
        public void close() throws IOException {
            tar.close();
        }
    }

    private static final class ReadLimitedChannel implements SeekableByteChannel {
        private final FileChannel file;
        private long bytesRead;

        ReadLimitedChannel(FileChannel file) {
            this.file = file;
        }

        @Override
        public int read(ByteBuffer destination) throws IOException {
            bytesRead += destination.remaining();
            if (bytesRead > MAX_HEADER_BYTES) {
                throw new IOException("its headers exceed 4 MiB");
            }
            return file.read(destination);
        }

        @Override
        public long position() throws IOException {
            return file.position();
        }

        @Override
        public SeekableByteChannel position(long position) throws IOException {
            file.position(position);
            return this;
        }

        @Override
        public long size() throws IOException {
            return file.size();
        }

        @Override
        public int write(ByteBuffer source) {
            throw new NonWritableChannelException();
        }

        @Override
        public SeekableByteChannel truncate(long size) {
            throw new NonWritableChannelException();
        }

        @Override
        public boolean isOpen() {
            return file.isOpen();
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}
