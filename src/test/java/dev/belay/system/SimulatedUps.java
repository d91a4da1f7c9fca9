package dev.belay.system;

import static org.awaitility.Awaitility.await;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Debian's Network UPS Tools with the driver {@code dummy-ups}, on loopback. */
final class SimulatedUps implements AutoCloseable {
    private final Path root = Path.of(System.getenv("BELAY_NUT"), "usr");
    private final List<Process> processes = new ArrayList<>();
    private final Path directory;

    SimulatedUps(Path directory) {
        this.directory = directory;
    }

    void start(String shutdownCommand) throws IOException {
        int port;
        try (var unused = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = unused.getLocalPort();
        }
        setStatus("OL");
        write("ups.conf", "[ups]\ndriver = dummy-ups\nport = ups.seq");
        write("upsd.conf", "LISTEN 127.0.0.1 " + port);
        write("upsd.users", "[monitor]\npassword = secret\nupsmon primary");
        write(
                "upsmon.conf",
                """
                MONITOR ups@127.0.0.1:%d 1 monitor secret primary
                POLLFREQ 1
                POLLFREQALERT 1
                FINALDELAY 0
                POWERDOWNFLAG %s/killpower
                SHUTDOWNCMD "%s"
                """
                        .formatted(port, directory, shutdownCommand));
        run("dummy-ups", "-a", "ups", "-u", "root");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> Files.exists(directory.resolve("dummy-ups-ups")));
        run("upsd", "-u", "root");
        run("upsmon", "-p");
    }

    /** Sets a status such as OL (on line) or OB LB (on battery, low battery). */
    void setStatus(String status) throws IOException {
        write("ups.seq", "ups.status: " + status + "\nTIMER 1");
    }

    String monitorOutput() throws IOException {
        return Files.readString(directory.resolve("upsmon.log"));
    }

    private void write(String name, String text) throws IOException {
        DurableFile.write(directory.resolve(name), text + "\n");
    }

    /** The private mount keeps upsmon's PID file out of this machine's {@code /run}. */
    private void run(String program, String... arguments) throws IOException {
        var libraries = root.resolve("lib/x86_64-linux-gnu");
        var command =
                new ArrayList<>(
                        List.of(
                                "unshare",
                                "--mount",
                                "sh",
                                "-c",
                                "mount -t tmpfs none /run && exec \"$@\"",
                                "sh",
                                libraries.resolve("ld-linux-x86-64.so.2").toString(),
                                "--library-path",
                                libraries.toString(),
                                root.resolve("lib/nut").resolve(program).toString(),
                                "-F"));
        command.addAll(List.of(arguments));
        var builder =
                Script.processBuilder(command.toArray(String[]::new))
                        .redirectOutput(directory.resolve(program + ".log").toFile());
        Stream.of("NUT_CONFPATH", "NUT_STATEPATH", "NUT_ALTPIDPATH")
                .forEach(name -> builder.environment().put(name, directory.toString()));
        processes.add(builder.start());
    }

    @Override
    public void close() {
        processes.forEach(process -> process.destroyForcibly().onExit().join());
    }
}
