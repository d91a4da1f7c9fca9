package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.http.HandlerGroup;
import dev.belay.http.QueryParameters;
import dev.belay.model.BackupOptions;
import dev.belay.model.ListedBackup;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;

/**
 * Lists a VM's backups and snapshots. The list merges two sources: the files on the servers, and
 * the snapshot records in the cluster log. Each listing also updates the record of damaged backups.
 */
public record BackupCatalog(
        ClusterReader reader, ServerQueries serverQueries, EntityRequests entities) {
    /**
     * A VM that was recreated, for example from a backup, has several IDs. This limit ensures that
     * a query with those IDs fits into one cluster message.
     */
    static final int MAX_VM_IDS = 1000;

    /** Whether a backup or snapshot can be read. */
    public enum State {
        SAVED,
        SAVING,
        FAILED,
        /** The server that stored the snapshot is not responding. */
        UNAVAILABLE,
        /** The server that stored the snapshot cannot find it, or has left the cluster. */
        MISSING
    }

    /**
     * A backup or snapshot as the API shows it.
     *
     * @param name a snapshot's name, or a backup's directory name
     * @param servers the servers that can read the backup
     * @param missingDisks the VM's disks that are not in the backup; reverting to the backup would
     *     detach them
     * @param sourceDoubt why the disk copy that was read may have been wrong
     */
    public record BackupView(
            String name,
            boolean snapshot,
            String series,
            String created,
            @WireName("folder") String directory,
            List<ServerName> servers,
            long bytes,
            Optional<String> parent,
            Optional<String> problem,
            State state,
            String vmId,
            @WireName("detaches") List<String> missingDisks,
            Optional<String> sourceDoubt,
            Optional<Boolean> freezeHeld) {
        boolean matches(String nameOrPath) {
            return name.equals(nameOrPath)
                    || (!directory.isEmpty()
                            && nameOrPath.replaceFirst("/$", "").equals(directory));
        }
    }

    /** Lists the VM's backups and snapshots, newest first. */
    List<BackupView> list(BackupOwner owner) {
        var replies = queryServers(owner);
        var silent =
                serverQueries.reachableServers().stream()
                        .filter(server -> !replies.containsKey(server))
                        .toList();
        if (silent.isEmpty() || owner.targetDirectories().size() < 2) {
            return merge(owner, replies);
        }
        // One target that hangs must not hide what the others hold.
        var listed = new HashMap<>(replies);
        HandlerGroup.mapInParallel(
                        owner.targetDirectories(),
                        target ->
                                ask(owner, silent, List.of(target), ServerQueries.DEFAULT_TIMEOUT))
                .forEach(partial ->
                        partial.forEach((server, reply) ->
                                listed.merge(
                                        server,
                                        reply,
                                        (first, second) ->
                                                new ServerQueryHandler.BackupsListed(
                                                        Stream.concat(
                                                                        first.backups().stream(),
                                                                        second.backups().stream())
                                                                .toList()))));
        return merge(owner, listed, replies.keySet());
    }

    Map<ServerName, ServerQueryHandler.BackupsListed> queryServers(BackupOwner owner) {
        return queryServers(owner, ServerQueries.DEFAULT_TIMEOUT);
    }

    Map<ServerName, ServerQueryHandler.BackupsListed> queryServers(
            BackupOwner owner, Duration timeout) {
        Map<ServerName, ServerQueryHandler.BackupsListed> replies =
                owner.targetDirectories().isEmpty()
                        ? Map.of()
                        : ask(
                                owner,
                                serverQueries.reachableServers(),
                                owner.targetDirectories(),
                                timeout);
        damageRecorder().record(owner, replies);
        return replies;
    }

    private Map<ServerName, ServerQueryHandler.BackupsListed> ask(
            BackupOwner owner, List<ServerName> servers, List<String> targets, Duration timeout) {
        var vmIds = owner.vmIds().reversed().stream().limit(MAX_VM_IDS).toList();
        var vmIdsText = reader.supports(ClusterFeature.VM_ID_LISTS) ? "" : String.join(" ", vmIds);
        return HandlerGroup.await(
                serverQueries.askEach(
                        servers,
                        replyTo ->
                                new ServerQueryHandler.ListBackups(
                                        owner.vm(), vmIdsText, targets, replyTo, vmIds),
                        timeout));
    }

    DamageRecorder damageRecorder() {
        return new DamageRecorder(reader, entities);
    }

    List<BackupView> merge(
            BackupOwner owner, Map<ServerName, ServerQueryHandler.BackupsListed> replies) {
        return merge(owner, replies, replies.keySet());
    }

    private List<BackupView> merge(
            BackupOwner owner,
            Map<ServerName, ServerQueryHandler.BackupsListed> replies,
            Set<ServerName> respondingServers) {
        var serversByBackup = new HashMap<ListedBackup, List<ServerName>>();
        replies.forEach((server, reply) -> {
            for (var backup : reply.backups()) {
                serversByBackup.computeIfAbsent(backup, _ -> new ArrayList<>()).add(server);
            }
        });
        var views = new ArrayList<BackupView>();
        serversByBackup.forEach(
                (backup, serversWithAccess) -> views.add(toView(owner, backup, serversWithAccess)));
        for (var record : owner.snapshots()) {
            if (serversByBackup.keySet().stream().noneMatch(backup -> refersTo(record, backup))) {
                views.add(toView(owner, record, stateWithoutFiles(record, respondingServers)));
            }
        }
        views.sort(
                Comparator.comparing(BackupView::created)
                        .reversed()
                        .thenComparing(backup -> backup.problem().isPresent()));
        return inOrderOfLog(owner, views);
    }

    /** A clock may have been wrong, so it places only the backups that the log does not have. */
    static List<BackupView> inOrderOfLog(BackupOwner owner, List<BackupView> newestFirst) {
        var positions = new HashMap<String, Integer>();
        owner.diskNamesByBackup().keySet().forEach(name -> positions.put(name, positions.size()));
        ToIntFunction<BackupView> position =
                view ->
                        positions.getOrDefault(
                                view.directory().substring(view.directory().lastIndexOf('/') + 1),
                                -1);
        var recorded =
                newestFirst.stream()
                        .sorted(Comparator.comparingInt(view -> -position.applyAsInt(view)))
                        .iterator();
        return newestFirst.stream()
                .map(view -> position.applyAsInt(view) < 0 ? view : recorded.next())
                .toList();
    }

    /**
     * Returns whether the record refers to the backup. Normally, both the name and the directory
     * must match. A record without a directory matches by name alone, because a node may have
     * completed the snapshot but failed to record the directory.
     */
    private static boolean refersTo(SnapshotRecord record, ListedBackup backup) {
        return backup.snapshot().equals(Optional.of(record.name()))
                && (record.directory().isEmpty()
                        || record.directory().endsWith("/" + backup.name()));
    }

    private State stateWithoutFiles(SnapshotRecord record, Set<ServerName> respondingServers) {
        if (record.directory().isEmpty()) {
            return record.failed() ? State.FAILED : State.SAVING;
        }
        boolean isMember =
                reader.nodes().stream().anyMatch(node -> node.name().equals(record.node()));
        return isMember && !respondingServers.contains(record.node())
                ? State.UNAVAILABLE
                : State.MISSING;
    }

    private static BackupView toView(BackupOwner owner, SnapshotRecord record, State state) {
        var problem =
                switch (state) {
                    case SAVING -> "It is still being saved";
                    case UNAVAILABLE ->
                            "It is on server %s, which is not responding".formatted(record.node());
                    case MISSING ->
                            "%s was not found on server %s"
                                    .formatted(record.directory(), record.node());
                    case FAILED, SAVED -> record.error();
                };
        return new BackupView(
                record.name(),
                true,
                BackupOptions.SNAPSHOT_SERIES,
                record.created().toString(),
                record.directory(),
                List.of(),
                0,
                Optional.empty(),
                Optional.of(problem),
                state,
                owner.id(),
                List.of(),
                Optional.empty(),
                Optional.empty());
    }

    private static BackupView toView(
            BackupOwner owner, ListedBackup backup, List<ServerName> servers) {
        return new BackupView(
                backup.snapshot().orElse(backup.name()),
                backup.snapshot().isPresent(),
                backup.series(),
                backup.created(),
                backup.directory(),
                servers.stream().sorted(Comparator.comparing(ServerName::value)).toList(),
                backup.bytes(),
                backup.parent(),
                backup.problem(),
                State.SAVED,
                owner.id(),
                owner.disksNotIn(backup.name()),
                backup.sourceDoubt(),
                backup.freezeHeld());
    }

    /** Throws an API conflict error unless exactly one backup or snapshot matches. */
    BackupView find(BackupOwner owner, String nameOrPath) {
        return requireSingleMatch(owner.vm(), list(owner), nameOrPath);
    }

    static BackupView requireSingleMatch(VmName vm, List<BackupView> views, String nameOrPath) {
        var matches = views.stream().filter(backup -> backup.matches(nameOrPath)).toList();
        if (matches.isEmpty()) {
            throw SnapshotResource.conflict(
                    "VM '%s' has no snapshot or backup '%s' on a server that is up."
                            .formatted(vm, QueryParameters.toDisplayText(nameOrPath)),
                    "List them: belay vm backups " + vm);
        }
        var choices =
                matches.stream()
                        .map(backup -> "%s (%s)".formatted(backup.directory(), backup.created()))
                        .distinct()
                        .toList();
        if (choices.size() > 1) {
            throw SnapshotResource.conflict(
                    "VM '%s' has %d snapshots or backups named '%s'."
                            .formatted(
                                    vm, choices.size(), QueryParameters.toDisplayText(nameOrPath)),
                    "Specify the directory instead: " + String.join(", ", choices));
        }
        return matches.getFirst();
    }
}
