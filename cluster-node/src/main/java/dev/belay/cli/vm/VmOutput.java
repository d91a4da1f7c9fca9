package dev.belay.cli.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.AddedDevices;
import dev.belay.cli.common.ChangeList;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Locale;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Formats VMs as human-readable text. */
final class VmOutput {
    private VmOutput() {}

    /**
     * Returns a copy of the list with each queued VM's position appended to its state. The API
     * calls that position "turn".
     */
    private static JsonNode withDetailedStates(JsonNode originalVms) {
        var vms = originalVms.deepCopy();
        for (var vm : vms) {
            if (vm.has("standbyOf") && vm instanceof ObjectNode fields) {
                fields.put("state", "Standby of " + vm.path("standbyOf").asString(""))
                        .putNull("protection");
            }
            if (vm.path("turn").isInt() && vm instanceof ObjectNode fields) {
                fields.put(
                        "state",
                        "%s, no. %d"
                                .formatted(
                                        vm.path("state").asString(""), vm.path("turn").asInt(0)));
            }
        }
        return vms;
    }

    static JsonNode forDisplay(JsonNode originalVm) {
        ObjectNode vm = originalVm.asObject().deepCopy();
        for (var disk : vm.path("disks")) {
            if (disk.path("sizeMiB").asInt(0) == 0 && disk instanceof ObjectNode fields) {
                fields.put("sizeMiB", "same as file");
            }
        }
        if (vm.has("pending")) {
            vm.put("pending", pendingChanges(vm));
        }
        vm.remove("adding");
        AddedDevices.describe(originalVm).ifPresent(text -> vm.put("adding", text));
        if (vm.path("diskCopies").isObject()) {
            vm.put("diskCopies", describeCopies(vm.path("diskCopies")));
            describeIncidents(originalVm.path("diskCopies"))
                    .ifPresent(text -> vm.put("diskIncidents", text));
        } else {
            vm.remove("diskCopies");
        }
        var placement = vm.path("placement");
        if (placement.isObject() && placement.valueStream().allMatch(JsonNode::isEmpty)) {
            vm.put("placement", "any server");
        }
        return vm;
    }

    private static String describeCopies(JsonNode copies) {
        var parts = new ArrayList<String>();
        parts.add(
                copies.path("comparedAt").isString()
                        ? "last compared " + toSeconds(copies.path("comparedAt"))
                        : "no comparison on record");
        if (copies.path("comparing").asBoolean(false)) {
            parts.add("a scheduled comparison is unfinished");
        }
        if (copies.path("differingBytes").asLong(0) > 0) {
            parts.add(
                    "they differ in at least %d bytes, first in disk '%s' at offset %d"
                            .formatted(
                                    copies.path("differingBytes").asLong(0),
                                    copies.at("/firstDifference/disk").asString(""),
                                    copies.at("/firstDifference/offset").asLong(0)));
        }
        if (copies.path("awaitsConfirmation").asBoolean(false)) {
            parts.add(
                    "backups are doubtful until the data is confirmed with belay vm confirm-data");
        }
        for (var copy : copies.path("copies")) {
            if (copy.path("reason").isString()) {
                parts.add(
                        "%s on %s: %s"
                                .formatted(
                                        copy.path("verdict").asString("").toLowerCase(Locale.ROOT),
                                        copy.path("server").asString(""),
                                        copy.path("reason").asString("")));
            }
        }
        return String.join("; ", parts);
    }

    private static Optional<String> describeIncidents(JsonNode copies) {
        return copies.path("incidents")
                .valueStream()
                .map(incident ->
                        "%s on %s: %s"
                                .formatted(
                                        toSeconds(incident.path("at")),
                                        incident.path("server").asString(""),
                                        incident.path("description").asString("")))
                .reduce((earlier, later) -> earlier + "\n" + later);
    }

    private static Instant toSeconds(JsonNode time) {
        return Instant.parse(time.asString("")).truncatedTo(ChronoUnit.SECONDS);
    }

    static void printList(Session session, JsonNode vms) {
        if (vms.isEmpty()) {
            session.println("There are no VMs yet. To create one: belay vm create -f <file>");
            return;
        }
        TextTable.print(
                session.out(),
                withDetailedStates(vms),
                "name",
                "level",
                "desired",
                "state",
                "protection",
                "primary",
                "secondary",
                "address",
                "failovers");
        printProblems(session, vms);
    }

    private static String pendingChanges(JsonNode vm) {
        return vm.path("pending").valueStream().map(ChangeList::describe).collect(joining("; "));
    }

    /** Prints a VM's status after a change, and what waits for its next start. */
    static void printChanged(Session session, Response accepted) throws InterruptedException {
        session.reportWarnings(accepted.body());
        var response = AddedDevices.await(session, accepted);
        printStatus(session, response);
        if (response.body().has("pending")) {
            session.report(
                    "Pending until the next start: %s. To apply that now: belay vm reboot %s"
                            .formatted(
                                    pendingChanges(response.body()),
                                    response.body().path("name").asString("")));
        }
    }

    static void printStatus(Session session, Response response) {
        session.printSummary(response, () -> statusLine(response.body()));
    }

    /** Returns a one-line summary. "Raising" is the API's name for the syncing state. */
    static String statusLine(JsonNode vm) {
        var status = VmStatus.of(vm);
        var syncNote =
                status.state().equals("Raising") ? " The sync continues in the background." : "";
        return "%s: %s. %s%s"
                .formatted(
                        status.name(),
                        status.state(),
                        status.explanation(),
                        syncNote + healthNote(vm));
    }

    /** Prints a line for each VM that has a problem or whose state may be stale. */
    private static void printProblems(Session session, JsonNode vms) {
        for (var vm : vms) {
            boolean isStale =
                    vm.path("current").isBoolean() && !vm.path("current").asBoolean(false);
            boolean hasProblem =
                    vm.path("desired").asString("").equals("RUNNING")
                            && vm.path("trouble").isString();
            if (isStale || hasProblem) {
                var reason = vm.path(isStale ? "explanation" : "trouble").asString("");
                session.println(vm.path("name").asString("") + ": " + reason);
            }
            if (vm.path("healthState").asString("").equals("BOOTING")) {
                session.println(
                        vm.path("name").asString("")
                                + ": booting; its health check has not passed yet");
            }
            if (vm.has("pending")) {
                session.println(
                        "%s: pending until the next start: %s"
                                .formatted(vm.path("name").asString(""), pendingChanges(vm)));
            }
        }
    }

    private static String healthNote(JsonNode vm) {
        return switch (vm.path("healthState").asString("")) {
            case "BOOTING" -> " Its guest is booting, and has not passed its health check yet.";
            case "PASSING" -> " Its health check is passing.";
            default -> "";
        };
    }
}
