package dev.belay.feature.backup;

import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.input.Amounts;
import dev.belay.input.FieldReader;
import dev.belay.model.CalendarRetention;
import dev.belay.model.OffsiteRepository;
import dev.belay.spec.VmMetadataReader;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.ZoneId;
import java.util.Optional;

/** Reads backup targets and jobs from request bodies. */
final class BackupJobParser {
    private static final String NAME_REGEX = "[a-z0-9][a-z0-9-]{0,30}";
    private static final String NAME_FORMAT =
            "1 to 31 characters (a-z, 0-9 or '-'), starting with a letter or digit";
    private static final int MAX_PATH_LENGTH = 200;

    private BackupJobParser() {}

    static String name(String text) {
        if (!text.matches(NAME_REGEX)) {
            throw ProblemException.invalidParameter(
                    "Invalid name '%s'. Nothing was changed."
                            .formatted(QueryParameters.toDisplayText(text)),
                    "Use " + NAME_FORMAT + ".");
        }
        return text;
    }

    static NamedTarget target(String name, FieldReader fields) {
        var directory =
                requiredPath(
                        fields,
                        "directory",
                        "the absolute path of a directory on the servers, like /backup");
        var repository = fields.text("repository", MAX_PATH_LENGTH);
        if (repository.filter(text -> text.matches(".*//[^/]*:[^/]*@.*")).isPresent()) {
            fields.addError(
                    "repository",
                    "must not contain a password, because every user can see it. Put that in the credentials file");
        } else if (repository
                .filter(text -> !text.matches("/.+|[a-z][a-z0-9]+:.+") || text.startsWith("http"))
                .isPresent()) {
            fields.addError(
                    "repository",
                    "must be a restic repository, like s3:https://s3.example.com/bucket");
        }
        if (repository.isEmpty() && fields.text("credentials", MAX_PATH_LENGTH).isPresent()) {
            fields.addError("credentials", "needs a repository");
        }
        boolean isAppendOnly = fields.flag("appendOnly", false);
        if (isAppendOnly && repository.filter(text -> !text.startsWith("/")).isEmpty()) {
            fields.addError(
                    "appendOnly",
                    "needs a repository (--repository) on another machine, like rest:https://vault.example.com:8000/belay/");
        }
        return new NamedTarget(
                name,
                directory,
                repository.map(location ->
                        new OffsiteRepository(
                                location,
                                requiredPath(
                                        fields,
                                        "credentials",
                                        "the absolute path of a file on the servers, like /etc/belay/offsite.env"),
                                isAppendOnly)));
    }

    private static String requiredPath(FieldReader fields, String field, String expected) {
        return fields.required(
                field,
                fields.text(field, MAX_PATH_LENGTH, expected, text -> text.startsWith("/"))
                        .map(text -> Path.of(text).normalize().toString()),
                expected);
    }

    static ScheduledJob job(String name, FieldReader fields) {
        var target =
                fields.required(
                        "target",
                        fields.text(
                                "target",
                                MAX_PATH_LENGTH,
                                "a target's name",
                                text -> text.matches(NAME_REGEX)),
                        "a target's name");
        var tag =
                fields.text(
                        "tag",
                        MAX_PATH_LENGTH,
                        "a single tag",
                        VmMetadataReader.LABEL_PATTERN.asMatchPredicate()::test);
        int everyHours =
                Math.max(
                        1,
                        fields.number(
                                "everyHours",
                                1,
                                ScheduledJob.HOURS_PER_DAY,
                                Optional.of(ScheduledJob.HOURS_PER_DAY)));
        if (ScheduledJob.HOURS_PER_DAY % everyHours != 0) {
            fields.addError("everyHours", "must be 1, 2, 3, 4, 6, 8, 12 or 24");
        }
        var time = BackupPlanResource.parseTimeOfDay(fields);
        var zone =
                fields.text(
                                "zone",
                                Amounts.MAX_TIME_ZONE_LENGTH,
                                "a time zone like Europe/Berlin",
                                BackupJobParser::isTimeZone)
                        .orElse("UTC");
        return new ScheduledJob(
                name,
                target,
                tag,
                everyHours,
                time.getHour() * 60 + time.getMinute(),
                fields.number(
                        "keepLast",
                        1,
                        200,
                        Optional.of(Math.max(1, ScheduledJob.HOURS_PER_DAY / everyHours))),
                new CalendarRetention(
                        fields.number("keepDaily", 0, 100, Optional.of(7)),
                        fields.number("keepWeekly", 0, 100, Optional.of(4)),
                        fields.number("keepMonthly", 0, 120, Optional.of(3)),
                        zone),
                Optional.of(
                                fields.number(
                                        "verifyEveryDays",
                                        0,
                                        365,
                                        Optional.of(ScheduledJob.DEFAULT_VERIFY_EVERY_DAYS)))
                        .filter(days -> days != ScheduledJob.DEFAULT_VERIFY_EVERY_DAYS),
                fields.number("testEveryDays", 0, 365, Optional.of(0)));
    }

    private static boolean isTimeZone(String text) {
        try {
            var _ = ZoneId.of(text);
            return true;
        } catch (DateTimeException _) {
            return false;
        }
    }
}
