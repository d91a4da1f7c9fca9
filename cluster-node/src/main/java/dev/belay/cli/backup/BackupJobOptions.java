package dev.belay.cli.backup;

import dev.belay.cli.client.ApiClient;
import java.time.ZoneId;
import java.util.Optional;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import tools.jackson.databind.node.ObjectNode;

/** The options of {@code belay backup job set}. */
@SuppressWarnings("NullAway.Init") // picocli sets the command's specification.
final class BackupJobOptions {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec command;

    @Option(
            names = "--target",
            required = true,
            paramLabel = "<name>",
            description = "Where to write; see belay backup targets")
    private String target = "";

    @Option(names = "--all", description = "Back up all VMs, including future ones")
    private boolean all;

    @Option(
            names = "--tag",
            paramLabel = "<tag>",
            description = "Back up the VMs that have this tag, including future ones")
    private Optional<String> tag = Optional.empty();

    @Option(
            names = "--every",
            paramLabel = "<interval>",
            description = "hour, 2h, 3h, 4h, 6h, 8h, 12h or day. Default: day")
    private String every = "day";

    @Option(
            names = "--at",
            paramLabel = "<time>",
            description = "Local time of one of each day's runs. Default: 03:00")
    private Optional<String> timeOfDay = Optional.empty();

    @Option(
            names = "--keep-last",
            paramLabel = "<number>",
            description = "Newest backups to keep. Default: those of one day")
    private Optional<Integer> keepLast = Optional.empty();

    @Option(
            names = "--keep-daily",
            paramLabel = "<number>",
            description = "Days for which to keep one backup each. Default: 7")
    private Optional<Integer> keepDaily = Optional.empty();

    @Option(
            names = "--keep-weekly",
            paramLabel = "<number>",
            description = "Weeks for which to keep one backup each. Default: 4")
    private Optional<Integer> keepWeekly = Optional.empty();

    @Option(
            names = "--keep-monthly",
            paramLabel = "<number>",
            description = "Months for which to keep one backup each. Default: 3")
    private Optional<Integer> keepMonthly = Optional.empty();

    @Option(
            names = "--verify-every",
            paramLabel = "<days>|never",
            description =
                    "Verify each backup against its checksums after this many days. Default: 30")
    private Optional<String> verifyEvery = Optional.empty();

    @Option(
            names = "--test-every",
            paramLabel = "<interval>",
            description =
                    "Boot each VM's newest backup in isolation: day, week, month, a number of days, or never. Default: never")
    private Optional<String> testEvery = Optional.empty();

    ObjectNode toJson() {
        if (all == tag.filter(text -> !text.isBlank()).isPresent()) {
            throw new ParameterException(
                    command.commandLine(), "Specify either --all or --tag <tag>");
        }
        var body =
                ApiClient.MAPPER
                        .createObjectNode()
                        .put("target", target)
                        .put("everyHours", everyHours())
                        .put("zone", ZoneId.systemDefault().getId());
        tag.ifPresent(text -> body.put("tag", text));
        timeOfDay.ifPresent(text -> body.put("at", text));
        keepLast.ifPresent(count -> body.put("keepLast", count));
        keepDaily.ifPresent(count -> body.put("keepDaily", count));
        keepWeekly.ifPresent(count -> body.put("keepWeekly", count));
        keepMonthly.ifPresent(count -> body.put("keepMonthly", count));
        verifyEvery.ifPresent(
                text -> body.put("verifyEveryDays", parseDays("--verify-every", text)));
        testEvery.ifPresent(text -> body.put("testEveryDays", parseDays("--test-every", text)));
        return body;
    }

    private int parseDays(String option, String text) {
        return switch (text) {
            case "never" -> 0;
            case "day" -> 1;
            case "week" -> 7;
            case "month" -> 30;
            default -> {
                if (!text.matches("[0-9]{1,6}d?")) {
                    throw new ParameterException(
                            command.commandLine(),
                            "%s must be day, week, month, a number of days or never, not '%s'"
                                    .formatted(option, text));
                }
                yield Integer.parseInt(text.replace("d", ""));
            }
        };
    }

    private int everyHours() {
        return switch (every) {
            case "hour" -> 1;
            case "day", "1d" -> 24;
            case "1h", "2h", "3h", "4h", "6h", "8h", "12h", "24h" ->
                    Integer.parseInt(every.replace("h", ""));
            default ->
                    throw new ParameterException(
                            command.commandLine(),
                            "--every must be hour, 2h, 3h, 4h, 6h, 8h, 12h or day, not '%s'"
                                    .formatted(every));
        };
    }
}
