package dev.belay.feature.backup;

import dev.belay.cluster.BackupHistory;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.ApiContext;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.model.ListedBackup;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.ServerDesk;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Finds a VM's backups and snapshots by asking the servers, which read the directories. */
public record BackupCatalog(ApiContext api, BackupHistory history) {
    static final int SINCE = 3;

    /**
     * What the API shows of a backup or snapshot.
     *
     * @param name a snapshot's name, or a backup's directory name
     * @param servers those that can read it
     */
    public record BackupView(
            String name,
            boolean snapshot,
            String series,
            String created,
            String folder,
            List<ServerName> servers,
            long bytes,
            Optional<String> parent,
            Optional<String> problem) {}

    /** Lists them, newest first. Those on servers that do not answer are missing. */
    CompletionStage<List<BackupView>> of(VmName vm) {
        var targets = history.targets(vm);
        var id = history.vmId(vm);
        if (targets.isEmpty() || id.isEmpty()) {
            return CompletableFuture.completedFuture(List.of());
        }
        return api.servers()
                .<ServerDesk.BackupsListed>askAll(
                        replyTo -> new ServerDesk.ListBackups(vm, id.get(), targets, replyTo))
                .thenApply(answers -> {
                    var servers = new HashMap<ListedBackup, List<ServerName>>();
                    answers.forEach((server, answer) ->
                            answer.backups()
                                    .forEach(backup ->
                                            servers.computeIfAbsent(backup, _ -> new ArrayList<>())
                                                    .add(server)));
                    return servers.entrySet().stream()
                            .map(one -> view(one.getKey(), one.getValue()))
                            .sorted(
                                    Comparator.comparing(BackupView::created)
                                            .reversed()
                                            .thenComparing(backup -> backup.problem().isPresent()))
                            .toList();
                });
    }

    private static BackupView view(ListedBackup backup, List<ServerName> servers) {
        return new BackupView(
                backup.snapshot().orElse(backup.name()),
                backup.snapshot().isPresent(),
                backup.series(),
                backup.created(),
                backup.folder(),
                servers.stream().sorted(Comparator.comparing(ServerName::value)).toList(),
                backup.bytes(),
                backup.parent(),
                backup.problem());
    }

    /** Finds one by its name or path, or fails with a problem. */
    CompletionStage<BackupView> find(VmName vm, String name) {
        return VmResource.finder(api)
                .apply(vm)
                .thenCompose(_ -> of(vm))
                .thenApply(all ->
                        all.stream()
                                .filter(backup ->
                                        backup.name().equals(name)
                                                || backup.folder()
                                                        .equals(name.replaceFirst("/$", "")))
                                .findFirst()
                                .orElseThrow(() ->
                                        new ProblemException(
                                                Problem.Code.CONFLICT,
                                                "VM '%s' has no snapshot or backup '%s' on a server that is up. Nothing was changed."
                                                        .formatted(vm, Query.shown(name)),
                                                "List them: belay vm backups %s. A new snapshot appears when it has been saved: belay tasks"
                                                        .formatted(vm))));
    }
}
