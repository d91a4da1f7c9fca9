package dev.belay.doctor;

import java.util.Locale;

/**
 * A result of a {@link Check}. The strings may contain file content or program output, so each is
 * reduced to one line without control characters.
 *
 * @param subject a short label for the thing that was checked
 * @param remedy how to fix the problem, or empty if there is no problem
 */
record Finding(String subject, Verdict verdict, String description, String remedy) {
    /** The severity of a finding, ordered from worst to best. */
    enum Verdict {
        /** The subject does not work. */
        BAD,
        /** The subject works, but is degraded. */
        POOR,
        /** The subject could not be checked. */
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

    static Finding degraded(String subject, String description, String remedy) {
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
        return sanitized.length() <= MAX_TEXT_LENGTH
                ? sanitized
                : sanitized.substring(0, MAX_TEXT_LENGTH) + "…";
    }
}
