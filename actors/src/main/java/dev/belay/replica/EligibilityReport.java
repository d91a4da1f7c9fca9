package dev.belay.replica;

import java.util.List;
import java.util.Map;

/**
 * What a server has against a VM.
 *
 * @param problems what keeps it from running there (image missing or unreadable, no such bridge),
 *     in sentences; empty: nothing
 * @param warnings what lets it run, but will harm it; in sentences with the remedy
 * @param formats of files for which the spec gives none, as they are there: by the names of their
 *     disks, without those that cannot be told
 */
public record EligibilityReport(List<String> problems, List<String> warnings, Map<String, String> formats) {}
