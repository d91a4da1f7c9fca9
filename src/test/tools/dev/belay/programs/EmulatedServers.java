package dev.belay.programs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.input.Mappers;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.os.Await;
import dev.belay.os.Tool;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import tools.jackson.databind.JsonNode;

/**
 * A cluster of a witness on this machine and two emulated servers, whose kernels are clients of the
 * {@link StorageServers}. See {@code storage-host.sh}. Guests get addresses in 10.97.1.0/24.
 */
public final class EmulatedServers implements AutoCloseable {
    public static final List<String> SERVERS = List.of("alpha", "bravo");
    public static final String API = "http://10.97.0.1:7350";
    public static final Duration TIMEOUT = Duration.ofMinutes(10);

    private static final String WITNESS = "witness";
    private static final String REMOVE_NETWORK =
            "for link in emu{c,g,s,store} emu{2,3}{c,g,s}; do ip link delete $link 2>/dev/null || true;"
                    + " iptables -w -D FORWARD -i $link -o $link -j ACCEPT 2>/dev/null || true; done";
    private static final String CREATE_NETWORK =
            """
            for network in c g s; do
              ip link add emu$network up type bridge
              # Docker makes iptables drop bridged traffic.
              rule="FORWARD -i emu$network -o emu$network -j ACCEPT"
              iptables -w -C $rule 2>/dev/null || iptables -w -I $rule 2>/dev/null || true
              for host in 2 3; do ip tuntap add emu$host$network mode tap; ip link set emu$host$network up master emu$network; done
            done
            ip link set emuc address 02:00:00:97:00:00; ip address add 10.97.0.1/24 dev emuc
            ip link set emug address 02:00:00:97:00:01; ip address add 10.97.1.1/24 dev emug
            ip link add emustore up master emus type veth peer name emulated netns %1$s
            ip -n %1$s link set emulated up master storage
            """
                    .formatted(StorageServers.NAMESPACE);

    private final Path directory;
    private final Map<String, Process> processes = new HashMap<>();

    private EmulatedServers(Path directory) {
        this.directory = directory;
    }

    /** Starts the cluster, and waits until both servers are up. */
    public static EmulatedServers start(Path directory) throws IOException {
        var cluster = new EmulatedServers(directory);
        try {
            cluster.start();
            return cluster;
        } catch (IOException | RuntimeException e) {
            cluster.close();
            throw e;
        }
    }

    private void start() throws IOException {
        runHere(REMOVE_NETWORK);
        runHere(CREATE_NETWORK);
        for (var node : List.of(WITNESS, "alpha", "bravo")) {
            Files.writeString(
                    directory.resolve(node + ".conf"),
                    Files.readString(StorageServers.SCRIPTS.resolve("emulated-servers.conf"))
                            + config(node));
        }
        launch(WITNESS, "sh", "-c", "exec setpriv --pdeathsig KILL " + nodeCommand(WITNESS));
        powerOn(SERVERS);
        for (var server : SERVERS) {
            // Until a server knows its QEMU, each check of a VM starts another probe. Those slow
            // each other down until all of them time out.
            await(
                    server + " to identify its QEMU",
                    () -> get("servers/" + server).path("qemu").isString());
            var spec = SharedDiskVm.withoutGuest("probe", List.of("mirrored"));
            spec.putObject("placement").putArray("only").add(server);
            await(server + " to accept VMs", () -> isAccepted(spec));
        }
        await(
                "the newest cluster version",
                () -> get("cluster/version").path("version").asInt() == ClusterVersion.NEWEST);
    }

    private static boolean isAccepted(JsonNode spec) {
        try {
            var request =
                    (HttpURLConnection)
                            URI.create(API + "/api/v1/vms?dryRun=true").toURL().openConnection();
            request.setRequestProperty("Content-Type", "application/json");
            request.setDoOutput(true);
            request.getOutputStream().write(spec.toString().getBytes(UTF_8));
            return request.getResponseCode() == HttpURLConnection.HTTP_NO_CONTENT;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void launch(String node, String... command) throws IOException {
        var builder = new ProcessBuilder(command).redirectErrorStream(true);
        builder.redirectOutput(
                ProcessBuilder.Redirect.appendTo(directory.resolve(node + ".log").toFile()));
        processes.put(node, builder.start());
    }

    /** Boots the servers together, and waits until they are up. */
    private void powerOn(List<String> servers) throws IOException {
        for (var server : servers) {
            var script = StorageServers.SCRIPTS.resolve("storage-host.sh").toString();
            launch(server, script, directory.toString(), Integer.toString(number(server)));
        }
        for (var server : servers) {
            await(
                    server + " to boot",
                    () -> isAliveOrThrow(server) && run(server, "echo up").equals("up"));
            run(
                    server,
                    """
                    "$BELAY_QEMU" --version # loads it into the page cache
                    unset BELAY_GUEST_KERNEL # skips the test of KVM, which would time out
                    # Cached machine code would be for this machine's CPU.
                    export JAVA_TOOL_OPTIONS='-XX:+UnlockDiagnosticVMOptions -XX:-AOTAdapterCaching' _JAVA_OPTIONS='-Xms160m -Xmn64m'
                    setsid bash -c %s >/dev/console 2>&1 &
                    """
                            .formatted(
                                    Tool.shellQuote(
                                            "while :; do chrt --batch 0 %s; done"
                                                    .formatted(nodeCommand(server)))));
        }
        servers.forEach(this::awaitUp);
    }

    private boolean isAliveOrThrow(String server) {
        if (Objects.requireNonNull(processes.get(server)).isAlive()) {
            return true;
        }
        try {
            var lines =
                    new String(
                                    Files.readAllBytes(directory.resolve(server + ".log")),
                                    StandardCharsets.UTF_8)
                            .lines()
                            .toList();
            throw new LabException(
                    "%s has exited:%n%s"
                            .formatted(
                                    server,
                                    String.join(
                                            "\n",
                                            lines.subList(
                                                    Math.max(0, lines.size() - 40),
                                                    lines.size()))));
        } catch (IOException e) {
            throw new LabException(server + " has exited", e);
        }
    }

    public void awaitUp(String server) {
        await(
                server + " to be up",
                () ->
                        isAliveOrThrow(server)
                                && get("servers/" + server).path("state").asString().equals("up"));
    }

    private String nodeCommand(String node) {
        return LabOptions.defaultNodeCommand().stream()
                .map(Tool::shellQuote)
                .collect(joining(" ", "", " " + directory.resolve(node + ".conf")));
    }

    /** Returns the command {@code belay doctor} for a server. */
    public String doctorCommand(String server) {
        return "JAVA_TOOL_OPTIONS='-XX:+UnlockDiagnosticVMOptions -XX:-AOTAdapterCaching' "
                + nodeCommand(server).replace("dev.belay.Main node", "dev.belay.Main doctor");
    }

    private static int number(String node) {
        return SERVERS.indexOf(node) + 2;
    }

    public static String storageAddress(String server) {
        return "10.96.0." + number(server);
    }

    public static String otherServer(String server) {
        return SERVERS.get(1 - SERVERS.indexOf(server));
    }

    /** Returns the path of a LUN of the {@link StorageServers}. LUN 10 has two paths. */
    public static String lun(int number) {
        return "lun:360000000000000000e00000000%02x%04x".formatted(number < 10 ? 1 : 2, number);
    }

    /** Runs a script as root on a server, and returns its output. */
    public String run(String server, String script) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress("10.97.1." + number(server), 10), 5000);
            socket.setSoTimeout((int) TIMEOUT.toMillis());
            socket.getOutputStream()
                    .write("{\n%s\n} </dev/null 2>&1; exit\n".formatted(script).getBytes(UTF_8));
            return new String(socket.getInputStream().readAllBytes(), UTF_8).strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public JsonNode get(String path) {
        var url = URI.create(API + "/api/v1/" + path);
        try (var input = url.toURL().openStream()) {
            return Mappers.PLAIN.readTree(input);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Runs {@code belay} against the witness. */
    public Tool.Result belay(String... arguments) {
        var command =
                new ArrayList<>(
                        List.of(
                                "env",
                                "BELAY_BUILT=yes",
                                StorageServers.SCRIPTS
                                        .resolve("../../../belay")
                                        .normalize()
                                        .toString()));
        command.addAll(List.of(arguments));
        command.addAll(List.of("--api", API));
        return Tool.run(TIMEOUT, command);
    }

    public Tool.Result createVm(JsonNode spec) throws IOException {
        var file = Files.writeString(directory.resolve("vm.json"), spec.toString());
        return belay("vm", "create", "-f", file.toString());
    }

    public void setClusterLink(String server, boolean isConnected) {
        runHere(
                "ip link set emu%dc %s"
                        .formatted(number(server), isConnected ? "master emuc" : "nomaster"));
    }

    public void cutPower(String server) {
        processes.computeIfPresent(
                server, (_, process) -> process.destroyForcibly().onExit().join());
    }

    /** Polls until the condition holds. A failed request counts as false. */
    public static void await(String description, BooleanSupplier condition) {
        BooleanSupplier tolerant =
                () -> {
                    try {
                        return condition.getAsBoolean();
                    } catch (UncheckedIOException _) {
                        return false;
                    }
                };
        if (!Await.until(TIMEOUT, 500, tolerant)) {
            throw new LabException("timed out waiting for " + description);
        }
    }

    private static void runHere(String script) {
        var result = Tool.run(TIMEOUT, List.of("bash", "-ec", script));
        if (!result.isSuccess()) {
            throw new LabException(result.errorMessage());
        }
    }

    @Override
    public void close() {
        processes.values().forEach(process -> process.destroyForcibly().onExit().join());
        runHere(REMOVE_NETWORK);
    }

    private String config(String node) {
        return """
        belay {
          node { name = %1$s, data-dir = "%2$s/data", run-dir = "%2$s/run" }
          http.address = "10.97.0.%3$d"
          lease { duration = 20s, shared-disk-pause = 5s }
          calm.cool-down = 1s
          qemu.accel = kvm
        }
        """
                .formatted(node, node.equals(WITNESS) ? directory : "/var/lib/belay", number(node));
    }
}
