package dev.belay.spec;

import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.http.Json;
import dev.belay.model.OffsiteRepository;
import tools.jackson.databind.JsonNode;

/** Converts backup jobs and targets to the fields that users write. */
public final class BackupSettings {
    private BackupSettings() {}

    public static JsonNode of(ScheduledJob job) {
        return Json.MAPPER
                .createObjectNode()
                .put("target", job.target())
                .put("tag", job.tag().orElse(null))
                .put("everyHours", job.everyHours())
                .put("at", job.timeOfDay().toString())
                .put("zone", job.retention().zone())
                .put("keepLast", job.keepLast())
                .put("keepDaily", job.retention().days())
                .put("keepWeekly", job.retention().weeks())
                .put("keepMonthly", job.retention().months())
                .put("verifyEveryDays", job.verifyEveryDays())
                .put("testEveryDays", job.testEveryDays());
    }

    public static JsonNode of(NamedTarget target) {
        return Json.MAPPER
                .createObjectNode()
                .put("directory", target.directory())
                .put("repository", target.offsite().map(OffsiteRepository::location).orElse(null))
                .put(
                        "credentials",
                        target.offsite().map(OffsiteRepository::credentialsFile).orElse(null))
                .put("appendOnly", target.isAppendOnly());
    }
}
