package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigOrigin;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What is wrong in a configuration. All of it is gathered, so that nobody has to start a node once
 * for each mistake.
 */
public final class ConfigErrors {
    private static final int LONGEST = 80;

    /**
     * @param included the file with the line, if it is not the configuration itself; else empty
     * @param line from 1 on; 0: it is about no single line
     * @param lasts whether only an edit of the file helps; otherwise it may be over by itself, as
     *     when a disk is mounted late
     */
    private record Mistake(String included, int line, String what, boolean lasts) {
        String inWords() {
            return line > 0 ? "%sline %d: %s".formatted(included, line, what) : what;
        }
    }

    private final List<Mistake> all = new ArrayList<>();
    private final String file;

    /**
     * @param file the configuration, which may include others
     */
    ConfigErrors(String file) {
        this.file = file;
    }

    void add(int line, String what) {
        all.add(new Mistake("", line, what, true));
    }

    void add(ConfigOrigin origin, String what) {
        add(origin, what, true);
    }

    /**
     * @param key the whole path of the setting that is wrong
     * @param what follows the key and a colon
     */
    public void add(Config config, String key, String what) {
        add(config.getValue(key).origin(), key + ": " + what, true);
    }

    /** The setting is right, but what it names cannot be used now. */
    public void addForNow(Config config, String key, String what) {
        add(config.getValue(key).origin(), key + ": " + what, false);
    }

    private void add(ConfigOrigin origin, String what, boolean lasts) {
        var in = origin.filename();
        // What is wrong only together with something else may be a default, which has no line here.
        boolean isDefault = origin.resource() != null;
        all.add(
                new Mistake(
                        in == null || in.equals(file) || isDefault ? "" : in + ", ",
                        isDefault ? 0 : Math.max(0, origin.lineNumber()),
                        what,
                        lasts));
    }

    /** What HOCON's own reader says: its first sentence without the place, which is told here. */
    void add(ConfigException e) {
        @Nullable ConfigOrigin origin = e.origin();
        var said =
                String.valueOf(e.getMessage())
                        .replaceFirst("(?s) \\(if you (intended|want) .*", "");
        if (origin == null) {
            add(0, said);
        } else {
            var place = origin.description() + ": ";
            add(origin, said.startsWith(place) ? said.substring(place.length()) : said);
        }
    }

    void addAll(ConfigErrors others) {
        all.addAll(others.all);
    }

    boolean isEmpty() {
        return all.isEmpty();
    }

    /** Whether a later start may succeed with the same file. */
    boolean mayPass() {
        return all.stream().noneMatch(Mistake::lasts);
    }

    /** Each in a sentence, in the order of the file. */
    List<String> inWords() {
        return all.stream()
                .sorted(Comparator.comparing(Mistake::included).thenComparing(Mistake::line))
                .map(Mistake::inWords)
                .distinct()
                .toList();
    }

    /** A text from the file, to be quoted in a line of a log. */
    static String shown(String text) {
        var plain = text.replaceAll("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]", "?");
        return "'" + (plain.length() <= LONGEST ? plain : plain.substring(0, LONGEST) + "…") + "'";
    }
}
