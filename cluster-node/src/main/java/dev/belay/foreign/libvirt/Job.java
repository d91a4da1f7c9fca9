package dev.belay.foreign.libvirt;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.foreign.disk.Staging;
import dev.belay.http.ApiContext;
import dev.belay.http.ProblemException;
import dev.belay.job.Progress;
import dev.belay.job.ProgressJob;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Waiting;
import dev.belay.qemu.libvirt.DomainCheck;
import dev.belay.replica.Fitness;
import dev.belay.replica.HypervisorException;
import dev.belay.server.ServerDesk;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

/** What an adoption, a redefinition and a release have in common. Blocks. */
public record Job(
        ApiContext api,
        Consumer<VmSpec> refuseConflicts,
        BiFunction<VmName, VmInput.Request, VmState> request,
        Function<VmName, VmInput.Left> orphanedDisks,
        Staging staging,
        ProgressJob progress) {
    private static final Duration SERVER_LIMIT = Duration.ofSeconds(60);
    private static final long POLL_MILLIS = 100;

    public interface Work {
        /** Returns the result, for people. */
        String run(Job job) throws IOException;
    }

    public void run(Work work) throws IOException {
        try {
            var result = Map.of("server", server().value(), "message", work.run(this));
            progress.tell(Progress.succeeded(result));
        } catch (ProblemException e) {
            throw new IOException(e.problem().detail() + " " + e.problem().hint(), e);
        } catch (HypervisorException e) {
            throw new IOException(e.getMessage() + " Nothing was changed.", e);
        } catch (FileSystemException e) {
            throw new IOException("Cannot access a file: " + e, e);
        }
    }

    /** Only for failures that leave the VM as it was. */
    static HypervisorException refusal(String why) {
        return new HypervisorException(why, false);
    }

    ServerName server() {
        return staging.server();
    }

    boolean hasVm(VmName name) {
        return api.reader().vms().stream().anyMatch(vm -> vm.vm().spec().name().equals(name));
    }

    void warn(String text) {
        progress.tell(Progress.ofWarning(text));
    }

    /** Fails unless this server, and another one if there is any, has what the VM needs. */
    void requireFit(VmSpec spec) {
        var servers = api.servers();
        var answers =
                Waiting.reply(
                        servers.<Fitness>askEach(
                                servers.reachable(),
                                replyTo -> new ServerDesk.Check(spec, replyTo),
                                SERVER_LIMIT));
        var unfit = new LinkedHashMap<ServerName, String>();
        var all = api.reader().view().servers();
        for (var server : all) {
            var problems =
                    Optional.ofNullable(answers.get(server.name()))
                            .orElseThrow(() ->
                                    refusal(
                                            "Server %s is not responding, so it might be running the VM. Try again when it is back."
                                                    .formatted(server.name())))
                            .problems();
            if (!problems.isEmpty()) {
                unfit.put(server.name(), server.name() + ": " + String.join(" ", problems));
            }
        }
        var why = String.join(" ", unfit.values());
        if (unfit.containsKey(server()) || why.contains(DomainCheck.RUNS_OUTSIDE)) {
            throw refusal(why);
        }
        if (!unfit.isEmpty() && unfit.size() == all.size() - 1) {
            throw refusal(
                    "No other server could run the VM. "
                            + why
                            + (why.contains("file for disk") && !spec.runsOnXen()
                                    ? " If the disks are local to this server, adopt the VM with --mirror."
                                    : ""));
        }
        unfit.values().forEach(this::warn);
        answers.forEach((server, fitness) ->
                fitness.warnings().forEach(text -> warn(server + ": " + text)));
    }

    /** Waits until this node's view has the change, so that the periodic sync does not undo it. */
    void awaitView(String uuid, boolean isAdopted) throws IOException {
        if (!Waiting.until(
                SERVER_LIMIT,
                POLL_MILLIS,
                () -> AdoptedVms.byUuid(api.reader()).containsKey(uuid) == isAdopted)) {
            throw new IOException(
                    "The change is stored, but this server has lost contact with the cluster.");
        }
    }
}
