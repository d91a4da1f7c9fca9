package dev.belay.programs;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.lab.TestVm;
import dev.belay.model.spec.KernelBoot;
import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.time.Duration;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Controls the test guest's memory workload, {@code memload}, which ends with this connection. */
public final class MemoryLoad implements AutoCloseable {
    private static final int SHELL_PORT = 10;
    private static final int PAGE_BYTES = 4096;
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    /** How much of each page is changed. The new bytes are random. */
    public enum Change {
        SMALL(64),
        WHOLE_PAGE(PAGE_BYTES);

        private final int bytes;

        Change(int bytes) {
            this.bytes = bytes;
        }
    }

    private final Socket socket;
    private final BufferedReader replies;

    /** Blocks until the guest has filled that much memory with random data. */
    public MemoryLoad(String address, int mib) throws IOException {
        socket = new Socket(address, SHELL_PORT);
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        socket.setTcpNoDelay(true);
        replies = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
        require("exec memload " + mib);
    }

    /** Boots the test guest with the shell that starts the workload. */
    public static KernelBoot kernelBoot(String address) {
        return new KernelBoot(
                System.getenv("BELAY_GUEST_KERNEL"),
                System.getenv("BELAY_GUEST_INITRD"),
                "%s belay.shell=%d belay.ip=%s/24"
                        .formatted(TestVm.KERNEL_OPTIONS, SHELL_PORT, address));
    }

    /** Returns a VM at level component that can run the workload. */
    public static ObjectNode spec(String name, String address, int memoryMib) {
        var boot = kernelBoot(address);
        var spec =
                JsonNodeFactory.instance
                        .objectNode()
                        .put("name", name)
                        .put("level", "component")
                        .put("memoryMiB", memoryMib)
                        .put("kernel", boot.kernel())
                        .put("initrd", boot.initrd())
                        .put("commandLine", boot.commandLine());
        spec.putArray("disks")
                .addObject()
                .put("name", "data")
                .put("kind", "mirrored")
                .put("sizeMiB", 64);
        spec.putArray("nics").addObject().put("bridge", "br0").put("address", address);
        return spec;
    }

    /** Sets the rate at which pages become dirty, however little of each is changed. */
    public void write(int megabytesPerSecond, Change change) throws IOException {
        require("write %d %d".formatted(megabytesPerSecond, change.bytes));
    }

    public void pause() throws IOException {
        write(0, Change.SMALL);
    }

    /** Returns the total size of the pages that were changed so far. */
    public long writtenBytes() throws IOException {
        return Long.parseLong(request("count")) * PAGE_BYTES;
    }

    public boolean isMemoryIntact() throws IOException {
        return request("check").equals("ok");
    }

    private void require(String command) throws IOException {
        var reply = request(command);
        if (!reply.equals("ok")) {
            throw new IOException("`%s` failed in the guest: %s".formatted(command, reply));
        }
    }

    private String request(String command) throws IOException {
        socket.getOutputStream().write((command + "\n").getBytes(US_ASCII));
        var reply = replies.readLine();
        if (reply == null) {
            throw new EOFException("the memory workload has ended");
        }
        return reply;
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
