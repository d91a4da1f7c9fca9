package dev.belay.spec;

import dev.belay.input.Fields;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;

/** Reads the fields that describe a VM or relate it to others. No guest sees them. */
public final class LabelReader {
    private static final int LONGEST_DESCRIPTION = 1000;
    private static final int LONGEST_LABEL = 40;
    public static final int MOST = 16;
    private static final String LABEL_FORM = "1 to 40 letters, digits, '.', '_' or '-'";
    private static final Pattern LABEL = Pattern.compile("[\\p{L}\\p{N}._-]{1,40}");

    private LabelReader() {}

    /** Returns the description; an empty text means none. */
    public static Optional<String> description(Fields vm) {
        return vm.isEmptyText("description")
                ? Optional.empty()
                : vm.text("description", LONGEST_DESCRIPTION);
    }

    public static List<String> tags(Fields vm) {
        return words(
                vm, "tags", LABEL_FORM, text -> Optional.of(text).filter(LABEL.asMatchPredicate()));
    }

    public static List<VmName> after(Fields vm) {
        return words(
                vm,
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

    /** Returns the anti-affinity group; an empty text means none. */
    public static Optional<String> apart(Fields fields) {
        return fields.isEmptyText("apart")
                ? Optional.empty()
                : fields.text(
                        "apart", LONGEST_LABEL, LABEL_FORM, text -> LABEL.matcher(text).matches());
    }

    private static <T> List<T> words(
            Fields vm, String field, String form, Function<String, Optional<T>> parse) {
        return vm
                .list(
                        field,
                        MOST,
                        element -> {
                            var word = parse.apply(element.node().asText());
                            if (word.isEmpty()) {
                                vm.fault(
                                        element.field(),
                                        "expected %s, but got '%s'"
                                                .formatted(
                                                        form,
                                                        Fields.shown(element.node().asText())));
                            }
                            return word;
                        })
                .stream()
                .distinct()
                .toList();
    }
}
