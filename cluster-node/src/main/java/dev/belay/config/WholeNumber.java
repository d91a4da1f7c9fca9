package dev.belay.config;

import java.util.Optional;
import java.util.regex.Pattern;

/** A number without a point: HOCON's reader would cut off what is behind one. */
record WholeNumber(long least, long most) implements SettingType {
    private static final Pattern FORM = Pattern.compile("-?[0-9]{1,18}");
    private static final Pattern POINT = Pattern.compile("([0-9]{1,3})((?:[.,_' ][0-9]{3})+)");

    @Override
    public Optional<String> fault(String text) {
        if (FORM.matcher(text.strip()).matches()) {
            long number = Long.parseLong(text.strip());
            return number >= least && number <= most
                    ? Optional.empty()
                    : Optional.of(
                            "must be between %d and %d, not %d".formatted(least, most, number));
        }
        var thousands = POINT.matcher(text.strip());
        return Optional.of(
                "must be an integer, not %s%s"
                        .formatted(
                                ConfigErrors.shown(text),
                                thousands.matches()
                                        ? "; use " + text.strip().replaceAll("[^0-9]", "")
                                        : ""));
    }
}
