package dev.belay.decision.backup;

import dev.belay.decision.vm.state.VmState;
import dev.belay.model.BackupOptions;
import dev.belay.model.CalendarRetention;
import dev.belay.model.Since;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Optional;

/**
 * A backup job as users define it: which VMs are backed up where and when.
 *
 * @param tag empty to select all VMs
 * @param everyHours a divisor of 24
 * @param minuteOfDay the time of one of each day's runs, in the retention's time zone
 * @param customVerifyEveryDays empty for the default, which is all that release 0.4.0 can store
 * @param testEveryDays how often each VM's newest backup is booted, or 0 for never
 */
public record ScheduledJob(
        String name,
        String target,
        Optional<String> tag,
        int everyHours,
        int minuteOfDay,
        int keepLast,
        CalendarRetention retention,
        @Since(5) Optional<Integer> customVerifyEveryDays,
        @Since(5) int testEveryDays) {
    public static final int HOURS_PER_DAY = 24;
    public static final int DEFAULT_VERIFY_EVERY_DAYS = 30;

    public ScheduledJob(
            String name,
            String target,
            Optional<String> tag,
            int everyHours,
            int minuteOfDay,
            int keepLast,
            CalendarRetention retention) {
        this(name, target, tag, everyHours, minuteOfDay, keepLast, retention, Optional.empty(), 0);
    }

    /** Returns after how many days each backup is verified again, or 0 for never. */
    public int verifyEveryDays() {
        return customVerifyEveryDays.orElse(DEFAULT_VERIFY_EVERY_DAYS);
    }

    public boolean selects(VmSpec spec) {
        return tag.stream().allMatch(spec.tags()::contains)
                && BackupParameters.unsupportedReason(spec).isEmpty()
                && BackupParameters.reasonToStopFirst(spec).isEmpty();
    }

    /** A selected VM has disks to back up only once it has run. */
    public boolean covers(VmState.Present state) {
        return selects(state.spec()) && state.vm().diskHistory().hasVmRun();
    }

    public BackupOptions options() {
        return BackupOptions.ofJob(name, retention);
    }

    public LocalTime timeOfDay() {
        return LocalTime.MIDNIGHT.plusMinutes(minuteOfDay);
    }

    Instant nextRunAfter(Instant time) {
        var zone = ZoneId.of(retention.zone());
        var run = LocalDate.ofInstant(time, zone).minusDays(1).atTime(timeOfDay());
        while (!run.atZone(zone).toInstant().isAfter(time)) {
            run = run.plusHours(everyHours);
        }
        return run.atZone(zone).toInstant();
    }
}
