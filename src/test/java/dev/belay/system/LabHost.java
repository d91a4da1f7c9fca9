package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Runs a server in namespaces of its own, on a lab's client network. */
final class LabHost implements AutoCloseable {
    private static final String NAMESPACE = "belay-test-host";
    private static final String LINK = "belay-host";

    final String address;

    /** Also reaches the server, but is not in its certificate. */
    final String otherAddress;

    private final Path directory;
    private final Process process;

    /**
     * Calls the script with the program's directory, a directory that has cert.pem and key.pem, and
     * the address.
     */
    LabHost(Lab lab, Path directory, String script, String programVariable, int port)
            throws IOException {
        this.directory = directory;
        address = lab.reserveAddress("host1");
        otherAddress = lab.reserveAddress("host2");
        var bridge =
                Mappers.PLAIN
                        .readTree(Script.run("ip", "-j", "route", "get", address))
                        .get(0)
                        .required("dev")
                        .asString();
        Script.run(
                "sh",
                "-ec",
                """
                ip netns delete $1 2>/dev/null || true
                ip netns add $1
                ip link add $2 up master $3 type veth peer name eth0 netns $1
                ip -n $1 link set lo up
                ip -n $1 link set eth0 up
                ip -n $1 address add $4/24 dev eth0
                ip -n $1 address add $5/24 dev eth0
                cd "$6"
                openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=host -addext subjectAltName=IP:$4 -keyout key.pem -out cert.pem 2>/dev/null
                chmod 600 key.pem
                """,
                "-",
                NAMESPACE,
                LINK,
                bridge,
                address,
                otherAddress,
                directory.toString());
        var log = directory.resolve("server.log");
        process =
                new ProcessBuilder(
                                "ip",
                                "netns",
                                "exec",
                                NAMESPACE,
                                "unshare",
                                "--mount",
                                "--pid",
                                "--mount-proc",
                                "--kill-child",
                                "bash",
                                "resources/" + script,
                                System.getenv(programVariable),
                                directory.toString(),
                                address)
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile())
                        .start();
        await().atMost(Duration.ofMinutes(5)).until(() -> !process.isAlive() || isListening(port));
        assertThat(process.isAlive()).as(Files.readString(log)).isTrue();
    }

    private boolean isListening(int port) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, port), 1000);
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    String certificate() throws IOException {
        return Files.readString(directory.resolve("cert.pem"));
    }

    /** Its kernel still accepts connections, as that of a hung server does. */
    void pause() throws IOException {
        signal("-STOP");
    }

    void resume() throws IOException {
        signal("-CONT");
    }

    private void signal(String signal) throws IOException {
        for (var server : process.descendants().toList()) {
            Script.run("kill", signal, String.valueOf(server.pid()));
        }
    }

    @Override
    public void close() throws IOException {
        process.destroyForcibly().onExit().join();
        Script.run("ip", "link", "delete", LINK);
        Script.run("ip", "netns", "delete", NAMESPACE);
    }
}
