package dev.belay.model;

/**
 * For how many days, weeks and months a backup job keeps the first backup of that period. Periods
 * without a backup do not count.
 *
 * @param zone the time zone in which the periods begin
 */
public record CalendarRetention(int days, int weeks, int months, String zone) {}
