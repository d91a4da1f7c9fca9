package dev.belay.config;

import java.util.List;

/** No node starts with this configuration; the message says all that is wrong in it. */
public final class BadConfiguration extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final transient List<String> mistakes;
    private final boolean mayPass;

    BadConfiguration(String file, ConfigErrors mistakes) {
        super(message(file, mistakes.inWords()));
        this.mistakes = mistakes.inWords();
        this.mayPass = mistakes.mayPass();
    }

    private static String message(String file, List<String> mistakes) {
        return mistakes.size() == 1
                ? file + ", " + mistakes.getFirst()
                : "%s has %d errors:\n  %s"
                        .formatted(file, mistakes.size(), String.join("\n  ", mistakes));
    }

    /** Each in a sentence, with its line. */
    public List<String> mistakes() {
        return mistakes;
    }

    /** Whether a later start may succeed with the same file. */
    public boolean mayPass() {
        return mayPass;
    }
}
