package dev.belay.cli.site;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import java.util.ArrayList;
import java.util.Set;
import tools.jackson.databind.JsonNode;

/** Prints the sites and the VMs that they share. */
final class SiteTables {
    private SiteTables() {}

    static void print(Session session, JsonNode sites, JsonNode vms) {
        if (sites.isEmpty()) {
            session.println("There is no other site. To pair with one: belay site invite <site>");
        } else {
            var rows = ApiClient.MAPPER.createArrayNode();
            sites.forEach(site ->
                    rows.add(
                            site.asObject()
                                    .deepCopy()
                                    .put("site", site.path("name").asString(""))
                                    .put(
                                            "limit",
                                            site.path("limitMbit").asInt(0) == 0
                                                    ? "-"
                                                    : site.path("limitMbit").asInt(0) + " Mbit/s")
                                    .put("state", stateOfSite(site))));
            TextTable.print(session.out(), rows, "site", "networks", "limit", "state");
            sites.forEach(site ->
                    site.path("files")
                            .forEach(file ->
                                    session.println(
                                            "The VMs of %s may use %s"
                                                    .formatted(
                                                            site.path("name").asString(""),
                                                            file.asString("")
                                                                    .replaceFirst(
                                                                            "^(.*)=\\1$", "$1")))));
        }
        if (!vms.isEmpty()) {
            var rows = ApiClient.MAPPER.createArrayNode();
            vms.forEach(vm ->
                    rows.addObject()
                            .put("vm", vm.path("name").asString(""))
                            .put("source", isOwned(vm) ? "here" : vm.path("site").asString(""))
                            .put(
                                    "standby",
                                    isOwned(vm)
                                            ? vm.path("site").asString("")
                                            : "here, on "
                                                    + vm.path("server").asString("no server yet"))
                            .put(
                                    "every",
                                    vm.path("everySeconds").asInt(0) == 0
                                            ? "-"
                                            : duration(vm.path("everySeconds").asLong(0)))
                            .put(
                                    "age",
                                    vm.hasNonNull("ageSeconds")
                                            ? duration(vm.path("ageSeconds").asLong(0))
                                            : "-")
                            .put("state", stateOf(vm)));
            session.println("");
            TextTable.print(
                    session.out(), rows, "vm", "source", "standby", "every", "age", "state");
        }
    }

    private static String stateOfSite(JsonNode site) {
        if (!site.path("paired").asBoolean(false)) {
            return "invited";
        }
        var problem = site.path("problem").asString("");
        return !problem.isEmpty()
                ? problem
                : site.hasNonNull("contactAt") ? "connected" : "connecting";
    }

    static boolean isOwned(JsonNode vm) {
        return Set.of("SOURCE", "RELEASING").contains(vm.path("role").asString(""));
    }

    static String stateOf(JsonNode vm) {
        var parts = new ArrayList<String>();
        switch (vm.path("role").asString("")) {
            case "RELEASING" -> parts.add("being handed over");
            case "RETIRING" -> parts.add("becoming a standby");
            case "TAKING_OVER" -> parts.add("being taken over");
            default -> {}
        }
        if (vm.path("waitsForSite").asBoolean(false)) {
            parts.add("waits for the other site");
        }
        if (vm.path("tooOld").asBoolean(false)) {
            parts.add("TOO OLD");
        }
        if (vm.path("everySeconds").asInt(0) == 0) {
            parts.add("replication stopped");
        } else if (vm.hasNonNull("percent")) {
            parts.add(
                    "%s %d%%"
                            .formatted(
                                    vm.hasNonNull("pointAt") ? "transfer" : "first copy",
                                    vm.path("percent").asInt(0)));
        } else if (!vm.hasNonNull("pointAt")) {
            parts.add("no point known yet");
        }
        if (!vm.path("problem").asString("").isEmpty()) {
            parts.add(vm.path("problem").asString(""));
        }
        return parts.isEmpty() ? "OK" : String.join("; ", parts);
    }

    static String duration(long seconds) {
        return seconds < 120
                ? seconds + " s"
                : seconds < 2 * 3600 ? seconds / 60 + " min" : seconds / 3600 + " h";
    }
}
