package dev.belay.cli.backup;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Reads, prints and removes the backups and snapshots of existing and deleted VMs. */
public record BackupList(Session session) {
    /** Returns an existing VM's backups and snapshots, including those that cannot be used. */
    public List<ObjectNode> ofExisting(String vm) throws InterruptedException {
        try {
            return read(vm, "?all=true");
        } catch (CliException e) {
            if (!e.code().equals("invalid-parameter")) {
                throw e;
            }
            // Nodes up to 0.3.0 do not know the parameter.
            return read(vm, "");
        }
    }

    /** Returns those of all deleted VMs, or of the deleted VMs with one name. */
    public List<ObjectNode> ofDeleted(Optional<String> name) throws InterruptedException {
        var rows = new ArrayList<ObjectNode>();
        for (var vm : deletedVms(name)) {
            for (var row :
                    read(vm.path("vm").asText(), "?all=true&vmId=" + vm.path("vmId").asText())) {
                rows.add(row.put("deleted", vm.path("deleted").asText()));
            }
        }
        return rows;
    }

    /** Whether the name belongs to no VM now, but to a deleted one that left backups. */
    public boolean isDeleted(String name) throws InterruptedException {
        return !deletedVms(Optional.of(name)).isEmpty()
                && session.client().find(ApiPaths.vm(name)).isEmpty();
    }

    private List<JsonNode> deletedVms(Optional<String> name) throws InterruptedException {
        return session.client().find("/backups/deleted").stream()
                .flatMap(answer -> answer.body().valueStream())
                .filter(vm -> name.isEmpty() || name.get().equals(vm.path("vm").asText()))
                .toList();
    }

    private List<ObjectNode> read(String vm, String query) throws InterruptedException {
        var rows = new ArrayList<ObjectNode>();
        for (var backup : session.client().get(ApiPaths.vm(vm) + "/backups" + query).body()) {
            rows.add(ApiClient.MAPPER.createObjectNode().put("vm", vm).setAll((ObjectNode) backup));
        }
        return rows;
    }

    public static List<ObjectNode> named(List<ObjectNode> rows, String name) {
        return rows.stream()
                .filter(row ->
                        row.path("name").asText().equals(name)
                                || reference(row).equals(name.replaceFirst("/$", "")))
                .toList();
    }

    private static String reference(JsonNode row) {
        var folder = row.path("folder").asText();
        return folder.isEmpty() ? row.path("name").asText() : folder;
    }

    /** Removes a listed backup or snapshot, even if its VM has been deleted since. */
    public ApiClient.Answer remove(JsonNode row) throws InterruptedException {
        return session.client()
                .change(
                        "DELETE",
                        "%s/backups/%s?vmId=%s"
                                .formatted(
                                        ApiPaths.vm(row.path("vm").asText()),
                                        ApiPaths.encoded(reference(row)),
                                        row.path("vmId").asText()));
    }

    /** Prints a table or JSON. Scripts get the unusable snapshots only with {@code all}. */
    public void print(List<ObjectNode> backups, boolean onlySnapshots, boolean all) {
        var rows = ApiClient.MAPPER.createArrayNode();
        backups.stream()
                .filter(row -> !onlySnapshots || row.path("snapshot").asBoolean())
                .filter(row -> all || !session.json() || isSaved(row))
                .forEach(rows::add);
        if (session.json()) {
            session.println(rows.toString());
        } else if (rows.isEmpty()) {
            session.println(
                    onlySnapshots
                            ? "There are no snapshots."
                            : "There are no backups or snapshots on servers that are up.");
        } else {
            backups.forEach(BackupList::format);
            if (rows.get(0).has("deleted")) {
                Table.print(
                        session.out(),
                        rows,
                        "vm",
                        "name",
                        "created",
                        "deleted",
                        "type",
                        "servers",
                        "folder",
                        "problem");
                session.err()
                        .println(
                                "These belong to deleted VMs. To restore one: belay vm restore <folder>");
            } else {
                Table.print(
                        session.out(),
                        rows,
                        "vm",
                        "name",
                        "series",
                        "created",
                        "type",
                        "sizeMiB",
                        "servers",
                        "problem");
            }
        }
    }

    private static boolean isSaved(JsonNode row) {
        return !row.path("servers").isEmpty();
    }

    private static void format(ObjectNode row) {
        for (var time : List.of("created", "deleted")) {
            if (row.has(time)) {
                row.put(time, row.path(time).asText().replaceFirst("\\.\\d+", ""));
            }
        }
        if (isSaved(row)) {
            row.put("sizeMiB", Math.ceilDiv(row.path("bytes").asLong(), 1 << 20));
            row.put("type", row.hasNonNull("parent") ? "incremental" : "full");
        } else {
            row.put("type", row.path("state").asText().toLowerCase(Locale.ROOT));
        }
    }
}
