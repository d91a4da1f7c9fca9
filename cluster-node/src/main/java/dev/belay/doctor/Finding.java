package dev.belay.doctor;

import java.util.Locale;

/**
 * What was looked at, and what came of it. It may quote files and other programs, so it is kept to
 * one line without control characters.
 *
 * @param subject what was looked at, in a word or two
 * @param description what is so, in a sentence
 * @param remedy how to mend it, in a sentence; empty when there is nothing to mend
 */
record Finding(String subject, Verdict verdict, String description, String remedy) {
    /** Worst first. */
    enum Verdict {
        /** Something does not work. */
        BAD,
        /** Something works, but worse than it could. */
        POOR,
        /** Something could not be looked at, which is not called good. */
        UNKNOWN,
        GOOD;

        String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private static final int MAX_TEXT_LENGTH = 600;

    Finding {
        subject = sanitize(subject);
        description = sanitize(description);
        remedy = sanitize(remedy);
    }

    static Finding good(String subject, String description) {
        return new Finding(subject, Verdict.GOOD, description, "");
    }

    static Finding unknown(String subject, String description, String remedy) {
        return new Finding(subject, Verdict.UNKNOWN, description, remedy);
    }

    static Finding poor(String subject, String description, String remedy) {
        return new Finding(subject, Verdict.POOR, description, remedy);
    }

    static Finding bad(String subject, String description, String remedy) {
        return new Finding(subject, Verdict.BAD, description, remedy);
    }

    private static String sanitize(String text) {
        var sanitized =
                text.strip()
                        .replaceAll("\\s+", " ")
                        .replaceAll("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]", "?");
        return sanitized.length() <= MAX_TEXT_LENGTH ? sanitized : sanitized.substring(0, MAX_TEXT_LENGTH) + "…";
    }
}
