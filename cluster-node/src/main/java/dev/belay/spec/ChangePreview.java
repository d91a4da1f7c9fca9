package dev.belay.spec;

import java.util.List;

/**
 * The response to a change with {@code dryRun}.
 *
 * @param etag the value for If-Match, with which the change applies only to what was compared
 * @param pending those fields of {@code changes} that would wait for the next start
 */
public record ChangePreview(
        String etag, List<FieldChange> changes, List<String> pending, List<String> warnings) {
    public static final String PARAMETER = "dryRun";
}
