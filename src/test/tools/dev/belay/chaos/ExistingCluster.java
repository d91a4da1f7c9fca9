package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import tools.jackson.databind.JsonNode;

/**
 * A user's own cluster as the target of a chaos test. Only the VMs and servers in the {@link Scope}
 * are disrupted. No fault is injected into a server that runs a VM outside the scope.
 */
final class ExistingCluster implements TargetCluster {
    private static final String API_PREFIX = "/api/v1";

    private static final Set<FaultKind> VM_FAULTS =
            EnumSet.of(
                    FaultKind.VM_FORCED_STOP,
                    FaultKind.VM_SHUTDOWN,
                    FaultKind.LEVEL_CHANGE,
                    FaultKind.SWITCHOVER,
                    FaultKind.MIGRATION);

    /**
     * The VMs and servers that the user allows the test to disrupt.
     *
     * @param shell runs scripts on the servers; if empty, only the API is used
     */
    record Scope(List<String> vms, List<String> servers, Optional<RemoteShell> shell) {
        Scope {
            vms = List.copyOf(vms);
            servers = List.copyOf(servers);
        }
    }

    private final ClusterApi api;
    private final Scope scope;
    private final List<Guest> guests;

    /** The node with an active fault, or an empty string. */
    private final AtomicReference<String> reservedNode = new AtomicReference<>("");

    private ExistingCluster(ClusterApi api, Scope scope, List<Guest> guests) {
        this.api = api;
        this.scope = scope;
        this.guests = List.copyOf(guests);
    }

    /**
     * Looks up the scope's VMs and servers.
     *
     * @throws LabException if a name is unknown or a VM has no address
     */
    static ExistingCluster of(ClusterApi api, Scope scope) {
        var guests = new ArrayList<Guest>();
        for (var vm : scope.vms()) {
            var vmJson =
                    callApi(() -> api.get("/vms/" + vm))
                            .orElseThrow(() -> new LabException("unknown VM '" + vm + "'"));
            var address = vmJson.path("address").asString("");
            if (address.isEmpty()) {
                throw new LabException(
                        "VM '%s' has no address in its specification, so clients cannot reach it"
                                .formatted(vm));
            }
            guests.add(new Guest(vm, address));
        }
        for (var server : scope.servers()) {
            if (callApi(() -> api.get("/servers/" + server)).isEmpty()) {
                throw new LabException("unknown server '" + server + "'");
            }
        }
        return new ExistingCluster(api, scope, guests);
    }

    private interface ApiCall<T> {
        T run();
    }

    private static <T> T callApi(ApiCall<T> call) {
        try {
            return call.run();
        } catch (ClusterApi.RequestException e) {
            throw new LabException(String.valueOf(e.getMessage()), e);
        }
    }

    @Override
    public List<String> nodes() {
        return servers();
    }

    @Override
    public List<String> servers() {
        return scope.servers();
    }

    @Override
    public List<Guest> guests() {
        return guests;
    }

    @Override
    public Optional<JsonNode> get(String path) {
        return callApi(() -> api.get(path.substring(API_PREFIX.length())));
    }

    @Override
    public JsonNode post(String path) {
        return callApi(() -> api.post(path.substring(API_PREFIX.length())));
    }

    @Override
    public Set<FaultKind> supportedFaults() {
        var faults = EnumSet.copyOf(VM_FAULTS);
        if (!scope.servers().isEmpty()) {
            faults.add(FaultKind.MAINTENANCE);
        }
        if (scope.shell().isPresent()) {
            faults.addAll(MachineFaults.supportedFaults());
        }
        return faults;
    }

    @Override
    public boolean hasRealUsers() {
        return true;
    }

    /**
     * Reserves the node for a fault. This succeeds only if all servers are up and no other node is
     * reserved, because the cluster tolerates only one failure.
     */
    @Override
    public void reserve(String node) {
        if (!scope.servers().contains(node)) {
            throw new LabException(node + " is not listed in --hit");
        }
        for (var server : get(API_PREFIX + "/servers").orElseThrow()) {
            if (!server.path("state").asString().equals("up")) {
                throw new LabException(
                        "skipping %s because %s is %s"
                                .formatted(
                                        node,
                                        server.path("name").asString(),
                                        server.path("state").asString()));
            }
        }
        var server = get(API_PREFIX + "/servers/" + node).orElseThrow();
        var vmsOutsideScope = new ArrayList<String>();
        for (var vmNames : List.of(server.path("vms"), server.path("secondaries"))) {
            vmNames.forEach(vm -> vmsOutsideScope.add(vm.asString()));
        }
        vmsOutsideScope.removeAll(scope.vms());
        if (!vmsOutsideScope.isEmpty()) {
            throw new LabException(
                    "skipping %s because it also runs %s"
                            .formatted(node, String.join(", ", vmsOutsideScope)));
        }
        if (!reservedNode.compareAndSet("", node)) {
            throw new LabException(
                    "skipping %s because a fault is active on %s"
                            .formatted(node, reservedNode.get()));
        }
    }

    /**
     * Ends the node's reservation. Also lifts any quarantine, which the cluster may have imposed
     * because of the injected failures.
     */
    @Override
    public void release(String node) {
        post(API_PREFIX + "/servers/" + node + "/release");
        reservedNode.compareAndSet(node, "");
    }

    @Override
    public Action inject(FaultKind kind, String vm, String node) {
        var shell =
                scope.shell()
                        .orElseThrow(() -> new LabException(kind.label() + " requires --reach"));
        reserve(node);
        try {
            var undo = new MachineFaults(shell).inject(kind, vm, node).orElseThrow();
            return () -> {
                undo.run();
                release(node);
            };
        } catch (InjectionFailedException e) {
            throw new InjectionFailedException(
                    e,
                    () -> {
                        e.undoAction().run();
                        release(node);
                    });
        } catch (RuntimeException e) {
            throw new InjectionFailedException(e, () -> release(node));
        }
    }

    @Override
    public Action takeOutOfService(String server) {
        return enterMaintenance(server);
    }

    @Override
    public void powerOnAllNodes() {
        // No supported fault powers off a node.
    }

    @Override
    public boolean tryEnterNetworkOf(String server) {
        return false;
    }

    @Override
    public void saveLogs(Path directory) {
        // The logs stay on the machines.
    }

    @Override
    public void close() {
        api.close();
    }
}
