package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code belay vm screen}, which forwards a VM's screen to a local VNC port. */
@Command(
        name = "screen",
        description = {
            "Forward a VM's screen to a local VNC port. Press Ctrl-C to stop.",
            "After a failover, reconnect the VNC viewer."
        })
final class VmScreenCommand extends VmSubcommand {
    private static final int BACKLOG = 8;

    @Parameters(paramLabel = "<name>", description = "VM name")
    private String name;

    @Option(
            names = "--port",
            paramLabel = "<port>",
            defaultValue = "5901",
            description = "Port to listen on at 127.0.0.1. Default: ${DEFAULT-VALUE}")
    private int port;

    @Override
    public Integer call() {
        return run(session -> {
            var path = ApiPaths.vm(name) + "/screen";
            // Make a test connection, so that an unavailable screen is reported now rather than
            // when a viewer connects.
            ConsoleRelay.run(
                    session.client(),
                    path,
                    new ByteArrayInputStream(new byte[0]),
                    OutputStream.nullOutputStream(),
                    () -> {});
            try (var serverSocket = listen()) {
                session.println(
                        "VNC for VM %s listening on 127.0.0.1:%d (press Ctrl-C to stop)."
                                .formatted(name, serverSocket.getLocalPort()));
                session.out().flush();
                while (true) {
                    var viewer = serverSocket.accept();
                    Thread.ofVirtual().name("viewer").start(() -> relay(session, path, viewer));
                }
            }
        });
    }

    private ServerSocket listen() throws IOException {
        try {
            return new ServerSocket(port, BACKLOG, InetAddress.getLoopbackAddress());
        } catch (BindException | IllegalArgumentException e) {
            throw new CliException(
                    "Cannot listen on port %d: %s.".formatted(port, e.getMessage()),
                    "Choose a free port with --port.");
        }
    }

    private static void relay(Session session, String path, Socket viewer) {
        try (viewer) {
            ConsoleRelay.run(
                    session.client(),
                    path,
                    viewer.getInputStream(),
                    viewer.getOutputStream(),
                    () -> {});
        } catch (IOException | CliException e) {
            session.report("VNC connection failed: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
