package dev.belay.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.LabException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A cluster that is there already, and in use. Only the named VMs get orders; servers are hit only
 * if they are named, and while nothing else runs on them.
 */
final class RunningCluster implements TestedCluster {
    private static final String BASE = "/api/v1";

    private static final Set<FaultKind> ORDERS =
            EnumSet.of(
                    FaultKind.STOPPED,
                    FaultKind.SHUT_DOWN,
                    FaultKind.PROTECTED,
                    FaultKind.SWITCHED_OVER);

    /**
     * @param vms the only VMs that are touched
     * @param hit servers that things may be done to
     * @param reach runs scripts on the machines; empty: they are left alone
     */
    record Permission(List<String> vms, List<String> hit, Optional<Reach> reach) {
        Permission {
            vms = List.copyOf(vms);
            hit = List.copyOf(hit);
        }
    }

    private final ClusterApi api;
    private final Permission permission;
    private final List<Guest> guests;

    /** The node that something is done to now; empty: none. */
    private final AtomicReference<String> taken = new AtomicReference<>("");

    private RunningCluster(ClusterApi api, Permission permission, List<Guest> guests) {
        this.api = api;
        this.permission = permission;
        this.guests = List.copyOf(guests);
    }

    /**
     * @throws LabException if one of the names is unknown, or a VM has no address
     */
    static RunningCluster of(ClusterApi api, Permission permission) {
        var guests = new ArrayList<Guest>();
        for (var vm : permission.vms()) {
            var view =
                    asked(() -> api.get("/vms/" + vm))
                            .orElseThrow(() -> new LabException("unknown VM '" + vm + "'"));
            var address = view.path("address").asText("");
            if (address.isEmpty() || address.equals("null")) {
                throw new LabException(
                        "VM '%s' has no address in its specification, so clients cannot reach it"
                                .formatted(vm));
            }
            guests.add(new Guest(vm, address));
        }
        for (var server : permission.hit()) {
            if (asked(() -> api.get("/servers/" + server)).isEmpty()) {
                throw new LabException("unknown server '" + server + "'");
            }
        }
        return new RunningCluster(api, permission, guests);
    }

    private interface Question<T> {
        T ask();
    }

    private static <T> T asked(Question<T> question) {
        try {
            return question.ask();
        } catch (ClusterApi.Failure e) {
            throw new LabException(String.valueOf(e.getMessage()), e);
        }
    }

    @Override
    public List<String> nodes() {
        return servers();
    }

    @Override
    public List<String> servers() {
        return permission.hit();
    }

    @Override
    public List<Guest> guests() {
        return guests;
    }

    @Override
    public Optional<JsonNode> get(String path) {
        return asked(() -> api.get(path.substring(BASE.length())));
    }

    @Override
    public JsonNode post(String path) {
        return asked(() -> api.post(path.substring(BASE.length())));
    }

    @Override
    public Set<FaultKind> faults() {
        var all = EnumSet.copyOf(ORDERS);
        if (!permission.hit().isEmpty()) {
            all.add(FaultKind.MAINTAINED);
        }
        if (permission.reach().isPresent()) {
            all.addAll(MachineFaults.all());
        }
        return all;
    }

    @Override
    public boolean isInUse() {
        return true;
    }

    /**
     * Allows only one node at a time to be hit, and only while all others are there: the cluster
     * bears the loss of one.
     */
    @Override
    public void take(String node) {
        if (!permission.hit().contains(node)) {
            throw new LabException(node + " is not listed in --hit");
        }
        for (var server : get(BASE + "/servers").orElseThrow()) {
            if (!server.path("state").asText().equals("up")) {
                throw new LabException(
                        "skipping %s because %s is %s"
                                .formatted(
                                        node,
                                        server.path("name").asText(),
                                        server.path("state").asText()));
            }
        }
        var server = get(BASE + "/servers/" + node).orElseThrow();
        var others = new ArrayList<String>();
        for (var runs : List.of(server.path("vms"), server.path("secondaries"))) {
            runs.forEach(vm -> others.add(vm.asText()));
        }
        others.removeAll(permission.vms());
        if (!others.isEmpty()) {
            throw new LabException(
                    "skipping %s because it also runs %s"
                            .formatted(node, String.join(", ", others)));
        }
        if (!taken.compareAndSet("", node)) {
            throw new LabException(
                    "skipping %s because a fault is active on %s".formatted(node, taken.get()));
        }
    }

    /** Ends a quarantine, too: what was done to the node says nothing about it. */
    @Override
    public void giveBack(String node) {
        post(BASE + "/servers/" + node + "/release");
        taken.compareAndSet(node, "");
    }

    @Override
    public Mending fail(FaultKind kind, String vm, String node) {
        var reach =
                permission
                        .reach()
                        .orElseThrow(() -> new LabException(kind.word() + " requires --reach"));
        take(node);
        try {
            var mending = new MachineFaults(reach).begin(kind, vm, node).orElseThrow();
            return () -> {
                mending.mend();
                giveBack(node);
            };
        } catch (NotDone e) {
            throw new NotDone(
                    e,
                    () -> {
                        e.undoing().mend();
                        giveBack(node);
                    });
        } catch (RuntimeException e) {
            throw new NotDone(e, () -> giveBack(node));
        }
    }

    @Override
    public Mending vacate(String server) {
        return maintain(server);
    }

    @Override
    public void startAll() {
        // Nothing here takes anybody's power.
    }

    @Override
    public boolean enter(String server) {
        return false;
    }

    @Override
    public void keepLogs(Path folder) {
        // The logs stay on the machines.
    }

    @Override
    public void close() {
        api.close();
    }
}
