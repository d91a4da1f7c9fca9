package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/** The options of {@code vm start} that choose a copy of the VM's disks. */
final class OutdatedCopyOptions {
    @Option(
            names = "--from-outdated-copy",
            description =
                    "If the up-to-date disks are lost, start from the newest remaining copy. Shows what may be lost, and asks first")
    private boolean isRequested;

    @Option(
            names = "--copy-on",
            paramLabel = "<server>",
            description =
                    "Use this server's copy as it is, even if it was edited or damaged, and give up the others. Shows what is known about each, and asks first. With --from-outdated-copy: use this server's outdated copy")
    private Optional<String> server = Optional.empty();

    @Option(
            names = {"-y", "--yes"},
            description = "With --from-outdated-copy or --copy-on: do not ask for confirmation")
    private boolean skipConfirmation;

    /** Returns whether a copy is to be chosen, and throws if the options do not fit. */
    boolean validate(VmSelection selection, boolean bootsFromCd) {
        boolean choosesCopy = isRequested || server.isPresent();
        if (!choosesCopy && skipConfirmation) {
            throw new CliException(
                    "--yes requires --from-outdated-copy or --copy-on.",
                    "See: belay vm start --help");
        }
        if (choosesCopy && (bootsFromCd || !selection.isSingleVm())) {
            throw new CliException(
                    (isRequested ? "--from-outdated-copy" : "--copy-on")
                            + " takes one VM name, and neither --all nor --boot-from.",
                    "See: belay vm start --help");
        }
        return choosesCopy;
    }

    /** Shows the copies, asks for confirmation, and returns the query of the start request. */
    String confirm(Session session, String vm) throws InterruptedException {
        var survey =
                session.client()
                        .get(
                                ApiPaths.vm(vm)
                                        + "/outdated-copies"
                                        + (isRequested ? "" : "?all=true"))
                        .body();
        var kind = isRequested ? "outdated copy" : "copy";
        if (survey.path("refusal").isString()) {
            throw new CliException(
                    survey.path("refusal").asString("") + " Nothing was changed.",
                    "See: belay vm show " + vm);
        }
        var copies = survey.path("copies").valueStream().toList();
        copies.forEach(copy -> session.report(copy.path("explanation").asString("")));
        var chosen = server.orElseGet(() -> newest(copies));
        // Never fall back to an older copy, because the obstacle may be temporary.
        if (copies.stream()
                .noneMatch(copy ->
                        copy.path("server").asString("").equals(chosen)
                                && copy.path("usable").asBoolean(false))) {
            throw mustChoose("There is no usable %s on '%s'.".formatted(kind, chosen));
        }
        session.report(
                "The VM will no longer use its other copies, even if their servers return. Their files are kept (belay vm disks %s)."
                        .formatted(vm));
        if (!skipConfirmation) {
            session.requireConfirmation("Start %s from the %s on %s?".formatted(vm, kind, chosen));
        }
        return (isRequested ? "?fromOutdatedCopy=" : "?copyOn=") + ApiPaths.encode(chosen);
    }

    private static String newest(List<JsonNode> copies) {
        boolean isAmbiguous =
                copies.size() > 1
                        && copies.stream()
                                .anyMatch(copy ->
                                        copy.path("usable").asBoolean(false)
                                                && copy.path("outdatedSince").isNull());
        if (isAmbiguous) {
            throw mustChoose("Belay cannot tell which copy is the newest.");
        }
        return copies.getFirst().path("server").asString("");
    }

    private static CliException mustChoose(String reason) {
        return new CliException(
                reason + " Nothing was changed.", "Choose a copy with --copy-on <server>.");
    }
}
