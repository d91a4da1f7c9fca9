package dev.belay.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.chaos.RunningCluster.Permission;
import dev.belay.input.Mappers;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.Progress;
import dev.belay.tls.Trust;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** The cluster of {@code deployment/docker/compose.yaml}, brought up for this, with three VMs. */
final class DockerCluster implements TestedCluster {
    private static final Duration PATIENCE = Duration.ofSeconds(180);

    private static final List<String> SERVERS = List.of("alpha", "bravo");
    private static final List<String> NODES = List.of("alpha", "bravo", "witness");
    private static final String CONTAINER = ContainerFaults.PREFIX;

    /**
     * The way into the containers is from this machine: what runs in them may do less than root
     * there.
     */
    private static final Reach REACH =
            new Reach(
                    List.of(
                            "bash",
                            "-c",
                            "exec nsenter --target $(docker inspect --format '{{.State.Pid}}' "
                                    + CONTAINER
                                    + "$0) --mount --net --pid bash -s",
                            "{}"));

    /** The VMs, one for each level. */
    private enum Vm {
        PLAIN("plain", "restart", 101),
        PARTS("parts", "component", 102),
        TWIN("twin", "system", 103);

        private final String word;
        private final String level;
        private final int number;

        Vm(String word, String level, int number) {
            this.word = word;
            this.level = level;
            this.number = number;
        }

        JsonNode specification() {
            var json = Mappers.PLAIN.createObjectNode();
            var address = "10.94.1." + number;
            json.put("name", word).put("level", level).put("memoryMiB", 128);
            json.put("kernel", "/usr/lib/belay/guest/vmlinuz");
            json.put("initrd", "/usr/lib/belay/guest/initrd");
            json.put(
                    "commandLine",
                    "console=ttyS0 quiet panic=-1 no_timer_check tsc=unstable sysctl.net.ipv4.tcp_syncookies=2 belay.name=%s belay.ip=%s/24"
                            .formatted(word, address));
            json.putArray("disks")
                    .addObject()
                    .put("name", "data")
                    .put("kind", "mirrored")
                    .put("sizeMiB", 64);
            json.putArray("nics").addObject().put("bridge", "br0").put("address", address);
            return json;
        }
    }

    private final Compose compose;
    private final RunningCluster running;

    /** The first process of each server's container, as clients ask for it all the time. */
    private final Map<String, ProcessHandle> processes = new ConcurrentHashMap<>();

    private DockerCluster(Compose compose, RunningCluster running) {
        this.compose = compose;
        this.running = running;
    }

    /**
     * @throws LabException if there is one already, or it does not get ready
     */
    static DockerCluster up(Progress progress) {
        if (!docker("ps", "--all", "--quiet", "--filter", "name=^/" + CONTAINER).isBlank()) {
            throw new LabException(
                    "Belay containers already exist. Remove them first (docker compose -f %s down), or test that cluster with --api and --vms"
                            .formatted(Compose.FILE));
        }
        if (docker("image", "ls", "--quiet", "belay:latest").isBlank()) {
            throw new LabException(
                    "image belay:latest not found. Build it with docker compose build");
        }
        var compose = Compose.find();
        progress.say("starting the containers in " + Compose.FILE);
        try {
            compose.run("up", "--detach");
            progress.say("waiting until the cluster is ready");
            await("the cluster to be ready", () -> isReady());
            var api = ClusterApi.of(apis(), Optional.of(token()), Optional.of(trust()));
            for (var vm : Vm.values()) {
                api.post("/vms", vm.specification());
                progress.say("VM %s created".formatted(vm.word));
            }
            var vms = List.of(Vm.values()).stream().map(vm -> vm.word).toList();
            return new DockerCluster(
                    compose,
                    RunningCluster.of(api, new Permission(vms, NODES, Optional.of(REACH))));
        } catch (RuntimeException e) {
            compose.run("down", "--volumes");
            throw e;
        }
    }

    private static List<URI> apis() {
        return List.of(
                URI.create("https://10.94.0.11:7350"),
                URI.create("https://10.94.0.12:7350"),
                URI.create("https://10.94.0.13:7350"));
    }

    /** Trusts the nodes' self-signed certificates. */
    private static SSLContext trust() {
        var certificates =
                NODES.stream()
                        .map(node ->
                                docker(
                                        "exec",
                                        CONTAINER + node,
                                        "cat",
                                        "/var/lib/belay/endpoint.pem"))
                        .toList();
        try {
            var file = Files.createTempFile("belay-chaos", ".pem");
            try {
                return Trust.in(Optional.of(Files.write(file, certificates)));
            } finally {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String token() {
        return docker("exec", CONTAINER + "witness", "cat", "/etc/belay/shared/token").strip();
    }

    private static boolean isReady() {
        return NODES.stream()
                .allMatch(node ->
                        docker("inspect", "--format", "{{.State.Health.Status}}", CONTAINER + node)
                                .strip()
                                .equals("healthy"));
    }

    private static String docker(String... words) {
        var command = new ArrayList<>(List.of("docker"));
        command.addAll(List.of(words));
        return Reach.run(command, "", Compose.LONGEST);
    }

    private static void await(String what, Patience.Condition condition) {
        if (!Patience.insist(PATIENCE, condition)) {
            throw new LabException(
                    "timed out waiting for %s after %d s".formatted(what, PATIENCE.toSeconds()));
        }
    }

    @Override
    public List<String> nodes() {
        return NODES;
    }

    @Override
    public List<String> servers() {
        return SERVERS;
    }

    @Override
    public List<Guest> guests() {
        return running.guests();
    }

    @Override
    public Optional<JsonNode> get(String path) {
        return running.get(path);
    }

    @Override
    public JsonNode post(String path) {
        return running.post(path);
    }

    @Override
    public Set<FaultKind> faults() {
        var all = EnumSet.copyOf(running.faults());
        all.addAll(ContainerFaults.OWN);
        return all;
    }

    @Override
    public Mending vacate(String server) {
        return fail(FaultKind.POWER, "", server);
    }

    @Override
    public Mending fail(FaultKind kind, String vm, String node) {
        return new ContainerFaults(DockerCluster::docker, REACH).begin(kind, vm, node);
    }

    /** Starts all containers, also those that the others have fenced. */
    @Override
    public void startAll() {
        NODES.forEach(node -> docker("start", CONTAINER + node));
    }

    @Override
    public Duration lateFencing() {
        return Duration.ofSeconds(20);
    }

    @Override
    public boolean enter(String server) {
        try {
            var process =
                    processes.compute(
                            server,
                            (_, known) ->
                                    known != null && known.isAlive() ? known : process(server));
            return process != null
                    && Namespace.enter(Path.of("/proc", Long.toString(process.pid()), "ns/net"));
        } catch (LabException e) {
            return false;
        }
    }

    private static @Nullable ProcessHandle process(String server) {
        var id = docker("inspect", "--format", "{{.State.Pid}}", CONTAINER + server).strip();
        // The number is 0 while the container does not run.
        return id.equals("0") ? null : ProcessHandle.of(Long.parseLong(id)).orElse(null);
    }

    @Override
    public void keepLogs(Path folder) throws IOException {
        for (var node : NODES) {
            Files.writeString(
                    folder.resolve(node + ".log"),
                    docker("logs", "--timestamps", CONTAINER + node));
        }
    }

    @Override
    public void close() {
        running.close();
        compose.run("down", "--volumes");
    }
}
