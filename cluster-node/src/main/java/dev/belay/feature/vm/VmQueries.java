package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.ServerQueries;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.cluster.Transfer;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.LockstepFigures;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerDesk;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;

/** What only the servers know about VMs. The queries block, and each has a timeout. */
public record VmQueries(ClusterReader reader, ServerQueries servers) {
    /** The first cluster version whose servers report guest clocks and open streams to guests. */
    private static final int GUEST_ACCESS_SINCE = 2;

    private static final int TRANSFERS_SINCE = 4;

    /** Figures only add to an answer, so it does not wait long for them. */
    private static final Duration FIGURES_TIMEOUT = Duration.ofMillis(500);

    private static final Duration CONSOLE_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration REMOVE_TIMEOUT = Duration.ofSeconds(8);
    static final Fitness SILENT =
            new Fitness(
                    List.of("no response within %d s".formatted(ServerQueries.TIMEOUT.toSeconds())),
                    List.of(),
                    Map.of());

    VmQueries(ApiContext api) {
        this(api.reader(), api.servers());
    }

    /** Returns what each reachable server has against a specification. */
    Map<ServerName, Fitness> check(VmSpec spec) {
        var asked = servers.reachable();
        var answers =
                Handlers.await(
                        servers.<Fitness>askEach(
                                asked,
                                replyTo -> new ServerDesk.Check(spec, replyTo),
                                ServerQueries.TIMEOUT));
        return asked.stream()
                .collect(
                        Collectors.toMap(
                                server -> server, server -> answers.getOrDefault(server, SILENT)));
    }

    /** Returns the files of mirrored disks on each server that answers. */
    Map<ServerName, List<DiskFile>> diskFiles() {
        var answers = Handlers.await(servers.askAll(ServerDesk.ListDisks::new));
        return answers.entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, answer -> answer.getValue().files()));
    }

    /** Returns why the server kept the file; empty: it is gone. */
    Optional<String> remove(ServerName server, DiskFile file) {
        return Handlers.await(
                        servers.<ServerDesk.DiskRemoved>ask(
                                server,
                                replyTo -> new ServerDesk.RemoveDisk(file, replyTo),
                                REMOVE_TIMEOUT))
                .refusal();
    }

    /** Returns what lockstep costs the VM; empty if it is not in lockstep. */
    Optional<LockstepFigures> lockstep(Present vm) {
        var answer =
                this.<ServerDesk.Measured>askPrimary(
                        vm, replyTo -> new ServerDesk.Measure(vm.vm().spec().name(), replyTo));
        return answer.flatMap(ServerDesk.Measured::figures);
    }

    /**
     * Returns the time that a guest in lockstep has lost because its agent does not set the clock.
     */
    Optional<Duration> clockLag(Present vm) {
        var spec = vm.vm().spec();
        if (!spec.guestAgent() || reader.versionRefusal(GUEST_ACCESS_SINCE).isPresent()) {
            return Optional.empty();
        }
        var answer =
                this.<ServerDesk.ClockTold>askPrimary(
                        vm, replyTo -> new ServerDesk.AskClock(spec.name(), replyTo));
        return answer.flatMap(ServerDesk.ClockTold::lag);
    }

    private <A> Optional<A> askPrimary(Present vm, ServerQueries.Question<A> question) {
        List<ServerName> primary =
                vm instanceof VmState.Lockstep pair ? List.of(pair.primary().server()) : List.of();
        var answers = Handlers.await(servers.askEach(primary, question, FIGURES_TIMEOUT));
        return answers.values().stream().findFirst();
    }

    /** Returns the servers' estimates for those of the VMs that are starting or syncing. */
    Outlook outlook(Collection<Present> vms) {
        var answers =
                Handlers.await(
                        servers.askEach(
                                busyServers(vms), ServerDesk.AskOutlook::new, FIGURES_TIMEOUT));
        return answers.values().stream()
                .map(ServerDesk.OutlookTold::outlook)
                .reduce(Outlook.NONE, Outlook::and);
    }

    /** Returns the progress in bytes of those of the VMs that are starting or syncing. */
    Map<VmName, Transfer> transfers(Collection<Present> vms) {
        if (reader.versionRefusal(TRANSFERS_SINCE).isPresent()) {
            return Map.of();
        }
        var answers =
                Handlers.await(
                        servers.askEach(
                                busyServers(vms), ServerDesk.ListTransfers::new, FIGURES_TIMEOUT));
        var all = new HashMap<VmName, Transfer>();
        answers.values().forEach(answer -> all.putAll(answer.transfers()));
        return all;
    }

    private static Set<ServerName> busyServers(Collection<Present> vms) {
        return vms.stream()
                .filter(vm -> vm instanceof VmState.Starting || vm instanceof VmState.Copying)
                .flatMap(vm -> Rights.right(vm).stream())
                .map(RunRight::server)
                .collect(Collectors.toSet());
    }

    /** Reads the console from the server that runs the VM, or else from the last that did. */
    Optional<ConsoleSelection.Console> console(Present vm) {
        var answers =
                Handlers.await(
                        servers.<ServerDesk.ConsoleRead>askEach(
                                servers.reachable(),
                                replyTo ->
                                        new ServerDesk.ReadConsole(vm.vm().spec().name(), replyTo),
                                CONSOLE_TIMEOUT));
        var logs = new HashMap<ServerName, ConsoleLog>();
        answers.forEach((server, answer) -> answer.log().ifPresent(log -> logs.put(server, log)));
        return ConsoleSelection.newest(logs, Rights.right(vm).map(RunRight::server));
    }

    /** Opens a stream to the guest, on whichever server runs it. */
    public CompletionStage<Reply<GuestStreams>> open(Present vm, GuestDoor door) {
        var name = vm.vm().spec().name();
        var right =
                Rights.right(vm)
                        .filter(held ->
                                reader.nodes().stream()
                                        .anyMatch(node -> node.name().equals(held.server())));
        var refusal =
                reader.versionRefusal(GUEST_ACCESS_SINCE)
                        .or(() ->
                                vm.vm()
                                        .spec()
                                        .adopted()
                                        .map(_ ->
                                                "libvirt has the screen, console and guest agent of VM '%s'; use virt-manager or virsh on its server"
                                                        .formatted(name)));
        return refusal.isPresent() || right.isEmpty()
                ? CompletableFuture.completedFuture(
                        Reply.conflict(refusal.orElse("VM '%s' is not running".formatted(name))))
                : servers.open(
                        right.get().server(),
                        replyTo -> new ServerDesk.OpenGuest(name, door, replyTo),
                        door == GuestDoor.FILES
                                ? vm.vm().spec().system().freezeTimeout()
                                : Duration.ZERO);
    }

    Map<ServerName, ServerDesk.StorageTold> storage(VmName vm) {
        return Handlers.await(servers.askAll(replyTo -> new ServerDesk.AskStorage(vm, replyTo)));
    }
}
