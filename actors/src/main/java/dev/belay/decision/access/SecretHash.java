package dev.belay.decision.access;

/**
 * The hash of a password or token. {@link #toString} hides it, so that it does not leak into logs
 * or responses.
 *
 * @param hash the SHA-256 of a long random token, or the output of the password hashing function
 */
public record SecretHash(String hash) {
    @Override
    public String toString() {
        return "(hidden)";
    }
}
