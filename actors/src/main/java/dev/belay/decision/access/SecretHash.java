package dev.belay.decision.access;

/**
 * What is kept of a secret word: enough to know it again. Logs and answers print it as text, so
 * that is all they show.
 *
 * @param hash SHA-256 of a long random word, or of a password what its own kind of hash gives
 */
public record SecretHash(String hash) {
    @Override
    public String toString() {
        return "(hidden)";
    }
}
