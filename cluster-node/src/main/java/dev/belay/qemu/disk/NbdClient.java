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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Reads, writes and flushes one NBD export, a request at a time. qemu-img cannot flush an export,
 * and would cost a process per request. Blocks.
 */
public final class NbdClient implements TpmSlots.Disk, AutoCloseable {
    private static final long GREETING = 0x4e42444d41474943L;
    private static final long OPTION = 0x49484156454f5054L;
    private static final int FIXED_NEWSTYLE_WITHOUT_PADDING = 3;
    private static final int ABORT = 2;
    private static final int GO = 7;
    private static final int ACK = 1;
    private static final int INFO = 3;
    private static final int UNKNOWN_EXPORT = 0x80000006;
    private static final int REQUEST = 0x25609513;
    private static final int REPLY = 0x67446698;
    private static final int READ = 0;
    private static final int WRITE = 1;
    private static final int DISCONNECT = 2;
    private static final int FLUSH = 3;
    private static final int TIMEOUT_MILLIS = 10_000;

    private final Closeable socket;
    private final String name;
    private final DataInputStream in;
    private final DataOutputStream out;

    private NbdClient(Closeable socket, InputStream from, OutputStream to, String name) {
        this.socket = socket;
        this.name = name;
        this.in = new DataInputStream(new BufferedInputStream(from));
        this.out = new DataOutputStream(new BufferedOutputStream(to));
    }

    public static NbdClient open(String host, int port, String export) throws IOException {
        var name = "NBD export %s on %s".formatted(export, host);
        var socket = new Socket();
        try {
            socket.connect(new InetSocketAddress(host, port), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            return new NbdClient(socket, socket.getInputStream(), socket.getOutputStream(), name)
                    .negotiated(export);
        } catch (IOException e) {
            throw failed(socket, name, e);
        }
    }

    /** A Unix socket has no read timeout, so the timeout applies to the whole connection. */
    public static NbdClient open(Path path, String export) throws IOException {
        var name = "NBD export %s at %s".formatted(export, path);
        var socket = SocketChannel.open(StandardProtocolFamily.UNIX);
        CompletableFuture.delayedExecutor(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .execute(() -> abort(socket));
        try {
            socket.connect(UnixDomainSocketAddress.of(path));
            return new NbdClient(
                            socket,
                            Channels.newInputStream(socket),
                            Channels.newOutputStream(socket),
                            name)
                    .negotiated(export);
        } catch (IOException e) {
            throw failed(socket, name, e);
        }
    }

    private static IOException failed(Closeable socket, String name, IOException cause) {
        abort(socket);
        return cause instanceof UnknownExport
                ? cause
                : new IOException("cannot open the " + name, cause);
    }

    private static void abort(Closeable socket) {
        try {
            socket.close();
        } catch (IOException _) {
            // The connection is unusable either way.
        }
    }

    /** The server's disk failed a request. The connection remains usable. */
    public static final class DiskError extends IOException {
        private static final long serialVersionUID = 1;

        private DiskError(String message) {
            super(message);
        }
    }

    /** The server is running, but has no export of this name. */
    public static final class UnknownExport extends IOException {
        private static final long serialVersionUID = 1;

        private UnknownExport(String name) {
            super("there is no " + name);
        }
    }

    private NbdClient negotiated(String export) throws IOException {
        if (in.readLong() != GREETING || in.readLong() != OPTION) {
            throw new IOException("not an NBD server");
        }
        in.skipNBytes(Short.BYTES); // the server's flags
        out.writeInt(FIXED_NEWSTYLE_WITHOUT_PADDING);
        option(GO, Integer.BYTES + export.length() + Short.BYTES);
        out.writeInt(export.length());
        out.writeBytes(export);
        out.writeShort(0); // no further information is requested
        int reply = optionReply();
        while (reply == INFO) {
            reply = optionReply();
        }
        if (reply == UNKNOWN_EXPORT) {
            // Otherwise the server logs an error.
            option(ABORT, 0);
            int _ = optionReply();
            throw new UnknownExport(name);
        }
        if (reply != ACK) {
            throw new IOException("the server refused with code %x".formatted(reply));
        }
        return this;
    }

    private void option(int option, int length) throws IOException {
        out.writeLong(OPTION);
        out.writeInt(option);
        out.writeInt(length);
    }

    /** Returns the type of the next reply, and skips its data. */
    private int optionReply() throws IOException {
        out.flush();
        in.skipNBytes(Long.BYTES + Integer.BYTES); // the magic number and the option
        int type = in.readInt();
        in.skipNBytes(in.readInt());
        return type;
    }

    @Override
    public byte[] read(long offset, int length) throws IOException {
        request(READ, offset, length);
        return reply(length);
    }

    @Override
    public void write(long offset, byte[] data) throws IOException {
        request(WRITE, offset, data.length);
        out.write(data);
        reply(0);
    }

    /** QEMU flushes the whole disk, including what other connections wrote. */
    @Override
    public void flush() throws IOException {
        request(FLUSH, 0, 0);
        reply(0);
    }

    private void request(int command, long offset, int length) throws IOException {
        out.writeInt(REQUEST);
        out.writeInt(command);
        out.writeLong(0); // the cookie
        out.writeLong(offset);
        out.writeInt(length);
    }

    private byte[] reply(int length) throws IOException {
        out.flush();
        try {
            int magic = in.readInt();
            int error = in.readInt();
            if (in.readLong() != 0 || magic != REPLY) {
                throw new IOException("the %s sent an invalid reply".formatted(name));
            }
            if (error != 0) {
                throw new DiskError("the %s failed with error %d".formatted(name, error));
            }
            var data = new byte[length];
            in.readFully(data);
            return data;
        } catch (EOFException e) {
            throw new IOException("the %s closed the connection".formatted(name), e);
        }
    }

    @Override
    public void close() throws IOException {
        try (socket) {
            request(DISCONNECT, 0, 0);
            out.flush();
        }
    }
}
