package dev.belay.chaos;

import dev.belay.chaos.ExistingCluster.Scope;
import dev.belay.input.Mappers;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.ProgressListener;
import dev.belay.tls.ClientTls;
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
import tools.jackson.databind.JsonNode;

/** The containers in {@code deployment/docker/compose.yaml}, as a target for chaos tests. */
final class DockerCluster implements TargetCluster {
    private static final Duration TIMEOUT = Duration.ofSeconds(180);

    private static final List<String> SERVERS = List.of("alpha", "bravo");
    private static final List<String> NODES = List.of("alpha", "bravo", "witness");
    private static final String CONTAINER_PREFIX = ContainerFaults.CONTAINER_NAME_PREFIX;

    /**
     * Runs scripts through nsenter, because {@code docker exec} would limit them to the container's
     * privileges.
     */
    private static final RemoteShell SHELL =
            new RemoteShell(
                    List.of(
                            "bash",
                            "-c",
                            "exec nsenter --target $(docker inspect --format '{{.State.Pid}}' "
                                    + CONTAINER_PREFIX
                                    + "$0) --mount --net --pid bash -s",
                            "{}"));

    /** One VM for each protection level. */
    private enum ChaosVm {
        RESTART("plain", "restart", 101),
        COMPONENT("parts", "component", 102),
        SYSTEM("twin", "system", 103);

        private final String vmName;
        private final String level;
        private final int lastOctet;

        ChaosVm(String vmName, String level, int lastOctet) {
            this.vmName = vmName;
            this.level = level;
            this.lastOctet = lastOctet;
        }

        JsonNode specification() {
            var json = Mappers.PLAIN.createObjectNode();
            var address = "10.94.1." + lastOctet;
            json.put("name", vmName).put("level", level).put("memoryMiB", 128);
            json.put("kernel", "/usr/lib/belay/guest/vmlinuz");
            json.put("initrd", "/usr/lib/belay/guest/initrd");
            json.put(
                    "commandLine",
                    "console=ttyS0 quiet panic=-1 no_timer_check tsc=unstable belay.name=%s belay.ip=%s/24"
                            .formatted(vmName, address));
            json.putArray("disks")
                    .addObject()
                    .put("name", "data")
                    .put("kind", "mirrored")
                    .put("sizeMiB", 64);
            json.putArray("nics").addObject().put("bridge", "br0").put("address", address);
            return json;
        }
    }

    private final DockerCompose compose;
    private final ExistingCluster delegate;

    /**
     * Caches the init process of each server's container, because the test clients enter that
     * process's network namespace for every connection.
     */
    private final Map<String, ProcessHandle> initProcesses = new ConcurrentHashMap<>();

    private DockerCluster(DockerCompose compose, ExistingCluster delegate) {
        this.compose = compose;
        this.delegate = delegate;
    }

    /**
     * Starts the containers and creates the VMs.
     *
     * @throws LabException if Belay containers already exist, or the cluster does not become ready
     */
    static DockerCluster start(ProgressListener progress) {
        if (!docker("ps", "--all", "--quiet", "--filter", "name=^/" + CONTAINER_PREFIX).isBlank()) {
            throw new LabException(
                    "Belay containers already exist. Remove them first (docker compose -f %s down), or test that cluster with --api and --vms"
                            .formatted(DockerCompose.COMPOSE_FILE));
        }
        if (docker("image", "ls", "--quiet", "belay:latest").isBlank()) {
            throw new LabException(
                    "image belay:latest not found. Build it with docker compose build");
        }
        var compose = DockerCompose.find();
        progress.report("starting the containers in " + DockerCompose.COMPOSE_FILE);
        try {
            compose.run("up", "--detach");
            progress.report("waiting until the cluster is ready");
            await("the cluster to be ready", () -> areAllContainersHealthy());
            var api = ClusterApi.of(apiUrls(), Optional.of(token()), Optional.of(sslContext()));
            for (var vm : ChaosVm.values()) {
                api.post("/vms", vm.specification());
                progress.report("VM %s created".formatted(vm.vmName));
            }
            var vmNames = List.of(ChaosVm.values()).stream().map(vm -> vm.vmName).toList();
            return new DockerCluster(
                    compose,
                    ExistingCluster.of(api, new Scope(vmNames, NODES, Optional.of(SHELL))));
        } catch (RuntimeException e) {
            compose.run("down", "--volumes");
            throw e;
        }
    }

    private static List<URI> apiUrls() {
        return List.of(
                URI.create("https://10.94.0.11:7350"),
                URI.create("https://10.94.0.12:7350"),
                URI.create("https://10.94.0.13:7350"));
    }

    /** Returns a context that trusts the nodes' self-signed certificates. */
    private static SSLContext sslContext() {
        var certificates =
                NODES.stream()
                        .map(node ->
                                docker(
                                        "exec",
                                        CONTAINER_PREFIX + node,
                                        "cat",
                                        "/var/lib/belay/endpoint.pem"))
                        .toList();
        try {
            var file = Files.createTempFile("belay-chaos", ".pem");
            try {
                return ClientTls.fromCaFile(Optional.of(Files.write(file, certificates)));
            } finally {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String token() {
        return docker("exec", CONTAINER_PREFIX + "witness", "cat", "/etc/belay/shared/token")
                .strip();
    }

    private static boolean areAllContainersHealthy() {
        return NODES.stream()
                .allMatch(node ->
                        docker(
                                        "inspect",
                                        "--format",
                                        "{{.State.Health.Status}}",
                                        CONTAINER_PREFIX + node)
                                .strip()
                                .equals("healthy"));
    }

    private static String docker(String... args) {
        var command = new ArrayList<>(List.of("docker"));
        command.addAll(List.of(args));
        return RemoteShell.runLocally(command, "", DockerCompose.TIMEOUT);
    }

    private static void await(String description, StoppableWaiter.Condition condition) {
        if (!StoppableWaiter.awaitEvenIfRunStopped(TIMEOUT, condition)) {
            throw new LabException(
                    "timed out waiting for %s after %d s"
                            .formatted(description, TIMEOUT.toSeconds()));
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
        return delegate.guests();
    }

    @Override
    public Optional<JsonNode> get(String path) {
        return delegate.get(path);
    }

    @Override
    public JsonNode post(String path) {
        return delegate.post(path);
    }

    @Override
    public Set<FaultKind> supportedFaults() {
        var faults = EnumSet.copyOf(delegate.supportedFaults());
        faults.addAll(ContainerFaults.DOCKER_FAULTS);
        return faults;
    }

    @Override
    public Action takeOutOfService(String server) {
        return inject(FaultKind.POWER_LOSS, "", server);
    }

    @Override
    public Action inject(FaultKind kind, String vm, String node) {
        return new ContainerFaults(DockerCluster::docker, SHELL).inject(kind, vm, node);
    }

    @Override
    public void powerOnAllNodes() {
        NODES.forEach(node -> docker("start", CONTAINER_PREFIX + node));
    }

    @Override
    public Duration allowedFencingWindow() {
        return Duration.ofSeconds(20);
    }

    @Override
    public boolean tryEnterNetworkOf(String server) {
        try {
            var process =
                    initProcesses.compute(
                            server,
                            (_, cached) ->
                                    cached != null && cached.isAlive()
                                            ? cached
                                            : findInitProcess(server));
            return process != null
                    && NetworkNamespace.enter(
                            Path.of("/proc", Long.toString(process.pid()), "ns/net"));
        } catch (LabException e) {
            return false;
        }
    }

    private static @Nullable ProcessHandle findInitProcess(String server) {
        var pid =
                docker("inspect", "--format", "{{.State.Pid}}", CONTAINER_PREFIX + server).strip();
        // The PID is 0 while the container is stopped.
        return pid.equals("0") ? null : ProcessHandle.of(Long.parseLong(pid)).orElse(null);
    }

    @Override
    public void saveLogs(Path directory) throws IOException {
        for (var node : NODES) {
            Files.writeString(
                    directory.resolve(node + ".log"),
                    docker("logs", "--timestamps", CONTAINER_PREFIX + node));
        }
    }

    @Override
    public void close() {
        delegate.close();
        compose.run("down", "--volumes");
    }
}
