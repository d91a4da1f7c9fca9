package dev.belay.qemu.disk;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A minimal client for the Network Block Device (NBD) protocol. It reads, writes and flushes one
 * export, one request at a time. Using qemu-img instead would require a process per request, and
 * qemu-img cannot flush an export. All methods block.
 */
public final class NbdClient implements BlockDevice, AutoCloseable {
    private static final long GREETING_MAGIC = 0x4e42444d41474943L;
    private static final long OPTION_MAGIC = 0x49484156454f5054L;
    private static final int FIXED_NEWSTYLE_WITHOUT_PADDING = 3;
    private static final int OPT_ABORT = 2;
    private static final int OPT_GO = 7;
    private static final int REP_ACK = 1;
    private static final int REP_INFO = 3;
    private static final int REP_ERR_UNKNOWN = 0x80000006;
    private static final int REQUEST_MAGIC = 0x25609513;
    private static final int REPLY_MAGIC = 0x67446698;
    private static final int CMD_READ = 0;
    private static final int CMD_WRITE = 1;
    private static final int CMD_DISCONNECT = 2;
    private static final int CMD_FLUSH = 3;
    private static final int TIMEOUT_MILLIS = 10_000;

    private final Closeable socket;
    private final String description;
    private final DataInputStream in;
    private final DataOutputStream out;

    private NbdClient(
            Closeable socket, InputStream input, OutputStream output, String description) {
        this.socket = socket;
        this.description = description;
        this.in = new DataInputStream(new BufferedInputStream(input));
        this.out = new DataOutputStream(new BufferedOutputStream(output));
    }

    public static NbdClient open(String host, int port, String export) throws IOException {
        return open(host, port, export, Duration.ofMillis(TIMEOUT_MILLIS));
    }

    /** Opens a connection whose requests may each take this long. */
    public static NbdClient open(String host, int port, String export, Duration timeout)
            throws IOException {
        var description = "NBD export %s on %s".formatted(export, host);
        var socket = new Socket();
        try {
            socket.connect(new InetSocketAddress(host, port), TIMEOUT_MILLIS);
            socket.setSoTimeout((int) timeout.toMillis());
            socket.setTcpNoDelay(true);
            return new NbdClient(
                            socket, socket.getInputStream(), socket.getOutputStream(), description)
                    .negotiate(export);
        } catch (IOException e) {
            throw closeAndWrap(socket, description, e);
        }
    }

    /**
     * Connects over a Unix socket. The connection is closed {@link #TIMEOUT_MILLIS} after it was
     * opened, even if it is still in use. This limit replaces a read timeout, which Java does not
     * support for Unix sockets.
     */
    public static NbdClient open(Path path, String export) throws IOException {
        var description = "NBD export %s at %s".formatted(export, path);
        var socket = SocketChannel.open(StandardProtocolFamily.UNIX);
        CompletableFuture.delayedExecutor(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .execute(() -> closeQuietly(socket));
        try {
            socket.connect(UnixDomainSocketAddress.of(path));
            return new NbdClient(
                            socket,
                            Channels.newInputStream(socket),
                            Channels.newOutputStream(socket),
                            description)
                    .negotiate(export);
        } catch (IOException e) {
            throw closeAndWrap(socket, description, e);
        }
    }

    private static IOException closeAndWrap(
            Closeable socket, String description, IOException cause) {
        closeQuietly(socket);
        return cause instanceof UnknownExportException
                ? cause
                : new IOException("cannot open the " + description, cause);
    }

    private static void closeQuietly(Closeable socket) {
        try {
            socket.close();
        } catch (IOException _) {
            // The connection is unusable either way.
        }
    }

    /** Thrown when the server reports an error for a request. The connection remains usable. */
    public static final class DiskErrorException extends IOException {
        private static final long serialVersionUID = 1;

        private DiskErrorException(String message) {
            super(message);
        }
    }

    public static final class UnknownExportException extends IOException {
        private static final long serialVersionUID = 1;

        private UnknownExportException(String description) {
            super("there is no " + description);
        }
    }

    private NbdClient negotiate(String export) throws IOException {
        if (in.readLong() != GREETING_MAGIC || in.readLong() != OPTION_MAGIC) {
            throw new IOException("not an NBD server");
        }
        in.skipNBytes(Short.BYTES); // the server's flags
        out.writeInt(FIXED_NEWSTYLE_WITHOUT_PADDING);
        writeOptionHeader(OPT_GO, Integer.BYTES + export.length() + Short.BYTES);
        out.writeInt(export.length());
        out.writeBytes(export);
        out.writeShort(0); // no further information is requested
        int replyType = readOptionReply();
        while (replyType == REP_INFO) {
            replyType = readOptionReply();
        }
        if (replyType == REP_ERR_UNKNOWN) {
            // Abort explicitly, or the server would log an error.
            writeOptionHeader(OPT_ABORT, 0);
            int _ = readOptionReply();
            throw new UnknownExportException(description);
        }
        if (replyType != REP_ACK) {
            throw new IOException("the server refused with code %x".formatted(replyType));
        }
        return this;
    }

    private void writeOptionHeader(int option, int length) throws IOException {
        out.writeLong(OPTION_MAGIC);
        out.writeInt(option);
        out.writeInt(length);
    }

    /**
     * Sends the buffered output, and returns the type of the next reply. The reply's data is
     * skipped.
     */
    private int readOptionReply() throws IOException {
        out.flush();
        in.skipNBytes(Long.BYTES + Integer.BYTES); // the magic number and the option
        int type = in.readInt();
        in.skipNBytes(in.readInt());
        return type;
    }

    @Override
    public byte[] read(long offset, int length) throws IOException {
        writeRequestHeader(CMD_READ, offset, length);
        return readReply(length);
    }

    @Override
    public void write(long offset, byte[] data) throws IOException {
        writeRequestHeader(CMD_WRITE, offset, data.length);
        out.write(data);
        readReply(0);
    }

    /** Flushes the whole disk. QEMU also flushes the data written through other connections. */
    @Override
    public void flush() throws IOException {
        writeRequestHeader(CMD_FLUSH, 0, 0);
        readReply(0);
    }

    private void writeRequestHeader(int command, long offset, int length) throws IOException {
        out.writeInt(REQUEST_MAGIC);
        out.writeInt(command);
        out.writeLong(0); // the request ID (NBD's "cookie")
        out.writeLong(offset);
        out.writeInt(length);
    }

    private byte[] readReply(int length) throws IOException {
        out.flush();
        try {
            int magic = in.readInt();
            int error = in.readInt();
            if (in.readLong() != 0 || magic != REPLY_MAGIC) {
                throw new IOException("the %s sent an invalid reply".formatted(description));
            }
            if (error != 0) {
                throw new DiskErrorException(
                        "the %s failed with error %d".formatted(description, error));
            }
            var data = new byte[length];
            in.readFully(data);
            return data;
        } catch (EOFException e) {
            throw new IOException("the %s closed the connection".formatted(description), e);
        }
    }

    @Override
    public void close() throws IOException {
        try (socket) {
            writeRequestHeader(CMD_DISCONNECT, 0, 0);
            out.flush();
        }
    }
}
