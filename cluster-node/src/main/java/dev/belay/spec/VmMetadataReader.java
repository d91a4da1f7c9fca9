package dev.belay.spec;

import dev.belay.input.FieldReader;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;

/**
 * Reads the metadata in a VM specification: description, tags, start dependencies and anti-affinity
 * group. For the text fields, an empty string means that the field is unset.
 */
public final class VmMetadataReader {
    private static final int MAX_DESCRIPTION_LENGTH = 1000;

    /** A label is a tag or the name of an anti-affinity group. */
    private static final int MAX_LABEL_LENGTH = 40;

    public static final int MAX_LIST_ENTRIES = 16;
    private static final String LABEL_FORMAT_DESCRIPTION =
            "1 to 40 letters, digits, '.', '_' or '-'";
    public static final Pattern LABEL_PATTERN = Pattern.compile("[\\p{L}\\p{N}._-]{1,40}");

    private VmMetadataReader() {}

    public static Optional<String> readDescription(FieldReader fields) {
        return fields.isEmptyText("description")
                ? Optional.empty()
                : fields.text("description", MAX_DESCRIPTION_LENGTH);
    }

    public static List<String> readTags(FieldReader fields) {
        return readList(
                fields,
                "tags",
                LABEL_FORMAT_DESCRIPTION,
                text -> Optional.of(text).filter(LABEL_PATTERN.asMatchPredicate()));
    }

    public static List<VmName> readStartDependencies(FieldReader fields) {
        return readList(
                fields,
                "after",
                "a VM name",
                text -> {
                    try {
                        return Optional.of(new VmName(text));
                    } catch (IllegalArgumentException _) {
                        return Optional.empty();
                    }
                });
    }

    public static Optional<String> readAntiAffinityGroup(FieldReader fields) {
        return fields.isEmptyText("apart")
                ? Optional.empty()
                : fields.text(
                        "apart",
                        MAX_LABEL_LENGTH,
                        LABEL_FORMAT_DESCRIPTION,
                        text -> LABEL_PATTERN.matcher(text).matches());
    }

    private static <T> List<T> readList(
            FieldReader fields,
            String field,
            String expectedFormat,
            Function<String, Optional<T>> parse) {
        return fields
                .list(
                        field,
                        MAX_LIST_ENTRIES,
                        element -> {
                            var value = parse.apply(element.node().asString(""));
                            if (value.isEmpty()) {
                                fields.addError(
                                        element.field(),
                                        "expected %s, but got '%s'"
                                                .formatted(
                                                        expectedFormat,
                                                        FieldReader.toDisplayText(
                                                                element.node().asString(""))));
                            }
                            return value;
                        })
                .stream()
                .distinct()
                .toList();
    }
}
