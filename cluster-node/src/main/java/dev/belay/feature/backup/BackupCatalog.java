package dev.belay.feature.backup;

import dev.belay.http.Handlers;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.BackupOwner;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.http.Query;
import dev.belay.model.BackupOptions;
import dev.belay.model.ListedBackup;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.ServerDesk;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Lists a VM's backups and snapshots: what the servers find, and what the cluster log expects. */
public record BackupCatalog(ClusterReader reader, ServerQueries servers) {
    static final int SINCE = 3;

    /** The question has to fit into one message. */
    private static final int MAX_VM_IDS = 1000;

    /** Whether a backup or snapshot can be read. */
    public enum State {
        SAVED,
        SAVING,
        FAILED,
        /** The server that stored it does not respond. */
        UNAVAILABLE,
        /** The server that stored it does not find it, or has left the cluster. */
        MISSING
    }

    /**
     * What the API shows of a backup or snapshot.
     *
     * @param name a snapshot's name, or a backup's directory name
     * @param servers those that can read it
     * @param detaches the VM's disks that it does not contain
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
            Optional<String> problem,
            State state,
            String vmId,
            List<String> detaches) {
        boolean isCalled(String text) {
            return name.equals(text)
                    || (!folder.isEmpty() && text.replaceFirst("/$", "").equals(folder));
        }
    }

    /** Lists them, newest first. */
    List<BackupView> of(BackupOwner owner) {
        return merge(owner, ask(owner));
    }

    Map<ServerName, ServerDesk.BackupsListed> ask(BackupOwner owner) {
        // Servers up to 0.3.0 accept a single ID.
        var ids =
                owner.vmIds().reversed().stream()
                        .limit(reader.version() < SnapshotRecord.SINCE ? 1 : MAX_VM_IDS)
                        .collect(Collectors.joining(" "));
        return owner.targets().isEmpty()
                ? Map.of()
                : Handlers.await(
                        servers.askAll(replyTo ->
                                new ServerDesk.ListBackups(
                                        owner.vm(), ids, owner.targets(), replyTo)));
    }

    List<BackupView> merge(BackupOwner owner, Map<ServerName, ServerDesk.BackupsListed> answers) {
        var found = new HashMap<ListedBackup, List<ServerName>>();
        answers.forEach((server, answer) -> {
            for (var backup : answer.backups()) {
                found.computeIfAbsent(backup, _ -> new ArrayList<>()).add(server);
            }
        });
        var all = new ArrayList<BackupView>();
        found.forEach((backup, readers) -> all.add(view(owner, backup, readers)));
        for (var record : owner.snapshots()) {
            if (found.keySet().stream().noneMatch(backup -> describes(record, backup))) {
                all.add(view(owner, record, state(record, answers.keySet())));
            }
        }
        all.sort(
                Comparator.comparing(BackupView::created)
                        .reversed()
                        .thenComparing(backup -> backup.problem().isPresent()));
        return all;
    }

    /** A snapshot may be complete although its node could not record that. */
    private static boolean describes(SnapshotRecord record, ListedBackup backup) {
        return backup.snapshot().equals(Optional.of(record.name()))
                && (record.folder().isEmpty() || record.folder().endsWith("/" + backup.name()));
    }

    private State state(SnapshotRecord record, Set<ServerName> answered) {
        if (record.folder().isEmpty()) {
            return record.failed() ? State.FAILED : State.SAVING;
        }
        boolean isMember =
                reader.nodes().stream().anyMatch(node -> node.name().equals(record.node()));
        return isMember && !answered.contains(record.node()) ? State.UNAVAILABLE : State.MISSING;
    }

    private static BackupView view(BackupOwner owner, SnapshotRecord record, State state) {
        var problem =
                switch (state) {
                    case SAVING -> "It is still being saved";
                    case UNAVAILABLE ->
                            "It is on server %s, which is not responding".formatted(record.node());
                    case MISSING ->
                            "%s was not found on server %s"
                                    .formatted(record.folder(), record.node());
                    case FAILED, SAVED -> record.error();
                };
        return new BackupView(
                record.name(),
                true,
                BackupOptions.SNAPSHOTS,
                record.created().toString(),
                record.folder(),
                List.of(),
                0,
                Optional.empty(),
                Optional.of(problem),
                state,
                owner.id(),
                List.of());
    }

    private static BackupView view(
            BackupOwner owner, ListedBackup backup, List<ServerName> servers) {
        return new BackupView(
                backup.snapshot().orElse(backup.name()),
                backup.snapshot().isPresent(),
                backup.series(),
                backup.created(),
                backup.folder(),
                servers.stream().sorted(Comparator.comparing(ServerName::value)).toList(),
                backup.bytes(),
                backup.parent(),
                backup.problem(),
                State.SAVED,
                owner.id(),
                owner.disksNotIn(backup.name()));
    }

    /** Finds one by its name or path. Fails with a problem unless exactly one matches. */
    BackupView find(BackupOwner owner, String name) {
        return select(owner.vm(), of(owner), name);
    }

    static BackupView select(VmName vm, List<BackupView> all, String name) {
        var matches = all.stream().filter(backup -> backup.isCalled(name)).toList();
        if (matches.isEmpty()) {
            throw SnapshotResource.conflict(
                    "VM '%s' has no snapshot or backup '%s' on a server that is up."
                            .formatted(vm, Query.shown(name)),
                    "List them: belay vm backups " + vm);
        }
        var choices =
                matches.stream()
                        .map(backup -> "%s (%s)".formatted(backup.folder(), backup.created()))
                        .distinct()
                        .toList();
        if (choices.size() > 1) {
            throw SnapshotResource.conflict(
                    "VM '%s' has %d snapshots or backups named '%s'."
                            .formatted(vm, choices.size(), Query.shown(name)),
                    "Specify the directory instead: " + String.join(", ", choices));
        }
        return matches.getFirst();
    }
}
