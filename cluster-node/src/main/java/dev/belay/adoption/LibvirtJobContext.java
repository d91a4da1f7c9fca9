package dev.belay.adoption;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.ProblemException;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.HypervisorException;
import dev.belay.server.ServerQueryHandler;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The services and checks shared by three jobs: adopting a libvirt domain (putting it under Belay's
 * control), redefining it, and releasing it back to libvirt. Methods block while they query the
 * cluster.
 */
public record LibvirtJobContext(
        ApiContext api,
        Consumer<VmSpec> conflictCheck,
        BiFunction<VmName, VmInput.Request, VmState> requestSender,
        Function<VmName, VmInput.AvailableDisks> orphanedDiskLookup,
        ImportStagingArea staging,
        ProgressJob progress) {
    private static final Duration SERVER_TIMEOUT = Duration.ofSeconds(60);
    private static final long POLL_MILLIS = 100;

    public interface Task {
        /** Returns the result message for the user. */
        String run(LibvirtJobContext context) throws IOException;
    }

    public void run(Task task) throws IOException {
        try {
            var result = Map.of("server", localServer().value(), "message", task.run(this));
            progress.send(ProgressLine.succeeded(result));
        } catch (ProblemException e) {
            throw new IOException(e.problem().detail() + " " + e.problem().hint(), e);
        } catch (HypervisorException e) {
            throw new IOException(e.getMessage() + " Nothing was changed.", e);
        } catch (FileSystemException e) {
            throw new IOException("Cannot access a file: " + e, e);
        }
    }

    /**
     * Creates an error to which {@link #run} appends "Nothing was changed." Use it only before the
     * job has made any change.
     */
    static HypervisorException refusal(String reason) {
        return new HypervisorException(reason, false);
    }

    ServerName localServer() {
        return staging.server();
    }

    boolean hasVm(VmName name) {
        return api.reader().vms().stream().anyMatch(vm -> vm.name().equals(name));
    }

    void warn(String text) {
        progress.send(ProgressLine.ofWarning(text));
    }

    /**
     * Throws unless this server can run the VM and, if there are other servers, at least one of
     * them can too.
     */
    void requireEligibleServers(VmSpec spec) {
        var serverQueries = api.servers();
        var reports =
                Await.result(
                        serverQueries.<EligibilityReport>askEach(
                                serverQueries.reachableServers(),
                                replyTo -> new ServerQueryHandler.CheckEligibility(spec, replyTo),
                                SERVER_TIMEOUT));
        var problemsByServer = new LinkedHashMap<ServerName, String>();
        var allServers = api.reader().view().servers();
        for (var server : allServers) {
            var problems =
                    Optional.ofNullable(reports.get(server.name()))
                            .orElseThrow(() ->
                                    refusal(
                                            "Server %s is not responding, so it might be running the VM. Try again when it is back."
                                                    .formatted(server.name())))
                            .problems();
            if (!problems.isEmpty()) {
                problemsByServer.put(
                        server.name(), server.name() + ": " + String.join(" ", problems));
            }
        }
        var reasons = String.join(" ", problemsByServer.values());
        if (problemsByServer.containsKey(localServer())
                || reports.values().stream().anyMatch(EligibilityReport::isRunningOutsideBelay)) {
            throw refusal(reasons);
        }
        if (!problemsByServer.isEmpty() && problemsByServer.size() == allServers.size() - 1) {
            throw refusal(
                    "No other server could run the VM. "
                            + reasons
                            + (spec.disks().stream()
                                                    .anyMatch(
                                                            disk -> disk.kind() == DiskKind.SHARED)
                                            && !spec.runsOnXen()
                                    ? " If the disks are local to this server, adopt the VM with --mirror."
                                    : ""));
        }
        problemsByServer.values().forEach(this::warn);
        reports.forEach(
                (server, report) -> report.warnings().forEach(text -> warn(server + ": " + text)));
    }

    /**
     * Waits until this node's view of the cluster shows the adoption or release. With an outdated
     * view, {@code DomainReconciler} would undo the change in libvirt.
     */
    void awaitAdoptionState(String uuid, boolean isAdopted) throws IOException {
        if (!Await.until(
                SERVER_TIMEOUT,
                POLL_MILLIS,
                () -> AdoptedVms.specsByUuid(api.reader()).containsKey(uuid) == isAdopted)) {
            throw new IOException(
                    "The change is stored, but this server has lost contact with the cluster.");
        }
    }
}
