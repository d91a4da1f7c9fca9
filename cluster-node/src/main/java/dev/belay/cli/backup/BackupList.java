package dev.belay.cli.backup;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.os.Tool;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Reads, prints and removes the backups and snapshots of existing and deleted VMs. */
public record BackupList(Session session) {
    /** Returns an existing VM's backups and snapshots, including those that cannot be used. */
    public List<ObjectNode> listForVm(String vm) throws InterruptedException {
        return fetchBackups(vm, "?all=true");
    }

    public List<ObjectNode> listForDeletedVms(Optional<String> vmName) throws InterruptedException {
        var rows = new ArrayList<ObjectNode>();
        for (var vm : deletedVms(vmName)) {
            for (var row :
                    fetchBackups(
                            vm.path("vm").asString(""),
                            "?all=true&vmId=" + vm.path("vmId").asString(""))) {
                rows.add(row.put("deleted", vm.path("deleted").asString("")));
            }
        }
        return rows;
    }

    /** Returns whether a deleted VM with this name has backups, and no existing VM has the name. */
    public boolean isDeletedVmWithBackups(String name) throws InterruptedException {
        return !deletedVms(Optional.of(name)).isEmpty()
                && session.client().getIfExists(ApiPaths.vm(name)).isEmpty();
    }

    private List<JsonNode> deletedVms(Optional<String> vmName) throws InterruptedException {
        return session.client().getIfExists("/backups/deleted").stream()
                .flatMap(response -> response.body().valueStream())
                .filter(vm -> vmName.isEmpty() || vmName.get().equals(vm.path("vm").asString("")))
                .toList();
    }

    private List<ObjectNode> fetchBackups(String vm, String query) throws InterruptedException {
        var rows = new ArrayList<ObjectNode>();
        for (var backup : session.client().get(ApiPaths.vm(vm) + "/backups" + query).body()) {
            rows.add(ApiClient.MAPPER.createObjectNode().put("vm", vm).setAll((ObjectNode) backup));
        }
        return rows;
    }

    public static List<ObjectNode> filterByNameOrDirectory(List<ObjectNode> rows, String name) {
        return rows.stream()
                .filter(row ->
                        row.path("name").asString("").equals(name)
                                || directoryOrName(row).equals(name.replaceFirst("/$", "")))
                .toList();
    }

    private static String directoryOrName(JsonNode row) {
        var directory = row.path("folder").asString("");
        return directory.isEmpty() ? row.path("name").asString("") : directory;
    }

    /** Removes a listed backup or snapshot, even if its VM was deleted after the listing. */
    public ApiClient.Response remove(JsonNode row) throws InterruptedException {
        return session.client()
                .sendWithoutBody(
                        "DELETE",
                        "%s/backups/%s?vmId=%s"
                                .formatted(
                                        ApiPaths.vm(row.path("vm").asString("")),
                                        ApiPaths.encode(directoryOrName(row)),
                                        row.path("vmId").asString("")));
    }

    /** Removes the listed backups and snapshots that are damaged, and prints which. */
    public void removeDamaged(List<ObjectNode> backups, boolean skipConfirmation)
            throws InterruptedException {
        var damaged = selectDamaged(backups);
        if (!damaged.isEmpty() && !skipConfirmation) {
            damaged.forEach(row ->
                    session.report(
                            "%s: %s"
                                    .formatted(
                                            directoryOrName(row),
                                            row.path("problem").asString(""))));
            session.requireConfirmation(
                    "Remove %d damaged backup(s) for good?".formatted(damaged.size()));
        }
        var removed = ApiClient.MAPPER.createArrayNode();
        for (var row : damaged) {
            try {
                removed.add(remove(row).body());
            } catch (CliException e) {
                throw removed.isEmpty()
                        ? e
                        : new CliException(
                                String.valueOf(e.getMessage())
                                        .replace("Nothing was changed.", "It was kept."),
                                e.hint());
            }
            session.report("Removed " + directoryOrName(row));
        }
        session.println(
                session.isJsonOutput()
                        ? removed.toString()
                        : "Removed %d damaged backup(s).".formatted(removed.size()));
    }

    /**
     * Returns one row for each damaged backup. Throws if its VM has no other, because most of a
     * damaged backup's data can still be salvaged.
     */
    static List<ObjectNode> selectDamaged(List<ObjectNode> backups) {
        var stored = backups.stream().filter(BackupList::isStoredOnAnyServer).toList();
        var intact = stored.stream().filter(row -> !row.hasNonNull("problem")).toList();
        // Servers that see different problems list the same directory in several rows.
        var damagedByDirectory = new LinkedHashMap<String, ObjectNode>();
        stored.forEach(row -> damagedByDirectory.putIfAbsent(directoryOrName(row), row));
        intact.forEach(row -> damagedByDirectory.remove(directoryOrName(row)));
        for (var row : damagedByDirectory.values()) {
            if (intact.stream()
                    .filter(other -> !other.hasNonNull("sourceDoubt"))
                    .noneMatch(other -> other.path("vmId").equals(row.path("vmId")))) {
                var vm = row.path("vm").asString("");
                throw new CliException(
                        "No intact backup of %s would be left, and the damaged ones may still hold most of its data. Nothing was changed."
                                .formatted(vm),
                        "Back up the VM first, or remove them one by one: belay vm snapshots %s%s --remove %s"
                                .formatted(
                                        vm,
                                        row.has("deleted") ? " --deleted" : "",
                                        Tool.shellQuote(directoryOrName(row))));
            }
        }
        return List.copyOf(damagedByDirectory.values());
    }

    /**
     * Prints a table or JSON.
     *
     * @param includeUnusable whether the JSON includes unusable snapshots; the table always
     *     includes them
     */
    public void print(List<ObjectNode> backups, boolean onlySnapshots, boolean includeUnusable) {
        var rows = ApiClient.MAPPER.createArrayNode();
        backups.stream()
                .filter(row -> !onlySnapshots || row.path("snapshot").asBoolean(false))
                .filter(row ->
                        includeUnusable || !session.isJsonOutput() || isStoredOnAnyServer(row))
                .forEach(rows::add);
        if (session.isJsonOutput()) {
            session.println(rows.toString());
        } else if (rows.isEmpty()) {
            session.println(
                    onlySnapshots
                            ? "There are no snapshots."
                            : "There are no backups or snapshots on servers that are up.");
        } else {
            backups.forEach(BackupList::formatForTable);
            if (rows.get(0).has("deleted")) {
                TextTable.print(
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
                TextTable.print(
                        session.out(),
                        rows,
                        "vm",
                        "name",
                        "series",
                        "created",
                        "type",
                        "frozen",
                        "sizeMiB",
                        "servers",
                        "problem");
            }
        }
    }

    private static boolean isStoredOnAnyServer(JsonNode row) {
        return !row.path("servers").isEmpty();
    }

    static void formatForTable(ObjectNode row) {
        for (var field : List.of("created", "deleted")) {
            if (row.has(field)) {
                row.put(field, row.path(field).asString("").replaceFirst("\\.\\d+", ""));
            }
        }
        if (row.hasNonNull("sourceDoubt") && !row.hasNonNull("problem")) {
            row.put("problem", "doubtful, because " + row.path("sourceDoubt").asString(""));
        }
        row.set("frozen", row.get("freezeHeld"));
        if (isStoredOnAnyServer(row)) {
            row.put("sizeMiB", Math.ceilDiv(row.path("bytes").asLong(0), 1 << 20));
            row.put("type", row.hasNonNull("parent") ? "incremental" : "full");
        } else {
            row.put("type", row.path("state").asString("").toLowerCase(Locale.ROOT));
        }
    }
}
